/** Persists in-memory state to a file without blocking on disk I/O. */
import { concatBytes } from "./bytes.ts";
import { StorageError } from "./errors.ts";
import type { Clock, Storage, WriteMode } from "./ports.ts";
import { Timer } from "./timer_heap.ts";

/** The time between a failed replacement and the next attempt. */
const RETRY_MS = 30_000;
/** How many bytes of records can be buffered. If the file's size limit is higher, that limit applies instead. */
const WAITING_BYTES = 1024 * 1024;
/** The maximum number of pending {@linkcode StateFile.sync} calls. */
const WAITING_SYNCS_MAX = 1024;

export interface StateFileOwner {
  /** How long records are buffered before they are written. Buffered records are lost if the process is killed. */
  readonly flushMs: number;
  /** Returns the whole file for the present state, which includes all appended records. */
  content(): Uint8Array;
  /** The file is replaced when it exceeds this size in bytes, and also twice its size after the last replacement. */
  bytesMax(): number;
  /** Called after each write. */
  onWritten(mode: WriteMode, error: StorageError | undefined, tookMs: number): void;
}

type Synced = (error?: StorageError) => void;

/**
 * Appends a record for each change of the state, and replaces the file when it is too long or outdated. One write runs at
 * a time. The records that arrive meanwhile go into the next one.
 *
 * A file is outdated when it is missing records: a write failed, the file was deleted, or too many records piled up in
 * memory behind a slow disk. Nothing is appended to an outdated file, because its last line may be incomplete.
 */
export class StateFile {
  readonly #clock: Clock;
  readonly #storage: Storage;
  readonly #owner: StateFileOwner;
  readonly #timer = new Timer(() => this.#continue());
  /** The records for the next write. {@linkcode append} limits their size. */
  #records: Uint8Array[] = [];
  #recordBytes = 0;
  /** The callers that wait for the next write. At most WAITING_SYNCS_MAX entries. */
  #syncs: Synced[] = [];
  #fileBytes: number;
  #replacedBytes = 0;
  #nextFlushMs = -Infinity;
  #nextReplaceMs = -Infinity;
  #lastError: StorageError | undefined = undefined;
  #isOutdated = false;
  /** True if the last write was a successful sync. Further syncs are then no-ops until a record arrives. */
  #isSynced = false;
  #isWriting = false;
  #isClosed = false;

  constructor(clock: Clock, storage: Storage, owner: StateFileOwner) {
    this.#clock = clock;
    this.#storage = storage;
    this.#owner = owner;
    this.#fileBytes = storage.size;
    storage.onDeleted?.(() => {
      if (this.#isClosed) return;
      this.outdate();
      this.#continue();
    });
  }

  /** Makes the next write replace the file, for example because a crash has damaged it. */
  outdate(): void {
    this.#isOutdated = true;
    this.#records = [];
    this.#recordBytes = 0;
  }

  /** Adds a record for a change that was already applied to the state. @param record must not change later. */
  append(record: Uint8Array): void {
    if (this.#isClosed) return;
    this.#records.push(record);
    this.#recordBytes += record.length;
    if (this.#isOutdated || this.#recordBytes > Math.max(WAITING_BYTES, this.#bytesMax())) this.outdate();
    this.#continue();
  }

  /** Begins the next write as soon as possible, even if the last one has just failed. */
  flush(): void {
    if (this.#isClosed) return;
    this.#nextFlushMs = -Infinity;
    this.#nextReplaceMs = -Infinity;
    this.#continue();
  }

  /**
   * Makes the present state survive a power failure.
   * @param done called once, during this call or later, when the state is on the disk or cannot be written. There is no
   *   time limit.
   */
  sync(done: Synced = () => {}): void {
    if (this.#isClosed) return done(new StorageError(`write ${this.#storage.path}: file already closed`));
    if (this.#syncs.length >= WAITING_SYNCS_MAX) return done(tooManyWrites(this.#storage.path));
    this.#syncs.push(done);
    this.#continue();
  }

  /**
   * Writes and syncs any remaining records, then closes the file. Returns without waiting, and leaves no timer armed.
   * Idempotent.
   * @param done called with the result of the last write, unless the file was already closed.
   */
  close(done: Synced = () => {}): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#nextReplaceMs = -Infinity;
    this.#syncs.push(() => this.#storage.close(), done);
    this.#continue();
  }

  #bytesMax(): number {
    return Math.max(this.#owner.bytesMax(), 2 * this.#replacedBytes);
  }

  /** Begins the write that is due, or arms the timer for it. */
  #continue(): void {
    if (this.#isWriting) return;
    const nowMs = this.#clock.nowMs();
    const isLong = this.#fileBytes + this.#recordBytes > this.#bytesMax();
    if ((this.#isOutdated || isLong) && nowMs >= this.#nextReplaceMs) this.#write("replace");
    else if (this.#isOutdated) {
      this.#wakeAt(this.#nextReplaceMs);
      for (const done of this.#syncs.splice(0)) done(this.#lastError);
    } else if (this.#isSynced && this.#records.length === 0) {
      for (const done of this.#syncs.splice(0)) done();
    } else if (this.#syncs.length > 0) this.#write("sync");
    else if (this.#records.length === 0) return;
    else if (nowMs >= this.#nextFlushMs) this.#write("append");
    else this.#wakeAt(this.#nextFlushMs);
  }

  #wakeAt(atMs: number): void {
    if (this.#isClosed) this.#clock.disarm(this.#timer);
    else if (!this.#timer.armed) this.#clock.arm(this.#timer, Math.max(0, atMs - this.#clock.nowMs()));
  }

  #write(mode: WriteMode): void {
    const startMs = this.#clock.nowMs();
    const wasOutdated = this.#isOutdated;
    const records = concatBytes(this.#records.splice(0));
    const syncs = this.#syncs.splice(0);
    const bytes = mode === "replace" ? this.#owner.content() : records;
    this.#clock.disarm(this.#timer);
    this.#recordBytes = 0;
    this.#isOutdated = false;
    this.#isWriting = true;
    this.#nextFlushMs = startMs + this.#owner.flushMs;
    this.#storage.write(mode, bytes, (error) => {
      this.#isSynced = mode === "sync" && error === undefined;
      if (error === undefined) this.#onSuccess(mode, bytes.length);
      else this.#onFailure(mode, error, wasOutdated ? undefined : records, syncs);
      this.#owner.onWritten(mode, error, this.#clock.nowMs() - startMs);
      this.#isWriting = false;
      if (error === undefined) { for (const done of syncs) done(); }
      this.#continue();
    });
  }

  #onSuccess(mode: WriteMode, length: number): void {
    if (mode === "replace") {
      this.#fileBytes = length;
      this.#replacedBytes = length;
    } else this.#fileBytes += length;
  }

  /** @param records what the file lacked before the write; undefined if it was outdated. */
  #onFailure(mode: WriteMode, error: StorageError, records: Uint8Array | undefined, syncs: Synced[]): void {
    this.#lastError = error;
    this.#syncs.unshift(...syncs);
    if (mode === "replace") this.#nextReplaceMs = this.#clock.nowMs() + RETRY_MS;
    if (mode !== "replace" || records === undefined || this.#isOutdated) return this.outdate();
    // The old file is intact, just too long. Keep appending to it until the next attempt to replace it.
    this.#records.unshift(records);
    this.#recordBytes += records.length;
  }
}

/** The error for a write that is refused, because the disk has not finished the earlier ones. */
export function tooManyWrites(path: string): StorageError {
  return new StorageError(
    `write ${path}: the disk is slow, and too many writes wait for it. Try again later`,
  );
}
