/** Finds members and networks whose round-trip times exceed the probe timeout. */
import type { Conclusion } from "../conclusion.ts";
import type { ReportIndex, TestedLink } from "../report_index.ts";
import { advise } from "../advice.ts";
import { findCulprits } from "../culprits.ts";
import type { Finding } from "../finding.ts";
import { durationText, listNames } from "../../base/human_text.ts";
import { answersLate } from "./late_answers.ts";
import { hasJustPaused, reportedPauses } from "./pauses.ts";

/** The `lan` profile's probe timeout. Longer round trips need the `wan` profile. */
const LAN_MS = 500;

/** Finds round trips that take longer than the probe timeout. Each probe on such a link needs indirect pings. */
export function slowNetwork(facts: ReportIndex): Conclusion {
  const timeoutMs = facts.probeTimeoutMs;
  const isSlow = ({ udpMs }: TestedLink) => timeoutMs > 0 && udpMs !== undefined && udpMs > timeoutMs;
  // A process that pauses answers late on any network. It already has a finding, so its links are left out.
  const starved = new Set(
    facts.reports.filter((report) => hasJustPaused(report) && reportedPauses(report).length > 0).map((
      { name },
    ) => name),
  );
  const tests = facts.unexplainedTests().filter(({ from, to }) => !starved.has(from) && !starved.has(to));
  const slow = tests.filter(isSlow);
  const { culprits, rest } = findCulprits(tests.map((test) => ({ ...test, isOk: !isSlow(test) })));
  // In a small cluster, a single slow member can account for most of the links.
  const isOneMember = culprits.size === 1 && rest.length === 0 && slow.length < tests.length;
  const isEverywhere = slow.length > tests.length / 2 && !isOneMember;
  const names = isEverywhere
    ? [...new Set(slow.flatMap(({ from, to }) => [from, to]))]
    : [...culprits.keys()];
  if (names.length === 0) return { findings: [] };
  const longestMs = Math.max(...slow.map(({ udpMs }) => udpMs!));
  const where = isEverywhere
    ? "between most members"
    : `to ${names.map((name) => facts.describe(name)).join(", ")}`;
  const finding: Finding = {
    code: "network-slow",
    severity: "warning",
    text: `Round trips ${where} take up to ${durationText(longestMs)}. The probe timeout${
      profileText(timeoutMs)
    } is ${durationText(timeoutMs)}.`,
    evidence: slow.slice(0, 4).map(({ from, to, udpMs }) =>
      `${from} pinged ${to} in ${durationText(udpMs!)}.`
    ),
    advice: isEverywhere
      ? adviceForAll(facts, names, slow, longestMs)
      : advise`Check the load on ${listNames(names)}, and the network in between.`,
    members: names,
  };
  return { findings: [finding] };
}

/**
 * Recommends a slower profile, unless busy hosts explain most of the long round trips. In that case, a slower profile
 * would only mask the problem.
 * @param names the members at the ends of the links in `slow`.
 */
function adviceForAll(
  facts: ReportIndex,
  names: readonly string[],
  slow: readonly TestedLink[],
  longestMs: number,
): string {
  const busy = names.filter((name) => {
    const report = facts.reportOf(name);
    return report !== undefined && hasJustPaused(report) || answersLate(facts, name);
  });
  const explained = slow.filter(({ from, to }) => busy.includes(from) || busy.includes(to));
  return explained.length > slow.length / 2
    ? advise`The cause is probably not the network, but a lack of CPU time on ${
      listNames(busy)
    }. Check the load there first.`
    : `Set \`"profile": "${longestMs < LAN_MS ? "lan" : "wan"}"\` on all members.`;
}

/** Returns words such as " of the `lan` profile"; "" if no profile has this probe timeout. */
function profileText(timeoutMs: number): string {
  const profile = ({ 200: "local", 500: "lan", 3000: "wan" } as Record<number, string>)[timeoutMs];
  return profile === undefined ? "" : ` of the \`${profile}\` profile`;
}
