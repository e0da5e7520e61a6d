/**
 * Defines _sends_. A send records that one command sent one secret to some hosts. Facts about a send only accumulate,
 * so members can merge their lists in any order. secrets/choice.ts derives each host's secrets from the list.
 */
import { compareLists } from "../../base/compare_lists.ts";
import { FLAG, listOf, mapOf, NUMBER, objectOf, type Of, oneOf, TEXT } from "../../base/schema.ts";
import { FILE_SET, isFileName } from "../../transfer/file_set.ts";
import { isBefore } from "../../version.ts";
import { hashText } from "../../base/seeded_random.ts";

/** As JSON. A send must fit in a message, along with its host's runs. */
export const SEND_LENGTH_MAX = 20_000;

/** Selects the hosts that match any of its fields. Without a field, it selects all hosts, including later ones. */
const SELECTOR = objectOf({
  nodes: listOf(TEXT),
  /** The {@linkcode shortHash} of each node name, separated by spaces. For long lists. */
  hashed: TEXT,
  /** `-tag` filters, which apply to the tags that a host has now. */
  tags: mapOf(TEXT),
}, ["nodes", "hashed", "tags"]);
export type Selector = Of<typeof SELECTOR>;

export const SEND = objectOf({
  id: TEXT,
  file: TEXT,
  /** The {@linkcode contentKey}, or {@linkcode DROPPED}. Only agents may see it, like a set's digest. */
  key: TEXT,
  to: SELECTOR,
  /** Sends are ordered by `rank`, and then by `stamp`. Both are the stamp of the turn, but an edit keeps the rank. */
  rank: NUMBER,
  stamp: NUMBER,
  /** Stamps that are compared ahead of `stamp`. They keep an edit below another one that other hosts still use. */
  place: listOf(NUMBER),
  /** The stamp at which its command was requested. For a release, that is also the stamp of the release. */
  requested: NUMBER,
  /** What the command changed: a host's version, only secrets, or nothing. */
  kind: oneOf("rotation", "echo", "release"),
  /** The payload, if the command also sent its files. */
  cameWith: TEXT,
  by: TEXT,
  from: TEXT,
  atMs: NUMBER,
  /** True once its rollout has succeeded. */
  isOk: FLAG,
  /** The hosts on which a rollback has undone it. */
  undone: listOf(SELECTOR),
  /** True if it was derived from a stored set. */
  isMigrated: FLAG,
}, ["place", "cameWith", "isMigrated"]);
export type Send = Of<typeof SEND>;

/** The key of a secret that a host does not get. */
export const DROPPED = "";

const USE_FIELDS = { file: TEXT, key: TEXT, /** The ID of the send, or "" if there was none. */ send: TEXT };

/** A secret as a run got it. `set` has the content, and is missing if the run got no such file. */
export const SECRET_USE = objectOf({ ...USE_FIELDS, set: FILE_SET }, ["set"]);
export type SecretUse = Of<typeof SECRET_USE>;

/** A run whose handlers started, as far as secrets are concerned. */
export const SECRET_RUN = objectOf({
  version: TEXT,
  files: TEXT,
  stamp: NUMBER,
  isOk: FLAG,
  secrets: listOf(objectOf(USE_FIELDS)),
});
export type SecretRun = Of<typeof SECRET_RUN>;

/** The content of a secret, and a stored set that has it. */
export const SECRET_COPY = objectOf({ file: TEXT, key: TEXT, set: FILE_SET });
export type SecretCopy = Of<typeof SECRET_COPY>;

/** What a command adds to the list while it runs: its own sends or, in a rollback, the ones that it undoes. */
export const COMMAND_SECRETS = objectOf({ sends: listOf(SEND), uploaded: listOf(SECRET_COPY) });
export type CommandSecrets = Of<typeof COMMAND_SECRETS>;

export function shortHash(text: string): string {
  return hashText(text).toString(36);
}

/**
 * Identifies a file's content. Stored origins have only the part before the dot.
 * @param content the SHA-256 hashes of the file's pieces.
 */
export function contentKey(content: string): string {
  return `${shortHash(content)}.${content.slice(0, 24)}`;
}

/** Hosts that derive the same send from their stored sets arrive at the same ID. */
export function withId(send: Omit<Send, "id">): Send {
  const { file, key, to, rank, stamp, place = [] } = send;
  return {
    ...send,
    id: `${stamp}-${shortHash(JSON.stringify([file, key.split(".")[0], rank, selectorKey(to), ...place]))}`,
  };
}

export function selectorKey({ nodes, hashed, tags }: Selector): string {
  return JSON.stringify([nodes, hashed, tags]);
}

/** If a rollout's handlers change the tag that it selected, it adds a send by name. The two sends have the same key. */
export function twinKey({ file, key, rank, stamp }: Send): string {
  return `${file}/${key}/${rank}/${stamp}`;
}

export function isForAll({ nodes, hashed, tags }: Selector): boolean {
  return (nodes ?? hashed ?? tags) === undefined;
}

/** True if the selector covers no later host. */
export function isByName(to: Selector): boolean {
  return to.tags === undefined && !isForAll(to);
}

/** The hashes of the node names that a selector lists. */
export function hashesIn({ nodes = [], hashed }: Selector): string[] {
  return [...nodes.map(shortHash), ...hashed?.split(" ") ?? []];
}

/** Sorts oldest first. The ID decides between the two sides of a partition. */
export function byRank(a: Send, b: Send): number {
  return a.rank - b.rank || byPlace(a, b) || Number(a.id > b.id) - Number(a.id < b.id);
}

/** Orders sends of the same rank. */
export function byPlace(a: Pick<Send, "place" | "stamp">, b: Pick<Send, "place" | "stamp">): number {
  return compareLists([...a.place ?? [], a.stamp], [...b.place ?? [], b.stamp]);
}

/** Combines what two members know about the same send. */
export function mergeSends(known: Send, told: Send): Send {
  const undone = new Map([...known.undone, ...told.undone].map((to) => [selectorKey(to), to]));
  return {
    ...known,
    key: told.key.length > known.key.length ? told.key : known.key,
    requested: Math.min(known.requested, told.requested),
    isOk: known.isOk || told.isOk,
    undone: undone.values().some(isForAll) ? [{}] : [...undone.keys()].sort().map((key) => undone.get(key)!),
  };
}

/** 2.0.0 treats a secret as a file of the version, so it must neither lead nor get a version that lacks one. */
export function separatesSecrets(agentVersion: string): boolean {
  return !isBefore(agentVersion, "3.0.0");
}

export function isValidSend(send: Send): boolean {
  return isFileName(send.file) && JSON.stringify(send).length <= SEND_LENGTH_MAX;
}
