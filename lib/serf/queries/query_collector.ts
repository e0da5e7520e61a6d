/** Collects acks and responses for queries sent by the local node. See protocol.md D.5. */
import { type MetricsSink, NO_METRICS } from "../../base/metrics.ts";
import { StateError } from "../../base/errors.ts";
import { LogLimiter } from "../../base/log_limiter.ts";
import { type Clock, type Logger, LogLevel } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";
import { LOST_RESPONSE, TOO_MANY } from "../../base/recognized_texts.ts";
import { decodeText } from "../../wire/text.ts";
import { QueryFlag, type QueryMessage, type QueryResponseMessage, ResponseFlag } from "./query_messages.ts";
import { isHandlerFailure } from "./request_faults.ts";

/** Receives the acks and responses to one query. Its methods must not throw. */
export interface QuerySink {
  /** Receives an ack. Called at most once per node. @param from the node's name. */
  onAck(from: string): void;
  /** Receives a response. Called at most once per node. @param payload a copy of the payload, which may be empty. */
  onResponse(from: string, payload: Uint8Array): void;
  /**
   * Called once, when the query ends or Serf shuts down. Not called for a cancelled query.
   * @param lost an error message for each node whose response was lost or whose handler failed, keyed by node name.
   *   Undefined if nothing failed.
   */
  onDone(lost?: ReadonlyMap<string, string>): void;
  /**
   * Receives the names of the members that the query targets. May be called before `QuerySender.send` returns.
   *
   * This callback is skipped for internal queries. It is also skipped if a tag filter is invalid or takes too long to
   * evaluate.
   */
  onAsked?(names: readonly string[]): void;
  /** Called when a member will not respond: it has no handler for the query, or it has failed or left. */
  onDecline?(from: string): void;
}

/** Maximum number of concurrent queries from the local node. */
const RUNNING_MAX = 4096;
/**
 * Number of extra responses to allow from nodes that join during a query. The total limit is the initial number of live
 * members plus this margin. Without a limit, a malicious node could send endless responses under fake names.
 */
const NEWCOMERS_MAX = 64;
/** Maximum size of `#endedEarly`, the set that suppresses warnings about late responses. */
const ENDED_EARLY_MAX = 64;
/** Maximum length of an error message received from another node. Longer messages are truncated. */
const REASON_BYTES_MAX = 200;
const NOT_ARRIVED_TEXT = "it did not arrive before the end of the query";
const LOG_BURST = 20;
const LOG_PER_SECOND = 2;

/** A handle to a running query that the local node sent. */
export interface RunningQuery {
  /** Cancels the query. No more {@linkcode QuerySink} callbacks are made. */
  cancel(): void;
}

/** Extends {@linkcode RunningQuery} with methods to check which nodes have replied and to finish the query early. */
export interface CollectedQuery extends RunningQuery {
  /** False once the query has ended or been cancelled. */
  readonly isRunning: boolean;
  /** Ends the query early. Unlike `cancel`, this method calls `onDone`, after the current event loop turn. */
  end(): void;
  /** True if the named node has sent any kind of reply, which proves that the query arrived. */
  hasReached(name: string): boolean;
  /** True if the named node has responded, or has said that it will not respond. */
  hasSettled(name: string): boolean;
  /** Called once, when the query ends or is cancelled. */
  onEnded: () => void;
}

interface Running {
  readonly handle: CollectedQuery;
  readonly name: string;
  readonly wantsAck: boolean;
  readonly isRequest: boolean;
  /** The deadline, in monotonic milliseconds. Responses after it are dropped, even if the timer fires late. */
  readonly endMs: number;
  // Each of the next four collections holds at most `answersMax` names.
  /** The nodes that have replied so far. The value is true for a response or decline, and false for an ack. */
  readonly reached: Map<string, boolean>;
  readonly acked: Set<string>;
  readonly answered: Set<string>;
  /** The reason for each missing response, keyed by node name. */
  readonly missing: Map<string, string>;
  readonly answersMax: number;
  readonly sink: QuerySink;
  readonly timer: Timer;
}

