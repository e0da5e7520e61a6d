/**
 * Defines the empty set of files. A rollback uses it to restore a version that was deployed before the handler had a
 * `files` setting. The handler then receives an empty directory.
 *
 * The empty set is never saved in a deployment record, and Serf 1.5.0 ignores it as invalid.
 */
import type { FileSet } from "../../transfer/file_set.ts";

export const EMPTY_SET: FileSet = { id: "", digest: "", files: [] };

export function isEmptySet({ id, digest, files }: FileSet): boolean {
  return id === "" && digest === "" && files.length === 0;
}

export function unlessEmpty(set: FileSet | undefined): FileSet | undefined {
  return set === undefined || isEmptySet(set) ? undefined : set;
}
