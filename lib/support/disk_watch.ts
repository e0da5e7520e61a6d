/**
 * Monitors file writes and reports a slow or full disk. Also waits for pending writes at shutdown. Used by both the
 * agent and the library.
 */
import { type Clock, type Logger, LogLevel, type Storage } from "../base/ports.ts";
import { LogLimiter } from "../base/log_limiter.ts";
import { tooManyWrites } from "../base/state_file.ts";
import { Timer } from "../base/timer_heap.ts";
import { wallMsAt } from "../base/wall_time.ts";
import { type FailedWrite, SLOW_WRITE_MS, type SlowWrite, STANDARD_OUTPUT } from "../report/slow_write.ts";
import { durationText } from "../base/human_text.ts";
import type { Platform, StorageOptions } from "../platform/platform.ts";
import { DeletedFiles } from "./deleted_files.ts";
import { readerOf } from "./file_signature.ts";
import { waitAtMost } from "./timing.ts";
import { errorText } from "../base/error_text.ts";
import { StorageError } from "../base/errors.ts";
import { UNSAVED_CHANGES } from "../base/recognized_texts.ts";

/** The maximum number of queued writes per file. */
const QUEUED_WRITES_MAX = 64;
/** How long an agent or member waits for pending writes at shutdown. */
const FINISH_MS = 5_000;
const LOG_BURST = 10;
const LOG_PER_SECOND = 1 / 60;

export interface WatchOptions extends StorageOptions {
  /** The text that the file begins with. A file with any other content is refused, and left as it is. */
  readonly signature?: string;
}

export interface WatchedStorage extends Storage {
  /** See {@linkcode DeletedFiles.mayBePurged}. */
  mayBePurged?(): Promise<boolean> | false;
}

/**
 * Tracks the writes in progress, to report a slow or full disk and to wait for the final writes. Each map has at most
 * one entry per file.
 */
export class DiskWatch {
  readonly deleted: DeletedFiles;
  readonly #platform: Pick<Platform, "clock" | "openStorage">;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #lines: LogLimiter;
  /** When the write in progress began. */
  readonly #beganMs = new Map<string, number>();
  /** The last slow write that has ended. */
  readonly #slow = new Map<string, { readonly lengthMs: number; readonly endMs: number }>();
  /** The files whose last write has failed. `atMs` is a time of the monotonic clock. */
  readonly #failed = new Map<string, FailedWrite>();
  /** The writes queued by {@linkcode enqueue}. The first in each queue is in progress. */
  readonly #queues = new Map<string, (() => void)[]>();
  #onIdle: (() => void) | undefined = undefined;
  #finished: Promise<void> | undefined = undefined;

  constructor(platform: Pick<Platform, "clock" | "openStorage">, logger: Logger) {
    this.#platform = platform;
    this.#clock = platform.clock;
    this.#logger = logger;
    this.#lines = new LogLimiter(platform.clock, logger, LOG_BURST, LOG_PER_SECOND);
    this.deleted = new DeletedFiles(platform.clock, logger);
  }

  /** Like {@linkcode Platform.openStorage}, and watches the writes. */
  async open(path: string, { signature, ...options }: WatchOptions = {}): Promise<WatchedStorage> {
    const mayRecreate = () => this.deleted.mayRecreate();
    const { storage, read } = await this.#platform.openStorage(path, { ...options, mayRecreate })
      .then((storage) => ({ storage, read: readerOf(storage, path, signature) })).catch((error) => {
        this.#onResult(path, error, true);
        throw error;
      });
    const findMissing = storage.findMissing?.bind(storage);
    return {
      path,
      size: storage.size,
      read,
      write: (mode, bytes, done) => {
        const end = this.#begin(path);
        storage.write(mode, bytes, (error) => {
          this.#onResult(path, error);
          end(() => done(error));
        });
      },
      onDeleted: (rewrite) => findMissing && this.deleted.add(path, { findMissing, rewrite }),
      mayBePurged: () => this.deleted.mayBePurged(path),
      close: () => {
        this.deleted.remove(path);
        storage.close();
      },
    };
  }

