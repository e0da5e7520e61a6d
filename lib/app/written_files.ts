/**
 * Finds the files that an application has written into the directory of a version, where the next version won't see
 * them. This code runs as the application's user.
 */
import { Buffer } from "node:buffer";
import { attempt } from "../base/attempt.ts";
import { NO_BYTES } from "../base/bytes.ts";
import { MOUNT_TABLE_PATH, mountPointsIn } from "../base/mount_table.ts";
import type { Platform } from "../platform/platform.ts";
import { AppError } from "./app.ts";
import { coverTest } from "./app_paths.ts";
import { quote } from "./shell.ts";
import { ENV_SCRIPT } from "./variables.ts";

type Host = Pick<Platform, "runScript">;

export interface WrittenFile {
  /** Relative to the application's directory. */
  readonly path: string;
  /** The exact bytes of `path`, one per character, because a file's name need not be UTF-8. */
  readonly rawPath: string;
  readonly bytes: number;
  /** In seconds since the Unix epoch. */
  readonly modifiedAtS: number;
  /** True if the file certainly came from neither the archive, nor `build`, nor `release`. */
  readonly isNew: boolean;
}

type ListedFile = Omit<WrittenFile, "path" | "isNew">;

/** The result of {@linkcode listFiles} right after the build. Relative to a version's directory. */
const BUILT_FILES = "built-files";

/**
 * Temporary files, logs, caches and installed packages, as patterns for `find -path`. Ordinary words are matched only
 * where frameworks use them, because a directory of uploads can contain one named `logs` too.
 */
// deno-fmt-ignore
const IGNORED = [
  "./tmp", "./temp", "./log", "./logs", "./cache", "./storage/logs", "./storage/framework", "./bootstrap/cache",
  "./var/cache", "./var/log", "./vendor/bundle", "./venv", "*/tmp/cache", "*/tmp/pids", "*/log/*.log", "*/logs/*.log",
  "*/.cache", "*/.venv", "*/__pycache__", "*/node_modules",
  // Not all of `.next`: a standalone Next.js server runs in `.next/standalone`, and writes its data there.
  "*/.next/cache", "*/.next/server", "*/.next/static",
];
/** The ignored paths that have a fixed place, such as `var/cache`. */
export const IGNORED_FROM_TOP = IGNORED.flatMap((pattern) =>
  pattern.startsWith("./") ? pattern.slice(2) : []
);
/** Only at the top level: deeper down, LevelDB and RocksDB keep data in files named `*.log`. */
const IGNORED_AT_TOP = /^[^/]*\.(?:log(?:\.\d+)?|pid)$/;

const SQLITE_HEADER = "SQLite format 3\0";
/** The size of a database is a multiple of its page size, and so of the smallest one. */
const SQLITE_PAGE_BYTES_MIN = 512;

/** Call this when the build has finished. @param version the directory of the version. */
export async function recordBuiltFiles(version: string, host: Host): Promise<void> {
  await Deno.writeFile(`${version}/${BUILT_FILES}`, await listFiles(version, host), { mode: 0o600 });
}

/**
 * Runs `release`, and adds its output, such as static files, to the built files, because the next version's `release`
 * writes it again. A database that it created is meant for the application's data.
 * @param hasRun true if the application can have written files too, even at the same time. The new files are then
 *   listed with a wrong size and time. That way, they are still rescued, but don't count as new.
 */
export async function recordingRelease(
  version: string,
  hasRun: boolean,
  host: Host,
  release: () => Promise<void>,
): Promise<void> {
  const list = `${version}/${BUILT_FILES}`;
  if (attempt(() => Deno.statSync(list)) === undefined) return await release();
  const earlier = new Set(
    hasRun ? (await writtenFiles(version, [], host)).map(({ rawPath }) => rawPath) : [],
  );
  await release();
  const files = await writtenFiles(version, [], host);
  const isOfDatabase = coverTest(databasesAmong(files, version));
  const output = files.filter(({ path }) => !isOfDatabase(path));
  const lines = hasRun
    ? output.filter(({ isNew, rawPath }) => isNew && !earlier.has(rawPath)).map(({ rawPath }) =>
      `0 0 ${rawPath}\0`
    )
    : output.map(({ bytes, modifiedAtS, rawPath }) => `${bytes} ${modifiedAtS} ${rawPath}\0`);
  await Deno.writeFile(list, Buffer.from(lines.join(""), "latin1"), { append: true });
}

/** The files that the archive, `build` and `release` put in the application's directory, if that is known. */
export function builtPathsOf(version: string): string[] {
  return Array.from(builtFilesOf(version)?.keys() ?? [], textOf);
}

/**
 * Returns the regular files that were created or changed after the build, sorted by path. Links and mounted volumes are
 * left out, because their data is elsewhere.
 * @throws {AppError}
 */
