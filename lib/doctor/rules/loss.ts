/** Finds members and links with packet loss, based on the failure detector's pings from the last few minutes. */
import { type Conclusion, membersOf } from "../conclusion.ts";
import { advise } from "../advice.ts";
import { hasResent, losesTcp, losesUdp, type ReportIndex, type TestedLink } from "../report_index.ts";
import type { Finding } from "../finding.ts";
import { listNames } from "../../base/human_text.ts";
import { leastAgeS, linksWith, type PingedLink } from "../pinged_links.ts";
import { answersLate, lateMembers } from "./late_answers.ts";
import { CHANCE_MIN, silentByChance } from "./silence.ts";
import { limitFinding } from "./udp_limit.ts";

/**
 * A member is reported if it lost at least this fraction of its pings, and at least MEMBER_LOST_MIN pings. The goal is
 * to detect 5% loss in one direction. The threshold is lower to allow for random variation.
 */
const MEMBER_RATIO_MIN = 0.03;
const MEMBER_LOST_MIN = 6;
/** A member is reported only if its loss rate exceeds that of the other members by this factor. */
const OTHERS_FACTOR = 2.5;
/** The corresponding thresholds for a single link. A link has fewer pings, so the goal is to detect 20% loss. */
const LINK_RATIO_MIN = 0.15;
const LINK_LOST_MIN = 4;
/**
 * The minutes before the last lost ping are divided into periods of this length. Persistent loss appears in at least
 * PERIODS_MIN periods, while a brief outage appears in fewer.
 */
const PERIOD_S = 30;
const PERIODS_MIN = 3;
/**
 * More periods are required if this diagnosis saw no loss over TCP, because the lost pings may be due to several brief
 * outages.
 */
const PERIODS_OF_FAST_MIN = 5;
/** PERIODS_MIN is still enough if the lost pings form this many groups. A brief outage produces only one group. */
const GROUPS_MIN = 6;
/** A process that pauses for this long loses pings. They may be counted as lost up to NOTICED_S after the pause. */
const PAUSE_MS_MIN = 500;
const NOTICED_S = 5;
/** If a member has paused more often than this within PINGS_MS, its lost pings say nothing about the network. */
const PAUSES_MAX = 3;
const PINGS_MS = 180_000;
/** Loss is reported only if the last lost ping is at most this old. */
const RECENT_S = 60;
/** Losing this fraction of the pings in a period counts as a link outage, not as packet loss. */
const INTERRUPTED_RATIO = 0.9;
const INTERRUPTED_LOST_MIN = 5;

export function lostPackets(facts: ReportIndex): Conclusion {
  const slow = membersWithSlowConnections(facts);
  const { culprits, rest } = findLossyMembers(
    withoutInterruptions(passingLinks(facts)),
    (name) => slow.includes(name) || answersLate(facts, name),
  );
  const findings = Array.from(culprits, ([name, links]) => {
    if (answersLate(facts, name)) return busyHost(facts, name, links);
    const whole = finding([name], `to and from ${facts.describe(name)}`, links);
    return isOnlyUdp(facts, name, links) ? limitFinding(facts, name, whole.evidence) : whole;
  });
  if (isEverywhere(rest) && !isOver(rest) && haveLostNow(facts)) {
    findings.push(finding(namesOf(rest), "between most members", rest));
  } else {
    const bad = rest.filter(({ ends }) => !ends.some((name) => isSlowNow(facts, name))).filter((link) => {
      const periodsMin = losesNow(facts, link) ? PERIODS_MIN : PERIODS_OF_FAST_MIN;
      return isSteady([link], LINK_RATIO_MIN, LINK_LOST_MIN, periodsMin);
    });
    // When a host has just started losing packets, its worst link is the first to cross the threshold.
    const hosts = new Set(
      bad.flatMap(({ ends }) => ends.filter((name) => isLossy(name, rest, PERIODS_MIN))),
    );
    for (const name of hosts) {
      findings.push(finding([name], `to and from ${facts.describe(name)}`, linksWith(rest, name)));
    }
    const links = bad.filter(({ ends }) => !ends.some((name) => hosts.has(name)));
    for (const link of links.filter((link) => isOnlyLossyLink(link, rest))) {
      const [a, b] = link.ends;
      findings.push(finding([a, b], `between ${facts.describe(a)} and ${facts.describe(b)}`, [link]));
    }
  }
  return { findings, explains: { lossyMembers: [...slow, ...membersOf(findings)] } };
}

