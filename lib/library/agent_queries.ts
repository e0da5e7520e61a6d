/** Sends a client's queries and requests through its agent. */
import { isHandlerFailure } from "../serf/queries/request_faults.ts";
import { FilterCheck } from "../support/regex/filter_check.ts";
import { CLIENT_LIMITS } from "../support/regex/re2_engine.ts";
import { type Clock, type Logger, LogLevel } from "../base/ports.ts";
import { LOST_RESPONSE } from "../base/recognized_texts.ts";
import type { QueryRecord } from "../rpc/messages.ts";
import type { AgentLink } from "./agent_link.ts";
import type { Call, Results } from "./calls.ts";

const NS_PER_MS = 1_000_000;

export class AgentQueries {
  readonly #logger: Logger;
  readonly #expressions: FilterCheck;
  /**
   * This client's running queries and requests. They all fail if the connection drops. `CallQueue` limits the size of
   * this set.
   */
  readonly #running = new Set<Results>();

  constructor(clock: Clock, logger: Logger) {
    this.#logger = logger;
    // Validate regular expressions leniently, because HashiCorp's agent accepts longer expressions than our agent does.
    // Our agent applies its stricter limits when it receives the query.
    this.#expressions = new FilterCheck(clock, CLIENT_LIMITS);
  }

  /** Sends a query or request through the agent. Errors are passed to `results`, so the promise never rejects. */
  async send(link: AgentLink, call: Call, results: Results): Promise<void> {
    const { name, payload, params: { timeoutMs, ...params } } = call;
    try {
      // Validate the tag filters here, because HashiCorp's agents do not.
      await this.#expressions.check(params.filterTags);
      await link.ask(async (client) => {
        if (results.isOver) return results.onDone();
        this.#running.add(results);
        const timeoutNs = BigInt(Math.round(timeoutMs * NS_PER_MS));
        await client.query(
          { name, payload, ...params, progress: params.requestAck },
          timeoutNs,
          (record) => this.#onRecord(record, call, results),
        );
      });
    } catch (error) {
      this.#running.delete(results);
      results.onError(error);
    }
  }

  onLost(reason: Error): void {
    for (const results of this.#running) results.onError(reason);
    this.#running.clear();
  }

  #onRecord(
    { type, from, payload, names = [], lost }: QueryRecord,
    { name, params }: Call,
    results: Results,
  ): void {
    if (type === "asked") results.onAsked(names);
    if (type === "ack") results.onAck(from);
    // Ignore responses that have no sender. HashiCorp's agents can send such responses after the query has finished.
    if (type === "response" && from !== "") results.onResponse(from, new Uint8Array(payload));
    if (type !== "done") return;
    for (const [member, why] of params.isRequest ? [] : lost ?? []) {
      if (isHandlerFailure(why)) continue;
      this.#logger.log(
        LogLevel.warn,
        `library: ${LOST_RESPONSE} from ${member} for query ${name}: ${why}`,
      );
    }
    this.#running.delete(results);
    results.onDone(lost);
  }
}
