/** The queries and requests of a member or a client. */
import type { Clock } from "../base/ports.ts";
import { Timer } from "../base/timer_heap.ts";
import type { RunningQuery } from "../serf/queries/query_collector.ts";
import type { QueryParams } from "../serf/queries/query_sender.ts";
import { AsyncQueue } from "./async_queue.ts";
import { CallTurns, type Load } from "./call_turns.ts";
import type { Answer, QueryOptions, RequestOptions } from "./cluster.ts";
import { coded, requestError } from "./error_codes.ts";
import { keptPayload, payloadText } from "./payload.ts";
import { checkQueryName, noAnswers, toQueryParams, toRequestParams } from "./query_options.ts";
import { onAbort, signalOf } from "./signals.ts";

/** The end of a request comes from Serf, with the reason. If an agent does not send it, the client waits this much longer. */
const AGENT_GRACE_MS = 1_000;
const SIZE_ADVICE =
  "A request takes 60 000 bytes, unless it passes an agent of HashiCorp or of an earlier version";

/** After this time, a request has arrived or is lost. The answers of 32 fresh ones fit into the buffer of a socket. */
const REQUEST_FRESH_MS = 200;
/**
 * A query has many answers, and may depend on gossip, which carries about 100 short queries in a second. So it has the
 * weight 4 for each 160 bytes, with its header. One that is longer than a packet goes over TCP.
 */
const QUERY_FRESH_MS = 80;
const QUERY_HEADER_BYTES = 120;
const QUERY_UNIT = { bytes: 160, weight: 4 };
const QUERY_UNITS_MAX = 8;
/** With this number of other queries, a query belongs to a burst. */
const BURST_QUERIES_MIN = 4;

export interface Call {
  readonly name: string;
  readonly payload: Uint8Array | null;
  readonly params: QueryParams;
}

/** Receives the results of a call. Those after its end are ignored. */
export interface Results {
  /** True if nobody waits for the call any more. It must not be sent then. */
  readonly isOver: boolean;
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
  readonly turns: CallTurns;
  readonly #clock: Clock;
  readonly #send: SendCall;
  /** The calls that wait or run. The program decides how many there are. */
  readonly #open = new Map<Results, Call>();
  #closed: Error | undefined = undefined;

  constructor(clock: Clock, send: SendCall) {
    this.#clock = clock;
    this.#send = send;
    this.turns = new CallTurns(clock);
  }

  /** @throws the error of the sending function, if the query need not wait. Otherwise, its loop throws it. */
  query(
    name: string,
    payload: string | Uint8Array | undefined,
    options: QueryOptions,
  ): AsyncIterableIterator<Answer> {
    checkQueryName(name);
    const params = toQueryParams(options), signal = signalOf(options);
    if (params === undefined) return noAnswers();
    let refusal: unknown, stop = () => {};
    const answers = new AsyncQueue<Answer>(() => stop());
    if (this.#closed !== undefined) return answers.end(this.#closed), answers;
    stop = this.#begin({ name, payload: keptPayload(payload), params }, signal, {
      // Serf passes at most one answer of each member.
      onAnswer: (answer) => (answers.push(answer), false),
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
      const params = toRequestParams(member, options), signal = signalOf(options);
      if (this.#closed !== undefined) throw this.#closed;
      let answer: Answer | undefined, silence: Timer | undefined;
      this.#begin({ name, payload: keptPayload(payload), params }, signal, {
        onSent: (results) => {
          this.#clock.arm(silence = new Timer(() => results.onDone()), params.timeoutMs + AGENT_GRACE_MS);
        },
        onAnswer: (arrived) => (answer = arrived.from === member ? arrived : undefined) !== undefined,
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
    this.turns.stop();
    for (const [results, { params }] of this.#open) {
      if (params.isRequest) results.onError(error);
      else results.onDone();
    }
  }

  /** @returns a function that ends the call. */
  #begin(call: Call, signal: AbortSignal | undefined, caller: Caller): () => void {
    const { isRequest } = call.params, open = this.#open;
    let running: RunningQuery | undefined, isSent = false, forget = () => {};
    const finish: Caller["onEnd"] = (end) => {
      if (!open.delete(results)) return;
      forget();
      running?.cancel();
      caller.onEnd(end);
      // A call that cannot be cancelled keeps its turn until its end.
      if (running !== undefined || !isSent) turn.cancel();
    };
    const results: Results = {
      get isOver() {
        return !open.has(results);
      },
      onResponse: (from, payload) => {
        if (!results.isOver && caller.onAnswer({ from, payload, text: payloadText(payload) })) {
          results.onDone();
        }
      },
      onDone: (lost) => (finish({ lost }), turn.end()),
      onError: (error) => (finish({ error: coded(error, isRequest ? SIZE_ADVICE : "") }), turn.end()),
    };
    const turn = this.turns.add(loadOf(call), (others) => {
      isSent = true;
      this.counts[isRequest ? "requestsSent" : "queriesSent"]++;
      caller.onSent?.(results);
      try {
        running = this.#send(others < BURST_QUERIES_MIN || isRequest ? call : asBurst(call), results);
      } catch (error) {
        results.onError(error);
      }
    });
    open.set(results, call);
    forget = onAbort(signal, (error) => finish({ error }));
    this.turns.startNext();
    return () => finish({ lost: undefined });
  }
}

function asBurst(call: Call): Call {
  return { ...call, params: { ...call.params, isBurst: true } };
}

/** Each member has a lane, so one that does not answer delays only the requests for it. */
function loadOf({ name, payload, params }: Call): Load {
  if (params.isRequest) return { lane: `to ${params.filterNodes[0]}`, weight: 1, freshMs: REQUEST_FRESH_MS };
  const bytes = QUERY_HEADER_BYTES + name.length + (payload?.length ?? 0);
  const units = Math.min(Math.ceil(bytes / QUERY_UNIT.bytes), QUERY_UNITS_MAX);
  return { lane: "queries", weight: units * QUERY_UNIT.weight, freshMs: QUERY_FRESH_MS };
}