/** Returns the members involved in at least two TCP connections that lost packets. */
function membersWithSlowConnections(facts: ReportIndex): string[] {
  const ends = Map.groupBy(
    facts.tests.filter(hasResent).flatMap(({ from, to }) => [from, to]),
    (name) => name,
  );
  return [...ends].filter(([, { length }]) => length > 1).map(([name]) => name);
}

/**
 * True if several TCP connections lost packets during this diagnosis. Pings alone cannot distinguish several brief
 * outages from persistent loss. Connections to busy hosts don't count, because they are slow even without loss.
 */
function haveLostNow(facts: ReportIndex): boolean {
  const slow = facts.tests.filter(hasResent);
  const busy = lateMembers(facts, slow.map(({ to }) => to));
  return slow.filter(({ to }) => !busy.has(to)).length > 1;
}

/** For each pause of a member's process, returns the age range of the pings that it may have affected, in seconds. */
function pausesOf(facts: ReportIndex, name: string): { fromS: number; toS: number }[] {
  const { standstills = [], writtenAtMs = 0 } = facts.reportOf(name) ?? {};
  return standstills.filter(({ atMs, lengthMs }) => lengthMs >= PAUSE_MS_MIN && writtenAtMs - atMs < PINGS_MS)
    .map(({ atMs, lengthMs }) => {
      const endS = (writtenAtMs - atMs) / 1_000;
      return { fromS: endS - NOTICED_S, toS: endS + lengthMs / 1_000 + 1 };
    });
}

function busyHost(facts: ReportIndex, name: string, links: readonly PingedLink[]): Finding {
  const { lost, all } = countsOf(links);
  return {
    code: "process-paused",
    severity: "warning",
    text: `The agent on ${
      facts.describe(name)
    } answers late or not at all: its process is often not running.`,
    evidence: [`In the last 3 minutes, ${lost} of ${all} pings got no answer in time.`],
    advice:
      "Check whether that host is short of CPU or memory, and whether its container has hit a resource limit.",
    members: [name],
  };
}

/** True if a test lost packets on the link during this diagnosis. */
function losesNow(facts: ReportIndex, { ends }: PingedLink): boolean {
  return facts.tests.some((test) =>
    ends.includes(test.from) && ends.includes(test.to) &&
    (losesTcp(test) || losesUdp(test))
  );
}

/**
 * True if an answer from the member took longer than the probe timeout. Its lost pings may then have just been late.
 */
function isSlowNow(facts: ReportIndex, name: string): boolean {
  const timeoutMs = facts.probeTimeoutMs || Infinity;
  return facts.tests.some(({ to, udpMs = 0 }) => to === name && udpMs > timeoutMs);
}

/**
 * True if a host loses pings, but has too many loss-free TCP connections to be explained by chance. Loss that also
 * affected TCP would hit a connection as often as a ping, because both need a request and a reply.
 */
function isOnlyUdp(facts: ReportIndex, name: string, links: readonly PingedLink[]): boolean {
  const tests = facts.tests.filter(({ from, to }) => from === name || to === name);
  return !isOver(links) && (1 - lostRatio(links)) ** tests.length < CHANCE_MIN &&
    !tests.some(losesTcp);
}

/** True if enough pings were answered after the last lost ping to be confident that the loss has stopped. */
function isOver(links: readonly PingedLink[]): boolean {
  const lastS = leastAgeS(links.flatMap(({ lost }) => lost));
  const answered = links.flatMap((link) => link.answered).filter((ageS) => ageS < lastS);
  return (1 - lostRatio(links)) ** answered.length < CHANCE_MIN;
}

