/** Keeps the files that an application has written into a version's directory, before they are deleted from there. */
import { Buffer } from "node:buffer";
import { attempt } from "../base/attempt.ts";
import type { Platform } from "../platform/platform.ts";
import { AppError } from "./app.ts";
import { SQLITE_SUFFIXES } from "./app_paths.ts";
import { quote } from "./shell.ts";
import { labelOf } from "./versions.ts";
import { databasesAmong, type WrittenFile } from "./written_files.ts";

/**
 * Adds the unchanged parts of each database, because neither its file nor its log is complete without the other.
 * @returns raw paths.
 */
export function withWholeDatabases(files: readonly WrittenFile[], version: string): string[] {
  const parts = databasesAmong(files, version)
    .flatMap((path) => [path, ...SQLITE_SUFFIXES.filter((end) => end !== "-shm").map((end) => path + end)])
    .filter((path) => attempt(() => Deno.lstatSync(`${version}/app/${path}`).size));
  return [
    ...new Set([
      ...files.map(({ rawPath }) => rawPath),
      ...parts.map((path) => Buffer.from(path).toString("latin1")),
    ]),
  ];
}

/**
 * Makes hard links, which need no space, and copies only where that is impossible. The originals stay, so an
 * interruption loses nothing.
 * @param rawPaths see {@linkcode WrittenFile.rawPath}.
 * @param parent gets a new directory that is named after the version.
 * @returns that directory.
 * @throws {AppError}
 */
export async function rescueFiles(
  version: string,
  rawPaths: readonly string[],
  parent: string,
  host: Pick<Platform, "runScript">,
): Promise<string> {
  const target = freePath(`${parent}/${labelOf(version)?.replace(/^\W|[^\w.-]/g, "_") || "version"}`);
  const copy = 'cp --parents -dlt "$0" -- "$@" || cp --parents --remove-destination -dpt "$0" -- "$@"';
  // The agent lists the parent for `serf doctor`.
  const script = `mkdir -p -m 755 ${quote(parent)} && mkdir -m 750 ${quote(target)} || exit
cd ${quote(`${version}/app`)} && xargs -0 sh -c ${quote(copy)} ${quote(target)} && sync --file-system ${
    quote(target)
  } && exit
rm -rf ${quote(target)}; exit 1`;
  let output = "";
  const { failure } = await host.runScript(script, {
    env: {},
    input: Buffer.from(rawPaths.map((rawPath) => `${rawPath}\0`).join(""), "latin1"),
    onOutput: (chunk) => output = (output + Buffer.from(chunk).toString()).slice(-1_000),
  });
  if (failure === undefined) return target;
  throw new AppError(`Error moving files to ${parent}: ${output.trim().split("\n").at(-1) || failure}`);
}

function freePath(wanted: string): string {
  for (let number = 1;; number++) {
    const path = number === 1 ? wanted : `${wanted}.${number}`;
    if (attempt(() => Deno.lstatSync(path)) === undefined) return path;
  }
}
