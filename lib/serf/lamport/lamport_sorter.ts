/** Sorts incoming messages of one kind by Lamport time before delivering them. */
import type { Clock } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";
import type { LamportClock, LamportTime } from "./lamport_clock.ts";

/**
 * Sorts incoming messages by Lamport time, because packets can arrive out of order. Messages are buffered for only one
 * event loop turn. The sorter does not wait for missing messages.
 */
export class LamportSorter<Message extends { readonly lTime: LamportTime }> {
  readonly #clock: Clock;
  readonly #lamportClock: LamportClock;
  readonly #deliver: (message: Message) => void;
  readonly #timer = new Timer(() => this.flush());
  #messages: Message[] = [];

  /** @param lamportClock used to compare Lamport times. Advance this clock before adding each message. */
  constructor(clock: Clock, lamportClock: LamportClock, deliver: (message: Message) => void) {
    this.#clock = clock;
    this.#lamportClock = lamportClock;
    this.#deliver = deliver;
  }

  /** Adds a message from a peer. A zero-delay timer delivers it at the end of the current event loop turn. */
  add(message: Message): void {
    this.#messages.push(message);
    if (!this.#timer.armed) this.#clock.arm(this.#timer, 0);
  }

  /** Immediately delivers a message from the local node, along with any buffered messages. */
  addAndFlush(message: Message): void {
    this.#messages.push(message);
    this.flush();
  }

  /** Delivers the buffered messages. */
  flush(): void {
    this.#clock.disarm(this.#timer);
    const messages = this.#messages;
    if (messages.length === 0) return;
    this.#messages = [];
    if (messages.length > 1) messages.sort((a, b) => this.#lamportClock.compare(a.lTime, b.lTime));
    for (const message of messages) this.#deliver(message);
  }
}
