/** Stores the agent's snapshot or history in a file on disk. */
import { attempt } from "../../base/attempt.ts";
import { NO_BYTES } from "../../base/bytes.ts";
import { StorageError } from "../../base/errors.ts";
import { STORAGE_BYTES_MAX, type WriteMode } from "../../base/ports.ts";
import { FaultHook } from "../faults.ts";
import { systemErrorText } from "../go_errors.ts";
import type { Disk, OpenFile } from "./disk.ts";
import {
  createFile,
  directoryOf,
  followLinks,
  giveToOwner,
  isAbsent,
  lstatOrUndefined,
  openNamed,
  PERMISSION_BITS,
  removeQuietly,
  replaceFile,
  writeAll,
} from "./file_writing.ts";
import type { MissingPart, OpenedStorage, StorageOptions } from "./files.ts";

const CREATED_MODE = 0o644;

/** The open files of this process. */
const opened = new Set<FileStorage>();

/**
 * Stores the data in one regular file. A replacement writes a new file `PATH.compact` and renames it to `PATH`, as
 * HashiCorp's agents do. If `PATH` is a symbolic link, the link stays, and the file behind it is replaced.
 *
 * The new file has the old file's permissions, except those that the umask forbids. If the agent is root, the file keeps its
 * owner, so that this user's agent can still open it.
 */
export class FileStorage implements OpenedStorage {
  readonly path: string;
  size = 0;
  readonly #disk: Disk;
  readonly #options: StorageOptions;
  readonly #faults: FaultHook;
  readonly #currentPath: (path: string) => string;
  /** The path with symbolic links resolved. */
  #target: string;
  #file: OpenFile | undefined = undefined;
  #content: Uint8Array = NO_BYTES;
  /** Resolves after the callback of the write in progress. */
  #writing: Promise<void> | undefined = undefined;

  /**
   * Opens or creates the file, and reads it.
   * @param faults receives the errors that callbacks throw.
   * @param currentPath maps a path that was valid at the time of this call to the file's current path.
   * @throws {StorageError} with the text of a Go program, such as `open PATH: permission denied`.
   */
  static async open(
    disk: Disk,
    path: string,
    options: StorageOptions = {},
    faults = new FaultHook(),
    currentPath = (path: string): string => path,
  ): Promise<FileStorage> {
    // A program can close a member and start the next one at once, while the first still writes its last lines.
    for (const other of opened) while (other.path === path && other.#writing) await other.#writing;
    const target = await orStorageError("open", path, () => followLinks(disk, path));
    const storage = new FileStorage(disk, path, options, faults, currentPath, target);
    try {
      await storage.#load();
    } catch (error) {
      storage.close();
      if (error instanceof StorageError && error.message.endsWith("permission denied")) {
        const uid = (await lstatOrUndefined(disk, target))?.uid;
        if (uid !== disk.uid()) error.ownerUid = uid ?? undefined;
      }
      throw error;
    }
    opened.add(storage);
    return storage;
  }

  private constructor(
    disk: Disk,
    path: string,
    options: StorageOptions,
    faults: FaultHook,
    currentPath: (path: string) => string,
    target: string,
  ) {
    this.path = path;
    this.#disk = disk;
    this.#options = options;
    this.#faults = faults;
    this.#currentPath = currentPath;
    this.#target = target;
  }

  read(): Uint8Array {
    const content = this.#content;
    this.#content = NO_BYTES;
    return content;
  }

  write(mode: WriteMode, bytes: Uint8Array, done: (error?: StorageError) => void): void {
    const end = (error?: StorageError): void => {
      this.#writing = undefined;
      done(error);
    };
    const work = mode === "replace" ? this.#replace(bytes) : this.#append(bytes, mode === "sync");
    this.#writing = work.then(() => end(), end).catch((error) => this.#faults.report(error));
  }

  async findMissing(): Promise<MissingPart | undefined> {
    return (await this.#findGap())?.missing;
  }

  close(): void {
    opened.delete(this);
    this.#closeFile();
  }

  async #load(): Promise<void> {
    const file = await this.#open();
    if (!this.#lock(file)) throw new StorageError(`open ${this.path}: another process uses the file`);
    const { size } = await orStorageError("stat", this.path, () => file.stat());
    this.size = size;
    if (size > STORAGE_BYTES_MAX) return;
    this.#content = await orStorageError("read", this.path, () => readUpTo(file, size));
  }

  async #open(): Promise<OpenFile> {
    const disk = this.#disk;
    const target = this.#currentPath(this.#target);
    this.#file = await orStorageError("open", this.path, async () => {
      const present = await lstatOrUndefined(disk, target);
      if (present === undefined) return await createFile(disk, target, this.#options.mode ?? CREATED_MODE);
      // Opening a pipe can block. Reading a device can continue forever.
      if (!present.isFile && !present.isDirectory) throw new Error("not a regular file");
      return await openNamed(disk, target, { read: true, append: true });
    });
    return this.#file;
  }

