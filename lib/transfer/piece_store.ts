/**
 * Content-addressed storage for file transfers. Each piece of a file, and each list of files, is stored under its
 * SHA-256 hash. Identical pieces are therefore stored only once, and an interrupted transfer can resume from whatever
 * is already on disk. Content is verified when it is read.
 */
import { errorText } from "../base/error_text.ts";
import type { Clock } from "../base/ports.ts";
import type { FileCrypto, FileDisk } from "../platform/platform.ts";
import { hexOf } from "./file_list.ts";
import { sizeText } from "./file_set.ts";
import type { Reporter } from "./reporter.ts";
import { StoreDirectory } from "./store_directory.ts";
import { roleOf } from "./store_layout.ts";

/** Disk space to keep free for the snapshot, the records and the service itself. */
export const RESERVE_BYTES = 32_000_000;
/** How many bytes may be written between checks of the free space. */
const UNCHECKED_BYTES_MAX = RESERVE_BYTES / 8;

/** How many pieces to read, hash or sync concurrently. This work runs on other threads. */
export const DISK_CONCURRENCY = 4;

/**
 * If a handler started by an earlier agent process is still using this directory entry, returns a promise that resolves
 * when the handler exits.
 */
export type UntilUnused = (name: string) => Promise<void> | undefined;

export interface StoreObserver {
  /** Called when a piece is added to or removed from the store. */
  onChanged(hash: string): void;
  /** The text for the marker in the directory. */
  marker(): string;
  /** Called when a read finds a piece missing or corrupted. */
  onDamaged(hash: string): void;
  /** True if deleting spare sets could free this many bytes. */
  canFree(bytes: number): boolean;
  /** Deletes enough spare sets to free this many bytes. */
  free(bytes: number): Promise<void>;
}

export class PieceStore {
  readonly disk: FileDisk;
  readonly directory: StoreDirectory;
  readonly #crypto: FileCrypto;
  readonly #clock: Clock;
  readonly #reporter: Reporter;
  readonly #observer: StoreObserver;
  /** When each piece on the disk was last verified. */
  readonly #present = new Map<string, number>();
  /** How many sets and uploads need each piece. Unpinned pieces may be deleted. */
  readonly #pins = new Map<string, number>();
  /**
   * For each file being written, synced or deleted, a promise that resolves when its last queued operation finishes.
   */
  readonly #changes = new Map<string, Promise<void>>();
  /** The pieces that this process has not synced, including any from an earlier process, which may have been killed. */
  readonly #unsynced = new Set<string>();
  /** The pieces that must not be deleted, because they may be the files of another program. */
  #protected: ReadonlySet<string> = new Set();
  #uncheckedBytes = Infinity;
  #syncing: Promise<void> = Promise.resolve();
  #roomMade: Promise<void> = Promise.resolve();
  #sweep: Promise<void> = Promise.resolve();

  constructor(disk: FileDisk, crypto: FileCrypto, clock: Clock, reporter: Reporter, observer: StoreObserver) {
    this.disk = disk;
    this.directory = new StoreDirectory(disk, reporter);
    this.#crypto = crypto;
    this.#clock = clock;
    this.#reporter = reporter;
    this.#observer = observer;
  }

