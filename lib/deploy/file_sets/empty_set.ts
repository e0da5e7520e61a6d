/**
 * Defines the empty file set. It is used when rolling back to a version that predates the handler's `files` setting, in
 * which case the handler receives an empty directory. This set is never recorded with a run, and Serf 1.5.0 ignores it
 * as invalid.
 */
import type { FileSet } from "../../transfer/file_set.ts";

export const EMPTY_SET: FileSet = { id: "", digest: "", files: [] };

export function isEmptySet({ id, digest, files }: FileSet): boolean {
  return id === "" && digest === "" && files.length === 0;
}

export function unlessEmpty(set: FileSet | undefined): FileSet | undefined {
  return set === undefined || isEmptySet(set) ? undefined : set;
}
