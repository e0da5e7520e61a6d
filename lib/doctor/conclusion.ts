/**
 * Defines what a network diagnosis rule returns: the problems found, and the symptoms that those problems explain.
 * Later rules skip the explained symptoms, so nothing is reported twice.
 */
import type { LinkState } from "./culprits.ts";
import type { Finding } from "./finding.ts";
import type { LinkTest } from "../report/report.ts";

/** What the rules have established so far. */
export interface Explained {
  /** Members with a known problem that explains every failed ping from or to them. */
  readonly faultyMembers: ReadonlySet<string>;
  /** Members with packet loss. A failed test on their links does not prove that a port is blocked. */
  readonly lossyMembers: ReadonlySet<string>;
  /** Members whose firewall rate-limits UDP, which explains their lost UDP packets. */
  readonly limitedMembers: ReadonlySet<string>;
  /** Failed tests with a known cause other than the network. */
  readonly tests: ReadonlySet<LinkTest>;
  /**
   * Links that are definitely broken, although both ends can reach other members. A single rule reports them for all
   * protocols.
   */
  readonly brokenLinks: ReadonlySet<LinkState>;
}

/** What one rule adds to {@linkcode Explained}. */
export type Explanation = {
  readonly [Kind in keyof Explained]?: Explained[Kind] extends ReadonlySet<infer Item> ? readonly Item[]
    : never;
};

export interface Conclusion {
  readonly findings: readonly Finding[];
  readonly explains?: Explanation;
}

export const NOTHING_EXPLAINED: Explained = {
  faultyMembers: new Set(),
  lossyMembers: new Set(),
  limitedMembers: new Set(),
  tests: new Set(),
  brokenLinks: new Set(),
};

export function withExplanation(known: Explained, more: Explanation): Explained {
  const union = <Item>(old: ReadonlySet<Item>, added: readonly Item[] = []) => new Set([...old, ...added]);
  return {
    faultyMembers: union(known.faultyMembers, more.faultyMembers),
    lossyMembers: union(known.lossyMembers, more.lossyMembers),
    limitedMembers: union(known.limitedMembers, more.limitedMembers),
    tests: union(known.tests, more.tests),
    brokenLinks: union(known.brokenLinks, more.brokenLinks),
  };
}

/** Builds a conclusion whose findings explain every failed ping to or from the members that they name. */
export function blaming(findings: readonly Finding[]): Conclusion {
  return { findings, explains: { faultyMembers: membersOf(findings) } };
}

export function membersOf(findings: readonly Finding[]): string[] {
  return findings.flatMap(({ members }) => members);
}
