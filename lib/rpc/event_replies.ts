/** Replies to a client's `event` requests in order. A request is not answered until the event has been sent. */
import { errorText } from "../base/error_text.ts";
import type { Seq } from "./headers.ts";

export interface EventReply {
  readonly seq: Seq;
  /** The error message, or "" on success. Undefined while the event is waiting to be sent. */
  error: string | undefined;
}

/** Tracks pending `event` requests. Requests run concurrently so that several events can be sent in one batch. */
export class EventReplies {
  readonly #send: (replies: readonly EventReply[]) => void;
  /** The unsent replies. This list is bounded because the session stops reading input while replies are pending. */
  readonly #waiting: EventReply[] = [];
  #idle: PromiseWithResolvers<void> | undefined = undefined;
  #isFlushing = false;

  constructor(send: (replies: readonly EventReply[]) => void) {
    this.#send = send;
  }

  /** Resolves when all requests have been answered. Undefined if none are pending. */
  get idle(): Promise<void> | undefined {
    return this.#idle?.promise;
  }

  /**
   * Starts an `event` request and queues the reply.
   * @param start a function that sends the event and then calls `done`. It should throw if the event is rejected.
   */
  add(seq: Seq, start: (done: () => void) => void): void {
    const reply: EventReply = { seq, error: undefined };
    try {
      start(() => {
        reply.error = "";
        this.#flushSoon();
      });
    } catch (error) {
      reply.error = errorText(error);
    }
    if (reply.error !== undefined && this.#idle === undefined) return this.#send([reply]);
    this.#waiting.push(reply);
    this.#idle ??= Promise.withResolvers();
  }

  /** Defers the flush, so that the replies for a batch of events go out in a single write. */
  #flushSoon(): void {
    if (this.#isFlushing || this.#idle === undefined) return;
    this.#isFlushing = true;
    // In Deno, this is faster than queueMicrotask().
    void Promise.resolve().then(() => {
      const count = this.#waiting.findIndex(({ error }) => error === undefined);
      this.#isFlushing = false;
      this.#send(this.#waiting.splice(0, count < 0 ? Infinity : count));
      if (count >= 0) return;
      this.#idle?.resolve();
      this.#idle = undefined;
    });
  }
}
