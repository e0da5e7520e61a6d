/**
 * Produces this member's push/pull requests and replies, ready for the transport.
 *
 * Encoding and compressing 50,000 nodes takes about 250 ms, which is half of the probe timeout. A large table is
 * therefore encoded in slices, and pings are answered in between.
 */
import { SizeLimitError } from "../../base/errors.ts";
import { type LateReply, LogLevel } from "../../base/ports.ts";
import { SlicedWork, type Steps } from "../../base/sliced_work.ts";
import { TimeShare } from "../../base/time_share.ts";
import type { MemberlistEngine } from "../engine.ts";
import type { StreamDirection, StreamFrames } from "../network/stream_frames.ts";
import type { ExchangeSlot, SlotUse } from "./exchange_slot.ts";
import { encodeState, type StateKind } from "./state_encoder.ts";

/**
 * The maximum fraction of event loop time spent encoding large push/pull replies. Once this budget is used up, requests
 * are answered with a cached reply, which may be stale.
 */
const REPLY_TIME_SHARE = 0.1;
const REPLY_BURST_MS = 5;
/** Replies up to this size (about 900 members) are not cached, because encoding them takes only a millisecond. */
const SMALL_REPLY_BYTES = 64 * 1024;

/** A reply that is being encoded. */
class PendingReply {
  /** Undefined until the encoding ends. Null if it failed. */
  bytes: Uint8Array | null | undefined = undefined;
  /** One entry for each request that waits for this reply. The transport limits the number of requests. */
  readonly #waiting: ((reply: Uint8Array | null) => void)[] = [];

  wait(done: (reply: Uint8Array | null) => void): void {
    if (this.bytes === undefined) this.#waiting.push(done);
    else done(this.bytes);
  }

  end(bytes: Uint8Array | null): void {
    this.bytes = bytes;
    for (const done of this.#waiting.splice(0)) done(bytes);
  }
}

export class OutgoingStates {
  readonly #engine: MemberlistEngine;
  readonly #frames: StreamFrames;
  readonly #slot: ExchangeSlot;
  /** All encodings are urgent, so they run one at a time, and few half-filled buffers exist at once. */
  readonly #work: SlicedWork;
  /**
   * A cache of large replies, used when encoding is taking too much time. There is one entry for each kind of reply
   * (see {@linkcode StateKind}). Each entry also records which encryption key was used.
   */
  readonly #lastReplies = new Map<string, { bytes: Uint8Array; key: Uint8Array | undefined }>();
  /** The replies that are being encoded, at most one of each kind. */
  readonly #pendingReplies = new Map<string, PendingReply>();
  readonly #replyTime: TimeShare;

  constructor(engine: MemberlistEngine, frames: StreamFrames, slot: ExchangeSlot) {
    this.#engine = engine;
    this.#frames = frames;
    this.#slot = slot;
    this.#work = new SlicedWork(engine.clock);
    this.#replyTime = new TimeShare(engine.clock, REPLY_TIME_SHARE, REPLY_BURST_MS);
  }

  /** Frees the cached replies, which can take up megabytes. */
  clearCache(): void {
    this.#lastReplies.clear();
  }

  stop(): void {
    this.#work.stop();
    for (const pending of this.#pendingReplies.values()) pending.end(null);
    this.#pendingReplies.clear();
  }

  /**
   * Encodes a request.
   * @param done called synchronously unless the table is large. Not called after {@linkcode stop}.
   */
  request(kind: StateKind, done: (request: Uint8Array | SizeLimitError) => void): void {
    let request: Uint8Array | SizeLimitError;
    this.#work.run(this.#encodeRequest(kind, (result) => request = result), true, () => done(request));
  }

  /**
   * Encodes a reply. May reuse a cached reply if encoding has been taking too much time.
   * @returns the reply, which the caller must not modify, or null if it is too large.
   */
  reply(kind: StateKind): Uint8Array | LateReply | null {
    const name = `${kind.join} ${kind.isBrief} ${kind.isSure}`;
    const last = this.#lastReplies.get(name);
    if (last !== undefined && last.key === this.#frames.sealingKey && this.#replyTime.waitMs > 0) {
      return last.bytes;
    }
    const pending = this.#pendingReplies.get(name) ?? new PendingReply();
    if (!this.#pendingReplies.has(name)) {
      this.#work.run(this.#encodeReply(kind, name, pending), true, () => {});
    }
    if (pending.bytes !== undefined) return pending.bytes;
    const timeoutMs = this.#engine.options.tcpTimeoutMs;
    return { timeoutMs, endsStream: true, create: (done) => pending.wait(done), onEnd: () => {} };
  }

  *#encodeRequest(kind: StateKind, onResult: (request: Uint8Array | SizeLimitError) => void): Steps {
    const steps = this.#encode(kind, "request");
    let use: SlotUse | undefined;
    try {
      for (;;) {
        const { done, value } = steps.next();
        if (done) return onResult(value);
        // Hold the slot. Otherwise, repairs could start push/pulls faster than this member can encode them.
        use ??= this.#slot.occupy();
        use.onConnected();
        yield;
      }
    } finally {
      use?.onEnd(false);
    }
  }

  *#encodeReply(kind: StateKind, name: string, pending: PendingReply): Steps {
    const steps = this.#encode(kind, "reply");
    let bytes: Uint8Array | null = null;
    this.#pendingReplies.set(name, pending);
    try {
      let step;
      while (!(step = this.#replyTime.spend(() => steps.next())).done) yield;
      if (step.value instanceof SizeLimitError) {
        const text = `memberlist: Failed to push local state: ${step.value.message}`;
        return this.#engine.logger.log(LogLevel.error, text);
      }
      bytes = step.value;
      if (bytes.length > SMALL_REPLY_BYTES) {
        this.#lastReplies.set(name, { bytes, key: this.#frames.sealingKey });
      } else this.#lastReplies.delete(name);
    } finally {
      this.#pendingReplies.delete(name);
      pending.end(bytes);
    }
  }

  *#encode(kind: StateKind, direction: StreamDirection): Steps<Uint8Array | SizeLimitError> {
    try {
      return this.#frames.encode(yield* encodeState(this.#engine, kind), direction);
    } catch (error) {
      if (!(error instanceof SizeLimitError)) throw error;
      return error;
    }
  }
}
