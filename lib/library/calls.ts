/** Manages the outgoing queries and requests ("calls") of a member or client. */
import type { Clock } from "../base/ports.ts";
import { Timer } from "../base/timer_heap.ts";
import type { RunningQuery } from "../serf/queries/query_collector.ts";
import type { QueryParams } from "../serf/queries/query_sender.ts";
import { AsyncQueue } from "./async_queue.ts";
import { Arrival, loadOf, paced } from "./call_pace.ts";
import { CallQueue } from "./call_queue.ts";
import type { Answer, QueryOptions, RequestOptions } from "./cluster.ts";
import { coded, requestError } from "./error_codes.ts";
import { keptPayload, textOfPayload } from "./payload.ts";
import { checkQueryName, noAnswers, toQueryParams, toRequestParams } from "./query_options.ts";
import { onAbort, signalOf } from "./signals.ts";

/**
 * Extra time to wait after a request's timeout expires. The agent normally reports the timeout itself, along with a
 * reason. If it has not done so by the end of this grace period, the library fails the request.
 */
const AGENT_GRACE_MS = 1_000;
const SIZE_ADVICE =
  "A request takes 60 000 bytes, unless it passes an agent of HashiCorp or of an earlier version";

export interface Call {
  readonly name: string;
  readonly payload: Uint8Array | null;
  readonly params: QueryParams;
}

/** Receives the results of a call. Results that arrive after the call has finished are ignored. */
export interface Results {
  /** True if the call has finished or was cancelled. Such a call must not be sent. */
  readonly isOver: boolean;
  /** Receives the names of the call's recipients. HashiCorp's agents do not report them. */
  onAsked(names: readonly string[]): void;
  onAck(from: string): void;
  /** Called for each response. `payload` is a copy, so it is safe to keep. */
  onResponse(from: string, payload: Uint8Array): void;
  /**
   * Called when the call finishes.
   * @param lost maps a member's name to the reason why that member's response was lost.
   */
  onDone(lost?: ReadonlyMap<string, string>): void;
  onError(error: unknown): void;
}

/**
 * Sends a query or request. May throw.
 * @returns a handle for cancelling the call, or undefined if it cannot be cancelled.
 */
export type SendCall = (call: Call, results: Results) => RunningQuery | undefined;

/** Callbacks that deliver a call's results to the application. `onEnd` is called exactly once, even after an abort. */
interface Caller {
  /** @returns true if the call needs no more answers. */
  onAnswer(answer: Answer): boolean;
  onEnd(end: { readonly error: unknown } | { readonly lost: ReadonlyMap<string, string> | undefined }): void;
  onSent?(results: Results): void;
}

export class Calls {
  readonly counts = { queriesSent: 0, requestsSent: 0, requestsFailed: 0 };
  readonly queue: CallQueue;
  readonly #clock: Clock;
  readonly #send: SendCall;
  /** All queued and running calls. No size limit is needed, because only the application can add calls. */
  readonly #open = new Map<Results, Call>();
  #closed: Error | undefined = undefined;

  constructor(clock: Clock, send: SendCall) {
    this.#clock = clock;
    this.#send = send;
    this.queue = new CallQueue(clock);
  }

  /**
   * Starts a query, or queues it if too many are running.
   * @throws if the query fails immediately. Later errors are thrown by the returned iterator.
   */
  query(
    name: string,
    payload: string | Uint8Array | undefined,
    options: QueryOptions,
  ): AsyncIterableIterator<Answer> {
    checkQueryName(name);
    const params = toQueryParams(options);
    const signal = signalOf(options);
    if (params === undefined) return noAnswers();
    let refusal: unknown;
    let stop = () => {};
    const answers = new AsyncQueue<Answer>(() => stop());
    if (this.#closed !== undefined) {
      answers.end(this.#closed);
      return answers;
    }
    stop = this.#begin({ name, payload: keptPayload(payload), params }, signal, {
      // The queue of answers is bounded, because Serf delivers at most one answer per member.
      onAnswer: (answer) => {
        answers.push(answer);
        return false;
      },
      onEnd: (end) => {
        if (!("error" in end)) return answers.end();
        if (signal?.aborted) answers.clear();
        else refusal = end.error;
        answers.end(end.error as Error);
      },
    });
    if (refusal !== undefined) throw refusal;
    return answers;
  }

  request(
    member: string,
    name: string,
    payload: string | Uint8Array | undefined,
    options: RequestOptions,
  ): Promise<Answer> {
    return new Promise((resolve, reject) => {
      checkQueryName(name);
      const params = toRequestParams(member, options);
      const signal = signalOf(options);
      if (this.#closed !== undefined) throw this.#closed;
      let answer: Answer | undefined;
      let silence: Timer | undefined;
      this.#begin({ name, payload: keptPayload(payload), params }, signal, {
        onSent: (results) => {
          silence = new Timer(() => results.onDone());
          this.#clock.arm(silence, params.timeoutMs + AGENT_GRACE_MS);
        },
        onAnswer: (arrived) => {
          answer = arrived.from === member ? arrived : undefined;
          return answer !== undefined;
        },
        onEnd: (end) => {
          if (silence !== undefined) this.#clock.disarm(silence);
          if (answer !== undefined) return resolve(answer);
          this.counts.requestsFailed++;
          reject("error" in end ? end.error : requestError(member, name, end.lost?.get(member)));
        },
      });
    });
  }

  /** Ends all calls. Pending requests fail with `error`. Pending queries end without an error. */
  close(error: Error): void {
    this.#closed = error;
    this.queue.stop();
    for (const [results, { params }] of this.#open) {
      if (params.isRequest) results.onError(error);
      else results.onDone();
    }
  }

  /** Queues a call, and returns a function that cancels it. */
  #begin(call: Call, signal: AbortSignal | undefined, caller: Caller): () => void {
    const { isRequest } = call.params;
    const open = this.#open;
    let running: RunningQuery | undefined;
    let arrival: Arrival | undefined;
    let isSent = false;
    let forget = () => {};
    const finish: Caller["onEnd"] = (end) => {
      if (!open.delete(results)) return;
      forget();
      running?.cancel();
      caller.onEnd(end);
      // Free the call's slot in the queue. A call that could not be cancelled keeps its slot until it finishes.
      if (running !== undefined || !isSent) ticket.cancel();
    };
    const results: Results = {
      get isOver() {
        return !open.has(results);
      },
      onAsked: (names) => arrival?.onAsked(names),
      onAck: (from) => arrival?.onAck(from),
      onResponse: (from, payload) => {
        arrival?.onAck(from);
        if (!results.isOver && caller.onAnswer({ from, payload, text: textOfPayload(payload) })) {
          results.onDone();
        }
      },
      onDone: (lost) => {
        finish({ lost });
        ticket.end();
      },
      onError: (error) => {
        finish({ error: coded(error, isRequest ? SIZE_ADVICE : "") });
        ticket.end();
      },
    };
    const ticket = this.queue.add(loadOf(call.name, call.payload, call.params), (others) => {
      isSent = true;
      this.counts[isRequest ? "requestsSent" : "queriesSent"]++;
      caller.onSent?.(results);
      const params = paced(call.params, others);
      arrival = new Arrival(ticket, params.requestAck);
      try {
        running = this.#send({ ...call, params }, results);
      } catch (error) {
        results.onError(error);
      }
    });
    open.set(results, call);
    forget = onAbort(signal, (error) => finish({ error }));
    this.queue.startNext();
    return () => finish({ lost: undefined });
  }
}
