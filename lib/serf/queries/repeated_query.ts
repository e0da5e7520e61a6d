/** A query that every member must answer. The query is sent again to members that have not responded. */
import { SizeLimitError, StateError } from "../../base/errors.ts";
import type { Clock } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";
import { encodeText } from "../../wire/text.ts";
import type { RunningQuery } from "./query_collector.ts";
import { QUERY_DEFAULTS, type QueryParams, type QuerySender } from "./query_sender.ts";
import { fittingCount } from "../../base/fitting_count.ts";

/** Options and callbacks for a {@linkcode RepeatedQuery}. */
export interface RepeatedQueryOptions {
  readonly name: string;
  /** The query payload. Do not modify it until the query ends. */
  readonly payload: Uint8Array;
  /** The members that must respond. Responses from other nodes are ignored. */
  readonly members: readonly string[];
  /** The overall timeout, including retries. */
  readonly timeoutMs: number;
  /** Receives a member's response. Called at most once per member. */
  onResponse(from: string, payload: Uint8Array): void;
  /**
   * Called once: when all members have responded, or after the timeout.
   * @param missing the members that did not respond.
   */
  onDone(missing: readonly string[]): void;
}

/** When to retry the query, as fractions of its timeout. */
const REPEATS_AT: readonly number[] = [1 / 2, 3 / 4];
/**
 * Maximum total size of the member names in a retry's node filter, in bytes. This is half the default size limit for a
 * query.
 */
const NAMES_BYTES_MAX = 512;

/**
 * Sends a query, and retries it for members that do not respond:
 * ```
 * at the start        gossip the query to all members
 * at REPEATS_AT       resend the query directly to members that have not responded
 * at the end          call onDone, once all members have responded or the timeout expires
 * ```
 * The query must be idempotent. Each retry is a new query, so a lost response causes the handler to run again.
 */
export class RepeatedQuery {
  readonly #clock: Clock;
  readonly #sender: Pick<QuerySender, "send">;
  readonly #options: RepeatedQueryOptions;
  readonly #timer = new Timer(() => this.#repeat());
  /** The members that have not responded. */
  readonly #missing: Set<string>;
  // The original query and its retries: at most 1 + REPEATS_AT.length entries.
  readonly #running: RunningQuery[] = [];

  constructor(clock: Clock, sender: Pick<QuerySender, "send">, options: RepeatedQueryOptions) {
    this.#clock = clock;
    this.#sender = sender;
    this.#options = options;
    this.#missing = new Set(options.members);
  }

  /**
   * Sends the query to all members. Call once.
   * @throws the same errors as QuerySender.send(), in which case nothing was sent.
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
    // Some names may not fit in this retry. Rotate the list, so that the next retry starts with the names left out.
    for (const name of filterNodes) {
      this.#missing.delete(name);
      this.#missing.add(name);
    }
    try {
      this.#send({ ...QUERY_DEFAULTS, filterNodes, timeoutMs: timeoutMs * (1 - at) }, () => {});
    } catch (error) {
      // The retry could not be sent, but the original query keeps running until it times out.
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

/** Returns as many names as fit in a retry's node filter, starting from the front of the list. */
function fitting(names: readonly string[]): string[] {
  return names.slice(0, fittingCount(names, NAMES_BYTES_MAX, (name) => encodeText(name).length));
}
