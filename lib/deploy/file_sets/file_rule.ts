/**
 * The rule that a host replaces, adds or removes a file only if someone meant that change for it. Every host applies it
 * before a run. A leader applies it to the live hosts too, so that it can refuse before any of them has changed. See
 * file-rules.md.
 */
import { SIGNATURE_FILE } from "../../app_contract/file_names.ts";
import {
  ABSENT,
  codeIn,
  differingFiles,
  type Grant,
  isFull,
  isListed,
  isOnlyCode,
  type Lineage,
  lineageOf,
  namesIn,
  type Origins,
} from "../model/origins.ts";
import type { PastRun } from "../model/release.ts";
import { renamedArchives } from "../model/renamed_archives.ts";
import type { VersionIdentity } from "../model/version_identity.ts";

export type FileRun = Pick<PastRun, "version" | "files" | "revision" | "state" | "isTakenBack" | "origins">;

export interface HostFiles {
  readonly member: string;
  /** The runs whose handlers started, oldest first. */
  readonly runs: readonly FileRun[];
  /** The files of the last run, and of the last successful run. Undefined if that run had none. */
  readonly present: Origins | undefined;
  readonly working: Origins | undefined;
  /** For a host without files: what the leader knows of the last release that covered it. */
  readonly former?: FormerRelease;
}

interface FormerRelease {
  readonly origins: Origins;
  readonly stamp: number;
  /** The host also takes any file that was sent to all of these hosts. Undefined if it belongs to another group. */
  readonly group: readonly string[] | undefined;
}

/** A version with files. */
export interface Candidate extends VersionIdentity {
  readonly origins: Origins;
}

/**
 * The changes that this version would make on the host, but that were not meant for it.
 * @param meant the grants of the command that is running, which has selected the host. Undefined for a catch-up.
 */
export function unmeantFiles(host: HostFiles, next: Candidate, meant?: readonly Grant[]): string[] {
  const { member, former, present } = host;
  if (present !== undefined) return unmeantChanges(host, next, meant);
  const isSent = ({ kind, names }: Grant, name: string) =>
    names.includes(name) &&
    (kind === "named" || kind === "promoted" && isOnlyCode(next.origins, name, next.version));
  const withheld = withheldFiles(member, next.origins).filter((name) =>
    !meant?.some((grant) => isSent(grant, name))
  );
  const changes = former ? unmeantChanges({ ...host, present: former.origins }, next, meant) : [];
  const isCommon = (name: string) =>
    former?.group?.every((each) => isGranted(next.origins.grants, name, each));
  return namesIn(next.origins).filter((name) =>
    withheld.includes(name) || changes.includes(name) && !isCommon(name)
  );
}

function unmeantChanges(host: HostFiles, next: Candidate, meant: readonly Grant[] = []): string[] {
  const { runs, former, working } = host;
  const present = host.present!;
  const last = runs.at(-1);
  const grants = [
    ...meant.map(({ hosts: _, ...grant }) => grant),
    ...next.origins.grants.filter(({ stamp }) => stamp > (former?.stamp ?? stampOf(last))),
  ];
  const renamed = [...renamedArchives(present, next.origins).values()];
  // A failed run has not removed the files that it lacks, and no longer counts at all once it is rolled back.
  const isRegained = (name: string) =>
    working !== undefined && lineageOf(working, name).key === lineageOf(next.origins, name).key &&
    (last?.isTakenBack || lineageOf(present, name).key === ABSENT);
  return differingFiles(present, next.origins).filter((name) =>
    name !== SIGNATURE_FILE && !renamed.includes(name) && !isRegained(name) &&
    !grants.some((grant) => allows(grant, host, next, name))
  );
}

function allows(grant: Grant, host: HostFiles, next: Candidate, name: string): boolean {
  const { kind, names, over, id, undoes, shared = [], since = Infinity } = grant;
  const { member, runs, present, working = present } = host;
  const { version, files = "" } = runs.at(-1) ?? {};
  const { key, codeOf, replaces, updatedAt } = lineageOf(next.origins, name);
  // A rollback cannot name the files that only a host which is down has.
  if (!names.includes(name) && (undoes === undefined || key !== ABSENT)) return false;
  if (kind === "named") {
    return covers(grant, member) && (over ?? lineageOf(present!, name).key) === lineageOf(present!, name).key;
  }
  if (kind === "promoted") {
    const isReplaced = (own: Origins | undefined) => replaces.includes(lineageOf(own!, name).key);
    return covers(grant, member) && codeOf !== version && [present, working].some(isReplaced);
  }
  const hasRun = id !== undefined && runs.some((run) => run.files === id);
  const isCode = isOnlyCode(present!, name, version);
  // A promotion that the host has missed replaces only what it replaced on the canary, or another payload's code.
  const isMissed = ({ kind, stamp }: Grant) =>
    kind === "promoted" && undoes === undefined && !isCode &&
    stamp > (host.former?.stamp ?? stampOf(runs.at(-1)));
  const wasGranted = isGranted(next.origins.grants.filter((each) => !isMissed(each)), name, member);
  // With `-keep-files`, a rollback's set may have a separate update that was only for other hosts.
  if (updatedAt !== undefined && !wasGranted && !runs.some((run) => run.files === next.files)) return false;
  const wasSent = covers(grant, member) || wasGranted;
  const isOwn = limitedFiles(present!).some((file) => file.name === name) && !isCode;
  const isMeant = undoes === undefined
    ? covers(grant, member) && (hasRun || id !== undefined && wasGranted && !isOwn)
    : runs.findLast(({ state }) => state === "ok")?.files === id ||
      undoes.includes(files) && (hasRun || wasSent && shared.includes(files));
  const isAsked = covers(grant, member) && (lineageOf(working!, name).updatedAt ?? 0) >= since;
  return isMeant && (isAsked || !undoneUpdates(host, { ...next, files: id! }).includes(name));
}

