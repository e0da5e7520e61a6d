/**
 * Reports packet loss that is too recent to diagnose. For the first minute, ongoing packet loss is indistinguishable
 * from a brief outage. During that time, `serf doctor` mentions the lost pings but does not treat them as a problem.
 */
import { linksByMember, type PingedLink, pingedLinksOf } from "../pinged_links.ts";
import { isFaulty, type ReportIndex } from "../report_index.ts";
import { listNames } from "../../base/human_text.ts";

/** Only pings up to this age count. */
const RECENT_S = 60;
/** Even healthy networks lose the odd ping, so a note requires a minimum number and fraction of lost pings. */
const LOST_MIN = 3;
const RATIO_MIN = 0.02;
/** A member is named if it is involved in at least this fraction of the lost pings. */
const SHARE_MIN = 0.75;

/**
 * @param explained the members already named in a finding about links or pauses. Their links are ignored.
 * @returns at most one note.
 */
export function unprovenLoss(facts: ReportIndex, explained: ReadonlySet<string>): string[] {
  const lossOf = (links: readonly PingedLink[]) => {
    const [where, meant] = placeOfLoss(
      facts,
      links.filter(({ ends }) => !ends.some((name) => explained.has(name))),
    );
    const lost = lostOn(meant);
    const all = meant.reduce((sum, { answered }) => sum + answered.length, lost);
    return lost < LOST_MIN || lost < RATIO_MIN * all ? undefined : { count: `${lost} of ${all}`, where };
  };
  const pings = lossOf(facts.pingedLinks.map(recentPart));
  const tests = lossOf(testedLinks(facts));
  const seen = pings !== undefined
    ? `In the last minute, ${pings.count} pings ${pings.where} got no answer.`
    : tests && `Just now, ${tests.count} link tests ${tests.where} lost packets.`;
  return seen === undefined
    ? []
    : [`${seen} That is not yet enough to identify a cause. Check again in two minutes.`];
}

function recentPart({ ends, answered, lost }: PingedLink): PingedLink {
  const isRecent = (ageS: number) => ageS < RECENT_S;
  return { ends, answered: answered.filter(isRecent), lost: lost.filter(isRecent) };
}

/** Counts each link test of this diagnosis as one ping. The tests show the loss of large packets, which probes miss. */
function testedLinks({ reports }: ReportIndex): PingedLink[] {
  return pingedLinksOf(reports.map(({ name, checks: tests }) => ({
    name,
    pings: tests.map((test) => {
      const isLost = isFaulty(test);
      return { to: test.to, answeredAgoS: isLost ? [] : [0], lostAgoS: isLost ? [0] : [] };
    }),
  })));
}

/** Finds the link or member that accounts for most of the lost pings. Returns a description of it, and its links. */
function placeOfLoss(
  facts: ReportIndex,
  links: readonly PingedLink[],
): [where: string, links: readonly PingedLink[]] {
  const lossy = links.filter(({ lost }) => lost.length > 0);
  const mostMin = SHARE_MIN * lostOn(lossy);
  const link = lossy.find(({ lost }) => lost.length >= mostMin);
  if (link !== undefined) {
    return [`between ${listNames(link.ends.map((name) => facts.describe(name)))}`, [link]];
  }
  const member = [...linksByMember(links)].find(([, own]) => lostOn(own) >= mostMin);
  return member === undefined
    ? ["between several members", links]
    : [`to and from ${facts.describe(member[0])}`, member[1]];
}

function lostOn(links: readonly PingedLink[]): number {
  return links.reduce((sum, { lost }) => sum + lost.length, 0);
}
