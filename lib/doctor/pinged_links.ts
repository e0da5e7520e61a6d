/**
 * Collects the ping results for each pair of members (a "link"). The results come from the failure detector and cover
 * the last few minutes.
 */
import type { AgentReport } from "../report/report.ts";

/** The pings between two members, in both directions. Each number is the age of one ping, in seconds. */
export interface PingedLink {
  readonly ends: readonly [string, string];
  readonly answered: readonly number[];
  readonly lost: readonly number[];
}

/** Returns one entry for each pair of members, with the pings of both directions. */
export function pingedLinksOf(reports: readonly Pick<AgentReport, "name" | "pings">[]): PingedLink[] {
  const links = new Map<string, PingedLink>();
  for (const { name, pings = [] } of reports) {
    for (const { to, answeredAgoS, lostAgoS } of pings) {
      if (to === name) continue;
      const ends = name < to ? [name, to] as const : [to, name] as const;
      const { answered = [], lost = [] } = links.get(ends.join(" ")) ?? {};
      links.set(ends.join(" "), {
        ends,
        answered: [...answered, ...answeredAgoS],
        lost: [...lost, ...lostAgoS],
      });
    }
  }
  return [...links.values()];
}

/** Groups links by member. Each link is in the groups of both ends. */
export function linksByMember(links: readonly PingedLink[]): ReadonlyMap<string, readonly PingedLink[]> {
  const groups = new Map<string, PingedLink[]>();
  for (const link of links) {
    for (const name of link.ends) {
      const group = groups.get(name);
      if (group === undefined) groups.set(name, [link]);
      else group.push(link);
    }
  }
  return groups;
}

export function linksWith(links: readonly PingedLink[], name: string): PingedLink[] {
  return links.filter(({ ends }) => ends.includes(name));
}

/** The smallest age, or Infinity if the list is empty. The list may be too long to spread into Math.min. */
export function leastAgeS(agesS: readonly number[]): number {
  return agesS.reduce((leastS, ageS) => Math.min(leastS, ageS), Infinity);
}