/** Repeatedly picks the lossy member with the highest loss rate, and removes its links. */
function findLossyMembers(
  links: readonly PingedLink[],
  isSlow: (name: string) => boolean,
): { culprits: ReadonlyMap<string, readonly PingedLink[]>; rest: readonly PingedLink[] } {
  const culprits = new Map<string, readonly PingedLink[]>();
  let rest = links;
  for (;;) {
    const lossy = namesOf(rest).filter((name) =>
      isLossy(name, rest, isSlow(name) ? PERIODS_MIN : PERIODS_OF_FAST_MIN)
    );
    const ratioOf = (name: string) => lostRatio(linksWith(rest, name));
    const worst = lossy.sort((a, b) => ratioOf(b) - ratioOf(a))[0];
    if (worst === undefined) return { culprits, rest };
    culprits.set(worst, linksWith(rest, worst));
    rest = rest.filter(({ ends }) => !ends.includes(worst));
  }
}

/** True if a member loses packets on more than one of its links, and many more than the others do. */
function isLossy(name: string, links: readonly PingedLink[], periodsMin: number): boolean {
  const own = linksWith(links, name).sort((a, b) => a.lost.length - b.lost.length);
  const withoutWorst = own.slice(0, -1);
  const foreign = links.filter(({ ends }) => !ends.includes(name));
  const ratio = lostRatio(own);
  return isSteady(own, MEMBER_RATIO_MIN, MEMBER_LOST_MIN, periodsMin) &&
    lostRatio(withoutWorst) > ratio / 2 &&
    ratio > OTHERS_FACTOR * lostRatio(foreign);
}

/**
 * True if both ends of a link lose hardly any pings on their other links. Otherwise, one end may be the cause, and this
 * link just happens to be its worst. An end without other links cannot be ruled out, unless the cluster has two
 * members.
 */
function isOnlyLossyLink(link: PingedLink, links: readonly PingedLink[]): boolean {
  return links.length === 1 || link.ends.every((name) => {
    const others = linksWith(links, name).filter((other) => other !== link);
    return others.length > 0 && lostRatio(others) < MEMBER_RATIO_MIN;
  });
}

/** True if at least three quarters of the members lose packets, and not only on their links to one member. */
function isEverywhere(links: readonly PingedLink[]): boolean {
  const ratios = namesOf(links).map((name) => lostRatio(linksWith(links, name))).sort((a, b) => a - b);
  return links.length > 1 && ratios[ratios.length >> 2]! >= MEMBER_RATIO_MIN &&
    isSteady(links, MEMBER_RATIO_MIN, MEMBER_LOST_MIN) &&
    namesOf(links).every((name) => losesWithout(name, links));
}

/** True if the links between the other members lose pings too, or if there are no such links. */
function losesWithout(name: string, links: readonly PingedLink[]): boolean {
  const foreign = links.filter(({ ends }) => !ends.includes(name));
  return foreign.length === 0 || lostRatio(foreign) >= MEMBER_RATIO_MIN / 2;
}

function namesOf(links: readonly PingedLink[]): string[] {
  return [...new Set(links.flatMap(({ ends }) => ends))];
}

/** Omits links that are currently blocked or slow, and pings that were sent while a process was paused. */
function passingLinks(facts: ReportIndex): PingedLink[] {
  const timeoutMs = facts.probeTimeoutMs || Infinity;
  const unproven = silentByChance(facts);
  const isPassing = (test: TestedLink) => unproven.has(test) || (test.udpMs ?? Infinity) < timeoutMs;
  const passing = new Set(facts.unexplainedTests().filter(isPassing).flatMap(({ from, to }) => [from, to]));
  const blocked = new Set(
    facts.tests.filter((test) => !isPassing(test)).flatMap(({ from, to }) => [
      `${from} ${to}`,
      `${to} ${from}`,
    ]),
  );
  const pauses = new Map(facts.self.members.map(({ name }) => [name, pausesOf(facts, name)]));
  return facts.pingedLinks.flatMap(({ ends, answered, lost }) => {
    const gaps = ends.map((name) => pauses.get(name) ?? []);
    const isExplained = gaps.some(({ length }) => length > PAUSES_MAX) ||
      ends.some((name) => !passing.has(name) || facts.explained.limitedMembers.has(name));
    if (isExplained || blocked.has(ends.join(" "))) return [];
    const hasRun = (ageS: number) => !gaps.flat().some(({ fromS, toS }) => fromS <= ageS && ageS <= toS);
    return [{ ends, answered: answered.filter(hasRun), lost: lost.filter(hasRun) }];
  });
}

