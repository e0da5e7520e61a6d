/** A simulated disk that holds one file. It can fill up, fail operations, stall, and lose power. */
import { assert } from "../base/assert.ts";
import { concatBytes, NO_BYTES } from "../base/bytes.ts";
import { StorageError } from "../base/errors.ts";
import { type Random, type Storage, STORAGE_BYTES_MAX, type WriteMode } from "../base/ports.ts";

/** A simulated disk with one file. Several processes can open the file, one at a time. */
export class SimDisk {
  /** The content of the file, including bytes that a power failure would destroy. */
  content: Uint8Array = NO_BYTES;
  /** The maximum size of the file in bytes. Larger writes fail. */
  capacityBytes = Infinity;
  failsToSync = false;
  failsToWrite = false;
  /** True if the file cannot be replaced. Appending still works. */
  failsToReplace = false;
  /** The fraction of each append that is written before the append fails. With 1, no append fails. */
  tornAt = 1;
  /** Number of operations that have failed. */
  faults = 0;
  /** True if an operation has failed since the file was opened or replaced. If so, the file may be missing data. */
  isBehind = false;
  /** Number of bytes at the start of the file that survive a power failure. */
  syncedBytes = 0;
  replacements = 0;
  syncs = 0;
  #owner: SimStorage | undefined = undefined;
  /** The writes waiting for a stall to end, one per process. Undefined unless the disk is stalled. */
  #stalled: (() => void)[] | undefined = undefined;

  /** Opens the file for a new process. Objects from earlier calls can no longer write. */
  open(): SimStorage {
    this.isBehind = false;
    this.#owner = new SimStorage(this);
    return this.#owner;
  }

  /**
   * True if `storage` came from the latest {@linkcode open} call, with no {@linkcode wipe} or {@linkcode cutPower}
   * since. Only the owner can write, and only until it is closed.
   */
  isOwnedBy(storage: SimStorage): boolean {
    return this.#owner === storage;
  }

  /** Replaces the disk by an empty one. */
  wipe(): void {
    this.#owner = undefined;
    this.content = NO_BYTES;
    this.syncedBytes = 0;
  }

  /**
   * Cuts the power. The synced bytes survive, and also a random number of the bytes after them. The lost bytes are cut
   * off or replaced by zeros, at random.
   *
   * @returns the number of lost bytes.
   */
  cutPower(random: Random): number {
    this.#owner = undefined;
    const unsynced = this.content.length - this.syncedBytes;
    const survived = this.syncedBytes + random.below(unsynced + 1);
    const after = this.content.slice(0, random.below(2) === 0 ? survived : this.content.length);
    after.fill(0, survived);
    const lostBytes = this.content.length - survived;
    this.content = after;
    this.syncedBytes = after.length;
    return lostBytes;
  }

  /** Appends as many bytes as fit on the disk. @throws {StorageError} when not all bytes were written. */
  write(bytes: Uint8Array): void {
    if (this.failsToWrite) throw this.#fault("write snapshot: input/output error");
    const fits = Math.max(0, Math.min(bytes.length, this.capacityBytes - this.content.length));
    const written = Math.min(fits, Math.floor(bytes.length * this.tornAt));
    this.content = concatBytes([this.content, bytes.subarray(0, written)]);
    if (written < fits) throw this.#fault("write snapshot: input/output error");
    if (fits < bytes.length) throw this.#fault("write snapshot: no space left on device");
  }

  /** Makes the whole file survive a power failure. @throws {StorageError} when {@linkcode failsToSync} is set. */
  sync(): void {
    if (this.failsToSync) throw this.#fault("sync snapshot: input/output error");
    this.syncs++;
    this.syncedBytes = this.content.length;
  }

  /** Replaces the whole file. @throws {StorageError} when this is not possible; the file is then unchanged. */
  replace(bytes: Uint8Array): void {
    if (this.failsToWrite || this.failsToReplace) {
      throw this.#fault("open snapshot.compact: input/output error");
    }
    // The old and the new file must fit on the disk together.
    if (this.content.length + bytes.length > this.capacityBytes) {
      throw this.#fault("write snapshot.compact: no space left on device");
    }
    if (this.failsToSync) throw this.#fault("sync snapshot.compact: input/output error");
    this.content = bytes.slice();
    this.syncedBytes = bytes.length;
    this.isBehind = false;
    this.replacements++;
  }

  /** Blocks writes until {@linkcode resume} is called. Normally, writes complete immediately. */
  stall(): void {
    this.#stalled ??= [];
  }

  resume(): void {
    const writes = this.#stalled ?? [];
    this.#stalled = undefined;
    for (const write of writes) write();
  }

  /** Calls `write` immediately, or when the current stall ends. */
  whenReady(write: () => void): void {
    if (this.#stalled === undefined) write();
    else this.#stalled.push(write);
  }

  /** Clears all injected disk faults. */
  repair(): void {
    this.capacityBytes = Infinity;
    this.tornAt = 1;
    this.failsToSync = false;
    this.failsToWrite = false;
    this.failsToReplace = false;
    this.resume();
  }

  #fault(text: string): StorageError {
    this.faults++;
    this.isBehind = true;
    return new StorageError(text);
  }
}

/** One process's handle to the file on a simulated disk. */
export class SimStorage implements Storage {
  readonly path = "snapshot";
  readonly size: number;
  isClosed = false;
  readonly #disk: SimDisk;
  #isWriting = false;

  constructor(disk: SimDisk) {
    this.#disk = disk;
    this.size = disk.content.length;
  }

  read(): Uint8Array {
    return this.size > STORAGE_BYTES_MAX ? NO_BYTES : this.#disk.content.slice();
  }

  write(mode: WriteMode, bytes: Uint8Array, done: (error?: StorageError) => void): void {
    assert(!this.#isWriting && !this.isClosed, "a write needs an open file without another write");
    this.#isWriting = true;
    this.#disk.whenReady(() => {
      const error = this.#disk.isOwnedBy(this) ? this.#write(mode, bytes) : undefined;
      this.#isWriting = false;
      done(error);
    });
  }

  close(): void {
    assert(!this.#isWriting, "a file is closed after its last write");
    this.isClosed = true;
  }

  #write(mode: WriteMode, bytes: Uint8Array): StorageError | undefined {
    try {
      if (mode === "replace") this.#disk.replace(bytes);
      else if (bytes.length > 0) this.#disk.write(bytes);
      if (mode === "sync") this.#disk.sync();
      return undefined;
    } catch (error) {
      if (error instanceof StorageError) return error;
      throw error;
    }
  }
}
