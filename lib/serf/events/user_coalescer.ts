/**
 * Collects the user events that may be coalesced. For each event name, delivers only the newest event. See protocol.md D.13.
 */
import type { Clock } from "../../base/ports.ts";
import { COALESCE_DEFAULTS, type CoalesceOptions, Coalescer } from "./coalescer.ts";
import type { UserEvent } from "../events.ts";
import { LamportClock } from "../lamport/lamport_clock.ts";

/** Maximum number of collected events. At this number, all of them are delivered early. */
const EVENTS_MAX = 4096;

/**
 * Collects user events for a short time. Then delivers, for each event name, only the newest event. Of events without a
 * number, these are all with the latest Lamport time. Events that must not be coalesced are delivered immediately. So they can overtake collected events.
 */
export class UserCoalescer {
  readonly #window: Coalescer;
  readonly #deliver: (event: UserEvent) => void;
  /** Compares the Lamport times of events. After the maximum, Lamport times continue at 0, so `<` would be wrong. */
  readonly #lamportClock = new LamportClock();
  // At most EVENTS_MAX events for all names together.
  readonly #latest = new Map<string, UserEvent[]>();
  #count = 0;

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
    if (!event.coalesce) return this.#deliver(event);
    if (!event.isOutdated) this.#collect(event);
    // As in HashiCorp's agents, every event extends the time window, even an old event that was not collected.
    this.#window.onEvent();
    if (this.#count >= EVENTS_MAX) this.#window.deliverNow();
  }

  /** Delivers the collected events now. Call this when the agent ends. */
  deliverNow(): void {
    this.#window.deliverNow();
  }

  #collect(event: UserEvent): void {
    this.#lamportClock.witness(event.lTime);
    const known = this.#latest.get(event.name);
    // Serf has compared numbered events: each one that is not outdated is newer than all before it.
    const isNewest = event.id !== undefined && known?.every(({ id }) => id !== undefined);
    if (known === undefined || isNewest || this.#lamportClock.isLater(event.lTime, known[0]!.lTime)) {
      this.#latest.set(event.name, [event]);
      this.#count += 1 - (known?.length ?? 0);
    } else if (known[0]!.lTime === event.lTime) {
      known.push(event);
      this.#count++;
    }
  }

  #flush(): void {
    const events = [...this.#latest.values()].flat();
    this.#latest.clear();
    this.#count = 0;
    for (const event of events) this.#deliver(event);
  }
}
