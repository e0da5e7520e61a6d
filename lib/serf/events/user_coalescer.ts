/**
 * Collects the user events that may be coalesced. For each event name, delivers only the newest event. See protocol.md D.13.
 */
import type { Clock } from "../../base/ports.ts";
import { COALESCE_DEFAULTS, type CoalesceOptions, Coalescer } from "./coalescer.ts";
import type { UserEvent } from "../events.ts";
import { LamportClock } from "../lamport/lamport_clock.ts";

/** Maximum number and size of the collected events. At either limit, all of them are delivered early. */
const EVENTS_MAX = 4096;
const BYTES_MAX = 4 * 1024 * 1024;

/**
 * Collects user events for a short time. Then delivers, for each event name, only the newest event. Of events without a
 * number, these are all with the latest Lamport time. Events that must not be coalesced are delivered immediately. So they can overtake collected events.
 */
export class UserCoalescer {
  /** Called when an event is collected, and again before it is delivered or when a newer one replaces it. */
  onBuffered: (event: UserEvent, isBuffered: boolean) => void = () => {};
  readonly #window: Coalescer;
  readonly #deliver: (event: UserEvent) => void;
  /** Compares the Lamport times of events. After the maximum, Lamport times continue at 0, so `<` would be wrong. */
  readonly #lamportClock = new LamportClock();
  // At most EVENTS_MAX events for all names together.
  readonly #latest = new Map<string, UserEvent[]>();
  #count = 0;
  #bytes = 0;

  /** @param deliver called within {@linkcode onEvent} or {@linkcode deliverNow}, or from a timer. */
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
    if (!event.isOutdated) this.#collect(event);
    // As in HashiCorp's agents, every event extends the time window, even an old event that was not collected.
    this.#window.onEvent();
    if (this.#count >= EVENTS_MAX || this.#bytes >= BYTES_MAX) this.#window.deliverNow();
  }

  /** Delivers the collected events now. Call this when the agent ends. */
  deliverNow(): void {
    this.#window.deliverNow();
  }

  /** A copy from a push/pull is not collected. If it has a stamp, it must still not run out of order. */
  #pass(event: UserEvent): void {
    if (event.isOutdated) return;
    if (event.id?.stamp) this.#window.deliverNow();
    this.#deliver(event);
  }

  #collect(event: UserEvent): void {
    this.#lamportClock.witness(event.lTime);
    const known = this.#latest.get(event.name);
    // Serf has compared numbered events: each one that is not outdated is newer than all before it.
    const isNewest = event.id !== undefined && known?.every(({ id }) => id !== undefined);
    if (known === undefined || isNewest || this.#lamportClock.isLater(event.lTime, known[0]!.lTime)) {
      for (const old of known ?? []) this.#setBuffered(old, false);
      // Numbered events keep the order of their sender, also across names.
      if (event.id !== undefined) this.#latest.delete(event.name);
      this.#latest.set(event.name, [event]);
      this.#setBuffered(event, true);
    } else if (known[0]!.lTime === event.lTime) {
      known.push(event);
      this.#setBuffered(event, true);
    }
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
