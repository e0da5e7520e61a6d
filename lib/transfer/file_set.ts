/**
 * The code in this folder stores _file sets_ (groups of files that are sent together) and transfers them between
 * members. It is independent of the deployment code.
 *
 * - upload.ts splits files into pieces, and piece_store.ts stores each piece under its SHA-256 hash.
 * - download.ts fetches missing pieces from peers, and piece_server.ts serves them.
 * - private_copy.ts reassembles the pieces into files for a handler.
 * - file_sets.ts is the entry point. It decides which sets stay on disk.
 *
 * This file defines how members and commands identify a set, and the limits that apply to a set.
 */
import type { Random } from "../base/ports.ts";
import { listOf, NUMBER, objectOf, type Of, TEXT } from "../base/schema.ts";

export const FILES_MAX = 16;
/** The size of every piece except a file's last. Sending one piece takes 42 ms at 100 Mbit/s. */
export const PIECE_BYTES = 512 * 1024;
/** The default and maximum values of the `files_size_limit` option. */
export const SET_BYTES_DEFAULT = 2 * 1024 ** 3;
export const SET_BYTES_MAX = 16 * 1024 ** 3;
export const ID_DIGITS = 8;

const FILE_NAME = /^(?!-|\.+$)[\w.+@%~-]{1,128}$/;

/** The fields of a set that are safe to show to anyone. */
export const SET_SUMMARY_FIELDS = {
  id: TEXT,
  files: listOf(objectOf({ name: TEXT, bytes: NUMBER })),
};

/**
 * `digest` is the SHA-256 hash of the set's file list (file_list.ts), so sets with equal digests have identical files.
 * Only agents may see the digest, because anyone who has it could brute-force a short secret. Users see the random `id`
 * instead.
 */
export const FILE_SET = objectOf({ ...SET_SUMMARY_FIELDS, digest: TEXT });
export type FileSet = Of<typeof FILE_SET>;
export type SetSummary = Omit<FileSet, "digest">;
export type NamedSize = FileSet["files"][number];

export function summaryOfSet({ id, files }: FileSet): SetSummary {
  return { id, files };
}

export function totalBytes({ files }: { readonly files: readonly NamedSize[] }): number {
  return files.reduce((sum, { bytes }) => sum + bytes, 0);
}

export function isHash(text: string): boolean {
  return /^[0-9a-f]{64}$/.test(text);
}

export function isSetId(text: string): boolean {
  return text.length === ID_DIGITS && /^[0-9a-f]+$/.test(text);
}

export function newSetId(random: Random): string {
  return random.below(16 ** ID_DIGITS).toString(16).padStart(ID_DIGITS, "0");
}

/** Validates a set received from another member or read from disk. */
export function isValidSet({ id, digest, files }: FileSet): boolean {
  return isSetId(id) && isHash(digest) && faultOfFiles(files, SET_BYTES_MAX) === "";
}

export function isFileName(name: string): boolean {
  return FILE_NAME.test(name);
}

/** @returns the reason why these files are not a valid set, or "" if they are. */
export function faultOfFiles(files: readonly NamedSize[], bytesMax: number): string {
  if (files.length === 0) return "at least one file is required";
  if (files.length > FILES_MAX) {
    return `a version can have at most ${FILES_MAX} files. Pack them into an archive`;
  }
  const invalid = files.find(({ name }) => !isFileName(name));
  if (invalid !== undefined) {
    return `'${invalid.name.slice(0, 128)}' is not a valid file name. ` +
      "Use -file=NAME=PATH, with a name of up to 128 letters, digits and ._-+@%~";
  }
  // Some file systems are case-insensitive.
  const names = files.map(({ name }) => name.toLowerCase());
  const repeated = files.find((_, index) => names.indexOf(names[index]!) < index);
  if (repeated !== undefined) {
    return `two files are named '${repeated.name}'. Use -file=NAME=PATH to rename one of them`;
  }
  if (!files.every(({ bytes }) => Number.isSafeInteger(bytes) && bytes >= 0)) return "invalid file size";
  if (totalBytes({ files }) <= bytesMax) return "";
  return `the files total more than ${bytesMax} bytes. Raise the agent's files_size_limit option`;
}

/** Formats a size, such as `38 MB` or `1.5 kB`. */
export function sizeText(bytes: number): string {
  const units = ["kB", "MB", "GB", "TB"];
  if (bytes < 1_000) return `${bytes} B`;
  const power = units.findIndex((_, index) =>
    bytes < 999.5 * 1_000 ** (index + 1) || index === units.length - 1
  );
  const value = bytes / 1_000 ** (power + 1);
  return `${value < 9.95 ? value.toFixed(1) : value.toFixed(0)} ${units[power]}`;
}

/** Names a set in the log, such as `(app.tar.gz)`. The set may be a secret's, whose ID is never shown. */
export function namesText({ files }: Pick<FileSet, "files">): string {
  return `(${files.map(({ name }) => name).join(", ")})`;
}

/** Describes a set, such as `app.tar.gz (38 MB)` or `3 files (38 MB)`. */
export function filesText(set: { readonly files: readonly NamedSize[] }): string {
  const { files } = set;
  const names = files.length > 2 ? `${files.length} files` : files.map(({ name }) => name).join(" and ");
  return `${names} (${sizeText(totalBytes(set))})`;
}
