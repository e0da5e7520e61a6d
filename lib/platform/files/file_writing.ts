/**
 * Writes files safely in directories that another user may own. That user could replace a file with a link at any time,
 * so these functions follow three rules:
 *
 * - Never call `chmod` or `chown`, which would modify the link's target.
 * - Create a file only if nothing exists at its path.
 * - After opening a file, verify that the path still refers to that file and not to a link.
 */

import type { Disk, FileInfo, OpenFile, OpenOptions } from "./disk.ts";

/** The bits of a file's mode that are permissions. */
export const PERMISSION_BITS = 0o777;
/** Maximum number of symbolic links in one path, as on Linux. */
const LINKS_MAX = 40;

/**
 * Resolves all symbolic links in `path`, including links to directories.
 *
 * A link of another user could point to any file, and the agent could be root. So such a link may only lead to a file
 * of the same user, in a directory of the same user. The file must exist: a new one would belong to the agent's user, and
 * at the next start the link would lead to somebody else's file.
 *
 * @returns a path that had no links at the time of the call. On Windows, `path` itself, which can have links.
 * @throws {Error} when a link of another user leads to a missing file, or to somebody else's file or directory.
 */
export async function followLinks(disk: Disk, path: string): Promise<string> {
  // On Windows, usually only administrators can create symbolic links. So the links in the path are trusted.
  if (disk.build.os === "windows") return path;
  let links = 0;
  const foreign: { link: string; uid: number | null }[] = []; // At most LINKS_MAX entries.
  const follow = async (path: string): Promise<string> => {
    const slash = path.lastIndexOf("/");
    const here = slash > 0 ? await follow(path.slice(0, slash)) + path.slice(slash) : path;
    const info = await lstatOrUndefined(disk, here);
    if (info?.isSymlink !== true) return here;
    if (info.uid !== 0 && info.uid !== disk.uid()) foreign.push({ link: here, uid: info.uid });
    if (++links > LINKS_MAX) throw new Error("too many levels of symbolic links");
    const to = await disk.readLink(here);
    return await follow(to.startsWith("/") ? to : here.slice(0, here.lastIndexOf("/") + 1) + to);
  };
  const target = await follow(path);
  if (foreign.length === 0) return target;
  const owners = [
    await lstatOrUndefined(disk, target),
    await lstatOrUndefined(disk, directoryOf(disk, target)),
  ];
  const stray = foreign.find(({ uid }) => owners.some((owner) => owner?.uid !== uid));
  if (stray === undefined) return target;
  throw new Error(
    `the symbolic link ${stray.link} belongs to another user, so it may only lead to an existing file of that user in ` +
      `a directory of that user. Use the path without the link: ${target}`,
  );
}

/**
 * Opens a file that is not a symbolic link.
 * @throws {Error} when `path` is a link, or was replaced while it was opened.
 */
export async function openNamed(disk: Disk, path: string, options: OpenOptions): Promise<OpenFile> {
  const file = await disk.open(path, options);
  const opened = await file.stat().catch(ignore);
  const named = await lstatOrUndefined(disk, path);
  if (named !== undefined && named.dev === opened?.dev && named.ino === opened.ino) return file;
  file.close();
  throw new Error("the file was replaced while it was opened");
}

/** Creates a file, and opens it for reading and appending. @throws {Error} if the name exists. */
export async function createFile(disk: Disk, path: string, mode: number): Promise<OpenFile> {
  // Deno 2.4 opens files on the main thread. If the file system is stalled, this no-op rename waits it out on another
  // thread. The process then blocks only if a stall begins between the two calls.
  await disk.rename(path, path).catch(ignore);
  return await disk.open(path, { read: true, append: true, createNew: true, mode });
}

/**
 * Gives a new file to the owner of the old one, if this process may do so. Usually, only root may.
 * @param created the new file. Another process could put a link to somebody else's file at `path`.
 */
export async function giveToOwner(
  disk: Disk,
  path: string,
  created: FileInfo,
  { uid, gid }: Pick<FileInfo, "uid" | "gid">,
): Promise<void> {
  if (disk.uid() !== 0 || uid === null || gid === null || (uid === created.uid && gid === created.gid)) {
    return;
  }
  // `Deno` has no function for this. Node.js added getBuiltinModule() in version 20.16.
  const fs = process.getBuiltinModule?.("node:fs");
  if (fs === undefined) return;
  const { promisify } = process.getBuiltinModule("node:util");
  const { O_RDONLY, O_NOFOLLOW, O_NONBLOCK } = fs.constants;
  const file = await promisify(fs.open)(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK);
  try {
    const { dev, ino } = await promisify(fs.fstat)(file);
    if (dev === created.dev && ino === created.ino) await promisify(fs.fchown)(file, uid, gid);
  } catch {
    // Ignore the error. In a container or a service, root can lack the capability CAP_CHOWN.
  } finally {
    fs.closeSync(file);
  }
}

