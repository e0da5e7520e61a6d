/**
 * Reads and writes the keyring file, a JSON array of base64 keys with the primary key first. See interfaces.md 2.10.
 */
import { encodeBase64 } from "../base/base64.ts";
import { errorText } from "../base/error_text.ts";
import { FileError } from "../base/errors.ts";
import { isKeyLength, KEY_SIZE_TEXT } from "../memberlist/network/keyring.ts";
import type { Files } from "../platform/platform.ts";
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
