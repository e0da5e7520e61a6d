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
  return coverTest([path])(file);
}

/** Like {@linkcode isCoveredBy}, for many paths. An application can have a database for each of its customers. */
export function coverTest(paths: readonly string[]): (file: string) => boolean {
  const all = new Set(paths);
  return (file) => all.has(file) || pathsCovering(file).some((path) => all.has(path));
}

/** The file's directories, and the database that it belongs to. */
export function pathsCovering(file: string): string[] {
  const databases = SQLITE_SUFFIXES.flatMap((suffix) =>
    file.endsWith(suffix) ? file.slice(0, -suffix.length) : []
  );
  return [...ancestorsOf(file), ...databases];
}

/** The outermost comes first. */
export function ancestorsOf(path: string): string[] {
  return Array.from(path.matchAll(/\//g), ({ index }) => path.slice(0, index));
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
