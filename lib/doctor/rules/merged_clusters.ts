/** Detects that two clusters have merged. This is often an accident: a single join to the wrong address is enough. */
import type { ReportIndex } from "../report_index.ts";
import type { Finding } from "../finding.ts";
import { durationText, listNames } from "../../base/human_text.ts";

/**
 * An agent that ran for this long before this cluster learned of it was presumably in another cluster. A new agent
 * joins sooner, because it retries every 30 s.
 */
const ALONE_MS = 120_000;
/** In a merge, all members of the other cluster are discovered within this time of each other. */
const TOGETHER_MS = 30_000;
const RECENT_MS = 3_600_000;

/** A member that had been running for a long time before this agent learned of it. */
interface Newcomer {
  readonly name: string;
  readonly knownAgoMs: number;
}

export function mergedClusters(facts: ReportIndex): Finding[] {
  const { self } = facts;
  const newcomers = newcomersOf(facts);
  const mergedAgoMs = Math.min(...newcomers.map(({ knownAgoMs }) => knownAgoMs));
  const theirs = newcomers.filter(({ knownAgoMs }) => knownAgoMs - mergedAgoMs <= TOGETHER_MS)
    .map(({ name }) => name);
  const ours = self.members.filter(({ name, status, statusAtMs }) =>
    name === self.name || status === "alive" && self.writtenAtMs - statusAtMs > mergedAgoMs + TOGETHER_MS
  ).map(({ name }) => name);
  // A single agent that was alone for a long time does not count as a cluster.
  if (theirs.length < 2 || ours.length < 2 || wereAlone(facts, theirs, mergedAgoMs)) return [];
  const joins = facts.reports.flatMap(({ name, writtenAtMs, joined }) => {
    const isThen = joined !== undefined && joined.addresses.length > 0 &&
      Math.abs(writtenAtMs - joined.atMs - mergedAgoMs) <= TOGETHER_MS;
    return isThen ? [`${name} joined ${listNames(joined.addresses)} at that time.`] : [];
  });
  return [{
    code: "clusters-merged",
    severity: "warning",
    text: `Two clusters merged ${durationText(mergedAgoMs)} ago. One had ${
      listNames(ours)
    }, and the other had ${listNames(theirs)}.`,
    evidence: joins.slice(0, 8),
    // Merges caused by `retry_join` are reported too: a DNS name that points to another cluster is the same mistake.
    advice: "If they belong together, do nothing: this warning clears an hour after the merge. " +
      "If this was an accident, give each cluster its own `label`, and restart its agents.",
    members: theirs,
  }];
}

/** True if the newcomers first learned of each other during the merge, which means that they were not a cluster. */
function wereAlone({ reports }: ReportIndex, theirs: readonly string[], mergedAgoMs: number): boolean {
  const knownAgoMs = reports.filter(({ name }) => theirs.includes(name)).flatMap((report) =>
    report.members.filter(({ name, statusAtMs }) =>
      name !== report.name && theirs.includes(name) && statusAtMs > 0
    ).map(({ statusAtMs }) => report.writtenAtMs - statusAtMs)
  );
  return knownAgoMs.length > 0 && knownAgoMs.every((agoMs) => agoMs <= mergedAgoMs + TOGETHER_MS);
}

function newcomersOf(facts: ReportIndex): Newcomer[] {
  const { self } = facts;
  return facts.facts.others.flatMap(({ name, writtenAtMs, startedAtMs }) => {
    const member = facts.member(name);
    if (member === undefined || member.statusAtMs === 0 || member.failures > 0) return [];
    const knownAgoMs = self.writtenAtMs - member.statusAtMs;
    const isNew = knownAgoMs <= RECENT_MS && self.writtenAtMs - self.startedAtMs > knownAgoMs + ALONE_MS &&
      writtenAtMs - startedAtMs > knownAgoMs + ALONE_MS;
    return isNew ? [{ name, knownAgoMs }] : [];
  });
}