/**
 * Collects responses for all of the local node's running queries. A query moves through these states:
 * ```
 * running --timeout, end() or stop()--> ended, and onDone() is called
 *    +----cancel()--------------------> ended, and onDone() is not called
 * ```
 */
export class QueryCollector {
  readonly #clock: Clock;
  readonly #limiter: LogLimiter;
  readonly #metrics: MetricsSink;
  // The running queries, keyed by keyOf(). At most RUNNING_MAX entries.
  readonly #running = new Map<string, Running>();
  /**
   * The keys of queries that ended early, used to suppress warnings about late responses. Holds the most recent
   * ENDED_EARLY_MAX keys.
   */
  readonly #endedEarly = new Set<string>();

  constructor(clock: Clock, logger: Logger, metrics: MetricsSink = NO_METRICS) {
    this.#metrics = metrics;
    this.#clock = clock;
    this.#limiter = new LogLimiter(clock, logger, LOG_BURST, LOG_PER_SECOND);
  }

  /** Number of running queries. */
  get size(): number {
    return this.#running.size;
  }

  /**
   * Starts collecting responses to a query.
   * @param query the query's identifying fields, name and flags.
   * @param nodes number of nodes that can respond.
   * @param timeoutMs if 0 or less, no response is accepted and the query ends after the current event loop turn.
   * @throws {StateError} when too many queries are running.
   */
  begin(
    query: Pick<QueryMessage, "lTime" | "id" | "name" | "flags">,
    nodes: number,
    timeoutMs: number,
    sink: QuerySink,
  ): CollectedQuery {
    if (this.#running.size >= RUNNING_MAX) throw new StateError(`${TOO_MANY} queries are running`);
    const key = keyOf(query);
    const timer = new Timer(() => this.#finish(key));
    const reached = new Map<string, boolean>();
    const handle: CollectedQuery = {
      get isRunning() {
        return timer.armed;
      },
      cancel: () => void this.#take(key),
      end: () => {
        if (timer.armed) this.#clock.arm(timer, 0);
      },
      hasReached: (name) => reached.has(name),
      hasSettled: (name) => reached.get(name) === true,
      onEnded: () => {},
    };
    this.#running.set(key, {
      handle,
      name: query.name,
      wantsAck: (query.flags & QueryFlag.ack) !== 0,
      isRequest: (query.flags & QueryFlag.request) !== 0,
      endMs: this.#clock.nowMs() + timeoutMs,
      reached,
      acked: new Set(),
      answered: new Set(),
      missing: new Map(),
      answersMax: nodes + NEWCOMERS_MAX,
      sink,
      timer,
    });
    this.#clock.arm(timer, Math.max(0, timeoutMs));
    return handle;
  }

