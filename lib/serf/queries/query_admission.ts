/** Deduplicates incoming queries and rebroadcasts the new ones. See protocol.md D.5. */
import { Address } from "../../base/address.ts";
import { LogLimiter } from "../../base/log_limiter.ts";
import { LogLevel } from "../../base/ports.ts";
import type { SerfEngine } from "../engine.ts";
import { DirectFilter } from "./direct_filter.ts";
import { QueryFlag, type QueryMessage } from "./query_messages.ts";

/** Rate limit for logging dropped queries. */
const LOG_BURST = 20;
const LOG_PER_SECOND = 2;

/**
 * What to do with an incoming query:
 * - `new`: handle the query.
 * - `repeated`: the query is a retry, so just resend the earlier reply.
 * - `dropped`: ignore the query.
 */
export type Admission = "new" | "repeated" | "dropped";

/** Ensures that each query is handled only once, whether it came from a peer or from the local node. */
export class QueryAdmission {
  readonly #engine: SerfEngine;
  readonly #limiter: LogLimiter;
  readonly #directFilter: DirectFilter;

  constructor(engine: SerfEngine) {
    this.#engine = engine;
    this.#limiter = new LogLimiter(engine.clock, engine.logger, LOG_BURST, LOG_PER_SECOND);
    this.#directFilter = new DirectFilter(engine.clock);
  }

  /** Decides whether to handle a query. @param message the encoded query, including Serf's type byte. */
  admit(query: QueryMessage, message: Uint8Array, isOwn: boolean): Admission {
    const { metrics } = this.#engine;
    const admission = (query.flags & QueryFlag.direct) === 0
      ? this.#admitGossiped(query, message, isOwn)
      : this.#admitDirect(query, isOwn);
    if (admission !== "new") return admission;
    metrics.counter("serf.queries", 1);
    metrics.counter(`serf.queries.${query.name}`, 1);
    return admission;
  }

  #admitGossiped({ lTime, id, name, flags }: QueryMessage, message: Uint8Array, isOwn: boolean): Admission {
    const { queryBuffer, broadcasts, queryClock } = this.#engine;
    const verdict = queryBuffer.record(lTime, id);
    if (verdict === "old") {
      this.#warn(`received old query ${name} from time ${lTime} (current: ${queryClock.time})`);
    }
    if (verdict === "full") this.#warn(`dropped query ${name}: too many messages with time ${lTime}`);
    if (verdict !== "new") return "dropped";
    // Forward large queries even if `noBroadcast` is set. Senders set the flag on these queries only because
    // HashiCorp's agents cannot forward large messages.
    const isPassedOn = (flags & QueryFlag.noBroadcast) === 0 || broadcasts.isLong(message.length);
    // Rebroadcast the query even if its filters do not match this node.
    if (isOwn) broadcasts.queue("query", message);
    else if (isPassedOn) broadcasts.passOn("query", message);
    return "new";
  }

  #admitDirect({ addr, port, id, name, ageMs = 0 }: QueryMessage, isOwn: boolean): Admission {
    if (isOwn) return "new";
    const from = Address.fromBytes(addr, port);
    if (from === undefined) return "dropped";
    const verdict = this.#directFilter.record(from, id, ageMs);
    if (verdict !== "unsure") return verdict === "new" ? "new" : "repeated";
    this.#warn(`dropped query ${name} from ${from}: it began ${ageMs} ms ago, and may have run here already`);
    return "dropped";
  }

  #warn(text: string): void {
    this.#limiter.log(LogLevel.warn, `serf: ${text}`);
  }
}
