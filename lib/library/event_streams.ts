/** The streams that `events()` returns. Each has a bounded queue, so that a slow program costs little memory. */
import { AsyncQueue } from "./async_queue.ts";
import type { ClusterEvent, MemberChange, MemberInfo, UserMessage } from "./cluster.ts";
import { abortable, onAbort } from "./signals.ts";

/** The maximum number of events that wait in one stream. A user message has at most 9 KiB. */
export const WAITING_EVENTS_MAX = 1_024;

/** Stands in a queue for the list of members, which is made when the program reads it. */
type ListRequest = "start" | "gap";

/** One stream of events, which begins with the list of members. */
class EventStream implements AsyncIterableIterator<ClusterEvent, undefined> {
  readonly #queue = new AsyncQueue<MemberChange | UserMessage | ListRequest>();
  readonly #onReturn: () => void;
  readonly #list: (signal?: AbortSignal) => Promise<readonly MemberInfo[]>;
  /** True while a request for the list waits. The list will then include all changes of members. */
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

  /** Makes the loop throw the reason of the signal when it aborts. */
  follow(signal: AbortSignal | undefined): this {
    this.#signal = signal;
    this.#forgetSignal = onAbort(signal, (reason) => {
      this.#onReturn();
      this.end(reason as Error);
    });
    return this;
  }

  /** True if a message or a gap waits. */
  get hasUnread(): boolean {
    return this.#queue.some((item) => typeof item === "object" ? item.type === "user" : item === "gap");
  }

  push(event: MemberChange | UserMessage): void {
    if (this.#awaitsList && event.type !== "user") return;
    if (this.#queue.size < WAITING_EVENTS_MAX) this.#queue.push(event);
    else this.signalGap();
  }

  /** Continues the stream with a new list of members, because events were lost. */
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
      // A loop does not call return() after an error.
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

/** All streams of one member or client. */
export class EventStreams {
  readonly counts = { messagesReceived: 0, gaps: 0 };
  // The program decides how many there are.
  readonly #streams = new Set<EventStream>();
  readonly #list: (signal?: AbortSignal) => Promise<readonly MemberInfo[]>;
  /** The stream that the next call of {@linkcode open} returns. */
  #early: EventStream | undefined = undefined;
  /** True if a message or a gap has found no stream, or waited when the program left its last loop. */
  #hasDropped = false;

  /** @param list returns the present members. */
  constructor(list: (signal?: AbortSignal) => Promise<readonly MemberInfo[]>) {
    this.#list = list;
  }

  get size(): number {
    return this.#streams.size;
  }

  /** True if the program would miss a message or a gap if the streams ended now. */
  get hasUnread(): boolean {
    return this.#hasDropped || [...this.#streams].some((stream) => stream.hasUnread);
  }

  /** Starts the first stream now, so that it has the messages that arrive before the program asks for it. */
  openEarly(afterGap: boolean): void {
    this.#early = this.#add(afterGap ? "gap" : "start", () => {});
  }

  /** Starts a stream. @param onEnd called when the program leaves its loop, unless the stream was started early. */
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

  /** Ends all streams. @param error is thrown in the loops of the program. */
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
