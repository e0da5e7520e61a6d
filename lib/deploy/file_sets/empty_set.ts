/**
 * Defines a file set that contains no files. It stands for a version that was deployed without files, or
 * with only secrets. The empty set is never saved in deployment records.
 */
import type { FileSet } from "../../transfer/file_set.ts";

export const EMPTY_SET: FileSet = { id: "", digest: "", files: [] };

export function isEmptySet({ id, digest, files }: FileSet): boolean {
  return id === "" && digest === "" && files.length === 0;
}

export function unlessEmpty(set: FileSet | undefined): FileSet | undefined {
  return set === undefined || isEmptySet(set) ? undefined : set;
}
