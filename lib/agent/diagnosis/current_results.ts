/** Selects the test results in a report that count for the present diagnosis. */
import type { AgentReport, LinkTest, MemberReport } from "../../report/report.ts";
import { isFaulty } from "../../doctor/report_index.ts";

/** Packets that were on their way arrive within this time after the failure of their sender. */
const UNDERWAY_MS = 3_000;

/**
 * Removes the data that does not belong to this diagnosis: older link tests and pings, and tests of links to members
 * that are not in `names`. Keeps pings of failed members: a host that hears nobody soon takes all others for failed, and
 * sends them no more pings.
 * @param names the members of this diagnosis.
 * @param elapsedMs the time since the start of this diagnosis.
 * @param graceMs a successful test is kept if it was made at most this time before the diagnosis began.
 */
export function newPartOf(
  report: AgentReport,
  names: ReadonlySet<string>,
  elapsedMs: number,
  graceMs: number,
): AgentReport {
  const isNew = (atMs: number) => report.writtenAtMs - atMs <= elapsedMs;
  // An agent does not repeat a test within a second. So a successful test can be up to one second older.
  const isValid = (test: LinkTest) => isNew(isFaulty(test) ? test.atMs : test.atMs + graceMs);
  const isHeard = ({ status, statusAtMs, heardAtMs }: MemberReport) =>
    isNew(heardAtMs) || status === "failed" && heardAtMs - statusAtMs > UNDERWAY_MS;
  return {
    ...report,
    checks: report.checks.filter((test) => names.has(test.to) && isValid(test)),
    members: report.members.map((member) => isHeard(member) ? member : { ...member, heardAtMs: 0 }),
  };
}

/**
 * Combines the two tests of each link into the better result. A link that has passed once is not blocked, because a
 * single failure can be a lost packet.
 * @param earlier the reports after the first test.
 * @param elapsedMs the time from the start of the diagnosis to these reports. Older tests do not count.
 */
export function withBestTests(
  report: AgentReport,
  earlier: readonly AgentReport[],
  elapsedMs: number,
): AgentReport {
  const first = earlier.find(({ name }) => name === report.name);
  const before = first?.checks.filter(({ atMs }) => first.writtenAtMs - atMs <= elapsedMs) ?? [];
  const tests = report.checks.map((test) => {
    const other = before.find(({ to, address }) => to === test.to && address === test.address);
    return other === undefined ? test : bestOf(test, other);
  });
  return { ...report, checks: tests };
}

function bestOf(test: LinkTest, earlier: LinkTest): LinkTest {
  const { udpMs = earlier.udpMs, tcpMs = earlier.tcpMs } = test;
  return {
    ...test,
    ...(udpMs !== undefined && { udpMs }),
    ...(tcpMs !== undefined && { tcpMs, tcpError: "" }),
    udpBytes: Math.max(test.udpBytes, earlier.udpBytes),
    udpBytesMax: Math.max(test.udpBytesMax, earlier.udpBytesMax),
  };
}
