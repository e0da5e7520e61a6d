/** Decides whether a query is new, and passes it on. See protocol.md D.5. */
import { LogLimiter } from "../../base/log_limiter.ts";
import { LogLevel } from "../../base/ports.ts";
import type { SerfEngine } from "../engine.ts";
import { QueryFlag, type QueryMessage } from "./query_messages.ts";

/** The maximum burst and rate of log lines about dropped queries. */
const LOG_BURST = 20;
const LOG_PER_SECOND = 2;

/** Lets each query through once, whether another member or the local node has sent it. */
export class QueryAdmission {
  readonly #engine: SerfEngine;
  readonly #limiter: LogLimiter;

  constructor(engine: SerfEngine) {
    this.#engine = engine;
    this.#limiter = new LogLimiter(engine.clock, engine.logger, LOG_BURST, LOG_PER_SECOND);
  }

  /**
   * @param message the bytes of `query`, with Serf's type byte.
   * @returns true if the query is new.
   */
  admit(query: QueryMessage, message: Uint8Array, isOwn: boolean): boolean {
    const { queryBuffer, broadcasts, queryClock, metrics } = this.#engine;
    const { lTime, id, name } = query;
    const verdict = queryBuffer.record(lTime, id);
    if (verdict === "old") {
      this.#warn(`received old query ${name} from time ${lTime} (current: ${queryClock.time})`);
    }
    if (verdict === "full") this.#warn(`dropped query ${name}: too many messages with time ${lTime}`);
    if (verdict !== "new") return false;
    metrics.counter("serf.queries", 1);
    metrics.counter(`serf.queries.${name}`, 1);
    // A query is passed on even if its filters do not match this node.
    if (isOwn) broadcasts.queue("query", message);
    else if ((query.flags & QueryFlag.noBroadcast) === 0) broadcasts.passOn("query", message);
    return true;
  }

  #warn(text: string): void {
    this.#limiter.log(LogLevel.warn, `serf: ${text}`);
  }
}
