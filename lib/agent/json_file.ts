/** Reads and writes the JSON files that store an agent's tags and keys. */
import { errorText } from "../base/error_text.ts";
import { GoJsonError } from "../base/go_json.ts";
import { syntaxAdvice } from "./json_fault.ts";
import type { Files } from "../platform/platform.ts";
import { StorageError } from "../base/errors.ts";

/** Permissions for new files. Only the owner has access, because keys and tags may be secret. */
const MODE = 0o600;

/**
 * Reads and decodes a file.
 * @param kind what to call the file in error messages: `tags` or `keyring`.
 * @param form an outline of a valid file, for advice.
 * @throws {Error} with the message `Failed to read KIND file: ...` or `Failed to decode KIND file: ...`.
 */
export function readJsonFile<T>(
  kind: string,
  form: string,
  path: string,
  files: Files,
  decode: (json: string) => T,
): T {
  let json: string | undefined;
  try {
    json = files.readText(path);
    return decode(json);
  } catch (error) {
    const advice = error instanceof GoJsonError ? syntaxAdvice(json!, error, form) : "";
    const verb = json === undefined ? "read" : "decode";
    throw new Error(`Failed to ${verb} ${kind} file: ${errorText(error)}${advice}`, { cause: error });
  }
}

/**
 * Replaces a file. If the write fails, the old contents are preserved, unless the file had to be overwritten in place
 * (see `Files.writeText`).
 * @throws {StorageError} `Failed to write KIND file: ...`.
 */
export async function writeJsonFile(kind: string, path: string, files: Files, json: string): Promise<void> {
  try {
    await files.writeText(path, json, MODE);
  } catch (error) {
    throw new StorageError(`Failed to write ${kind} file: ${errorText(error)}`, { cause: error });
  }
}