  /**
   * @returns false if another process holds the lock. Always true where locking is unsupported: in Node.js, in Deno 2.4
   *   and on some file systems.
   */
  #lock(file: OpenFile): boolean {
    return !this.#options.isExclusive || attempt(() => file.tryLockSync?.(true)) !== false;
  }

  /** Hands the bytes to a thread before returning, so they are written even if the program exits right afterwards. */
  async #append(bytes: Uint8Array, isSynced: boolean): Promise<void> {
    const file = this.#file ?? await this.#open();
    await orStorageError("write", this.path, () => writeAll(file, bytes));
    if (isSynced) await orStorageError("sync", this.path, () => file.sync());
  }

  /** Resolves the links again, because the deleted file may have been one of them. */
  async #findGap(): Promise<{ missing: MissingPart; target: string } | undefined> {
    const disk = this.#disk;
    const path = this.#currentPath(this.path);
    if ((await lstatOrUndefined(disk, path))?.isFile) return undefined;
    const target = await followLinks(disk, path).catch(() => undefined);
    if (target === undefined || !await isAbsent(disk, target)) return undefined;
    return { missing: await isAbsent(disk, directoryOf(disk, target)) ? "directory" : "file", target };
  }

  async #replace(bytes: Uint8Array): Promise<void> {
    const disk = this.#disk;
    const gap = await this.#findGap();
    if (gap?.missing === "file") {
      if (!this.#mayRecreate()) return;
      this.#target = gap.target;
    }
    const target = this.#currentPath(this.#target);
    const temporary = `${target}.compact`;
    // Windows cannot replace an open file. If the replacement fails, the next write opens the file again.
    if (disk.build.os === "windows") this.#closeFile();
    // In `serf leave; rm snapshot*`, the files are deleted just as the agent writes them for the last time.
    const isUnwanted = async () => !this.#mayRecreate() && (await this.#findGap())?.missing === "file";
    const file = await orStorageError("open", temporary, async () => {
      // An interrupted write may have left this file.
      await removeQuietly(disk, temporary);
      // A deleted file is still open, and still has its mode and owner.
      const old = await lstatOrUndefined(disk, target) ?? await this.#file?.stat().catch(() => undefined);
      const mode = (old?.mode ?? this.#options.mode ?? CREATED_MODE) & PERMISSION_BITS;
      return await replaceFile(disk, target, temporary, bytes, mode, async (created, file) => {
        this.#lock(file);
        if (old !== undefined) await giveToOwner(disk, temporary, created, old);
      }, async () => {
        if (await isUnwanted()) throw new Error("the file was deleted");
      });
    }).catch(async (error) => await isUnwanted() ? undefined : Promise.reject(error));
    // Keep the deleted file open, or the next append would create it again.
    if (file === undefined) return;
    this.#closeFile();
    this.#file = file;
  }

  #mayRecreate(): boolean {
    return this.#options.mayRecreate?.() ?? true;
  }

  #closeFile(): void {
    // A network file system can report an old error here. The writes that matter have been synced.
    attempt(() => this.#file?.close());
    this.#file = undefined;
  }
}

async function readUpTo(file: OpenFile, size: number): Promise<Uint8Array> {
  const bytes = new Uint8Array(size);
  let length = 0;
  for (let count: number | null = 0; count !== null && length < size; length += count ?? 0) {
    count = await file.read(bytes.subarray(length));
  }
  return bytes.subarray(0, length);
}

async function orStorageError<T>(operation: string, path: string, action: () => Promise<T>): Promise<T> {
  try {
    return await action();
  } catch (cause) {
    throw new StorageError(`${operation} ${path}: ${systemErrorText(cause)}`, { cause });
  }
}
