/** Interfaces for reading and writing small files, such as config files. */
import type { Storage } from "../../base/ports.ts";

export interface FileFacts {
  readonly isDirectory: boolean;
  /** True for a regular file. */
  readonly isFile: boolean;
  /** True if every user of the system may read the file. False on Windows. */
  readonly isWorldReadable: boolean;
  /** The file's group ID. Undefined on Windows. */
  readonly gid?: number | undefined;
}

/** Options for opening a snapshot or history file. */
export interface StorageOptions {
  /** True to lock the file, so that no other process can open it with this option at the same time. @default false */
  readonly isExclusive?: boolean;
  /** The permissions of a new file. @default 0o644 */
  readonly mode?: number;
  /** Called if the file to be replaced was deleted. Return false to skip the write. By default, the file is recreated. */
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
  /** An absolute path. */
  readonly path: string;
  readonly text: string;
  /** The permissions, whatever the umask is. Only the owner may write. */
  readonly mode: number;
  /** The owner of the file's directory, if root has to create the directory. */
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
   * @param encoding `utf-8` for a file that another program reads too. By default, a byte order mark can select UTF-16.
   * @throws {Error} with Go's text: `open PATH: no such file or directory`. For a file that is too long:
   *   `PATH is too long: the limit is 8 MiB`.
   */
  readText(path: string, encoding?: "utf-8"): string;
  /** Makes {@linkcode readText} throw an error for pipes and devices: `open PATH: not a regular file`. */
  refusePipes(): void;
  /** The entries, sorted by the bytes of their names. @throws {Error} like {@linkcode readText}. */
  listDirectory(path: string): { name: string; isDirectory: boolean }[];
  /**
   * @returns facts about a file or a directory; undefined when `path` does not exist.
   * @throws {Error} like {@linkcode readText} for other failures.
   */
  stat(path: string): FileFacts | undefined;
  /** The absolute path, without `.` and `..`. */
  absolutePath(path: string): string;
  /**
   * True if a user of this host can read or write a file, or use the files in a directory. Undefined if this process
   * cannot tell, for example because there is no such file.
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
   * Creates the files in order, along with any missing directories. Either all files are created, or none. When running
   * as root, each file gets the same owner as its directory.
   * @throws {Error} like {@linkcode readText}, including when one of the files already exists.
   */
  create(files: readonly NewFile[]): Promise<void>;
  /** Changes no file. @throws {Error} if this process could neither open this file for writing nor create it. */
  checkWritable(path: string): Promise<void>;
  /**
   * Ensures that a directory exists and that only this user can write to it. On Windows, it inherits its parent's
   * access rules instead.
   * @param mode applies to a new directory, regardless of the umask. An existing directory keeps its mode and group.
   * @throws {Error} like {@linkcode readText}, including when another user can write to it.
   */
  ownDirectory(path: string, mode: number): Promise<void>;
  /**
   * Removes the permissions of other users from a regular file. Its group loses them too, unless somebody gave the file
   * another group than this process has.
   * @throws {Error} like {@linkcode readText}.
   */
  makePrivate(path: string): Promise<void>;
  /** Removes a file if it exists and this user has permission. */
  remove(path: string): Promise<void>;
}
