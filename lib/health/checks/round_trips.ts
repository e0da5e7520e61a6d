import type { CheckedLink, ReportIndex } from "../report_index.ts";
import { advise } from "../advice.ts";
import { findCulprits } from "../culprits.ts";
import type { Finding } from "../finding.ts";
import { durationText, listNames } from "../text.ts";

/** The probe timeout of the profile `lan`. Longer round trips need the profile `wan`. */
const LAN_MS = 500;

/** Finds round trips that take longer than the probe timeout. Then each probe costs indirect pings. */
export function slowNetwork(facts: ReportIndex): Finding[] {
  const timeoutMs = facts.self.probeTimeoutMs;
  const isSlow = ({ udpMs }: CheckedLink) => timeoutMs > 0 && udpMs !== undefined && udpMs > timeoutMs;
  const checks = facts.unexplainedChecks(), slow = checks.filter(isSlow);
  const { culprits, rest } = findCulprits(facts.links((check) => !isSlow(check)));
  // In a small cluster, most links can lead to one slow member.
  const isOneMember = culprits.size === 1 && rest.length === 0 && slow.length < checks.length;
  const isEverywhere = slow.length > checks.length / 2 && !isOneMember;
  const names = isEverywhere
    ? [...new Set(slow.flatMap(({ from, to }) => [from, to]))]
    : [...culprits.keys()];
  if (names.length === 0) return [];
  const longestMs = Math.max(...slow.map(({ udpMs }) => udpMs!));
  const where = isEverywhere
    ? "between most members"
    : `to ${names.map((name) => facts.describe(name)).join(", ")}`;
  return [{
    code: "network-slow",
    severity: "warning",
    text: `Round trips ${where} take up to ${durationText(longestMs)}. The probe timeout${
      profileText(timeoutMs)
    } is ${durationText(timeoutMs)}.`,
    evidence: slow.slice(0, 4).map(({ from, to, udpMs }) =>
      `${from} pinged ${to} in ${durationText(udpMs!)}.`
    ),
    advice: isEverywhere
      ? `Set \`"profile": "${longestMs < LAN_MS ? "lan" : "wan"}"\` on all members.`
      : advise`Look at the load of ${listNames(names)}, and at the network to it.`,
    members: names,
  }];
}

/** Names the profile with this probe timeout, for a sentence. */
function profileText(timeoutMs: number): string {
  const profile = ({ 200: "local", 500: "lan", 3000: "wan" } as Record<number, string>)[timeoutMs];
  return profile === undefined ? "" : ` of the profile \`${profile}\``;
}