/**
 * Writes `temporary` and renames it to `target`.
 *
 * @param prepare receives the new file while it is empty, and throws if it must not replace the old one.
 * @param confirm called directly before the rename, and throws if the rename must not happen.
 * @returns the new file, open for reading and appending. On failure, `target` is unchanged and `temporary` is removed.
 */
export async function replaceFile(
  disk: Disk,
  target: string,
  temporary: string,
  bytes: Uint8Array,
  mode: number,
  prepare: (created: FileInfo, file: OpenFile) => void | Promise<void>,
  confirm?: () => Promise<void>,
): Promise<OpenFile> {
  const file = await createFile(disk, temporary, mode);
  try {
    await prepare(await file.stat(), file);
    await writeAll(file, bytes);
    await file.sync();
    await confirm?.();
    await disk.rename(temporary, target);
  } catch (error) {
    file.close();
    await removeQuietly(disk, temporary);
    throw error;
  }
  // Ignore errors, because the file is already written and renamed.
  await syncDirectory(disk, target).catch(ignore);
  return file;
}

/** Overwrites a text file, or writes to a pipe or a device. */
export async function writeInPlace(disk: Disk, path: string, bytes: Uint8Array): Promise<void> {
  // Without `read`, opening a pipe would block until another process reads it.
  const file = await openNamed(disk, path, { read: true, write: true });
  try {
    const { isFile, size } = await file.stat();
    if (isFile && bytes.length > size) await reserve(disk, path, size, bytes.length);
    await writeAll(file, bytes);
    if (!isFile) return;
    await file.truncate(bytes.length);
    await file.sync();
  } finally {
    file.close();
  }
}

/** Pads a text file with newlines, so that a full disk is noticed before any of the old text is overwritten. */
async function reserve(disk: Disk, path: string, size: number, newSize: number): Promise<void> {
  const file = await openNamed(disk, path, { read: true, append: true });
  try {
    await writeAll(file, new Uint8Array(newSize - size).fill(0x0a));
  } catch (error) {
    await file.truncate(size).catch(ignore);
    throw error;
  } finally {
    file.close();
  }
}

/**
 * Returns information about a file; undefined when it does not exist or is not accessible. If `path` is a symbolic
 * link, the information is about the link itself.
 */
export function lstatOrUndefined(disk: Disk, path: string): Promise<FileInfo | undefined> {
  return disk.lstat(path).catch(ignore);
}

/** True if nothing has this name. False after any other error, such as a missing permission. */
export function isAbsent(disk: Disk, path: string): Promise<boolean> {
  // Deno identifies the error by its name, and Node.js by its code.
  return disk.lstat(path).then(() => false, (error) => error.name === "NotFound" || error.code === "ENOENT");
}

/** Removes a file if it exists and this user may remove it. */
export function removeQuietly(disk: Disk, path: string): Promise<void> {
  return disk.remove(path).catch(ignore);
}

export async function writeAll(file: OpenFile, bytes: Uint8Array): Promise<void> {
  for (let written = 0; written < bytes.length;) written += await file.write(bytes.subarray(written));
}

/** Reads until `buffer` is full, or the file has ended. @returns the number of bytes. */
export async function fill(
  file: { read(buffer: Uint8Array): Promise<number | null> },
  buffer: Uint8Array,
): Promise<number> {
  let length = 0;
  while (length < buffer.length) {
    const count = await file.read(buffer.subarray(length));
    if (count === null) break;
    length += count;
  }
  return length;
}

/** Makes a rename survive a power failure. Systems that cannot open a directory do not need this. */
async function syncDirectory(disk: Disk, target: string): Promise<void> {
  const directory = await disk.open(directoryOf(disk, target), { read: true });
  try {
    await directory.sync();
  } finally {
    directory.close();
  }
}

function ignore(): undefined {}

/** The directory of a file. */
export function directoryOf(disk: Disk, path: string): string {
  const slash = Math.max(path.lastIndexOf("/"), disk.build.os === "windows" ? path.lastIndexOf("\\") : -1);
  return slash < 0 ? "." : path.slice(0, slash) || "/";
}
