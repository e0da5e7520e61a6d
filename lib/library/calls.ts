/** The queries and requests of a member or a client. */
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

/** The end of a request comes from Serf, with the reason. If an agent does not send it, the client waits this much longer. */
const AGENT_GRACE_MS = 1_000;
const SIZE_ADVICE =
  "A request takes 60 000 bytes, unless it passes an agent of HashiCorp or of an earlier version";

export interface Call {
  readonly name: string;
  readonly payload: Uint8Array | null;
  readonly params: QueryParams;
}

/** Receives the results of a call. Those after its end are ignored. */
export interface Results {
  /** True if nobody waits for the call any more. It must not be sent then. */
  readonly isOver: boolean;
  /** The members that the call is for. HashiCorp's agents do not tell them. */
  onAsked(names: readonly string[]): void;
  onAck(from: string): void;
  /** @param payload a copy. */
  onResponse(from: string, payload: Uint8Array): void;
  /** @param lost the members whose responses are missing, each with the reason. */
  onDone(lost?: ReadonlyMap<string, string>): void;
  onError(error: unknown): void;
}

/** Sends a call. It can throw. @returns undefined if the call cannot be cancelled. */
export type SendCall = (call: Call, results: Results) => RunningQuery | undefined;

/** The side of a call that faces the program. `onEnd` is called once, also after an abort. */
interface Caller {
  /** @returns true if the call needs no further answers. */
  onAnswer(answer: Answer): boolean;
  onEnd(end: { readonly error: unknown } | { readonly lost: ReadonlyMap<string, string> | undefined }): void;
  onSent?(results: Results): void;
}

export class Calls {
  readonly counts = { queriesSent: 0, requestsSent: 0, requestsFailed: 0 };
  readonly queue: CallQueue;
  readonly #clock: Clock;
  readonly #send: SendCall;
  /** The calls that wait or run. The program decides how many there are. */
  readonly #open = new Map<Results, Call>();
  #closed: Error | undefined = undefined;

  constructor(clock: Clock, send: SendCall) {
    this.#clock = clock;
    this.#send = send;
    this.queue = new CallQueue(clock);
  }

  /** @throws the error of the sending function, if the query need not wait. Otherwise, its loop throws it. */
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
      // Serf passes at most one answer of each member.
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

  /** Ends all calls. Requests throw `error`, and the loops over queries end. */
  close(error: Error): void {
    this.#closed = error;
    this.queue.stop();
    for (const [results, { params }] of this.#open) {
      if (params.isRequest) results.onError(error);
      else results.onDone();
    }
  }

  /** @returns a function that ends the call. */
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
      // A call that cannot be cancelled keeps its ticket until its end.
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
