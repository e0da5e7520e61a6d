/**
 * Recursively removes a directory. Copes with anything that a handler may have left there, including links, mount
 * points and files owned by other users.
 */
import { attempt } from "../../base/attempt.ts";
import { MOUNT_TABLE_PATH, mountPointsIn } from "../../base/mount_table.ts";
import { systemErrorText } from "../go_errors.ts";
import { lstatOrUndefined } from "./file_writing.ts";
import { isOwn, PRIVATE_DIRECTORY_MODE } from "./private_directory.ts";

/**
 * Removes a file, or a directory and its contents, including read-only directories. Never follows symlinks or crosses
 * mount points. A missing path is not an error.
 * @throws {Error} naming the first entry that could not be removed, after removing everything that could.
 */
export async function removeTree(path: string): Promise<void> {
  const info = await lstatOrUndefined(Deno, path);
  if (!info?.isDirectory) return await removeEntry(path, false);
  const directory = await Deno.realPath(path);
  await removeExcept(directory, await findMountPoints(directory));
}

/**
 * For use at process exit, on a directory that was never passed to a handler. On Linux, does nothing if the directory
 * is or contains a mount point.
 */
export function removeTreeNow(path: string): void {
  if (mountPointsIn(Deno.realPathSync(path), readMountTable() ?? "").length > 0) return;
  Deno.removeSync(path, { recursive: true });
}

async function removeExcept(path: string, mountPoints: readonly string[]): Promise<void> {
  if (mountPoints.includes(path)) throw new Error(`remove ${path}: it is a mount point`);
  const inner = mountPoints.filter((point) => point.startsWith(`${path}/`));
  const recursive = inner.length === 0;
  // Try Deno's recursive removal first. It is faster, is safe if a directory is swapped for a symlink along the way,
  // and handles non-UTF-8 names. However, it stops at the first error.
  if (recursive && await removeEntry(path, true).then(() => true, () => false)) return;
  const errors = await removeContent(path, inner);
  await removeEntry(path, recursive).catch((error) => Promise.reject(errors[0] ?? error));
}

/** @returns an error for each entry that could not be removed. */
async function removeContent(path: string, mountPoints: readonly string[]): Promise<unknown[]> {
  const info = await lstatOrUndefined(Deno, path);
  if (!info?.isDirectory) return [];
  if (isOwn(info)) await Deno.chmod(path, PRIVATE_DIRECTORY_MODE).catch(() => {});
  const errors: unknown[] = [];
  for (const { name } of await entriesOf(path)) {
    await removeExcept(`${path}/${name}`, mountPoints).catch((error) => errors.push(error));
  }
  return errors;
}

async function removeEntry(path: string, recursive: boolean): Promise<void> {
  try {
    await Deno.remove(path, { recursive });
  } catch (error) {
    if (!(error instanceof Deno.errors.NotFound)) {
      throw new Error(`remove ${path}: ${systemErrorText(error)}`);
    }
  }
}

/** @param directory must not contain symlinks. */
async function findMountPoints(directory: string): Promise<string[]> {
  // Windows mounts a volume with a junction, which counts as a link.
  if (Deno.build.os === "windows") return [];
  const table = readMountTable();
  if (table !== undefined) return mountPointsIn(directory, table);
  return await otherDevicesIn(directory, (await Deno.stat(`${directory}/..`)).dev);
}

/** Undefined on systems other than Linux. */
function readMountTable(): string | undefined {
  return attempt(() => Deno.readTextFileSync(MOUNT_TABLE_PATH));
}

async function otherDevicesIn(directory: string, device: number): Promise<string[]> {
  const info = await lstatOrUndefined(Deno, directory);
  if (!info?.isDirectory) return [];
  if (info.dev !== device) return [directory];
  const found: string[] = [];
  for (const { name, isDirectory } of await entriesOf(directory)) {
    if (isDirectory) found.push(...await otherDevicesIn(`${directory}/${name}`, device));
  }
  return found;
}

/** None if the directory cannot be read. */
function entriesOf(directory: string): Promise<Deno.DirEntry[]> {
  return Array.fromAsync(Deno.readDir(directory)).catch(() => []);
}
