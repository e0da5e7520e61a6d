/** Works out which version, including its files, the user means in `serf rollback NAME VERSION`. */
import { listNames } from "../../base/human_text.ts";
import { isGoodRun } from "../model/release.ts";
import {
  distinct,
  identityOf,
  isCompatible,
  meantBy,
  type VersionIdentity,
} from "../model/version_identity.ts";
import {
  type DeploymentHistory,
  isForAllHosts,
  quoted,
  Refusal,
  releasesOf,
  sameBuildTest,
  targetsOf,
} from "./history.ts";
import { hasEndedWell, isInEffect, reasonsToAvoid } from "./outcomes.ts";

/** Every version that appears in a release or in a selected host's runs. */
export function knownVersions(history: DeploymentHistory): VersionIdentity[] {
  const runsOf = (takesFiles: boolean) =>
    [...history.hosts.values()].filter((host) => host.takesFiles === takesFiles).flatMap(({ runs }) => runs)
      .filter(({ version }) => version !== undefined).map(identityOf);
  const exact = [...releasesOf(history).filter(({ isMixed }) => !isMixed).map(identityOf), ...runsOf(true)];
  // A host that accepts no files records none, even if the version has files.
  const others = runsOf(false).filter((run) => !exact.some((each) => isCompatible(each, run)));
  return distinct([...exact, ...others]);
}

/** @throws {Refusal} if `word` matches no version, or matches different versions on different hosts. */
export function versionMeantBy(history: DeploymentHistory, word: string): VersionIdentity {
  const versions = knownVersions(history);
  const meant = meantBy(word, versions);
  if (meant.length === 1) return meant[0]!;
  const list = (some: readonly VersionIdentity[]) => listNames(some.toReversed().map(quoted));
  if (meant.length === 0) {
    const known = versions.length === 0
      ? "Run 'serf deployed' to list the event names"
      : `Known versions: ${list(versions)}`;
    throw new Refusal(`No target has a record of the version '${word}'. ${known}`);
  }
  const [last, ...others] = lastSuccesses(history, word);
  const isSameBuild = sameBuildTest(history);
  // A host that was down during a rollback has not marked its run, so the outcomes must agree too.
  const isClear = last !== undefined && others.every((other) => isSameBuild(other, last)) &&
    reasonsToAvoid(history, last, [...history.hosts.keys()]).length === 0;
  if (isClear) return last;
  throw new Refusal(`'${word}' matches more than one set of files: ${list(meant)}`);
}

/**
 * The distinct file sets with which a payload last succeeded on the selected hosts. Rolled-back deployments don't
 * count. For a host that is down or has lost its records, the releases stand in for its runs.
 */
function lastSuccesses(history: DeploymentHistory, payload: string): VersionIdentity[] {
  const { hosts, absent, away, value } = history;
  const own = releasesOf(history).filter((each) => each.version === payload && each.files);
  const targets = targetsOf(own);
  const possibleReleases = (member: string) => {
    const sent = own.filter((each) =>
      (isForAllHosts(history, each) || each.targets?.includes(member) || each.away?.includes(member)) &&
      isInEffect(history, each, member)
    );
    // A later release that failed elsewhere may still have succeeded on this member.
    return sent.slice(Math.max(0, sent.findLastIndex(hasEndedWell)));
  };
  // The rollback may replace the retained value, which also reaches unselected hosts when they return.
  const members = [...hosts.keys(), ...value === undefined ? absent : away]
    .filter((member) => hosts.get(member)?.takesFiles !== false);
  return distinct(members.flatMap((member) => {
    const run = hosts.get(member)?.runs.findLast((each) => each.version === payload && isGoodRun(each));
    if (run !== undefined) return run.files ? [identityOf(run)] : [];
    return targets.has(member) ? possibleReleases(member).map(identityOf) : [];
  }));
}
