/** Writes the agent's log without blocking, so that the agent keeps running even if nothing is reading its output. */
import { encodeText } from "../../base/byte_text.ts";
import { pause, within } from "../waiting.ts";
import { hasNoReader, isFull, type Output } from "./output.ts";

/**
 * Writes some or all of the given bytes. Does not block.
 * @returns the number of bytes written.
 */
export interface AsyncWriter {
  write(bytes: Uint8Array): Promise<number>;
}

/** Limit of the queue in characters. It is enough for the log lines of one push/pull with ten thousand members. */
const QUEUE_CHARS_MAX = 2 * 1024 * 1024;
/** How long {@linkcode QueuedOutput.flush} waits for a slow reader. */
const FLUSH_MS = 1_000;
/**
 * Minimum time between two writes. A write takes 60 us of CPU time, so it is better to write many lines together.
 */
const PAUSE_MS = 10;

/**
 * Queues texts, and writes them in another thread. One write contains all texts that have arrived since the start of
 * the previous write.
 *
 * ```
 * idle --text arrives--> pausing --(PAUSE_MS since the last write)--> writing --(queue empty)--> idle
 *                           ^                                            |
 *                           +--------------(queue not empty)-------------+
 * ```
 *
 * When the queue is full, new texts are dropped until the thread starts its next write. A line with the number of
 * dropped texts takes their place.
 */
export class QueuedOutput implements Output {
  readonly #writer: AsyncWriter;
  readonly #pauseMs: number;
  /** The time when the previous write ended, in monotonic milliseconds. */
  #writtenMs = -Infinity;
  /** The time when the present write began. */
  #beganMs: number | undefined = undefined;
  // The texts for the next write. Their total length is at most QUEUE_CHARS_MAX. Exception: a single text can be
  // longer.
  #queue = "";
  #dropped = 0;
  ended = false;
  /** True if only a part of the last text was written. If so, the next text begins on a new line. */
  #isCutOff = false;
  #writing: Promise<void> | undefined;

  constructor(writer: AsyncWriter, pauseMs = PAUSE_MS) {
    this.#writer = writer;
    this.#pauseMs = pauseMs;
  }

  write(text: string): void {
    if (this.ended || text === "") return;
    const hasNoRoom = this.#queue !== "" && this.#queue.length + text.length > QUEUE_CHARS_MAX;
    if (this.#dropped > 0 || hasNoRoom) {
      this.#dropped++;
      return;
    }
    this.#queue += text;
    this.#writing ??= this.#drain();
  }

  /** How long the current write has been running, in milliseconds; 0 if there is none. */
  get waitingMs(): number {
    return this.#beganMs === undefined ? 0 : performance.now() - this.#beganMs;
  }

  /** Waits until the queue is empty, at most for a second. */
  async flush(): Promise<void> {
    if (this.#writing !== undefined) await within(FLUSH_MS, this.#writing, undefined);
  }

  async #drain(): Promise<void> {
    while (this.#queue !== "" && !this.ended) {
      const pauseMs = this.#writtenMs + this.#pauseMs - performance.now();
      if (pauseMs > 0) await pause(pauseMs);
      const text = this.#dropped === 0 ? this.#queue : `${this.#queue}${droppedText(this.#dropped)}`;
      this.#queue = "";
      this.#dropped = 0;
      const bytes = encodeText(this.#isCutOff ? `\n${text}` : text);
      this.#beganMs = performance.now();
      const written = await this.#writeAll(bytes);
      this.#beganMs = undefined;
      if (written > 0) this.#isCutOff = written < bytes.length;
      this.#writtenMs = performance.now();
    }
    this.#writing = undefined;
  }

  /** Writes as many of the bytes as possible. @returns the number of bytes written. */
  async #writeAll(bytes: Uint8Array): Promise<number> {
    let written = 0;
    while (written < bytes.length) {
      try {
        written += await this.#writer.write(bytes.subarray(written));
      } catch (error) {
        if (!isFull(error)) {
          this.ended = hasNoReader(error);
          break;
        }
        // The output is full. This error occurs only when another process has made the output non-blocking.
        await pause(this.#pauseMs);
      }
    }
    return written;
  }
}

function droppedText(count: number): string {
  return `==> ${count} ${count === 1 ? "line was" : "lines were"} dropped: the output was read too slowly\n`;
}
