/**
 * Reads and writes the keyring file, a JSON array of base64 keys with the primary key first. See interfaces.md 2.10.
 */
import { attempt } from "../base/attempt.ts";
import { encodeBase64 } from "../base/base64.ts";
import { errorText } from "../base/error_text.ts";
import { FileError } from "../base/errors.ts";
import { isKeyLength, KEY_SIZE_TEXT } from "../memberlist/network/keyring.ts";
import type { Files } from "../platform/platform.ts";
import type { SerfPorts } from "../serf/serf_ports.ts";
import type { DiskWatch } from "../support/disk_watch.ts";
import { decodeGoBase64 } from "../base/go_base64.ts";
import { decodeWholeText, failUnmarshal } from "../base/go_json.ts";
import { adviceOnForm } from "./json_advice.ts";
import { readJsonFile, writeJsonFile } from "./json_file.ts";

const FORM = '["KEY"]';

/**
 * Reads the keys from a keyring file. The first one is the primary key.
 * @throws {Error} with one of these messages:
 * - `stat PATH: no such file or directory`
 * - `Failed to read keyring file: ...`
 * - `Failed to decode keyring file: ...`
 * - `Failed to decode key from keyring: ...`
 * - `Keyring file contains no keys`
 * - `Failed to restore keyring: ...`
 */
export function readKeyringFile(path: string, files: Files): Uint8Array[] {
  if (files.stat(path) === undefined) throw new FileError("stat", path, "no such file or directory");
  const keys = readJsonFile("keyring", FORM, path, files, decodeTexts).map(decodeKey);
  if (keys.length === 0) throw new Error("Keyring file contains no keys");
  if (keys[0]!.length === 0) throw new Error("Failed to restore keyring: Empty primary key not allowed");
  const wrong = keys.findIndex((key) => !isKeyLength(key.length));
  if (wrong >= 0) throw new Error(`Failed to restore keyring: ${KEY_SIZE_TEXT}. ${keyAdvice(wrong)}`);
  return keys;
}

/** Replaces the keyring file. @throws {Error} `Failed to write keyring file: ...`. */
export function writeKeyringFile(path: string, keys: readonly Uint8Array[], files: Files): Promise<void> {
  const texts = keys.map((key) => `  "${encodeBase64(key)}"`);
  return writeJsonFile("keyring", path, files, `[\n${texts.join(",\n")}\n]`);
}

/**
 * Returns the function that saves changed keys. After a failed write, an operator may put other keys in the file for the
 * next start, so a retry leaves a file alone that has changed since.
 * @param path "" if there is no keyring file.
 */
export function keyringSaver(path: string, files: Files, disk: DiskWatch): SerfPorts["saveKeys"] {
  if (path === "") return undefined;
  let newest: readonly Uint8Array[];
  /** What the last write has left in the file. */
  let left: string | undefined;
  let isRequested = false;
  const read = async () => {
    // This waits out a stalled disk on another thread.
    await files.checkLinks(path).catch(() => {});
    // Reading a pipe would block.
    return attempt(() => files.stat(path)?.isFile ? files.readText(path) : undefined);
  };
  const write = async () => {
    if (!isRequested && await read() !== left) throw new Error(`${path} was changed by another program`);
    isRequested = false;
    try {
      await writeKeyringFile(path, newest, files);
    } finally {
      left = await read();
    }
  };
  return (keys, done, isRetry) => {
    // If the write queue is full, the keys still get saved. A write that is already queued will pick up `newest`.
    newest = keys;
    isRequested ||= !isRetry;
    void disk.enqueue(path, write).then(() => done(), done);
  };
}

function decodeTexts(json: string): string[] {
  if (/^[A-Za-z0-9+/]{22,43}={0,2}$/.test(json.trim())) {
    throw new Error(`it has only a key. Write it as a list: ${FORM}`);
  }
  const value = decodeWholeText(json);
  if (value === null) return [];
  const advice = `. ${adviceOnForm(FORM)}`;
  if (!Array.isArray(value)) failUnmarshal(value, "[]string", advice);
  return value.map((text) => {
    if (text !== null && typeof text !== "string") failUnmarshal(text, "string", advice);
    return text ?? "";
  });
}

function decodeKey(text: string, index: number): Uint8Array {
  try {
    return decodeGoBase64(text);
  } catch (error) {
    throw new Error(`Failed to decode key from keyring: ${errorText(error)}. ${keyAdvice(index)}`, {
      cause: error,
    });
  }
}

/** Names the key by its position, because errors end up in logs. */
function keyAdvice(index: number): string {
  return `Correct key ${index + 1} in the list`;
}
