/** Coalesces user events, so that only the newest event with each name is delivered. See protocol.md D.13. */
import type { Clock } from "../../base/ports.ts";
import { COALESCE_DEFAULTS, type CoalesceOptions, Coalescer } from "./coalescer.ts";
import type { UserEvent } from "../events.ts";
import { LamportClock } from "../lamport/lamport_clock.ts";

/** Maximum number and total size of buffered events. Reaching either limit flushes the buffer early. */
const EVENTS_MAX = 4096;
const BYTES_MAX = 4 * 1024 * 1024;

/**
 * Buffers user events briefly, then delivers only the newest event for each name. There are two special cases:
 * - Events without sequence numbers are compared by Lamport time. If there is a tie, all tied events are delivered.
 * - Events that do not allow coalescing are delivered immediately, ahead of any buffered events.
 */
export class UserCoalescer {
  /** Called when an event enters the buffer, and again when the event leaves the buffer. */
  onBuffered: (event: UserEvent, isBuffered: boolean) => void = () => {};
  /** Called when an event is dropped while a newer one with the same name is in the buffer. */
  onDropped: (dropped: UserEvent, kept: UserEvent) => void = () => {};
  readonly #window: Coalescer;
  readonly #deliver: (event: UserEvent) => void;
  /** Used to compare Lamport times. They wrap around, so a plain `<` would be wrong. */
  readonly #lamportClock = new LamportClock();
  // At most EVENTS_MAX events across all names.
  readonly #latest = new Map<string, UserEvent[]>();
  #count = 0;
  #bytes = 0;

  /** @param deliver called from {@linkcode onEvent}, {@linkcode deliverNow} or a timer. */
  constructor(
    clock: Clock,
    deliver: (event: UserEvent) => void,
    options: CoalesceOptions = COALESCE_DEFAULTS,
  ) {
    this.#deliver = deliver;
    this.#window = new Coalescer(clock, options, () => this.#flush());
  }

  onEvent(event: UserEvent): void {
    if (!event.coalesce) return this.#pass(event);
    if (event.isOutdated) this.#drop(event);
    else this.#collect(event);
    // As in HashiCorp's agents, every event extends the coalescing window, even one that was discarded as outdated.
    this.#window.onEvent();
    if (this.#count >= EVENTS_MAX || this.#bytes >= BYTES_MAX) this.#window.deliverNow();
  }

  /** Delivers the buffered events immediately. Call this when the agent shuts down. */
  deliverNow(): void {
    this.#window.deliverNow();
  }

  /**
   * Delivers an event without buffering it.
   *
   * Events from a push/pull always take this path, even if their sender allowed coalescing (shown by a nonzero
   * `stamp`). If the sender did allow coalescing, the buffer is flushed first to keep the events in order.
   */
  #pass(event: UserEvent): void {
    if (event.isOutdated) return this.#drop(event);
    if (event.id?.stamp) this.#window.deliverNow();
    this.#deliver(event);
  }

  #collect(event: UserEvent): void {
    this.#lamportClock.witness(event.lTime);
    const known = this.#latest.get(event.name);
    // If this event and the buffered events all have sequence numbers, this event must be the newest, because onEvent()
    // drops outdated events.
    const isNewest = event.id !== undefined && known?.every(({ id }) => id !== undefined);
    if (known === undefined || isNewest || this.#lamportClock.isLater(event.lTime, known[0]!.lTime)) {
      for (const old of known ?? []) this.#setBuffered(old, false);
      // Delete the old entry so that the new one goes to the end of the Map. This preserves the send order of events
      // that have sequence numbers.
      if (event.id !== undefined) this.#latest.delete(event.name);
      this.#latest.set(event.name, [event]);
      this.#setBuffered(event, true);
      for (const old of known ?? []) this.#drop(old);
    } else if (known[0]!.lTime === event.lTime) {
      known.push(event);
      this.#setBuffered(event, true);
    } else this.#drop(event);
  }

  #drop(event: UserEvent): void {
    const kept = this.#latest.get(event.name)?.[0];
    if (kept !== undefined) this.onDropped(event, kept);
  }

  #setBuffered(event: UserEvent, isBuffered: boolean): void {
    const sign = isBuffered ? 1 : -1;
    this.#count += sign;
    this.#bytes += sign * (event.name.length + (event.payload?.length ?? 0));
    this.onBuffered(event, isBuffered);
  }

  #flush(): void {
    const events = [...this.#latest.values()].flat();
    this.#latest.clear();
    for (const event of events) this.#setBuffered(event, false);
    for (const event of events) this.#deliver(event);
  }
}