function covers({ hosts }: Grant, member: string): boolean {
  return hosts === undefined || isListed(hosts, member);
}

/** True if a command has sent or promoted the file to the member at some time. */
export function isGranted(grants: readonly Grant[], name: string, member: string): boolean {
  return grants.some((grant) =>
    grant.kind !== "restored" && grant.names.includes(name) && covers(grant, member)
  );
}

export function ungrantedFiles(member: string, origins: Origins): string[] {
  return namesIn(origins).filter((name) => !isGranted(origins.grants, name, member));
}

/** The files that a host without files must not take from an event, which was not sent with that host in mind. */
export function foreignFiles(member: string, { version, origins }: Candidate): string[] {
  return ungrantedFiles(member, origins).filter((name) =>
    name !== SIGNATURE_FILE && !isOnlyCode(origins, name, version) ||
    withheldFiles(member, origins).includes(name)
  );
}

/** The files that no command has meant for all hosts. */
export function limitedFiles({ files, grants }: Origins): Lineage[] {
  const general = grants.filter(({ hosts }) => hosts === undefined);
  return files.filter(({ name, key }) =>
    key !== ABSENT && !general.some(({ names }) => names.includes(name))
  );
}

/** A host without files is new, unless it was left out when the set was retained, and has been rebuilt since. */
function withheldFiles(member: string, origins: Origins): string[] {
  return namesIn(origins).filter((name) => {
    const grants = origins.grants.filter(({ names }) => names.includes(name));
    return grants.some(({ except = "" }) => isListed(except, member) || isFull(except)) &&
      !grants.some((grant) => covers(grant, member));
  });
}

/** The files that count for separate updates. A rollback whose run failed has kept or undone them all the same. */
export function standingFiles(
  { runs, present, working }: HostFiles,
): { run: FileRun; origins: Origins } | undefined {
  const good = runs.findLast(({ state }) => state === "ok");
  if (working === undefined) return undefined;
  return good!.isTakenBack && present
    ? { run: runs.at(-1)!, origins: present }
    : { run: good!, origins: working };
}

/** The files that were updated separately since an earlier version, and that going back to it would change again. */
export function undoneUpdates(host: HostFiles, earlier: Candidate): string[] {
  const own = standingFiles(host)?.origins;
  if (own === undefined) return [];
  const stamps = host.runs.filter(({ files }) => files === earlier.files).map(stampOf);
  if (stamps.length === 0) stamps.push(Math.max(0, ...earlier.origins.files.map(({ codeAt }) => codeAt)));
  return differingFiles(own, earlier.origins).filter((name) => {
    const { codeAt, updatedAt = 0 } = lineageOf(own, name);
    // A host may have returned to the earlier version after another host got later code. But if that version was sent
    // again, its own copy is not later code.
    const isLaterCode = codeAt > stamps[0]! && codeAt !== lineageOf(earlier.origins, name).codeAt;
    return name !== SIGNATURE_FILE && updatedAt > stamps.at(-1)! && !isLaterCode;
  });
}

/** The grants of a rollout or event that names no files, and therefore reuses a set of its payload. */
export function reuseGrants({ version, files: id, origins }: Candidate): Grant[] {
  const code = origins.files.filter(({ name, codeOf, replaces }) =>
    codeOf === version && (replaces.length > 0 || isOnlyCode(origins, name, version))
  ).map(({ name }) => name);
  return [
    { kind: "promoted", names: code, stamp: 0 },
    { kind: "restored", names: namesIn(origins), stamp: 0, id },
  ];
}

/** The ID of the set with which the host last ran a payload, unless that was rolled back. */
export function ownSetOf({ runs }: HostFiles, payload: string): string | undefined {
  return runs.findLast(({ version, files, isTakenBack }) => version === payload && files && !isTakenBack)
    ?.files;
}

/**
 * Chooses the set for a rollout or event that names no files. A host keeps its own set for the payload, unless it has
 * missed an update. If no set is meant for the host, the result is the one that {@linkcode unmeantFiles} should refuse.
 * @param candidates the payload's sets, newest first.
 * @param preferred the ID of a set that a new host may take in any case, such as the retained one.
 */
export function chooseSet(
  host: HostFiles,
  candidates: readonly Candidate[],
  preferred: string | undefined,
): Candidate | undefined {
  const own = candidates.find(({ version, files }) => files === ownSetOf(host, version));
  const isMeant = (next: Candidate) =>
    host.present === undefined
      ? next.files === preferred || foreignFiles(host.member, next).length === 0
      : unmeantFiles(host, next, own ? [] : reuseGrants(next)).length === 0;
  const usable = candidates.filter((each) =>
    each.files === preferred || ungrantedFiles(host.member, each.origins).length === 0 ||
    !candidates.some((other) => replacesCode(other, each))
  );
  return usable.find((each) => each !== own && isMeant(each)) ?? own ?? usable[0];
}

/** True if a later set of the same payload has replaced some of a set's code, as a corrected build does. */
function replacesCode(later: Candidate, earlier: Candidate): boolean {
  const code = codeIn(earlier.origins, earlier.version);
  return codeIn(later.origins, later.version).some(({ codeAt, updatedAt = 0 }) =>
    code.some((file) => file.codeAt === codeAt) && code.every((file) => (file.updatedAt ?? 0) < updatedAt)
  );
}

function stampOf(run: FileRun | undefined): number {
  return run?.revision?.stamp ?? 0;
}
