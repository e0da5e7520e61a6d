/**
 * A rollback can go to a version from before a handler had `files`. That handler then gets an empty directory, and the
 * empty set stands for it. No run records this set, and version 1.5.0 ignores it as invalid.
 */
import type { FileSet } from "../../transfer/file_set.ts";

export const EMPTY_SET: FileSet = { id: "", digest: "", files: [] };

export function isEmptySet({ id, digest, files }: FileSet): boolean {
  return id === "" && digest === "" && files.length === 0;
}

export function unlessEmpty(set: FileSet | undefined): FileSet | undefined {
  return set === undefined || isEmptySet(set) ? undefined : set;
}
