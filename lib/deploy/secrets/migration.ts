/**
 * Derives sends from the stored sets that contain a secret, because they predate 3.0.0 or the handler's `secrets` key.
 * Each host keeps its own copy, unless a newer one was sent to it. No set is rewritten. This file is pure.
 */
import { ENV_FILE, SIGNATURE_FILE } from "../../app_contract/file_names.ts";
import type { Grant, SentSet } from "../model/origins.ts";
import {
  byRank,
  DROPPED,
  hashesIn,
  isForAll,
  type SecretUse,
  type Selector,
  type Send,
  withId,
} from "../model/sends.ts";
import type { MarkedRun } from "../records/marked_runs.ts";
import { isUndone, selects } from "./choice.ts";

/** A run that got the secret as a part of its version, or got no such file. */
export interface OldRun {
  readonly set: SentSet;
  /** The content of the secret in that set. */
  readonly key: string;
  readonly stamp: number;
  /** The stamp of the last deployment that found the host current, or else its own. */
  readonly currentStamp: number;
  readonly isOk: boolean;
  /** The stamp of the retained value, if that has this set. */
  readonly retainedStamp: number | undefined;
  /** The hosts that its command selected, if that was a rollback which this member has recorded. */
  readonly rolledBack: Selector | undefined;
  /** True for an event, and for a rollout of this set without a filter, unless that failed or was stopped. */
  readonly isForAll: boolean;
  readonly sender: Pick<Send, "by" | "atMs" | "from">;
}

type SetUse = Pick<OldRun, "set" | "key" | "stamp" | "retainedStamp"> & Partial<Pick<OldRun, "sender">>;

const NOBODY = { by: "", from: "", atMs: 0 };

/** A host that never had the file has nothing to migrate, unless it must stay without one that once went to all hosts. */
export function runsToMigrate(all: readonly MarkedRun[], file: string, sends: readonly Send[]): MarkedRun[] {
  const useIn = ({ recorded }: MarkedRun) => recorded.secrets?.find((use) => use.file === file);
  // After a downgrade, 2.0.0 may have run a version without the secret that was stored beside it. That is not a drop.
  const isApart = (set: SentSet) =>
    !hasFile(set, file) && all.some((run) => run.files === set.id && useIn(run)?.set);
  const runs = all.filter((run) => run.recorded.files && !useIn(run) && !isApart(run.recorded.files));
  const wasForAll = sends.some((send) => send.file === file && send.isMigrated && isForAll(send.to));
  const tells = (set: SentSet) => hasFile(set.origins ?? set, file) || wasForAll && set.origins;
  return runs.some(({ recorded }) => tells(recorded.files!)) ? runs : [];
}

export function hasFile({ files }: { readonly files: readonly { name: string }[] }, file: string): boolean {
  return files.some(({ name }) => name === file);
}

/**
 * @param runs oldest first.
 * @returns the sends, and what each run has used.
 */
export function migrateRuns(
  self: string,
  file: string,
  runs: readonly OldRun[],
): { sends: Send[]; uses: SecretUse[] } {
  const host = { name: self, groups: new Set<string>() };
  const sends: Send[] = [];
  const uses = runs.map((run, index): SecretUse => {
    const { set, key, stamp } = run;
    const hadNone = runs.slice(0, index + 1).every((each) => each.key === DROPPED);
    if (hadNone && index < runs.length - 1) return { file, key, send: "" };
    const found = sendsOfSet(file, run);
    // New hosts still need the copy of the retained version.
    const allWentBack = run.isForAll && runs[index - 1]?.key !== key &&
      runs.every((each) => each.key === key || each.retainedStamp === undefined);
    // A repeated rollback replaces the record of its first attempt, so the one before may be for other hosts.
    const { rolledBack } = run;
    const back = rolledBack && selects(rolledBack, host) ? rolledBack : allWentBack ? {} : { nodes: [self] };
    const first = found.filter(({ to }) => selects(to, host)).sort(byRank).at(-1) ??
      ownSend(self, file, runs.slice(...streakAt(runs, index)));
    // 2.0.0 spared the hosts that the earlier copy was not meant for, even if the command selected them.
    const movedTo = ({ to }: Send): Selector =>
      back.nodes ? { nodes: back.nodes.filter((name) => selects(to, { ...host, name })) } : to;
    // An undone send stays undone, so a host that has returned to its copy needs another in the same place.
    const stands = ({ id }: Send) => !sends.some((send) => send.id === id && isUndone(send, host));
    const again = sends.filter((send) => send.key === key && send.rank === first.rank);
    const own = [first, ...again].find(stands) ??
      withId({ ...first, to: movedTo(first), stamp, requested: stamp });
    // A host that went back to an earlier copy must not move forward again.
    const abandoned = sends.filter((send) => send.key !== key && byRank(send, own) > 0 && send.stamp < stamp)
      .filter(stands);
    const gone = movedTo(own);
    // A send to a tag also lists the hosts that it reached. If they all went back, it is not for later hosts either.
    const isOver = ({ to }: Send) =>
      to.tags && to.hashed && hashesIn(to).every((hash) => hashesIn(gone).includes(hash));
    const undone = abandoned.map((send) => ({ ...send, undone: isOver(send) ? [gone, send.to] : [gone] }));
    sends.push(...found, own, ...undone);
    return { file, key, send: own.id, ...key !== DROPPED && { set } };
  });
  return { sends, uses };
}

