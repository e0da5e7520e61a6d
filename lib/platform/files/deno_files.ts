/** Reads and writes small files on Deno, and reports errors with the same messages as Go. */
import { FileError, NOT_REGULAR_TEXT } from "../../base/errors.ts";
import { decodeFileText } from "../../base/file_text.ts";
import { compareBytewise } from "../../base/go_text.ts";
import type { FileInfo } from "./disk.ts";
import {
  createFile,
  followLinks,
  lstatOrUndefined,
  PERMISSION_BITS,
  removeQuietly,
  replaceFile,
  writeInPlace,
} from "./file_writing.ts";
import { withForeignNames } from "./foreign_names.ts";
import { isAllowed } from "./other_user.ts";
import type { FileFacts, Files, NewFile } from "../platform.ts";
import { systemErrorText } from "../go_errors.ts";
import { absolutePath, fromStartDirectory } from "./working_directory.ts";

/** The bit of a file's mode that lets every user read it. */
const WORLD_READABLE = 0o004;
/** The size limit for config, tags, key and token files. In practice, they are a few kilobytes. */
const TEXT_MIB_MAX = 8;

export class DenoFiles implements Files {
  readonly absolutePath = absolutePath;
  readonly isAllowed = isAllowed;
  #refusesPipes = false;

  refusePipes(): void {
    this.#refusesPipes = true;
  }

