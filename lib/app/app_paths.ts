/** Handles the paths that users give relative to the directory of a version, such as `storage/production.sqlite3`. */
import { printableLine } from "../base/printable.ts";
import { looksLikeFlag, shellWord } from "../base/shell_command.ts";
import { AppError } from "./app.ts";

/** SQLite keeps recent changes, and what it needs to undo them, in files with these suffixes. */
export const SQLITE_SUFFIXES = ["-wal", "-shm", "-journal"] as const;

/** @returns the path without `./` and a trailing slash. @throws {AppError} */
export function parseAppPath(text: string): string {
  const path = normalized(text);
  if (path !== undefined) return path;
  throw new AppError(
    `Invalid path '${
      printableLine(text)
    }': give it relative to the application's directory, as in storage/app.sqlite3`,
  );
}

/** Reads a list with one path per line, and ignores invalid lines. */
export function pathsInList(text: string | undefined): string[] {
  return [...new Set(text?.split("\n").flatMap((line) => normalized(line) ?? []))];
}

/** True if the file is the path itself, is inside it, or belongs to the SQLite database there. */
export function isCoveredBy(file: string, path: string): boolean {
  return `${file}/`.startsWith(`${path}/`) || SQLITE_SUFFIXES.some((suffix) => file === path + suffix);
}

/** Quotes a path for a suggested command. */
export function pathWord(path: string): string {
  return normalized(path) && shellWord(looksLikeFlag(path) ? `./${path}` : path) || "PATH";
}

function normalized(text: string): string | undefined {
  const parts = text.split("/").filter((part) => part !== "" && part !== ".");
  const isValid = parts.length > 0 && !text.startsWith("/") && !parts.includes("..") &&
    !/[\0\n\r\ufffd]/.test(text);
  return isValid ? parts.join("/") : undefined;
}
