/** Chooses the sends that a rollback undoes. See the table in files.md. */
import { isMarkedBy, type PastRun, type RollbackMark } from "../model/release.ts";
import { isRollbackOutcome } from "../model/release_outcome.ts";
import {
  isByName,
  isForAll,
  mergeSends,
  type Selector,
  selectorKey,
  type Send,
  twinKey,
} from "../model/sends.ts";
import { identityOf, isCompatible, type VersionIdentity } from "../model/version_identity.ts";
import { isUndone, type Secrets, selects } from "../secrets/choice.ts";
import { concerning, type DeploymentHistory, undoneBy } from "./history.ts";
import { outcomesOf } from "./outcomes.ts";

/**
 * If the last change on the selected hosts was only a secret: its sends, and those that sent the same content just
 * before, zone by zone. Otherwise empty.
 * @param isAutomatic true for `-auto-rollback`, which also undoes canaries, but nothing that was complete in itself.
 */
export function lastRotation(history: DeploymentHistory, secrets: Secrets, isAutomatic = false): Send[] {
  const lastRelease = concerning(history).at(-1)?.revision.stamp ?? 0;
  const sinceStamp = Math.max(lastRelease, lastKeepingStamp(history));
  const sends = sentToSelected(history, secrets);
  const rotations = sends.filter(({ kind, requested }) => kind === "rotation" && requested >= sinceStamp);
  rotations.sort((a, b) => b.stamp - a.stamp);
  const [last, ...earlier] = Map.groupBy(rotations, ({ requested }) => requested).values();
  if (last === undefined) return [];
  const isComplete = ([first]: readonly Send[]) =>
    isForAll(first!.to) || selectorKey(first!.to) === selectorKey(last[0]!.to);
  const end = earlier.findIndex((command) =>
    contentOf(command) !== contentOf(last) || isAutomatic && isComplete(command)
  );
  return withEchoes([...last, ...earlier.slice(0, end < 0 ? undefined : end).flat()], sends);
}

/** The sends of the releases that a plain rollback takes back. It only finishes a rollback that has kept the secrets. */
export function sendsOfReleases(history: DeploymentHistory, secrets: Secrets, mark: RollbackMark): Send[] {
  const stamps = undoneBy(history, mark).map(({ revision }) => revision.stamp);
  if (stamps.length === 0 || lastKeepingStamp(history) > stamps.at(-1)!) return [];
  const sends = sentToSelected(history, secrets);
  // A migrated send has the stamp of its turn, which is a little later than that of its release.
  const own = sends.filter(({ requested, isMigrated }) =>
    isMigrated ? requested >= stamps[0]! : stamps.includes(requested)
  );
  return withEchoes(own.filter((send) => !wasKept(history, secrets, send, mark, stamps.at(-1)!)), sends);
}

/**
 * If a version was rolled out repeatedly, the hosts of an earlier rollout may all have been rolled back already, and
 * kept its secret. Nothing of that rollout is then left to take back.
 * @param lastStamp the stamp of the last rollout.
 */
function wasKept(
  { hosts }: DeploymentHistory,
  secrets: Secrets,
  { to, requested, undone }: Send,
  mark: RollbackMark,
  lastStamp: number,
): boolean {
  if (undone.length > 0) return false;
  const stampOf = ({ revision }: PastRun) => revision?.stamp ?? 0;
  const reached = [...secrets.hosts.values()].filter((host) => selects(to, host))
    .map(({ name }) => hosts.get(name)?.runs.filter((run) => stampOf(run) >= requested) ?? [])
    .filter((runs) => runs.some((run) => isMarkedBy(mark, run) && stampOf(run) < lastStamp));
  // A host that was down follows a rollback in a catch-up. An automatic rollback may only rerun the version.
  const isReturn = (run: PastRun, before: PastRun | undefined) =>
    before !== undefined && isMarkedBy(mark, before) && !isMarkedBy(mark, run) &&
    (before.isTakenBack || !isCompatible(identityOf(before), identityOf(run)));
  return reached.length > 0 && reached.every((runs) => runs.some((run, i) => isReturn(run, runs[i - 1])));
}

/** For a rollback to an ID: every send since that build last worked on the selected hosts, or else on any. */
export function sendsSince(
  history: DeploymentHistory,
  secrets: Secrets,
  { version, files }: VersionIdentity,
): Send[] {
  const stampsOn = (members: Iterable<string>) =>
    Array.from(members, (member) => secrets.hosts.get(member)?.runs ?? []).flat()
      .filter((run) => run.isOk && run.version === version && run.files === files).map(({ stamp }) => stamp);
  const own = stampsOn(history.hosts.keys());
  const stamps = own.length > 0 ? own : stampsOn(secrets.hosts.keys());
  const last = stamps.length > 0 ? stamps.reduce((a, b) => Math.max(a, b)) : Infinity;
  return sentToSelected(history, secrets).filter(({ requested }) => requested > last);
}

/**
 * A send that is undone on all of its hosts, even one by one, is not for later hosts either.
 * @param omitsUnlisted true if the rollback's filter may leave out a host that the leader doesn't list.
 */
export function undoneOn({ hosts }: Secrets, send: Send, to: Selector, omitsUnlisted = false): Send {
  const remains = omitsUnlisted ||
    hosts.values().some((host) => selects(send.to, host) && !selects(to, host) && !isUndone(send, host));
  return mergeSends(send, { ...send, undone: remains || isByName(send.to) ? [to] : [to, send.to] });
}

/** Adds the later sends that only repeated the content. */
function withEchoes(own: readonly Send[], all: readonly Send[]): Send[] {
  const last = own.reduce((stamp, send) => Math.max(stamp, send.stamp), 0);
  const contents = new Set(own.map((send) => contentOf([send])));
  return [...own, ...all.filter((send) => send.stamp > last && contents.has(contentOf([send])))];
}

/** The stamp of the last rollback on these hosts that named a version or kept the secrets. */
function lastKeepingStamp(history: DeploymentHistory): number {
  return outcomesOf(history)
    .filter((each) =>
      isRollbackOutcome(each) && (each.mark.to || each.keepsSecrets) &&
      history.hosts.keys().some(each.hasSelected)
    )
    .reduce((last, { revision }) => Math.max(last, revision.stamp), 0);
}

function sentToSelected({ selected }: DeploymentHistory, secrets: Secrets): Send[] {
  if (selected === undefined) return [...secrets.sends];
  const hosts = [...selected].flatMap((member) => secrets.hosts.get(member) ?? []);
  const sent = new Set(hosts.flatMap((host) => secrets.sentTo(host)));
  // The rollback restores a tag that a handler has changed, so it must also undo the send to that tag.
  const twins = new Set(
    sent.values().filter(({ to, isMigrated }) => isByName(to) && !isMigrated).map(twinKey),
  );
  return secrets.sends.filter((send) => sent.has(send) || send.to.tags && twins.has(twinKey(send)));
}

function contentOf(sends: readonly Send[]): string {
  return [...new Set(sends.map(({ file, key }) => `${file}/${key}`))].sort().join();
}
