/** Streams cluster events to HTTP clients as Server-Sent Events. */
import type { Clock } from "../base/ports.ts";
import { Timer } from "../base/timer_heap.ts";
import type { ClusterSource, SourceEvent } from "./cluster_source.ts";
import type { ServerSentEvents } from "./server_sent_events.ts";
import { encodeEvent, KEEP_ALIVE } from "./server_sent_events.ts";

const KEEP_ALIVE_MS = 15_000;

/**
 * Sends the cluster's events to all clients of `GET /v1/events`. Subscribes to the events only while there are clients.
 */
export class EventFeed {
  readonly #source: Pick<ClusterSource, "watch">;
  readonly #clock: Clock;
  readonly #timer = new Timer(() => this.#onTimer());
  /** {@linkcode HttpServer} limits the number of streams. */
  readonly #streams = new Set<ServerSentEvents>();
  #subscription: Promise<() => void> | undefined;

  constructor(source: Pick<ClusterSource, "watch">, clock: Clock) {
    this.#source = source;
    this.#clock = clock;
  }

  /**
   * Adds a stream. Once the promise resolves, the stream receives every new event. Rejects if the agent refuses the
   * subscription or cannot be reached.
   */
  async add(stream: ServerSentEvents): Promise<void> {
    this.#streams.add(stream);
    if (!this.#timer.armed) this.#clock.arm(this.#timer, KEEP_ALIVE_MS);
    this.#subscription ??= this.#source.watch((event) => this.#onEvent(event), () => this.close());
    try {
      await this.#subscription;
    } catch (error) {
      this.close();
      throw error;
    }
  }

  remove(stream: ServerSentEvents): void {
    this.#streams.delete(stream);
    if (this.#streams.size > 0) return;
    this.#clock.disarm(this.#timer);
    this.#subscription?.then((unsubscribe) => unsubscribe(), () => {});
    this.#subscription = undefined;
  }

  /** Closes all streams. Clients then reconnect automatically. */
  close(): void {
    for (const stream of [...this.#streams]) stream.close();
  }

  #onEvent(event: SourceEvent): void {
    const bytes = encodeEvent(event.event, event);
    for (const stream of [...this.#streams]) stream.send(bytes);
  }

  #onTimer(): void {
    this.#clock.arm(this.#timer, KEEP_ALIVE_MS);
    for (const stream of [...this.#streams]) stream.send(KEEP_ALIVE);
  }
}