  /**
   * Passes an incoming reply to the query's {@linkcode QuerySink}. A reply is an ack, a response, or a message saying
   * that the node will not respond.
   */
  onResponse(response: QueryResponseMessage): void {
    const { lTime, id, from, flags, payload } = response;
    const key = keyOf(response);
    const running = this.#running.get(key);
    // A notice is a status update: either `receipt` ("the query arrived") or `announcement` ("I have a response").
    // Notices always have the `ack` bit set, even if the query did not request acks.
    const isNotice = (flags & (ResponseFlag.receipt | ResponseFlag.announcement)) !== 0;
    if (running === undefined) {
      if (isNotice || this.#endedEarly.has(key)) return;
      return this.#warn(`reply for non-running query (LTime: ${lTime}, ID: ${id}) From: ${from}`);
    }
    if (this.#clock.nowMs() >= running.endMs) return;
    const { reached, acked, answered, missing, answersMax, sink } = running;
    const isAck = (flags & ResponseFlag.ack) !== 0;
    if (reached.size < answersMax && !reached.get(from)) reached.set(from, !isAck);
    const isDecline = (flags & ResponseFlag.decline) !== 0;
    if ((flags & ResponseFlag.announcement) !== 0 || isDecline && payload !== null) {
      noteMissing(running, from, payload);
    }
    // Treat any reply as an implicit ack, because the real ack may have been lost or delayed.
    if (isAck && !isNotice || running.wantsAck && !acked.has(from)) {
      if (this.#isFirst("acks", acked, answersMax, from)) sink.onAck(from);
    }
    if (isAck) return;
    if (isDecline) sink.onDecline?.(from);
    else if (this.#isFirst("responses", answered, answersMax, from)) {
      missing.delete(from);
      sink.onResponse(from, payload?.slice() ?? new Uint8Array(0));
    }
  }

  /** Tells all running queries that a member will not respond, because it has failed or left. */
  onGone(name: string): void {
    for (const { sink } of [...this.#running.values()]) sink.onDecline?.(name);
  }

  /** Ends all running queries and calls `onDone` for each one. */
  stop(): void {
    for (const key of [...this.#running.keys()]) this.#finish(key);
  }

  /** Records an ack or a response. @returns false for a duplicate, or if the query already has too many answers. */
  #isFirst(kind: "acks" | "responses", known: Set<string>, answersMax: number, from: string): boolean {
    const isDuplicate = known.has(from);
    if (!isDuplicate && known.size >= answersMax) {
      this.#warn("Failed to deliver query response, dropping");
      return false;
    }
    known.add(from);
    this.#metrics.counter(isDuplicate ? `serf.query_duplicate_${kind}` : `serf.query_${kind}`, 1);
    return !isDuplicate;
  }

  #finish(key: string): void {
    const running = this.#take(key);
    if (running === undefined) return;
    const { name, missing, sink, isRequest } = running;
    // Skip logging for single-member requests, because the caller already gets an error if the response is lost.
    for (const [from, why] of isRequest ? [] : missing) {
      if (isHandlerFailure(why)) continue;
      this.#metrics.counter("serf.query_lost_responses", 1);
      this.#warn(`${LOST_RESPONSE} from ${from} for query ${name}: ${why}`);
    }
    sink.onDone(missing.size === 0 ? undefined : missing);
  }

  #take(key: string): Running | undefined {
    const running = this.#running.get(key);
    if (running === undefined) return undefined;
    this.#running.delete(key);
    this.#clock.disarm(running.timer);
    if (this.#clock.nowMs() < running.endMs) this.#rememberEarlyEnd(key);
    running.handle.onEnded();
    return running;
  }

  #rememberEarlyEnd(key: string): void {
    this.#endedEarly.add(key);
    if (this.#endedEarly.size <= ENDED_EARLY_MAX) return;
    for (const oldest of this.#endedEarly) return void this.#endedEarly.delete(oldest);
  }

  #warn(text: string): void {
    this.#limiter.log(LogLevel.warn, `serf: ${text}`);
  }
}

/** Returns the map key for a query. Several queries can share a Lamport time, so the key also includes the ID. */
function keyOf({ lTime, id }: Pick<QueryMessage, "lTime" | "id">): string {
  return `${lTime} ${id}`;
}

/**
 * Records why a node's response is missing. Called when a node reports that the response is still on the way or could
 * not be sent. Does nothing if the response already arrived.
 */
function noteMissing(
  { answered, missing, answersMax }: Running,
  from: string,
  reason: Uint8Array | null,
): void {
  if (answered.has(from) || !missing.has(from) && missing.size >= answersMax) return;
  if (reason !== null) missing.set(from, decodeText(reason, 0, Math.min(reason.length, REASON_BYTES_MAX)));
  else if (!missing.has(from)) missing.set(from, NOT_ARRIVED_TEXT);
}
