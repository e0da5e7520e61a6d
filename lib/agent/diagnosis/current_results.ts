/** Filters a report down to the test results that apply to the current diagnosis. */
import type { AgentReport, LinkTest, MemberReport } from "../../report/report.ts";
import { isFaulty } from "../../doctor/report_index.ts";

/** How long in-flight packets can keep arriving after their sender fails. */
const UNDERWAY_MS = 3_000;

/**
 * Returns a copy of the report without outdated link tests and pings.
 *
 * An old ping is kept if its sender was already marked as failed when the ping arrived. Such a ping suggests that the
 * sender can send packets but not receive them. There may never be a newer ping: the sender gets no acks, so it soon
 * marks its peers as failed and stops pinging them.
 * @param names the members covered by this diagnosis. Tests of other members are removed.
 * @param elapsedMs the time since the diagnosis started.
 * @param graceMs how far back to look for successful tests from before the diagnosis.
 */
export function newPartOf(
  report: AgentReport,
  names: ReadonlySet<string>,
  elapsedMs: number,
  graceMs: number,
): AgentReport {
  const isNew = (atMs: number) => report.writtenAtMs - atMs <= elapsedMs;
  // Agents won't retest a link within one second, so accept a successful test from just before the diagnosis.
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
 * Merges two rounds of link tests, keeping the better result for each link. One success proves that a link works,
 * whereas one failure may just be a lost packet.
 * @param earlier the reports from the first round.
 * @param elapsedMs the duration of the first round. Used to exclude tests that ran before the diagnosis.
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
