/** Writes text synchronously to standard output or standard error. */
import { encodeText } from "../../base/byte_text.ts";

/**
 * A text output. After a temporary error, the failed text is lost. When the output has no reader any more, all
 * further texts are discarded.
 */
export interface Output {
  /** Writes a text. Never throws. */
  write(text: string): void;
  /** True once the reader is gone. From then on, all text is discarded. */
  readonly ended: boolean;
}

/** The exit code that a shell reports for a program that was ended by SIGPIPE. */
export const BROKEN_PIPE_CODE = 141;

/** Writes some or all of the given bytes. @returns the number of bytes written. */
export interface SyncWriter {
  writeSync(bytes: Uint8Array): number;
}

/** The pause before the next attempt to write, when the buffer of the pipe or the terminal is full. */
const FULL_PAUSE_MS = 2;

const NEWLINE = Uint8Array.of(0x0a);

/** An output whose `write` method blocks until the whole text is written, even if the reader is slow. */
export class DirectOutput implements Output {
  readonly #writer: SyncWriter;
  ended = false;
  /** True if the output is a pipe that its reader has closed. */
  isBroken = false;
  /** True if only a part of the last text was written. If so, the next text begins on a new line. */
  #isCutOff = false;

  constructor(writer: SyncWriter) {
    this.#writer = writer;
  }

  write(text: string): void {
    if (this.ended || text === "") return;
    if (this.#isCutOff && this.#writeAll(NEWLINE) < 1) return;
    const bytes = encodeText(text);
    const written = this.#writeAll(bytes);
    this.#isCutOff = written > 0 && written < bytes.length;
  }

  /** Writes as many of the bytes as possible. @returns the number of bytes written. */
  #writeAll(bytes: Uint8Array): number {
    let written = 0;
    while (written < bytes.length) {
      try {
        written += this.#writer.writeSync(written === 0 ? bytes : bytes.subarray(written));
      } catch (error) {
        if (!isFull(error)) {
          // The reader has closed the pipe, as in `serf members | head -1`, or the write failed.
          this.ended = hasNoReader(error);
          this.isBroken = error instanceof Deno.errors.BrokenPipe;
          return written;
        }
        pause();
      }
    }
    return written;
  }
}

/** True if the output has no reader any more; false if the failure can be temporary. */
export function hasNoReader(error: unknown): boolean {
  if (error instanceof Deno.errors.BrokenPipe || error instanceof Deno.errors.BadResource) return true;
  const code = (error as { code?: unknown }).code;
  return code === "EPIPE" || code === "EBADF" || code === "ECONNRESET" || code === "EIO";
}

/**
 * True if the output cannot accept more bytes at the moment. This error occurs only when another process has made the
 * output non-blocking, for example ssh on the same terminal.
 */
export function isFull(error: unknown): boolean {
  return error instanceof Deno.errors.WouldBlock ||
    (error instanceof Error && (error as { code?: unknown }).code === "EAGAIN");
}

function pause(): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, FULL_PAUSE_MS);
}