/** True if these links have lost pings repeatedly, and are still losing them. */
function isSteady(
  links: readonly PingedLink[],
  ratioMin: number,
  lostMin: number,
  periodsMin = PERIODS_MIN,
): boolean {
  const ages = links.flatMap(({ lost }) => lost);
  const lastS = leastAgeS(ages);
  const periods = new Set(ages.map((ageS) => periodOf(ageS - lastS))).size;
  return ages.length >= lostMin && lastS < RECENT_S && lostRatio(links) >= ratioMin &&
    (periods >= periodsMin || periods >= PERIODS_MIN && groupsOfLost(links) >= GROUPS_MIN);
}

/** Counts the groups of consecutive lost pings. */
function groupsOfLost(links: readonly PingedLink[]): number {
  const answered = links.flatMap((link) => link.answered).sort((a, b) => a - b);
  let groups = 0;
  let next = 0;
  let lastS = -1;
  for (const ageS of links.flatMap(({ lost }) => lost).sort((a, b) => a - b)) {
    while (next < answered.length && answered[next]! <= lastS) next++;
    if (groups === 0 || next < answered.length && answered[next]! < ageS) groups++;
    lastS = ageS;
  }
  return groups;
}

function periodOf(ageS: number): number {
  return Math.floor(ageS / PERIOD_S);
}

/** Omits the pings from periods in which the link or one of its ends had an outage. */
function withoutInterruptions(links: readonly PingedLink[]): PingedLink[] {
  const atMembers = new Map(
    namesOf(links).map((name) => [name, interruptedPeriods(linksWith(links, name))]),
  );
  return links.map((link) => {
    const gaps = [interruptedPeriods([link]), ...link.ends.map((name) => atMembers.get(name)!)];
    const isOpen = (ageS: number) => !gaps.some((periods) => periods.has(periodOf(ageS)));
    return { ...link, answered: link.answered.filter(isOpen), lost: link.lost.filter(isOpen) };
  });
}

/** The periods in which almost all pings of these links were lost. */
function interruptedPeriods(links: readonly PingedLink[]): ReadonlySet<number> {
  const answered = Map.groupBy(links.flatMap((link) => link.answered), periodOf);
  const lost = Map.groupBy(links.flatMap((link) => link.lost), periodOf);
  const gaps = [...lost].filter(([period, { length }]) =>
    length >= INTERRUPTED_LOST_MIN &&
    length >= INTERRUPTED_RATIO * (length + (answered.get(period)?.length ?? 0))
  );
  return new Set(gaps.map(([period]) => period));
}

function countsOf(links: readonly PingedLink[]): { lost: number; all: number } {
  const lost = links.reduce((sum, link) => sum + link.lost.length, 0);
  return { lost, all: links.reduce((sum, link) => sum + link.answered.length, lost) };
}

function lostRatio(links: readonly PingedLink[]): number {
  const { lost, all } = countsOf(links);
  return all === 0 ? 0 : lost / all;
}

function finding(members: string[], where: string, links: readonly PingedLink[]): Finding {
  const { lost, all } = countsOf(links);
  const ratio = lost / all;
  const percent = (part: number) => `${Math.round(100 * part)} %`;
  return {
    code: "packet-loss",
    severity: "warning",
    text: `Packets ${where} are being lost: ${percent(ratio)} of the pings get no answer.`,
    evidence: [
      `In the last 3 minutes, ${lost} of ${all} pings were lost.`,
      // A ping and its ack both have to arrive.
      `That is a loss of ${percent(1 - Math.sqrt(1 - ratio))} if both directions lose packets, or of ${
        percent(ratio)
      } if only one does.`,
    ],
    advice: lossAdvice(members),
    members,
  };
}

export function lossAdvice(members: readonly string[]): string {
  if (members.length > 2) {
    return "Check the network that connects the members. It may be overloaded.";
  }
  return members.length === 2
    ? advise`Check the network between ${listNames(members)}.`
    : advise`Check the network interface and cable on ${members[
      0
    ]!}, and whether the link or the host is overloaded.`;
}
