/** Detects members that respond slowly because they are starved of CPU time. This can look like packet loss. */
import type { ReportIndex } from "../report_index.ts";

/** An answer that takes longer than this counts as late. */
const LATE_MS = 150;
/** Round-trip times to a busy process vary by more than this. Round-trip times to a merely distant host do not. */
const JITTER_MS = 50;
/** Minimum number of agents that must have seen this much jitter. */
const UNEVEN_MIN = 2;

/**
 * True if at least a quarter of the other agents got this member's last answer late, and the delays vary. That rules
 * out packet loss, which doesn't delay the answers that do arrive. It also rules out distance, which would delay this
 * diagnosis's tests by the same amount.
 */
export function answersLate(facts: ReportIndex, name: string): boolean {
  const answers = facts.reports.filter((report) => report.name !== name).flatMap(
    ({ members, checks: tests }) => {
      const { roundTripMs } = members.find((member) => member.name === name) ?? {};
      if (roundTripMs === undefined) return [];
      const test = tests.find(({ to }) => to === name);
      // A TCP ping takes two round trips. A test with no answer at all waited for 1.5 s.
      const nowMs = test === undefined ? roundTripMs : test.udpMs ?? (test.tcpMs ?? Infinity) / 2;
      return [{ isLate: roundTripMs > LATE_MS, isUneven: Math.abs(roundTripMs - nowMs) > JITTER_MS }];
    },
  );
  const late = answers.filter(({ isLate }) => isLate);
  const uneven = late.filter(({ isUneven }) => isUneven);
  return late.length >= answers.length / 4 && uneven.length >= Math.max(UNEVEN_MIN, late.length / 3);
}

/** Returns the members for which {@linkcode answersLate} is true. `names` may contain duplicates. */
export function lateMembers(facts: ReportIndex, names: readonly string[]): ReadonlySet<string> {
  return new Set([...new Set(names)].filter((name) => answersLate(facts, name)));
}
