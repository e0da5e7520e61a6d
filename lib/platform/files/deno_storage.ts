/** Opens a snapshot or history file using Deno's file system API. */
import type { Storage } from "../../base/ports.ts";
import type { FaultHook } from "../faults.ts";
import { FileStorage } from "./file_storage.ts";
import type { StorageOptions } from "./files.ts";
import { fromStartDirectory } from "./working_directory.ts";

/** See {@linkcode FileStorage.open}. */
export function openDenoStorage(
  path: string,
  options?: StorageOptions,
  faults?: FaultHook,
): Promise<Storage> {
  return FileStorage.open(Deno, path, options, faults, fromStartDirectory);
}
