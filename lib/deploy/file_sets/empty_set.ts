/**
 * Defines the empty file set, which is used to roll back to a version that had no files. In such a rollback, a handler
 * that now expects files receives an empty directory.
 *
 * The empty set is never saved in deployment records. Serf 1.5.0 considers an empty set invalid and ignores it.
 */
import type { FileSet } from "../../transfer/file_set.ts";

export const EMPTY_SET: FileSet = { id: "", digest: "", files: [] };

export function isEmptySet({ id, digest, files }: FileSet): boolean {
  return id === "" && digest === "" && files.length === 0;
}

export function unlessEmpty(set: FileSet | undefined): FileSet | undefined {
  return set === undefined || isEmptySet(set) ? undefined : set;
}
