/** Explains why no live member has the files that a rollback needs. set_policy.ts decides which files hosts keep. */
import { listNames } from "../../base/human_text.ts";
import { isGoodRun } from "../model/release.ts";
import { versionText } from "../model/run_text.ts";
import {
  identityOf,
  isSameIdentity,
  type Versioned,
  type VersionIdentity,
} from "../model/version_identity.ts";
import { type DeploymentHistory, everyoneIn, Refusal, releasesOf, targetsOf } from "./history.ts";

export class FilesGone extends Refusal {
  readonly version: VersionIdentity;

  constructor(version: VersionIdentity) {
    const label = versionText(version);
    super(
      `No live member has the files of ${label} any more, so it can only be restored by a rollout with -file`,
    );
    this.version = identityOf(version);
  }
}

export function goneFilesAdvice(history: DeploymentHistory, version: VersionIdentity): string {
  const isOwn = (each: Versioned) => isSameIdentity(identityOf(each), version);
  const runs = everyoneIn(history).flatMap((member) => member.runs).filter(isOwn);
  if (runs.length > 0 && !runs.some(isGoodRun)) {
    return "Hosts delete the files of a version that failed or was rolled back, so send them again";
  }
  const targets = targetsOf(releasesOf(history).filter(isOwn));
  const holders = history.away.filter((member) => targets.has(member));
  return runs.length === 0 && holders.length > 0
    ? `Start ${listNames(holders)}, which may still have them`
    : "To keep more versions in the future, raise the agent's files_versions_kept option";
}
