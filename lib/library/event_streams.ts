/** The streams that `events()` returns. Each has a bounded queue, which caps memory use if the reader is slow. */
import { AsyncQueue } from "./async_queue.ts";
import type { ClusterEvent, MemberChange, MemberInfo, UserMessage } from "./cluster.ts";
import { abortable, onAbort } from "./signals.ts";

/** The maximum number of queued events per stream. This bounds memory use, since a user message is at most 9 KiB. */
export const WAITING_EVENTS_MAX = 1_024;

/** A placeholder for a queued `members` event. The actual event is not built until the application reads it. */
type ListRequest = "start" | "gap";

/** A single event stream, which starts with the member list. */
class EventStream implements AsyncIterableIterator<ClusterEvent, undefined> {
  readonly #queue = new AsyncQueue<MemberChange | UserMessage | ListRequest>();
  readonly #onReturn: () => void;
  readonly #list: (signal?: AbortSignal) => Promise<readonly MemberInfo[]>;
  /**
   * True while a `members` event is waiting in the queue. That event will contain the latest member list, so there is
   * no need to queue individual member changes.
   */
  #awaitsList = true;
  #isEnded = false;
  #signal: AbortSignal | undefined = undefined;
  #forgetSignal = () => {};

  constructor(
    list: (signal?: AbortSignal) => Promise<readonly MemberInfo[]>,
    first: ListRequest,
    onReturn: () => void,
  ) {
    this.#list = list;
    this.#onReturn = onReturn;
    this.#queue.push(first);
  }

  /** Makes the iterator throw the abort reason when the signal is aborted. */
  follow(signal: AbortSignal | undefined): this {
    this.#signal = signal;
    this.#forgetSignal = onAbort(signal, (reason) => {
      this.#onReturn();
      this.end(reason as Error);
    });
    return this;
  }

  /** True if the queue contains a user message or a notification about lost events. */
  get hasUnread(): boolean {
    return this.#queue.some((item) => typeof item === "object" ? item.type === "user" : item === "gap");
  }

  push(event: MemberChange | UserMessage): void {
    if (this.#awaitsList && event.type !== "user") return;
    if (this.#queue.size < WAITING_EVENTS_MAX) this.#queue.push(event);
    else this.signalGap();
  }

  /** Tells the reader that events were lost, by queuing a `members` event with the `afterGap` flag. */
  signalGap(): void {
    if (this.#queue.size >= WAITING_EVENTS_MAX) this.#queue.clear();
    this.#awaitsList = true;
    if (this.#queue.last !== "gap") this.#queue.push("gap");
  }

  end(error: Error | undefined): void {
    this.#isEnded = true;
    this.#forgetSignal();
    this.#queue.clear();
    this.#queue.end(error);
  }

  async next(): Promise<IteratorResult<ClusterEvent, undefined>> {
    const { done, value } = await this.#queue.next();
    if (done) return { done, value: undefined };
    if (typeof value === "object") return { done: false, value };
    this.#awaitsList = false;
    try {
      const members = await abortable({ signal: this.#signal }, this.#list);
      return { done: false, value: { type: "members", members, afterGap: value === "gap" } };
    } catch (error) {
      if (this.#isEnded) return await this.next();
      // Clean up here, because `for await` does not call return() when next() throws.
      await this.return();
      throw error;
    }
  }

  async return(): Promise<IteratorResult<ClusterEvent, undefined>> {
    this.#onReturn();
    this.#forgetSignal();
    await this.#queue.return();
    return { done: true, value: undefined };
  }

  [Symbol.asyncIterator](): this {
    return this;
  }
}

/** The open event streams of a member or client. */
export class EventStreams {
  readonly counts = { messagesReceived: 0, gaps: 0 };
  // The open streams. No size limit is needed, because streams are opened only for the application.
  readonly #streams = new Set<EventStream>();
  readonly #list: (signal?: AbortSignal) => Promise<readonly MemberInfo[]>;
  /** A stream opened in advance, to be returned by the next {@linkcode open} call. */
  #early: EventStream | undefined = undefined;
  /**
   * True if the application missed a user message or a {@linkcode signalGap} notification because no stream was open.
   */
  #hasDropped = false;

  /** @param list a function that returns the current member list. */
  constructor(list: (signal?: AbortSignal) => Promise<readonly MemberInfo[]>) {
    this.#list = list;
  }

  get size(): number {
    return this.#streams.size;
  }

  /** True if the application left a user message unread, or missed a warning about lost events. */
  get hasUnread(): boolean {
    return this.#hasDropped || [...this.#streams].some((stream) => stream.hasUnread);
  }

  /** Opens the first stream in advance, to buffer messages that arrive before the application calls `events()`. */
  openEarly(afterGap: boolean): void {
    this.#early = this.#add(afterGap ? "gap" : "start", () => {});
  }

  /**
   * Opens a stream.
   * @param onEnd called when the application exits its loop. Ignored for a stream opened by {@linkcode openEarly}.
   */
  open(
    signal: AbortSignal | undefined,
    onEnd: () => void = () => {},
  ): AsyncIterableIterator<ClusterEvent, undefined> {
    const early = this.#early;
    this.#early = undefined;
    return (early ?? this.#add("start", onEnd)).follow(signal);
  }

  push(event: MemberChange | UserMessage): void {
    if (event.type === "user") this.counts.messagesReceived++;
    if (this.size === 0 && event.type === "user") this.#hasDropped = true;
    for (const stream of this.#streams) stream.push(event);
  }

  /** Tells all streams that events were lost. */
  signalGap(): void {
    this.counts.gaps++;
    if (this.size === 0) this.#hasDropped = true;
    for (const stream of this.#streams) stream.signalGap();
  }

  /**
   * Ends all streams.
   * @param error if given, each stream's iterator throws this error.
   */
  end(error?: Error): void {
    for (const stream of this.#streams) stream.end(error);
    this.#streams.clear();
  }

  #add(first: ListRequest, onEnd: () => void): EventStream {
    const stream = new EventStream(this.#list, first, () => {
      if (!this.#streams.delete(stream)) return;
      if (this.size === 0 && stream.hasUnread) this.#hasDropped = true;
      onEnd();
    });
    this.#streams.add(stream);
    return stream;
  }
}
