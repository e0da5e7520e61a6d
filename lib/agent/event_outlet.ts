/** Coalesces and logs Serf's events, and passes them to handlers and streams. See event-rules.md. */
import { bytesEqual, NO_BYTES } from "../base/bytes.ts";
import { LogLimiter } from "../base/log_limiter.ts";
import { type Clock, type Logger, LogLevel } from "../base/ports.ts";
import type { SerfEvent, UserEvent } from "../serf/events.ts";
import { MemberCoalescer } from "../serf/events/member_coalescer.ts";
import { UserCoalescer } from "../serf/events/user_coalescer.ts";

/** The rate limit for logging events: the burst size and the sustained rate. */
const LINES_BURST = 1_000;
const LINES_PER_SECOND = 10;
/** The same for events that coalescing drops. The rate is low, because dropping them is often intended. */
const DROPS_BURST = 5;
const DROPS_PER_SECOND = 1 / 60;

/** Receives every event that the agent delivers. Member events and user events are already coalesced. */
export type EventListener = (event: SerfEvent) => void;

/** Passes Serf's events to listeners. Coalesces member events and user events first. Never delays queries. */
export class EventOutlet {
  /** Called when a user event enters or leaves the coalescing buffer. */
  onBuffered: (event: UserEvent, isBuffered: boolean) => void = () => {};
  readonly #log: LogLimiter;
  readonly #dropLog: LogLimiter;
  readonly #members: MemberCoalescer;
  readonly #users: UserCoalescer;
  // This set stays small: each part of the agent, such as the RPC server, adds at most one listener.
  readonly #listeners = new Set<EventListener>();
  /** Receives user events that can no longer be delivered. Set by {@linkcode close}. */
  #onUndelivered: ((event: UserEvent) => void) | undefined = undefined;

  constructor(clock: Clock, logger: Logger) {
    this.#log = new LogLimiter(clock, logger, LINES_BURST, LINES_PER_SECOND, { thinsOut: true });
    this.#dropLog = new LogLimiter(clock, logger, DROPS_BURST, DROPS_PER_SECOND);
    this.#members = new MemberCoalescer(clock, (event) => this.#deliver(event));
    this.#users = new UserCoalescer(clock, (event) => this.#deliver(event));
    this.#users.onBuffered = (event, isBuffered) => this.onBuffered(event, isBuffered);
    this.#users.onDropped = (dropped, kept) => this.#onDropped(dropped, kept);
  }

  get listenerCount(): number {
    return this.#listeners.size;
  }

  /**
   * Calls `listener` for each event from now on.
   * @returns a function that removes the listener.
   */
  subscribe(listener: EventListener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  onEvent(event: SerfEvent): void {
    if (event.type === "user") this.#users.onEvent(event);
    else if (event.type === "query") this.#deliver(event);
    else this.#members.onEvent(event);
  }

  /** Immediately delivers all events that are buffered for coalescing. */
  flush(): void {
    this.#members.deliverNow();
    this.#users.deliverNow();
  }

  /**
   * Stops delivering events to listeners.
   * @param onUndelivered receives any user events that are still buffered. Buffered member events are dropped.
   */
  close(onUndelivered: (event: UserEvent) => void): void {
    this.#onUndelivered = onUndelivered;
    this.flush();
  }

  /** A sender that replaces its own event means to. Several senders may each expect their payload to arrive. */
  #onDropped(dropped: UserEvent, kept: UserEvent): void {
    const hasSameSender = dropped.id !== undefined && dropped.id.log === kept.id?.log;
    if (hasSameSender || bytesEqual(dropped.payload ?? NO_BYTES, kept.payload ?? NO_BYTES)) return;
    this.#dropLog.log(
      LogLevel.info,
      `agent: Coalescing dropped an event named '${dropped.name}' in favor of one with a different payload. ` +
        "If every payload matters, send these events with -coalesce=false",
    );
  }

  #deliver(event: SerfEvent): void {
    if (this.#onUndelivered !== undefined) {
      if (event.type === "user") this.#onUndelivered(event);
      return;
    }
    this.#log.log(LogLevel.info, `agent: Received event: ${describeEvent(event)}`);
    for (const listener of [...this.#listeners]) listener(event);
  }
}

/** Returns a description such as `member-join`, `user-event: NAME` or `query: NAME`. */
function describeEvent(event: SerfEvent): string {
  if (event.type === "user") return `user-event: ${event.name}`;
  return event.type === "query" ? `query: ${event.name}` : event.type;
}
