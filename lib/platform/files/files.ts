/** Interfaces for reading and writing small files, such as config files. */
import type { Storage } from "../../base/ports.ts";

export interface FileFacts {
  readonly isDirectory: boolean;
  /** True if every user of the system may read the file. False on Windows. */
  readonly isWorldReadable: boolean;
  /** The number of its group. Undefined on Windows. */
  readonly gid?: number | undefined;
}

/** How the file of a snapshot or a history is opened. */
export interface StorageOptions {
  /** True if no other process may open the file so at the same time. @default false */
  readonly isExclusive?: boolean;
  /** The permissions of a new file. @default 0o644 */
  readonly mode?: number;
  /** Asked when the file to replace was deleted. If false, the replacement does nothing. By default, it creates the file. */
  readonly mayRecreate?: () => boolean;
}

/** What was deleted: only a file, or its directory too. */
export type MissingPart = "file" | "directory";

export interface OpenedStorage extends Storage {
  /**
   * Checks whether the next start would find a file at this path. Never rejects. Simulated disks omit this method.
   * @returns undefined if there is a file, even a different one, or if the system cannot tell.
   */
  findMissing?(): Promise<MissingPart | undefined>;
}

/** A file for {@linkcode Files.create}. */
export interface NewFile {
  /** From the root directory. */
  readonly path: string;
  readonly text: string;
  /** The permissions, whatever the umask is. Only the owner may write. */
  readonly mode: number;
  /** The owner of the file's directory, if root has to create that. */
  readonly user?: string | undefined;
}

/**
 * Reads files synchronously, because they are small, and an agent reads them only when it starts or reloads. Writes them
 * in other threads.
 */
export interface Files {
  /**
   * Reads a whole file. If the file is a pipe, this method blocks until the writer has closed the pipe. After a call of
   * {@linkcode refusePipes}, it throws an error instead.
   * @throws {Error} with Go's text: `open PATH: no such file or directory`. For a file that is too long:
   *   `PATH is too long: the limit is 8 MiB`.
   */
  readText(path: string): string;
  /** Makes {@linkcode readText} throw an error for pipes and devices: `open PATH: not a regular file`. */
  refusePipes(): void;
  /** The entries, sorted by the bytes of their names. @throws {Error} like {@linkcode readText}. */
  listDirectory(path: string): { name: string; isDirectory: boolean }[];
  /**
   * @returns facts about a file or a directory; undefined when `path` does not exist.
   * @throws {Error} like {@linkcode readText} for other failures.
   */
  stat(path: string): FileFacts | undefined;
  /** The path from the root directory, without `.` and `..`. */
  absolutePath(path: string): string;
  /**
   * True if a user of this host can read or write a file, or use the files in a directory. Undefined if this process cannot
   * find it out, for example because there is no such file.
   */
  isAllowed(user: string, use: "read" | "write" | "enter", path: string): boolean | undefined;
  /** @throws {Error} if {@linkcode writeText} would refuse a symbolic link in `path`, because of its owner. */
  checkLinks(path: string): Promise<void>;
  /**
   * Writes a temporary file next to `path`, syncs it and renames it. A new file has the mode `mode`; an existing file
   * keeps its mode. If an existing file cannot be replaced, it is overwritten in place.
   * @throws {Error} like {@linkcode readText}.
   */
  writeText(path: string, text: string, mode: number): Promise<void>;
  /**
   * Creates all these files in their order, or none. Missing directories are created too. If this process belongs to root,
   * each file gets the owner of its directory.
   * @throws {Error} like {@linkcode readText}, also if one of the files exists.
   */
  create(files: readonly NewFile[]): Promise<void>;
  /** Changes no file. @throws {Error} if this process could neither open this file for writing nor create it. */
  checkWritable(path: string): Promise<void>;
  /**
   * Provides a directory in which only this user can write. On Windows, it has the access rules of its parent instead.
   * @param mode of a new directory, whatever the umask is. An existing one keeps its mode and its group.
   * @throws {Error} like {@linkcode readText}, also if another user can write in it.
   */
  ownDirectory(path: string, mode: number): Promise<void>;
  /** Removes a file, if it exists and this user may. */
  remove(path: string): Promise<void>;
}
