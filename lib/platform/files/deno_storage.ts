/** Opens a snapshot or history file using Deno's file system API. */
import type { FaultHook } from "../faults.ts";
import { FileStorage } from "./file_storage.ts";
import type { OpenedStorage, StorageOptions } from "./files.ts";
import { fromStartPath } from "./working_directory.ts";

/** See {@linkcode FileStorage.open}. */
export function openDenoStorage(
  path: string,
  options?: StorageOptions,
  faults?: FaultHook,
  currentPath = fromStartPath,
): Promise<OpenedStorage> {
  return FileStorage.open(Deno, path, options, faults, currentPath);
}
