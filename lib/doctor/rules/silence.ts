/** Decides whether a connectivity test failed because the link is blocked, or may have failed by chance. */
import { isTimeout } from "../../base/error_kinds.ts";
import type { ReportIndex, TestedLink } from "../report_index.ts";
import { leastAgeS, linksByMember, linksWith, type PingedLink } from "../pinged_links.ts";
import { lateMembers } from "./late_answers.ts";
import { overUdp } from "./link_results.ts";

/** An observation is attributed to chance only if its probability is at least this high. */
export const CHANCE_MIN = 0.0001;

/**
 * Each test sends at least this many pings that are small enough for any network: three small ones, and three of 576
 * bytes. A test goes unanswered by chance only if all of them are lost.
 */
const PINGS_PER_TEST = 6;
/** A ping lost this recently may be the start of packet loss that has no finding yet. */
const RECENT_S = 30;

/**
 * Returns the tests that got no answer over UDP but don't prove that the link is blocked, because the process at one
 * end stalls intermittently or the link has heavy packet loss.
 */
export function silentByChance(facts: ReportIndex): ReadonlySet<TestedLink> {
  const tests = facts.unexplainedTests();
  const answered = tests.filter(({ udpMs }) => udpMs !== undefined);
  const hearing = new Set(answered.map(({ from }) => from));
  const answering = new Set(answered.map(({ to }) => to));
  const silent = tests.filter(({ udpMs }) => udpMs === undefined);
  const links = linksByMember(facts.pingedLinks);
  const linksOf = (name: string) => links.get(name) ?? [];
  // If an agent gets no answer from anybody, its tests say nothing about the other members.
  const late = lateMembers(facts, silent.filter(({ from }) => hearing.has(from)).map(({ to }) => to));
  // A single pause of a busy process can outlast all the tests, so together they count as only one lost ping.
  const busy = new Set([...late].filter((name) => answering.has(name) || isChance(linksOf(name), 1)));
  const isReached = (name: string) => hearing.has(name) || answering.has(name);
  // If either end loses packets on its other links, assume that it loses them on this link too.
  const isLossy = (from: string, to: string) => {
    const isBetween = ({ ends }: PingedLink) => ends.includes(from) && ends.includes(to);
    const others = [from, to].map((name) => linksOf(name).filter((link) => !isBetween(link)));
    return [linksOf(from).filter(isBetween), ...others].some((links) => isChance(links, PINGS_PER_TEST));
  };
  return new Set(
    silent.filter(({ from, to }) =>
      busy.has(from) || busy.has(to) || isReached(from) && isReached(to) && isLossy(from, to)
    ),
  );
}

/** True if a TCP connection timed out on a link where UDP works but pings were lost recently. */
export function timedOutByChance(facts: ReportIndex, test: TestedLink): boolean {
  if (!overUdp(test) || !isTimeout(test.tcpError)) return false;
  const between = linksWith(linksWith(facts.pingedLinks, test.from), test.to);
  return between.some(({ lost }) => leastAgeS(lost) < RECENT_S);
}

/**
 * True if chance can explain why these links have been silent since their last answer. The probability is based on the
 * loss rate of the failure detector's pings before that answer.
 * @param count the number of lost pings to add for the unanswered tests.
 */
function isChance(links: readonly PingedLink[], count: number): boolean {
  const answered = links.flatMap((link) => link.answered);
  const lost = links.flatMap((link) => link.lost);
  const lastS = leastAgeS(answered);
  const earlier = lost.filter((ageS) => ageS > lastS).length;
  const since = lost.length - earlier;
  return earlier > 0 && (earlier / (earlier + answered.length)) ** (since + count) >= CHANCE_MIN;
}
