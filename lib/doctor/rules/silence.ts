/** Decides whether a connectivity test failed because the link is blocked, or may have failed by chance. */
import type { ReportIndex, TestedLink } from "../report_index.ts";
import { leastAgeS, linksByMember, linksWith, type PingedLink } from "../pinged_links.ts";
import { lateMembers } from "./late_answers.ts";
import { hasTimedOut, overUdp } from "./link_results.ts";

/** Bad luck is accepted as the explanation of an observation only if it has at least this probability. */
export const CHANCE_MIN = 0.0001;

/**
 * A test sends at least this many pings of sizes that every network carries: three small ones, and three of 576 bytes.
 * For a test to get no answer by bad luck, all of them must be lost.
 */
const PINGS_PER_TEST = 6;
/** A lost ping of up to this age may be the start of a loss that has no finding yet. */
const RECENT_S = 30;

/**
 * Returns the tests that got no answer over UDP, but do not prove that the link is blocked. Either the process at one end
 * pauses now and then, or the link loses many packets.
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
  // One pause of a busy process can outlast all tests, so that it answers none. So all tests together count as one ping.
  const busy = new Set([...late].filter((name) => answering.has(name) || isChance(linksOf(name), 1)));
  const isReached = (name: string) => hearing.has(name) || answering.has(name);
  // An end that loses packets on its other links also loses them on this one.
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

/** True if a connection has timed out on a link that passes some pings over UDP, but has just lost others. */
export function timedOutByChance(facts: ReportIndex, test: TestedLink): boolean {
  if (!overUdp(test) || !hasTimedOut(test)) return false;
  const between = linksWith(linksWith(facts.pingedLinks, test.from), test.to);
  return between.some(({ lost }) => leastAgeS(lost) < RECENT_S);
}

/**
 * True if bad luck can explain why these links have been silent since their last answer. The probability comes from the
 * fraction of regular pings that they lost before that answer.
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
