/** A query that every member must answer. The query is sent again to members that have not responded. */
import { SizeLimitError, StateError } from "../../base/errors.ts";
import type { Clock } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";
import { encodeText } from "../../wire/text.ts";
import type { RunningQuery } from "./query_collector.ts";
import { QUERY_DEFAULTS, type QueryParams, type QuerySender } from "./query_sender.ts";
import { fittingCount } from "../../base/fitting_count.ts";

/** The query, and the callbacks for its result. */
export interface RepeatedQueryOptions {
  readonly name: string;
  /** Must not change before the query has ended. */
  readonly payload: Uint8Array;
  /** The members that must respond. Responses of other nodes are ignored. */
  readonly members: readonly string[];
  /** The maximum time of the query and its repeats together. */
  readonly timeoutMs: number;
  /** Called at most once per member. */
  onResponse(from: string, payload: Uint8Array): void;
  /**
   * Called once: when all members have responded, or after the timeout.
   * @param missing the members without a response.
   */
  onDone(missing: readonly string[]): void;
}

/** When the query is repeated, as fractions of its timeout. */
const REPEATS_AT: readonly number[] = [1 / 2, 3 / 4];
/**
 * The maximum size of the names in a repeated query, in bytes: half of the default limit for a whole query. The names
 * are those of the members that must still respond.
 */
const NAMES_BYTES_MAX = 512;

/**
 * Sends a query, and repeats it for members that do not respond:
 * ```
 * at the start        the query is sent to all members by gossip
 * at REPEATS_AT       it is sent again, directly to the members that have not responded
 * at the end          onDone is called: when all members have responded, or after the timeout
 * ```
 * Each repeat is a new query. If only the response of a member was lost, the member handles the query again. So the
 * query must be safe to repeat.
 */
export class RepeatedQuery {
  readonly #clock: Clock;
  readonly #sender: Pick<QuerySender, "send">;
  readonly #options: RepeatedQueryOptions;
  readonly #timer = new Timer(() => this.#repeat());
  /** The members that have not responded. */
  readonly #missing: Set<string>;
  // The query and its repeats: at most 1 + REPEATS_AT.length entries.
  readonly #running: RunningQuery[] = [];

  constructor(clock: Clock, sender: Pick<QuerySender, "send">, options: RepeatedQueryOptions) {
    this.#clock = clock;
    this.#sender = sender;
    this.#options = options;
    this.#missing = new Set(options.members);
  }

  /**
   * Sends the query to all members. Call once.
   * @throws the errors of QuerySender.send(). After an error, nothing was sent.
   */
  start(): void {
    const { timeoutMs } = this.#options;
    this.#send({ ...QUERY_DEFAULTS, timeoutMs }, () => this.#finish());
    this.#clock.arm(this.#timer, timeoutMs * REPEATS_AT[0]!);
  }

  #finish(): void {
    this.#clock.disarm(this.#timer);
    for (const running of this.#running) running.cancel();
    this.#options.onDone([...this.#missing]);
  }

  #repeat(): void {
    const { timeoutMs } = this.#options;
    const repeat = this.#running.length;
    const at = REPEATS_AT[repeat - 1]!;
    const next = REPEATS_AT[repeat] ?? 1;
    const filterNodes = fitting([...this.#missing]);
    // Move these members to the end. The next repeat then starts with the members that did not fit into this query.
    for (const name of filterNodes) {
      this.#missing.delete(name);
      this.#missing.add(name);
    }
    try {
      this.#send({ ...QUERY_DEFAULTS, filterNodes, timeoutMs: timeoutMs * (1 - at) }, () => {});
    } catch (error) {
      // The repeat cannot be sent. The first query still runs until its timeout.
      if (!(error instanceof SizeLimitError || error instanceof StateError)) throw error;
      return;
    }
    if (next < 1) this.#clock.arm(this.#timer, timeoutMs * (next - at));
  }

  #send(params: QueryParams, onDone: () => void): void {
    const { name, payload, onResponse } = this.#options;
    this.#running.push(this.#sender.send(name, payload, params, {
      onAck: () => {},
      onResponse: (from, answer) => {
        if (!this.#missing.delete(from)) return;
        onResponse(from, answer);
        if (this.#missing.size === 0) this.#finish();
      },
      onDone,
    }));
  }
}

/** Returns the start of the list: as many names as fit into one repeated query. */
function fitting(names: readonly string[]): string[] {
  return names.slice(0, fittingCount(names, NAMES_BYTES_MAX, (name) => encodeText(name).length));
}
