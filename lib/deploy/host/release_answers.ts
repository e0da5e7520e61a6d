/**
 * Handles requests that tell this member about a release or rollback, and records the information locally. The records
 * are used to plan later rollouts.
 */
import { isValidName, versionIn } from "../../retained/entry.ts";
import {
  isMarkedBy,
  isValidMark,
  isValidRelease,
  type Release,
  type Role,
  type RollbackMark,
} from "../model/release.ts";
import { isValidOutcome, revisionOfOutcome } from "../model/release_outcome.ts";
import { identityOf, type VersionIdentity } from "../model/version_identity.ts";
import {
  type HostFacts,
  type LeaseMessage,
  MARK_RUNS,
  RECORD_OUTCOME,
  RECORD_RELEASE,
  RECORD_RESULT,
} from "../peers/calls.ts";
import type { Deployer } from "./deployer.ts";
import type { Host } from "./host.ts";

export function serveReleases(host: Host, deployer: Deployer): void {
  const { cluster: { calls, order, self }, records } = host;
  calls.serve(RECORD_RELEASE, ({ name, release, role }) => {
    recordRelease(host, name, release, role);
    return {};
  });
  calls.serve(RECORD_OUTCOME, ({ name, outcome }) => {
    if (isValidName(name) && isValidOutcome(outcome)) {
      order.observeStamp(name, revisionOfOutcome(outcome).stamp);
      records.releases.addOutcome(name, outcome, self);
    }
    return {};
  });
  calls.serve(RECORD_RESULT, ({ name, rollout }) => {
    if (isValidName(name)) records.lastRollouts.add(name, rollout);
    return {};
  });
  calls.serve(MARK_RUNS, ({ name, mark }) => {
    recordMark(host, deployer, name, mark);
    return {};
  });
}

export function releaseFacts(
  { history, records: { releases } }: Host,
  name: string,
  identity: VersionIdentity,
): Pick<HostFacts, "good" | "wasTakenBack" | "releaseStamp" | "lastTurn"> {
  const good = history.goodVersion(name);
  const newest = releases.newestRevision(name);
  const lastTurn = history.lastTurn(name);
  return {
    ...good && { good },
    ...history.isTakenBack(name, identity) && { wasTakenBack: true },
    ...newest && { releaseStamp: newest.stamp },
    ...lastTurn && { lastTurn },
  };
}

/** Records that a rollout has its turn on this host. */
export function recordTurn(
  host: Host,
  { name, version, files, by, from, claims, request }: LeaseMessage,
): void {
  if (request === undefined || claims.length === 0) return;
  const turn = { ...request, version, ...files && { files }, by, from };
  if (isValidName(name) && isValidRelease(turn)) host.records.releases.onTurn(name, turn);
}

export function recordRelease(host: Host, name: string, release: Release, role: Role): void {
  if (!isValidName(name) || !isValidRelease(release)) return;
  host.cluster.order.observeStamp(name, release.revision.stamp);
  const { records: { releases, lastRollouts }, retained, files, clock } = host;
  // The new release may replace the retained value. A later rollback still needs to know that the old value applied
  // to every host.
  const value = retained.table.valueOf(name);
  if (value !== undefined) releases.promote(name, files.retainedOf(name) ?? identityOf(versionIn(value)));
  releases.add(name, release, role, clock.wallMs());
  const { revision: { stamp }, version, by, from } = release;
  if (role !== "other") lastRollouts.add(name, { stamp, version, by, from });
}

function recordMark(host: Host, deployer: Deployer, name: string, mark: RollbackMark): void {
  const { records, history } = host;
  if (!isValidName(name) || !isValidMark(mark)) return;
  host.cluster.order.observeStamp(name, mark.until!.stamp);
  // A member that is not a target receives only the revision.
  if (mark.versions.length === 0 && mark.to === undefined) return;
  const runs = history.runsOf(name);
  records.releases.mark(name, mark, (earlier) => runs.some((run) => isMarkedBy(earlier, run)));
  // The rollback may change which file sets are needed.
  deployer.review();
}
