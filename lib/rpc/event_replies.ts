/** Replies to the `event` requests of one client, in their order, each after the first send of its event. */
import { errorText } from "../base/error_text.ts";
import type { Seq } from "./headers.ts";

export interface EventReply {
  readonly seq: Seq;
  /** Empty after a success; undefined until the event is sent. */
  error: string | undefined;
}

/** The requests that arrive together do not wait for each other, so that their events are sent together. */
export class EventReplies {
  readonly #send: (replies: readonly EventReply[]) => void;
  /** The session reads no further requests until these are answered. So they are those of one chunk. */
  readonly #waiting: EventReply[] = [];
  #idle: PromiseWithResolvers<void> | undefined = undefined;
  #isFlushing = false;

  constructor(send: (replies: readonly EventReply[]) => void) {
    this.#send = send;
  }

  /** Resolves when all requests are answered. Undefined if none waits. */
  get idle(): Promise<void> | undefined {
    return this.#idle?.promise;
  }

  /** @param start sends the event, and calls `done` after its first send. It throws if the event is refused. */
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

  /** The replies of events that were sent together share one write. */
  #flushSoon(): void {
    if (this.#isFlushing || this.#idle === undefined) return;
    this.#isFlushing = true;
    // Deno's queueMicrotask() takes longer.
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
