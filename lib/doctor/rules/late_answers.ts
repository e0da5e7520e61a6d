/** Detects members that respond slowly because they are starved of CPU time. This can look like packet loss. */
import type { ReportIndex } from "../report_index.ts";

/** An answer that takes longer than this counts as late. */
const LATE_MS = 150;
/** Two round trips to a busy process differ by more than this. Those to a host that is only far away do not. */
const JITTER_MS = 50;
/** At least this many agents must have seen such a difference. */
const UNEVEN_MIN = 2;

/**
 * True if the last answer of this member was late for at least a quarter of the other agents, and the delays vary. Packet
 * loss cannot be the cause, because it does not delay the answers that arrive. Distance cannot be the cause either,
 * because it would delay the tests of this diagnosis by the same time.
 */
export function answersLate(facts: ReportIndex, name: string): boolean {
  const answers = facts.reports.filter((report) => report.name !== name).flatMap(
    ({ members, checks: tests }) => {
      const { roundTripMs } = members.find((member) => member.name === name) ?? {};
      if (roundTripMs === undefined) return [];
      const test = tests.find(({ to }) => to === name);
      // A connection needs two round trips. A test without any answer has waited for 1.5 s.
      const nowMs = test === undefined ? roundTripMs : test.udpMs ?? (test.tcpMs ?? Infinity) / 2;
      return [{ isLate: roundTripMs > LATE_MS, isUneven: Math.abs(roundTripMs - nowMs) > JITTER_MS }];
    },
  );
  const late = answers.filter(({ isLate }) => isLate);
  const uneven = late.filter(({ isUneven }) => isUneven);
  return late.length >= answers.length / 4 && uneven.length >= Math.max(UNEVEN_MIN, late.length / 3);
}

/** Returns the members for which {@linkcode answersLate} is true. @param names can contain a name several times. */
export function lateMembers(facts: ReportIndex, names: readonly string[]): ReadonlySet<string> {
  return new Set([...new Set(names)].filter((name) => answersLate(facts, name)));
}