export async function writtenFiles(
  version: string,
  disposable: readonly string[],
  host: Host,
): Promise<WrittenFile[]> {
  const built = builtFilesOf(version);
  const isBuilt = builtFileTest(version, built);
  const isExempt = coverTest([...disposable, ...mountPointsOf(version)]);
  return filesIn(await listFiles(version, host)).filter((file) => !isBuilt(file))
    .map((file) => ({ ...file, path: textOf(file.rawPath), isNew: built?.has(file.rawPath) === false }))
    .filter(({ path }) => !IGNORED_AT_TOP.test(path) && !isExempt(path))
    // Even a program that only reads a database creates these.
    .filter(({ path, bytes }) =>
      path.endsWith("-shm") ? bytes % SQLITE_PAGE_BYTES_MIN > 0 : bytes > 0 || !/-(?:wal|journal)$/.test(path)
    )
    .sort((a, b) => a.path < b.path ? -1 : 1);
}

/** Returns the SQLite databases that have changed. The changes may be only in the write-ahead log. */
export function databasesAmong(files: readonly WrittenFile[], version: string): string[] {
  const candidates = files.flatMap(({ path, bytes }) =>
    path.endsWith("-wal") ? path.slice(0, -"-wal".length) : bytes % SQLITE_PAGE_BYTES_MIN === 0 ? path : []
  );
  return [...new Set(candidates)].filter((path) => attempt(() => hasSqliteHeader(`${version}/app/${path}`)));
}

/** The mount points in the application's directory, relative to it. */
export function mountPointsOf(version: string): string[] {
  const directory = attempt(() => Deno.realPathSync(`${version}/app`));
  if (directory === undefined) return [];
  return mountPointsIn(directory, Deno.readTextFileSync(MOUNT_TABLE_PATH))
    .map((point) => point.slice(directory.length + 1));
}

function hasSqliteHeader(path: string): boolean {
  if (!Deno.lstatSync(path).isFile) return false;
  using file = Deno.openSync(path);
  const start = Buffer.alloc(SQLITE_HEADER.length);
  file.readSync(start);
  return start.toString("latin1") === SQLITE_HEADER;
}

function textOf(rawPath: string): string {
  return Buffer.from(rawPath, "latin1").toString();
}

/** Keyed by raw path. Undefined if the version has no list. */
function builtFilesOf(version: string): Map<string, ListedFile> | undefined {
  const list = attempt(() => Deno.readFileSync(`${version}/${BUILT_FILES}`));
  return list && new Map(filesIn(list).map((file) => [file.rawPath, file]));
}

/** Compares files with a list rather than with a time, so that neither the clock nor a copied timestamp can hide one. */
function builtFileTest(
  version: string,
  built: ReadonlyMap<string, ListedFile> | undefined,
): (file: ListedFile) => boolean {
  if (built === undefined) {
    // Only the start of this build is known, so its output counts as written too.
    const beganMs = attempt(() => Deno.statSync(`${version}/${ENV_SCRIPT}`).mtime?.getTime()) ?? 0;
    return ({ modifiedAtS }) => Math.floor(modifiedAtS * 1000) <= beganMs;
  }
  return ({ rawPath, bytes, modifiedAtS }) => {
    const known = built.get(rawPath);
    // A restore from a tar archive drops the fraction of a second.
    return known?.bytes === bytes && [known.modifiedAtS, Math.floor(known.modifiedAtS)].includes(modifiedAtS);
  };
}

/** Uses `find`, because the runtime cannot list names that are not UTF-8. */
async function listFiles(version: string, host: Host): Promise<Uint8Array> {
  const ignored = IGNORED.map((pattern) => `-path ${quote(pattern)}`).join(" -o ");
  const closed = "-type d ! '(' -readable -executable ')'";
  const command = `cd ${quote(`${version}/app`)} 2>/dev/null || exit 0
LC_ALL=C find . -xdev '(' ${ignored} -o ${closed} ')' -prune -o -type f -printf '%s %T@ %P\\0'`;
  const [output, errors]: [Uint8Array[], Uint8Array[]] = [[], []];
  const { failure } = await host.runScript(command, {
    env: {},
    input: NO_BYTES,
    onOutput: (chunk) => output.push(chunk.slice()),
    onErrorOutput: (chunk) => errors.push(chunk.slice()),
  });
  // A running application can delete files during the search.
  const cause = Buffer.concat(errors).toString().trim().split("\n")
    .find((line) => !line.endsWith(": No such file or directory"));
  if (failure === undefined || cause === undefined) return Buffer.concat(output);
  throw new AppError(`Error listing the files in ${version}/app: ${cause || failure}`);
}

function filesIn(list: Uint8Array): ListedFile[] {
  return Array.from(
    Buffer.from(list).toString("latin1").matchAll(/(\d+) (\S+) ([^\0]+)\0/g),
    ([, bytes, time, rawPath]) => ({ rawPath: rawPath!, bytes: Number(bytes), modifiedAtS: Number(time) }),
  );
}
