/**
 * Reads and discards the rest of an HTTP response, after its status has decided the health check. If the agent closed
 * the connection early, the server would log a broken pipe at every check.
 */
import type { Clock } from "../base/ports.ts";
import { Timer } from "../base/timer_heap.ts";
import type { ClientStream } from "../platform/platform.ts";

const BYTES_MAX = 4 * 1024 * 1024;
const TOTAL_MS = 5_000;
/**
 * Maximum time to wait for more bytes. Some servers cannot serve anyone else until the client closes the connection.
 * They must be free again before the next run, which is only one second later during a rollout.
 */
const SILENCE_MS = 750;
const SILENCE_SHARE = 0.75;
/** Once the whole response has arrived, the server has this long to close the connection first. */
const CLOSE_MS = 100;
const HEAD_LENGTH_MAX = 16 * 1024;
const LAST_CHUNK = "\r\n0\r\n\r\n";

/** Holds at most one connection. */
export class BodyDiscarder {
  readonly #clock: Clock;
  readonly #silenceMs: number;
  readonly #timer = new Timer(() => this.close());
  #stream: ClientStream | undefined = undefined;

  /** @param intervalMs the interval of the check. */
  constructor(clock: Clock, intervalMs: number) {
    this.#clock = clock;
    this.#silenceMs = Math.min(SILENCE_MS, intervalMs * SILENCE_SHARE);
  }

  /**
   * Reads until the stream ends or a size or time limit is reached, then closes it. Never rejects.
   * @param start the part of the response that was already read, decoded by {@linkcode responseText}.
   */
  async discard(stream: ClientStream, start: string): Promise<void> {
    this.close();
    this.#stream = stream;
    const endMs = this.#clock.nowMs() + TOTAL_MS;
    let head = start;
    let tail = start.slice(-LAST_CHUNK.length);
    let expected = announcedBytes(head);
    for (let total = start.length; total <= BYTES_MAX;) {
      // The body may happen to contain the last-chunk marker, but a false match only shortens one wait.
      const isComplete = total >= (expected ?? Infinity) || expected === Infinity && tail === LAST_CHUNK;
      const waitMs = isComplete ? CLOSE_MS : Infinity;
      const leftMs = Math.max(0, endMs - this.#clock.nowMs());
      this.#clock.arm(this.#timer, Math.min(waitMs, this.#silenceMs, leftMs));
      const bytes = await stream.read().catch(() => null);
      if (this.#stream !== stream) return;
      if (bytes === null || leftMs === 0) break;
      total += bytes.length;
      tail = (tail + responseText(bytes.subarray(-LAST_CHUNK.length))).slice(-LAST_CHUNK.length);
      if (expected !== undefined) continue;
      head += responseText(bytes);
      expected = announcedBytes(head);
    }
    this.close();
  }

  close(): void {
    this.#clock.disarm(this.#timer);
    this.#stream?.close();
    this.#stream = undefined;
  }
}

/** Decodes each byte as one character, so that the string length equals the byte count. */
export function responseText(bytes: Uint8Array): string {
  return new TextDecoder("latin1").decode(bytes);
}

/** The length of the whole response; Infinity if the headers don't give it, and undefined while they are incomplete. */
function announcedBytes(start: string): number | undefined {
  const end = /\n\r?\n/.exec(start);
  if (end === null) return start.length > HEAD_LENGTH_MAX ? Infinity : undefined;
  if (/^\S+ [23]04\b/.test(start)) return end.index + end[0].length;
  const length = /^content-length: *(\d+)/im.exec(start.slice(0, end.index))?.[1] ?? Infinity;
  return end.index + end[0].length + Number(length);
}