  /**
   * Scans the directory for pieces, and deletes an earlier process's leftovers. If the directory contains unrecognized
   * entries, nothing found by the scan is ever deleted, because any of it could belong to another program.
   * @param untilUnused delays deleting a copy that is still in use.
   */
  async load(untilUnused?: UntilUnused): Promise<void> {
    const entries = Object.groupBy(await this.disk.list(), roleOf);
    const { piece: pieces = [], leftover: leftovers = [], foreign: [foreign] = [] } = entries;
    for (const { name } of pieces) {
      this.#present.set(name, -Infinity);
      this.#unsynced.add(name);
    }
    if (foreign === undefined) {
      await this.disk.restrict();
      if (await this.directory.isShared()) return;
      for (const { name } of leftovers) {
        const unused = untilUnused?.(name);
        if (unused === undefined) await this.directory.remove(name);
        else void unused.then(() => this.directory.remove(name));
      }
      return;
    }
    this.#protected = new Set(this.#present.keys());
    this.#reporter.warn(
      `${this.disk.path} contains entries that the agent did not create, such as '${foreign.name}', so old files there will not be ` +
        "deleted. Move the entries elsewhere or link to an empty directory, then restart the agent",
    );
  }

  has(hash: string): boolean {
    return this.#present.has(hash);
  }

  async hashOf(bytes: Uint8Array): Promise<string> {
    return hexOf(await this.#crypto.sha256(bytes));
  }

  /**
   * @param verifiedMs skips hashing if the piece was verified this recently.
   * @returns undefined if the piece is missing or damaged. A damaged piece is deleted.
   */
  async read(hash: string, bytesMax: number, verifiedMs = 0): Promise<Uint8Array | undefined> {
    const verifiedAtMs = this.#present.get(hash);
    if (verifiedAtMs === undefined) return undefined;
    const bytes = await this.disk.read(hash, bytesMax);
    if (bytes?.length === bytesMax && this.#clock.nowMs() - verifiedAtMs < verifiedMs) return bytes;
    const isIntact = bytes !== undefined && await this.hashOf(bytes) === hash;
    if (!this.has(hash)) return undefined;
    this.#present.set(hash, this.#clock.nowMs());
    if (isIntact) return bytes;
    await this.#remove(hash);
    this.#observer.onDamaged(hash);
    return undefined;
  }

  /**
   * The caller must have verified the hash, and pinned it.
   * @param laterBytes see {@linkcode checkRoom}.
   * @throws {Error} if there is not enough disk space.
   */
  async write(hash: string, bytes: Uint8Array, laterBytes = 0): Promise<void> {
    // This must stay outside `#change` to avoid a deadlock: it may wait for a sweep, and a sweep waits for all changes.
    await this.#reserveRoom(bytes.length, laterBytes);
    await this.writeList(hash, bytes);
  }

  /** Like {@linkcode write}, but may use the reserved space. Dry runs also store lists, and must not evict anything. */
  async writeList(hash: string, bytes: Uint8Array): Promise<void> {
    if (!this.#pins.has(hash)) return;
    await this.#change(hash, async () => {
      await this.disk.write(hash, bytes);
      this.#present.set(hash, this.#clock.nowMs());
      this.#unsynced.add(hash);
      this.#observer.onChanged(hash);
    });
  }

  /** Syncs these pieces so that they survive a power failure. Writes don't sync, because it is slow. Never rejects. */
  async sync(hashes: readonly string[]): Promise<void> {
    const queue = hashes.values();
    const work = async () => {
      for (const hash of queue) if (this.#unsynced.has(hash)) await this.#syncPiece(hash);
    };
    await Promise.all(Array.from({ length: DISK_CONCURRENCY }, work));
    await this.disk.syncDirectory();
  }

  /** Syncs one piece at a time in the background, so that {@linkcode sync} later has little to wait for. */
  syncInBackground(hash: string): void {
    this.#syncing = this.#syncing.then(() => this.#syncPiece(hash));
  }

  /**
   * Checks whether `bytes` would fit on the disk, without deleting anything.
   * @param laterBytes additional space needed later to use the data. Old sets are evicted only if this would fit too.
   * @returns the number of bytes that must be freed by evicting old sets.
   * @throws {Error} if eviction cannot free enough space.
   */
  async checkRoom(bytes: number, laterBytes = 0): Promise<number> {
    if (await this.disk.freeBytes() >= bytes + RESERVE_BYTES) return 0;
    await this.#sweep;
    const free = await this.disk.freeBytes();
    if (free >= bytes + RESERVE_BYTES) return 0;
    const needed = bytes + laterBytes + RESERVE_BYTES;
    if (this.#observer.canFree(needed - free)) return needed - free;
    throw new Error(
      `the files need ${sizeText(needed)} on its disk. Free at least ${sizeText(needed - free)} there`,
    );
  }

  /**
   * Evicts as many old sets as {@linkcode checkRoom} requires. Calls are serialized, because concurrent calls would
   * each evict a set.
   */
  makeRoom(bytes: number, laterBytes = 0): Promise<void> {
    const made = this.#roomMade.then(async () => {
      const lacking = await this.checkRoom(bytes, laterBytes);
      if (lacking === 0) return;
      await this.#observer.free(lacking);
      await this.checkRoom(bytes, laterBytes);
    });
    this.#roomMade = made.catch(() => {});
    return made;
  }

  /** Protects a piece from {@linkcode sweep}. Each call must be matched by a call to {@linkcode unpin}. */
  pin(hash: string): void {
    if (this.#pins.size === 0) this.saveMarker();
    this.#pins.set(hash, (this.#pins.get(hash) ?? 0) + 1);
  }

  /** True if the piece would be deleted after this many calls to {@linkcode unpin}. */
  isFreedBy(hash: string, unpins: number): boolean {
    const isProtected = this.#protected.has(hash) || this.directory.otherUser !== undefined;
    return this.has(hash) && !isProtected && this.#pins.get(hash) === unpins;
  }

  unpin(hash: string): void {
    const count = this.#pins.get(hash)! - 1;
    if (count === 0) this.#pins.delete(hash);
    else this.#pins.set(hash, count);
  }

  /**
   * Deletes the pieces that are not pinned. Never rejects.
   * @param mayDelete called before each piece is deleted.
   */
  sweep(mayDelete: () => Promise<boolean>): Promise<void> {
    this.#sweep = this.#sweep.then(async () => {
      this.saveMarker();
      await Promise.all(this.#changes.values());
      const unused = [...this.#present.keys()].filter((hash) =>
        !this.#pins.has(hash) && !this.#protected.has(hash)
      );
      if (unused.length === 0 || await this.directory.isShared()) return;
      for (const hash of unused) {
        if (!await mayDelete()) return;
        if (!this.#pins.has(hash)) await this.#remove(hash);
      }
    });
    return this.#sweep;
  }

  /** Writes the observer's marker to the directory, or removes the marker if no piece is pinned. */
  saveMarker(): void {
    const save = () => this.directory.saveMarker(this.#pins.size > 0 ? this.#observer.marker() : undefined);
    void this.#change("marker", save);
  }

  /** Checks the free space only once every few pieces. @throws {Error} if there is not enough disk space. */
  async #reserveRoom(bytes: number, laterBytes: number): Promise<void> {
    this.#uncheckedBytes += bytes;
    if (this.#uncheckedBytes < UNCHECKED_BYTES_MAX) return;
    await this.makeRoom(bytes, laterBytes);
    this.#uncheckedBytes = 0;
  }

  /** Never rejects. */
  #syncPiece(hash: string): Promise<void> {
    return this.#change(hash, async () => {
      if (this.#unsynced.has(hash)) await this.disk.sync(hash);
      this.#unsynced.delete(hash);
    }).catch((error) =>
      this.#reporter.warn(
        `Cannot sync the stored files, so a power failure could damage them: ${
          errorText(error)
        }. Check the disk`,
      )
    );
  }

  #remove(hash: string): Promise<void> {
    this.#markMissing(hash);
    return this.#change(hash, async () => {
      // A write that was already in progress may have marked the piece as present again.
      this.#markMissing(hash);
      this.#unsynced.delete(hash);
      if (!this.#protected.has(hash)) await this.directory.remove(hash);
    });
  }

  #markMissing(hash: string): void {
    if (this.#present.delete(hash)) this.#observer.onChanged(hash);
  }

  /** Runs `work` after all earlier operations on the same file have finished. */
  #change(hash: string, work: () => Promise<void>): Promise<void> {
    const result = (this.#changes.get(hash) ?? Promise.resolve()).then(work);
    const ended = result.catch(() => {}).then(() => {
      if (this.#changes.get(hash) === ended) this.#changes.delete(hash);
    });
    this.#changes.set(hash, ended);
    return result;
  }
}
