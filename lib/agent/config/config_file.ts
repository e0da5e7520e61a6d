/** Reads config files and config directories. */
import { FileError } from "../../base/errors.ts";
import type { Files } from "../../platform/platform.ts";
import { decodeConfig } from "./config_decoder.ts";
import {
  ConfigFileError,
  FILE_ERROR_PREFIX,
  toConfigError,
  WARNING_PREFIX,
} from "../../support/config_error.ts";
import { type ConfigLayer, mergeLayers } from "./config_layer.ts";
import { type DroppedText, findDroppedText } from "./dropped_text.ts";
import { hasSecret, isWorldReadable, readableSecretText } from "./secrets.ts";

/**
 * The file extensions that are loaded from a config directory. HashiCorp's agent reads only `.json` files, so `.serf`
 * files can hold options that only this implementation supports.
 */
const ENDING = /\.(?:json|serf)$/;

/** Matches config file extensions and near misses, such as `KEY.JSON` or `a.json.txt` (Notepad adds `.txt`). */
const SIMILAR_ENDING = /\.(?:json|serf)(?:\.txt)?$/i;

/**
 * Matches junk files that other programs leave behind: `._a.json` (macOS) and `.#a.json` (Emacs). These are skipped.
 * All other hidden files are loaded, as they are by HashiCorp's agent.
 */
const LEFTOVER = /^\.[_#]/;

/** Matches the start of a snapshot. Snapshots are often named `*.serf`, but must not be read as config files. */
const SNAPSHOT = /^(?:(?:alive|not-alive|clock|event-clock|query-clock|coordinate): |leave(?:\n|$))/;

/** Matches the start of a history file. History files are skipped even if they are named `*.json` or `*.serf`. */
const HISTORY = /^serf-history \d+\n/;

/** Matches an empty snapshot file. NUL bytes count as empty, because a power failure can leave a file full of them. */
const EMPTY = /^[\s\0]*$/;

/** The result of reading a config file: its contents, an error, or the reason it was skipped. */
export type ConfigFile =
  & { readonly file: string }
  & (
    | { readonly json: string }
    | { readonly error: ConfigFileError }
    | {
      readonly skipped: string;
      /** True if the user probably expected the file to be read. */
      readonly isMistake: boolean;
    }
  );

/**
 * Reads files and directories in the given order. Within a directory, `*.json` and `*.serf` files are read in bytewise
 * order, and subdirectories are ignored.
 * @param notice receives warnings, for example about world-readable files that contain secrets.
 * @param onRead receives the path of each file that was loaded, and the parts of it that have no effect.
 * @throws {ConfigError} `Error reading 'P': ...`, `Error decoding 'P': ...`.
 */
export function readConfigPaths(
  paths: readonly string[],
  files: Files,
  notice: (text: string) => void,
  onRead?: (file: string, dropped: readonly DroppedText[]) => void,
): ConfigLayer {
  let merged: ConfigLayer = {};
  for (const path of paths) {
    for (const found of readConfigFiles(path, files)) {
      const { file } = found;
      if ("error" in found) throw found.error;
      if ("skipped" in found) {
        if (found.isMistake) notice(`${WARNING_PREFIX}${file}: ${found.skipped}`);
        continue;
      }
      if (file !== path && file.endsWith(".serf")) notice(`Using the configuration file '${file}'`);
      const layer = decodeConfigFile(file, found.json);
      const dropped = findDroppedText(found.json);
      for (const each of dropped) {
        if (each.isFault) throw new ConfigFileError(droppedTextLine(file, each));
        notice(`${WARNING_PREFIX}${droppedTextLine(file, each)}`);
      }
      if (hasSecret(layer) && isWorldReadable(file, files)) notice(readableSecretText(file));
      merged = mergeLayers(merged, layer);
      onRead?.(file, dropped);
    }
  }
  return merged;
}

/** Reads a config file, or all config files in a directory. Reads each file once, because pipes can't be reread. */
export function readConfigFiles(path: string, files: Files): ConfigFile[] {
  if (!isDirectory(path, files)) return [readConfigFile(path, files)];
  let names: string[];
  try {
    names = files.listDirectory(path).filter((entry) => !entry.isDirectory).map((entry) => entry.name);
  } catch (error) {
    return [{ file: path, error: fileError(`${FILE_ERROR_PREFIX}reading '${path}'`, error) }];
  }
  const directory = path.replace(/\/+$/, "");
  const found = names
    .filter((name) => SIMILAR_ENDING.test(name))
    .map((name) => readDirectoryEntry(`${directory}/${name}`, name, files));
  if (found.length === 0) {
    // Don't warn on a fresh install, where the directory contains only an example file.
    const isMistake = names.some((name) => !name.endsWith(".example"));
    found.push({ file: path, skipped: "has no *.json or *.serf file", isMistake });
  }
  return found;
}

function readDirectoryEntry(file: string, name: string, files: Files): ConfigFile {
  const skip = (why: string, isMistake = false) => ({ file, skipped: `not read, because ${why}`, isMistake });
  if (LEFTOVER.test(name)) return skip("it belongs to another program");
  if (!ENDING.test(name)) {
    return skip("its name must end in .json or .serf, in lowercase. Rename the file", true);
  }
  if (!name.isWellFormed()) {
    const text = `${FILE_ERROR_PREFIX}reading '${file}': its name is not UTF-8. Rename the file`;
    return { file, error: new ConfigFileError(text) };
  }
  const found = readConfigFile(file, files);
  if ("json" in found && HISTORY.test(found.json)) return skip("it is a history file");
  if (!("json" in found) || !name.endsWith(".serf")) return found;
  if (SNAPSHOT.test(found.json)) return skip("it is a snapshot");
  return EMPTY.test(found.json) ? skip("it is empty") : found;
}

function readConfigFile(file: string, files: Files): ConfigFile {
  try {
    return { file, json: files.readText(file) };
  } catch (error) {
    // HashiCorp's agent reads and decodes in one step, so it reports read errors as decoding errors.
    const verb = error instanceof FileError && error.operation === "read" ? "decoding" : "reading";
    return { file, error: fileError(`${FILE_ERROR_PREFIX}${verb} '${file}'`, error) };
  }
}

function isDirectory(path: string, files: Files): boolean {
  try {
    return files.stat(path)?.isDirectory === true;
  } catch {
    // Treat an inaccessible path as a file. Reading it will then fail with the same error as in HashiCorp's agent.
    return false;
  }
}

function decodeConfigFile(path: string, json: string): ConfigLayer {
  try {
    return decodeConfig(json);
  } catch (error) {
    throw fileError(`${FILE_ERROR_PREFIX}decoding '${path}'`, error);
  }
}

export function droppedTextLine(path: string, { line, key, text }: DroppedText): string {
  return `${path}:${line}: ${key === undefined ? "" : `${key}: `}${text}`;
}

function fileError(prefix: string, error: unknown): ConfigFileError {
  return new ConfigFileError(toConfigError(prefix, error).message, { cause: error });
}
