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

/** This much of the disk stays free for the snapshot, the records and the service itself. */
export const RESERVE_BYTES = 32_000_000;
/** The free room is checked each time this much was written. */
const UNCHECKED_BYTES_MAX = RESERVE_BYTES / 8;

/** So many pieces are read, hashed or synced at a time, because other threads do that work. */
export const DISK_CONCURRENCY = 4;

/** Returns a promise if a handler of an earlier process still uses this entry. It resolves when that handler has exited. */
export type UntilUnused = (name: string) => Promise<void> | undefined;

export interface StoreObserver {
  /** The store has gained or lost this piece. */
  onChanged(hash: string): void;
  /** The text for the note in the directory. */
  note(): string;
  /** This piece was missing or changed when it was read. */
  onDamaged(hash: string): void;
  /** True if the deletion of the sets that can be spared would free so many bytes. */
  canFree(bytes: number): boolean;
  /** Resolves when enough of those sets are deleted. */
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
  /** How many sets and uploads need each piece. All others may be deleted. */
  readonly #pins = new Map<string, number>();
  /** For each file that is being written, synced or deleted, the end of its last queued change. */
  readonly #changes = new Map<string, Promise<void>>();
  /** The pieces that this process has not synced. Includes pieces from an earlier process, which may have been killed. */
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
   * Finds the pieces, and deletes what an earlier process has left besides. In a directory with foreign entries, it
   * deletes nothing that it finds, now or later: any of it can belong to somebody else.
   * @param untilUnused delays the deletion of a copy.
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
   * @param verifiedMs a piece that was verified less than this time ago is not hashed again.
   * @returns undefined if the piece is missing. A damaged one is deleted.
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
   * @throws {Error} without room.
   */
  async write(hash: string, bytes: Uint8Array, laterBytes = 0): Promise<void> {
    // This can wait for a sweep. So it is not a part of the change, because a sweep waits for all changes.
    await this.#reserveRoom(bytes.length, laterBytes);
    await this.writeList(hash, bytes);
  }

  /** Like {@linkcode write}, but it may use the reserve. A dry run needs lists too, and must delete nothing for them. */
  async writeList(hash: string, bytes: Uint8Array): Promise<void> {
    if (!this.#pins.has(hash)) return;
    await this.#change(hash, async () => {
      await this.disk.write(hash, bytes);
      this.#present.set(hash, this.#clock.nowMs());
      this.#unsynced.add(hash);
      this.#observer.onChanged(hash);
    });
  }

  /** Lets these pieces survive a power failure. Writes do not wait for that, because it takes long. Never rejects. */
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
   * Deletes nothing.
   * @param laterBytes what these bytes need besides to be of use here. No old set is deleted unless that fits too.
   * @returns the number of bytes that old sets would have to free.
   * @throws {Error} if they cannot.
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

  /** Deletes old sets as far as {@linkcode checkRoom} finds it necessary. Calls take turns, or each would delete one. */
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

  /** Protects a piece from {@linkcode sweep}, until as many calls of {@linkcode unpin}. */
  pin(hash: string): void {
    if (this.#pins.size === 0) this.saveNote();
    this.#pins.set(hash, (this.#pins.get(hash) ?? 0) + 1);
  }

  /** True if the piece would be deleted after so many calls of {@linkcode unpin}. */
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
   * @param mayDelete is asked before each piece.
   */
  sweep(mayDelete: () => Promise<boolean>): Promise<void> {
    this.#sweep = this.#sweep.then(async () => {
      this.saveNote();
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

  /** The directory has the observer's note while a piece is pinned. */
  saveNote(): void {
    const save = () => this.directory.saveNote(this.#pins.size > 0 ? this.#observer.note() : undefined);
    void this.#change("note", save);
  }

  /** Asks the disk only once for several pieces. @throws {Error} without room. */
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
      // A write that had begun earlier has marked the piece as present again.
      this.#markMissing(hash);
      this.#unsynced.delete(hash);
      if (!this.#protected.has(hash)) await this.directory.remove(hash);
    });
  }

  #markMissing(hash: string): void {
    if (this.#present.delete(hash)) this.#observer.onChanged(hash);
  }

  /** Runs `work` after the earlier changes of the same file. */
  #change(hash: string, work: () => Promise<void>): Promise<void> {
    const result = (this.#changes.get(hash) ?? Promise.resolve()).then(work);
    const ended = result.catch(() => {}).then(() => {
      if (this.#changes.get(hash) === ended) this.#changes.delete(hash);
    });
    this.#changes.set(hash, ended);
    return result;
  }
}