  readText(path: string, encoding?: "utf-8"): string {
    let bytes: Uint8Array | undefined;
    try {
      if (this.#refusesPipes) refusePipe(fromStartDirectory(path));
      bytes = readLimited(fromStartDirectory(path));
    } catch (error) {
      const operation = error instanceof Deno.errors.IsADirectory ? "read" : "open";
      throw pathError(operation, path, readFault(fromStartDirectory(path)) ?? error);
    }
    if (bytes === undefined) throw new Error(`${path} is too long: the limit is ${TEXT_MIB_MAX} MiB`);
    return encoding === undefined ? decodeFileText(bytes) : new TextDecoder(encoding).decode(bytes);
  }

  listDirectory(path: string): { name: string; isDirectory: boolean }[] {
    try {
      const directory = fromStartDirectory(path);
      return withForeignNames(directory, [...Deno.readDirSync(directory)])
        .map(({ name, isDirectory }) => ({ name, isDirectory }))
        .sort((a, b) => compareBytewise(a.name, b.name));
    } catch (error) {
      const operation = error instanceof Deno.errors.NotADirectory ? "readdirent" : "open";
      throw pathError(operation, path, error);
    }
  }

  stat(path: string): FileFacts | undefined {
    try {
      const { isDirectory, isFile, mode, gid } = Deno.statSync(fromStartDirectory(path));
      // On Windows, Deno returns the same mode for all files.
      const isWorldReadable = Deno.build.os !== "windows" && ((mode ?? 0) & WORLD_READABLE) !== 0;
      return { isDirectory, isFile, isWorldReadable, gid: gid ?? undefined };
    } catch (error) {
      if (error instanceof Deno.errors.NotFound || path === "") return undefined;
      throw pathError("stat", path, error);
    }
  }

  async checkLinks(path: string): Promise<void> {
    try {
      await followLinks(Deno, fromStartDirectory(path));
    } catch (error) {
      throw pathError("open", path, error);
    }
  }

  async writeText(path: string, text: string, mode: number): Promise<void> {
    try {
      await write(await followLinks(Deno, fromStartDirectory(path)), new TextEncoder().encode(text), mode);
    } catch (error) {
      throw pathError("open", path, error);
    }
  }

  async checkWritable(path: string): Promise<void> {
    try {
      const target = await followLinks(Deno, fromStartDirectory(path));
      const present = await lstatOrUndefined(Deno, target);
      if (present === undefined) {
        const sample = `${target}.${crypto.randomUUID()}.tmp`;
        (await createFile(Deno, sample, 0o600)).close();
        await removeQuietly(Deno, sample);
      } else if (present.isFile || present.isDirectory) {
        (await Deno.open(target, { read: true, append: true })).close();
      } else throw new Error(NOT_REGULAR_TEXT);
    } catch (error) {
      throw pathError("open", path, error);
    }
  }

  async ownDirectory(path: string, mode: number): Promise<void> {
    const { ownDirectory } = await import("./new_files.ts");
    try {
      await ownDirectory(absolutePath(path), mode);
    } catch (error) {
      throw pathError("mkdir", path, error);
    }
  }

  async makePrivate(path: string): Promise<void> {
    try {
      const target = await followLinks(Deno, fromStartDirectory(path));
      const { isFile, mode, gid } = await Deno.lstat(target);
      if (!isFile) throw new Error(NOT_REGULAR_TEXT);
      await Deno.chmod(target, mode! & (gid === Deno.gid() ? 0o700 : 0o770));
    } catch (error) {
      throw pathError("chmod", path, error);
    }
  }

  remove(path: string): Promise<void> {
    return removeQuietly(Deno, fromStartDirectory(path));
  }

  async create(files: readonly NewFile[]): Promise<void> {
    const { createNewFile } = await import("./new_files.ts");
    for (const [index, file] of files.entries()) {
      try {
        await createNewFile(file);
      } catch (error) {
        for (const { path } of files.slice(0, index)) await removeQuietly(Deno, path);
        throw pathError("open", file.path, error);
      }
    }
  }
}

/** @returns undefined if the file exceeds {@linkcode TEXT_MIB_MAX}. A pipe or a device has no size, and can be endless. */
function readLimited(path: string): Uint8Array | undefined {
  const file = Deno.openSync(path);
  try {
    let bytes = new Uint8Array(4096);
    for (let length = 0; length <= TEXT_MIB_MAX * 1024 * 1024;) {
      if (length === bytes.length) {
        const larger = new Uint8Array(2 * length);
        larger.set(bytes);
        bytes = larger;
      }
      const count = file.readSync(bytes.subarray(length));
      if (count === null) return bytes.subarray(0, length);
      length += count;
    }
    return undefined;
  } finally {
    file.close();
  }
}

/**
 * Replaces a file atomically. Overwrites it in place if it cannot be replaced, or if the new file would have
 * another owner, group or mode.
 */
async function write(target: string, bytes: Uint8Array, mode: number): Promise<void> {
  const existing = await lstatOrUndefined(Deno, target);
  const isSpecial = existing !== undefined && !existing.isFile && !existing.isDirectory;
  if (isSpecial) return await writeInPlace(Deno, target, bytes);
  const temporary = `${target}.${crypto.randomUUID()}.tmp`;
  const newMode = existing?.mode ?? mode;
  try {
    const file = await replaceFile(Deno, target, temporary, bytes, newMode & PERMISSION_BITS, (created) => {
      if (existing !== undefined && !hasSameOwnerAndMode(created, existing)) {
        throw new Deno.errors.PermissionDenied();
      }
    });
    file.close();
  } catch (error) {
    if (existing === undefined || !forbidsReplacing(error)) throw error;
    await writeInPlace(Deno, target, bytes);
  }
}

function hasSameOwnerAndMode(a: FileInfo, b: FileInfo): boolean {
  return a.uid === b.uid && a.gid === b.gid && a.mode === b.mode;
}

/** @throws {Error} if `path` is a pipe or a device. */
function refusePipe(path: string): void {
  const { isFile, isDirectory } = Deno.statSync(path);
  if (!isFile && !isDirectory) throw new Error(NOT_REGULAR_TEXT);
}

/**
 * Returns why `path` cannot be found; undefined if it exists. Deno's read functions give a wrong reason for a link to a
 * missing file.
 */
function readFault(path: string): unknown {
  try {
    Deno.statSync(path);
    return undefined;
  } catch (error) {
    return error;
  }
}

/**
 * True if `error` means that a file cannot be replaced, but can perhaps be overwritten. This happens in a read-only
 * directory, in a directory of another user, and when the file is a mount point. After any other failure, such as a
 * full disk, writing in place could destroy the file's content.
 */
function forbidsReplacing(error: unknown): boolean {
  if (error instanceof Deno.errors.PermissionDenied) return true;
  const code = (error as { code?: unknown }).code;
  return code === "EPERM" || code === "EACCES" || code === "EBUSY" || code === "EROFS";
}

function pathError(operation: string, path: string, cause: unknown): FileError {
  // For an empty path, Deno has its own error text. Use the system's error text instead.
  if (path === "") return new FileError(operation, path, "no such file or directory", { cause });
  return new FileError(operation, path, systemErrorText(cause), { cause });
}
