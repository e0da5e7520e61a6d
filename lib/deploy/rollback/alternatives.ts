/** Finds what a refusal tells the user: the versions that run now, and the earlier ones that a rollback can name. */
import { isNewer } from "../../serf/event_log/newest_events.ts";
import type { PresentVersion } from "../model/progress.ts";
import { belongsTo, byRevision, isGoodRun, type KnownRelease, type PastRun } from "../model/release.ts";
import type { Revision } from "../model/revision.ts";
import {
  distinct,
  identityOf,
  isCompatible,
  labelOf,
  type VersionIdentity,
} from "../model/version_identity.ts";
import { type ClusterHistory, concerning, lastRunOf, releaseOf, releasesOf } from "./history.ts";
import { hasEndedWell, reasonsToAvoid } from "./outcomes.ts";
import { knownVersions } from "./take_back.ts";

/** A version, and the revision of its release. */
type Released = VersionIdentity & { readonly revision: Revision };

/** The hosts, grouped by the version that they have begun last. */
export function presentVersions(history: ClusterHistory): PresentVersion[] {
  const known = knownVersions(history, releasesOf(history));
  const states = [...history.hosts].flatMap(([member, host]) => {
    const run = lastRunOf(host);
    if (run?.version === undefined) return [];
    return { member, version: labelOf(identityOf(run), known), hasFailed: run.state === "failed" };
  });
  const groups = Map.groupBy(states, ({ version, hasFailed }) => `${hasFailed} ${version}`).values();
  return Array.from(groups, (same) => ({
    version: same[0]!.version,
    hasFailed: same[0]!.hasFailed,
    members: same.map(({ member }) => member),
  }));
}

/** The versions that have worked, are not given up, and are older than the newest one that runs. The newest first. */
export function earlierVersions(history: ClusterHistory): VersionIdentity[] {
  const releases = releasesOf(history);
  const released = (run: PastRun | undefined): Released[] => {
    if (run?.version === undefined) return [];
    const release = releaseOf(run, releases);
    const revision = release?.revision ?? run.revision;
    return revision === undefined ? [] : [{ ...identityOf(run.files ? run : release ?? run), revision }];
  };
  const hosts = [...history.hosts.values()];
  const present = hosts.flatMap((host) => released(lastRunOf(host))).sort(byRevision).at(-1);
  const runs = hosts.flatMap((host) => host.runs);
  const worked = [...runs.filter(isGoodRun).flatMap(released), ...withoutRecords(history, releases, runs)];
  const isEarlier = (each: Released) =>
    present === undefined || isNewer(present.revision, each.revision) && !isCompatible(each, present);
  return distinct(worked.filter(isEarlier).sort(byRevision).reverse().map(identityOf))
    .filter((version) => reasonsToAvoid(history, version, [...history.hosts.keys()]).length === 0);
}

/** The successful releases of which no host has a run any more, as after a rebuild of all hosts. */
function withoutRecords(
  history: ClusterHistory,
  releases: readonly KnownRelease[],
  runs: readonly PastRun[],
): Released[] {
  return concerning(history, releases)
    .filter((release) => hasEndedWell(release) && !runs.some((run) => belongsTo(run, release)))
    .map((release) => ({ ...identityOf(release), revision: release.revision }));
}
