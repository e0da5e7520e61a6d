/**
 * Defines the _origins_ of a set's files: which commands meant them for which hosts, and what they replaced. Origins
 * travel and are stored with the set, so a host can judge a set without a leader and without any history of releases.
 * file_sets/file_rule.ts makes that judgment, and file_choice/new_origins.ts creates the origins.
 */
import { SIGNATURE_FILE } from "../../app_contract/file_names.ts";
import { listOf, mapOf, NUMBER, objectOf, type Of, oneOf, TEXT } from "../../base/schema.ts";
import { hashText } from "../../base/seeded_random.ts";
import { isValidSet, SET_SUMMARY_FIELDS } from "../../transfer/file_set.ts";

/** The most hosts in one list. */
export const HOSTS_MAX = 256;
/** As JSON. Two origins must fit in a reply, along with the runs that they belong to. */
const ORIGINS_LENGTH_MAX = 20_000;
/** The key of a file that a set lacks. */
export const ABSENT = "";

/** What is known about one file's content. A file that was dropped keeps its entry. */
const LINEAGE = objectOf({
  name: TEXT,
  /** A short hash of the content, or {@linkcode ABSENT}. Only agents may see it, like a set's digest. */
  key: TEXT,
  /** The last payload whose first rollout changed the file, and that rollout's stamp. This makes the file _code_. */
  codeOf: TEXT,
  codeAt: NUMBER,
  /** The keys of the contents that a promotion may replace with this one. */
  replaces: listOf(TEXT),
  /** The stamp of a later rollout that changed the file but not the payload. */
  updatedAt: NUMBER,
}, ["codeOf", "updatedAt"]);
export type Lineage = Of<typeof LINEAGE>;

/** One command's permission to change some files. */
export const GRANT = objectOf({
  /**
   * - `named`: the command sent or dropped the files.
   * - `promoted`: it reused a payload's code, which may take the place of what that code replaces.
   * - `restored`: it reused the set `id`, to which hosts that have run it may return.
   */
  kind: oneOf("named", "promoted", "restored"),
  names: listOf(TEXT),
  /** The stamp of the command's revision, or 0 until it has succeeded. */
  stamp: NUMBER,
  /** The selected hosts, as a {@linkcode hostList}. Missing if the grant is for all hosts, including later ones. */
  hosts: TEXT,
  /** The command's `-tag` filters, unless it also had `-node`. They select hosts that the cluster had forgotten. */
  tags: mapOf(TEXT),
  /** The members that were away and not selected when the set was retained, as a {@linkcode hostList}. */
  except: TEXT,
  /** For an edit of a file: the key of the only content that it may replace. */
  over: TEXT,
  id: TEXT,
  /** For a rollback: the IDs of the sets that it undoes, and of those among them that were not only for some hosts. */
  undoes: listOf(TEXT),
  shared: listOf(TEXT),
  /** A rollback may also undo the separate updates from this stamp on. */
  since: NUMBER,
}, ["hosts", "tags", "except", "over", "id", "undoes", "shared", "since"]);
export type Grant = Of<typeof GRANT>;

/** `grants` has only commands that succeeded, oldest first. */
export const ORIGINS = objectOf({ files: listOf(LINEAGE), grants: listOf(GRANT) });
export type Origins = Of<typeof ORIGINS>;

/** A file set. It has no origins if the previous release sent or stored it. */
export const SENT_SET = objectOf({ ...SET_SUMMARY_FIELDS, digest: TEXT, origins: ORIGINS }, ["origins"]);
export type SentSet = Of<typeof SENT_SET>;

export function isValidOrigins(origins: Origins | undefined): boolean {
  return origins === undefined || JSON.stringify(origins).length <= ORIGINS_LENGTH_MAX;
}

export function isValidSentSet(set: SentSet): boolean {
  return isValidSet(set) && isValidOrigins(set.origins);
}

/** Packs the first {@linkcode HOSTS_MAX} names into a text whose size doesn't depend on their length. */
export function hostList(members: readonly string[]): string {
  return [...new Set(members)].slice(0, HOSTS_MAX).map(keyOf).join(" ");
}

export function isListed(list: string, member: string): boolean {
  return list.split(" ").includes(keyOf(member));
}

/** True if the list may lack some of the names that it was made from. */
export function isFull(list: string): boolean {
  return list.split(" ").length >= HOSTS_MAX;
}

export function keyOf(text: string): string {
  return hashText(text).toString(36);
}

export function lineageOf({ files }: Origins, name: string): Lineage {
  return files.find((file) => file.name === name) ?? { name, key: ABSENT, codeAt: 0, replaces: [] };
}

/** The files that came with a payload. Its signature doesn't count. */
export function codeIn({ files }: Origins, payload: string | undefined): Lineage[] {
  return files.filter(({ name, codeOf }) => codeOf === payload && name !== SIGNATURE_FILE);
}

/**
 * If a payload changed only one file, that file is certainly its code. Among several, any one may be a secret that was
 * sent along with the code.
 */
export function isOnlyCode(origins: Origins, name: string, payload: string | undefined): boolean {
  const code = codeIn(origins, payload);
  return code.length === 1 && code[0]!.name === name;
}

/** The names of the files that the set has. */
export function namesIn({ files }: Origins): string[] {
  return files.filter(({ key }) => key !== ABSENT).map(({ name }) => name);
}

/** The sorted names of the files that were added, removed or modified between two sets. */
export function differingFiles(a: Origins, b: Origins): string[] {
  const names = new Set([...namesIn(a), ...namesIn(b)]);
  return [...names].filter((name) => lineageOf(a, name).key !== lineageOf(b, name).key).sort();
}
