/**
 * Defines the layout of the directory where transferred files are stored. The agent only deletes entries that match
 * this layout.
 *
 * ```
 * HASH           a piece of a file, or a file list, named by its SHA-256 hash in hexadecimal
 * HASH.part      a piece or file list that is still being written
 * copy-ID/       one handler's private copy of the files
 * ```
 *
 * Each agent that uses the directory also writes a small marker file there. See lib/platform/files/store_markers.ts.
 */
import type { Random } from "../base/ports.ts";
import type { DiskEntry } from "../platform/platform.ts";
import { LIST_BYTES_MAX } from "./file_list.ts";
import { isHash, isSetId, newSetId } from "./file_set.ts";

const COPY_PREFIX = "copy-";
/** This directory may exist if the store is at the root of a file system. */
const LOST_AND_FOUND = "lost+found";

/** A `leftover` is no longer needed once the agent that created it and that agent's handlers have exited. */
export type EntryRole = "piece" | "leftover" | "system" | "foreign";

export function newCopyName(random: Random): string {
  return COPY_PREFIX + newSetId(random);
}

export function isCopyName(name: string): boolean {
  return name.startsWith(COPY_PREFIX) && isSetId(name.slice(COPY_PREFIX.length));
}

export function roleOf({ name, type, bytes }: DiskEntry): EntryRole {
  if (type === "directory") {
    if (name === LOST_AND_FOUND) return "system";
    return isCopyName(name) ? "leftover" : "foreign";
  }
  // Check the size too, because other programs also name files by hash, as in container images. Our files are never
  // larger than the largest file list.
  if (type !== "file" || bytes > LIST_BYTES_MAX) return "foreign";
  if (isHash(name)) return "piece";
  return isHash(name.replace(/\.part$/, "")) ? "leftover" : "foreign";
}