/** The sends that follow from a set, whichever host has it. */
export function sendsOfSet(file: string, use: SetUse): Send[] {
  return [...grantedSends(use.set, file, use.key, use.sender), ...retainedSends(file, use)];
}

/** One send for each command that gave the file to some hosts. An edit takes the place of the original's sends. */
export function grantedSends(
  { origins }: SentSet,
  file: string,
  key: string,
  sender = NOBODY,
): Send[] {
  const grants = grantsOf(origins?.grants, file);
  const edited = Math.max(0, ...grants.filter(({ over }) => over !== undefined).map(({ stamp }) => stamp));
  return grants.filter(({ over }) => over === undefined).map(({ hosts, tags, stamp }) => {
    const to = { ...hosts !== undefined && { hashed: hosts }, ...tags && { tags } };
    return migrated({ file, key, to, rank: stamp, stamp: Math.max(stamp, edited), ...sender });
  });
}

/**
 * True if a file may be a secret that no handler lists yet: the set has several files, and one of them went only to
 * some hosts.
 */
export function mayHideSecret({ files, origins }: SentSet, secrets: ReadonlySet<string>): boolean {
  const names = files.map(({ name }) => name).filter((name) => name !== ENV_FILE && name !== SIGNATURE_FILE);
  return origins !== undefined && names.length > 1 && names.some((name) => {
    const grants = grantsOf(origins.grants, name);
    return !secrets.has(name) && grants.length > 0 && grants.every(({ hosts }) => hosts !== undefined);
  });
}

/** New hosts got the retained set. Where origins tell who else was sent the file, that overrules nobody. */
function retainedSends(
  file: string,
  { set: { origins }, key, stamp: requested, retainedStamp: stamp, sender = NOBODY }: SetUse,
): Send[] {
  const grants = origins?.grants.filter(({ names }) => names.includes(file)) ?? [];
  const isForAll = grantsOf(grants, file).some(({ hosts, over }) =>
    hosts === undefined && over === undefined
  );
  if (stamp === undefined || isForAll) return [];
  const undone = grants.flatMap(({ except }) => except ? { hashed: except } : []);
  const rank = grants.some(({ hosts }) => hosts !== undefined) ? 0 : stamp;
  return [{ ...migrated({ file, key, to: {}, rank, stamp, ...sender }), requested, undone }];
}

/** For runs with the same content whose sets don't tell whom it was for. */
function ownSend(self: string, file: string, streak: readonly OldRun[]): Send {
  const { key, stamp: requested, sender } = streak[0]!;
  const rank = Math.max(...streak.map(({ currentStamp }) => currentStamp));
  const send = migrated({ file, key, to: { nodes: [self] }, rank, stamp: rank + 1, ...sender });
  return { ...send, requested, isOk: streak.some(({ isOk }) => isOk) };
}

function streakAt(runs: readonly OldRun[], index: number): [start: number, end: number] {
  const differs = ({ key }: OldRun) => key !== runs[index]!.key;
  const end = runs.findIndex((run, at) => at > index && differs(run));
  return [runs.slice(0, index).findLastIndex(differs) + 1, end < 0 ? runs.length : end];
}

function grantsOf(grants: readonly Grant[] | undefined, file: string): Grant[] {
  return grants?.filter(({ kind, names }) => kind !== "restored" && names.includes(file)) ?? [];
}

function migrated(send: Pick<Send, "file" | "key" | "to" | "rank" | "stamp"> & OldRun["sender"]): Send {
  return withId({
    ...send,
    requested: send.stamp,
    kind: "release",
    isOk: true,
    undone: [],
    isMigrated: true,
  });
}
