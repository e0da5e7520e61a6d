/** Filters a report down to the test results that apply to the current diagnosis. */
import type { AgentReport, LinkTest, MemberReport } from "../../report/report.ts";
import { isFaulty } from "../../doctor/report_index.ts";

/** How long in-flight packets can keep arriving after their sender fails. */
const UNDERWAY_MS = 3_000;

/**
 * Removes data that is irrelevant to this diagnosis: old link tests, old pings, and tests of members not in `names`.
 *
 * An old ping is kept if it came from a member that was already marked as failed. That member may be able to send but
 * not receive. If so, it soon considers all its peers failed and stops pinging them, so there will be no newer ping.
 * @param names the members covered by this diagnosis.
 * @param elapsedMs the time since the diagnosis started.
 * @param graceMs how long before the diagnosis a successful test may have run and still be kept.
 */
export function newPartOf(
  report: AgentReport,
  names: ReadonlySet<string>,
  elapsedMs: number,
  graceMs: number,
): AgentReport {
  const isNew = (atMs: number) => report.writtenAtMs - atMs <= elapsedMs;
  // An agent won't retest a link that it tested in the last second, so accept a success from just before the diagnosis.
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
 * Merges the two rounds of tests, keeping the better result for each link. One success proves that a link works,
 * whereas one failure may just be a lost packet.
 * @param earlier the reports from the first round.
 * @param elapsedMs how far into the diagnosis those reports arrived. Tests that predate the diagnosis are ignored.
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