  /**
   * Calls `write`, which writes a whole file, once the earlier writes to this file have finished.
   * @throws {StorageError} if too many writes are queued.
   */
  enqueue(path: string, write: () => Promise<void>): Promise<void> {
    const queue = this.#queues.get(path) ?? [];
    if (queue.length > QUEUED_WRITES_MAX) return Promise.reject(tooManyWrites(path));
    this.#queues.set(path, queue);
    const next = (): void => {
      queue.shift();
      queue[0]?.();
    };
    return new Promise((resolve) => {
      queue.push(() => {
        const end = this.#begin(path);
        const written = write().then(() => this.#onResult(path, undefined), (error) => {
          // Any other error means that the change was rejected before it was written.
          if (error instanceof StorageError) this.#onResult(path, error);
          throw error;
        });
        resolve(written.finally(() => end(next)));
      });
      if (queue.length === 1) queue[0]!();
    });
  }

  isWriting(path: string): boolean {
    return this.#beganMs.has(path);
  }

  /**
   * For each file, the slow write in progress, or else the last one.
   * @param logWaitingMs how long the present write of the log has lasted.
   */
  slowWrites(logWaitingMs = 0): SlowWrite[] {
    const writes = new Map<string, SlowWrite>();
    const nowMs = this.#clock.nowMs();
    for (const [path, { lengthMs, endMs }] of this.#slow) {
      writes.set(path, { path, lengthMs, endedAtMs: wallMsAt(this.#clock, endMs) });
    }
    for (const [path, beganMs] of [...this.#beganMs, [STANDARD_OUTPUT, nowMs - logWaitingMs] as const]) {
      const lengthMs = Math.round(nowMs - beganMs);
      if (lengthMs >= SLOW_WRITE_MS) writes.set(path, { path, lengthMs, endedAtMs: 0 });
    }
    return [...writes.values()];
  }

  failedWrites(): FailedWrite[] {
    const writes = new Map(this.#failed);
    // Appending to these files still succeeds, but nobody will read them again.
    for (const path of this.deleted.withoutDirectory) {
      writes.set(path, {
        path,
        error: "no such file or directory",
        atMs: this.#clock.nowMs(),
        isUnused: false,
      });
    }
    return Array.from(writes.values(), (write) => ({ ...write, atMs: wallMsAt(this.#clock, write.atMs) }));
  }

  /**
   * Waits up to {@linkcode FINISH_MS} for pending writes, and logs any that did not finish. Close the sockets first:
   * the OS may not let the process exit until the disk responds.
   */
  finish(): Promise<void> {
    this.deleted.stop();
    this.#finished ??= this.#beganMs.size === 0 ? Promise.resolve() : this.#wait();
    return this.#finished;
  }

  async #wait(): Promise<void> {
    const idle = new Promise<void>((resolve) => {
      this.#onIdle = resolve;
    });
    await waitAtMost(this.#clock, idle, FINISH_MS);
    for (const path of this.#beganMs.keys()) {
      const text = `${UNSAVED_CHANGES} ${path} may be lost: the disk has not responded for ${
        durationText(FINISH_MS)
      }`;
      this.#logger.log(LogLevel.error, `agent: ${text}`);
    }
  }

  #onResult(path: string, cause: Error | undefined, isUnused = false): void {
    this.#failed.delete(path);
    if (cause === undefined) return;
    const error = errorText(cause).split(": ").at(-1)!;
    this.#failed.set(path, { path, error, atMs: this.#clock.nowMs(), isUnused });
  }

  /** @returns a function to call when the write finishes. It calls `next`, which can begin another write. */
  #begin(path: string): (next: () => void) => void {
    const clock = this.#clock;
    const beganMs = clock.nowMs();
    const timer = new Timer(() => {
      const text = `The disk holding ${path} is slow: a write has been pending for ${
        durationText(SLOW_WRITE_MS)
      }`;
      this.#lines.log(LogLevel.warn, `agent: ${text}. Changes are kept in memory until the disk responds`);
    });
    clock.arm(timer, SLOW_WRITE_MS);
    this.#beganMs.set(path, beganMs);
    return (next) => {
      const endMs = clock.nowMs();
      const lengthMs = Math.round(endMs - beganMs);
      if (!timer.armed) {
        this.#slow.set(path, { lengthMs, endMs });
        this.#lines.log(
          LogLevel.info,
          `agent: The disk holding ${path} responded after ${durationText(lengthMs)}`,
        );
      }
      clock.disarm(timer);
      this.#beganMs.delete(path);
      next();
      if (this.#beganMs.size === 0) this.#onIdle?.();
    };
  }
}
