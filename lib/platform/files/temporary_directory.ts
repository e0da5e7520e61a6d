/**
 * Manages the temporary directory where an agent stores its files if no snapshot is configured.
 *
 * While running, the agent holds a lock on a marker file in the directory. An unlocked marker therefore means that the
 * directory was abandoned. Agents delete abandoned directories, which may still contain secrets.
 */
import { attempt } from "../../base/attempt.ts";
import { isFileLocked } from "../process/c_library.ts";
import { lstatOrUndefined } from "./file_writing.ts";
import { isOwn } from "./private_directory.ts";
import { removeTree, removeTreeNow } from "./remove_tree.ts";

const PREFIX = "serf-files-";
const MARKER = "agent.lock";
const MARKER_TEXT = "A serf agent deletes this directory when no process has a lock on this file.\n";

export class TemporaryDirectory {
  readonly path: string;
  readonly #marker: Deno.FsFile;

  static async create(): Promise<TemporaryDirectory> {
    const path = await Deno.makeTempDir({ prefix: PREFIX });
    const marker = await Deno.open(`${path}/${MARKER}`, { write: true, createNew: true, mode: 0o600 });
    // Empty markers are ignored. This protects the directory until it is locked, and on file systems without locks.
    await marker.lock(true).then(() => marker.write(new TextEncoder().encode(MARKER_TEXT))).catch(() => {});
    return new TemporaryDirectory(path, marker);
  }

  private constructor(path: string, marker: Deno.FsFile) {
    this.path = path;
    this.#marker = marker;
  }

  /** Blocks on disk I/O, because the process may be about to exit. Never throws. */
  remove(): void {
    attempt(() => this.#marker.close());
    attempt(() => removeTreeNow(this.path));
  }
}

/** Removes the marked directories of this user that no running agent has locked. @returns their paths. Never rejects. */
export async function removeAbandonedDirectories(): Promise<string[]> {
  const removed: string[] = [];
  const parent = systemTemporaryPath();
  try {
    for await (const { name } of Deno.readDir(parent)) {
      const path = `${parent}/${name}`;
      if (!name.startsWith(PREFIX) || !await isAbandoned(path)) continue;
      await removeTree(path).then(() => removed.push(path), () => {});
    }
  } catch {
    // Without a readable directory for temporary files, there is nothing to remove.
  }
  return removed;
}

/** Where `Deno.makeTempDir` creates directories. */
export function systemTemporaryPath(): string {
  const names = Deno.build.os === "windows" ? ["TMP", "TEMP", "USERPROFILE"] : ["TMPDIR"];
  return names.map((name) => Deno.env.get(name)).find((path) => path) ?? "/tmp";
}

async function isAbandoned(path: string): Promise<boolean> {
  const directory = await lstatOrUndefined(Deno, path);
  if (!directory?.isDirectory || !isOwn(directory)) return false;
  const marker = await lstatOrUndefined(Deno, `${path}/${MARKER}`);
  if (!marker?.isFile || !isOwn(marker) || marker.size === 0) return false;
  return attempt(() => isLocked(`${path}/${MARKER}`)) === false;
}

/** Undefined if it is unknown. */
function isLocked(path: string): boolean | undefined {
  const file: Deno.FsFile & { tryLockSync?(isExclusive: boolean): boolean } = Deno.openSync(path);
  try {
    // Deno 2.4 only has blocking locks.
    return file.tryLockSync === undefined ? isFileLocked(path) : !file.tryLockSync(true);
  } finally {
    file.close();
  }
}
