/** The state shared by all connections to an RPC server. */
import type { AccessTokens } from "../access/access_tokens.ts";
import { AuditLog } from "../access/audit_log.ts";
import { FilterCheck } from "../support/regex/filter_check.ts";
import type { Metric } from "../base/metrics.ts";
import { LogLimiter } from "../base/log_limiter.ts";
import { type Clock, type Logger, LogLevel } from "../base/ports.ts";
import { MsgpackReader } from "../wire/msgpack_reader.ts";
import { MsgpackWriter } from "../wire/msgpack_writer.ts";
import { type BudgetLimits, ClientBudget } from "./client_budget.ts";
import { EventHub } from "./event_stream.ts";
import { DROP_NOTICE } from "./log_stream.ts";
import { MemberEncoder } from "./member_encoding.ts";
import { MemberFilter } from "./member_filter.ts";
import type { DroppedKind } from "./record_queue.ts";
import type { RpcBackend } from "./rpc_backend.ts";
import { StatsEncoder } from "./stats_encoding.ts";

/** Running totals since the RPC server was created. */
export interface RpcCounters {
  clientsAccepted: number;
  /** The number of connections that were refused or closed because the server reached its connection limit. */
  clientsRefused: number;
  /** The number of connections that were closed because the clients' combined memory use exceeded the limit. */
  clientsDropped: number;
  /** The number of requests, including failed ones. */
  commands: number;
  /** The number of malformed requests. The server disconnects any client that sends one. */
  malformed: number;
  /** The number of bodies that followed a command that takes none. */
  bodiesIgnored: number;
  eventsDropped: number;
  logsDropped: number;
  /** The number of dropped query results, such as acks and responses. */
  resultsDropped: number;
}

/**
 * Writes the RPC server's log messages, and rate-limits the ones that clients can trigger. See the "Log lines" section
 * (interfaces.md 7).
 */
export class RpcLog {
  readonly #logger: Logger;
  readonly #accepts: LogLimiter;
  readonly #faults: LogLimiter;
  readonly #drops: LogLimiter;
  readonly #ignoredBodies: LogLimiter;

  constructor(clock: Clock, logger: Logger) {
    this.#logger = logger;
    this.#accepts = new LogLimiter(clock, logger, 200, 50);
    this.#faults = new LogLimiter(clock, logger, 20, 2);
    this.#drops = new LogLimiter(clock, logger, 5, 0.2);
    // A working client can do this with every request, so allow only one line per hour in the long run.
    this.#ignoredBodies = new LogLimiter(clock, logger, 3, 1 / 3600);
  }

  accepted(remote: string): void {
    this.#accepts.log(LogLevel.info, `agent.ipc: Accepted client: ${remote}`);
  }

  refused(remote: string, unreleased: number): void {
    const why = `${unreleased} closed connections have data that their clients have not read`;
    this.#faults.log(LogLevel.warn, `agent.ipc: Refusing client: ${remote}: ${why}`);
  }

  evicted(remote: string, clientCount: number): void {
    const why = `${clientCount} clients are connected, which is the limit`;
    this.#faults.log(LogLevel.warn, `agent.ipc: Closing idle client: ${remote}: ${why}`);
  }

  clientDropped(remote: string, bufferedBytes: number): void {
    const why =
      `it is using ${bufferedBytes} bytes of buffers, and the total for all clients is over the limit`;
    this.#faults.log(LogLevel.warn, `${DROP_NOTICE}client: ${remote}: ${why}`);
  }

  commandBeforeAuth(): void {
    this.#faults.log(LogLevel.warn, "agent.ipc: Client sending commands before auth");
  }

  badHeader(cause: string): void {
    this.#faults.log(LogLevel.error, `agent.ipc: failed to decode request header: ${cause}`);
  }

  badRequest(cause: string): void {
    this.#faults.log(LogLevel.error, `agent.ipc: Failed to evaluate request: ${cause}`);
  }

  bodyIgnored(command: string, remote: string): void {
    const text = `Ignoring a request body from ${remote}, because '${command}' takes none`;
    this.#ignoredBodies.log(LogLevel.warn, `agent.ipc: ${text}`);
  }

  dropped(what: DroppedKind, remote: string): void {
    this.#drops.log(LogLevel.warn, `${DROP_NOTICE}${what} to ipc.client: ${remote}`);
  }

  leaveTriggered(): void {
    this.#logger.log(LogLevel.info, "agent.ipc: Graceful leave triggered");
  }

  leaveFailed(cause: string): void {
    this.#logger.log(LogLevel.error, `agent.ipc: leave failed: ${cause}`);
  }
}

/**
 * The state shared by all connections to an RPC server. Because the MessagePack reader and writers are shared too, a
 * session must finish using them and send its output before any `await`.
 */
export class RpcContext {
  readonly replies = new MsgpackWriter(4096, "new");
  readonly records = new MsgpackWriter(4096, "new");
  /** Python's msgpack, for example, encodes a name or token as bin if the program passes it as `bytes`. */
  readonly reader = new MsgpackReader({ acceptsBinAsText: true });
  readonly members = new MemberEncoder();
  readonly stats = new StatsEncoder();
  readonly events: EventHub;
  readonly budget: ClientBudget;
  readonly memberFilter: MemberFilter;
  /** Validates the regular expressions in query filters. */
  readonly expressions: FilterCheck;
  readonly log: RpcLog;
  readonly audit: AuditLog;
  readonly commands: Metric;
  readonly counters: RpcCounters = {
    clientsAccepted: 0,
    clientsRefused: 0,
    clientsDropped: 0,
    commands: 0,
    malformed: 0,
    bodiesIgnored: 0,
    eventsDropped: 0,
    logsDropped: 0,
    resultsDropped: 0,
  };

  constructor(
    readonly backend: RpcBackend,
    readonly clock: Clock,
    readonly access: AccessTokens,
    limits?: BudgetLimits,
  ) {
    this.budget = new ClientBudget(clock, limits);
    this.memberFilter = new MemberFilter(clock);
    this.expressions = new FilterCheck(clock);
    this.commands = backend.metrics.named("counter", "agent.ipc.command");
    this.events = new EventHub(backend, this.members);
    this.log = new RpcLog(clock, backend.logger);
    this.audit = new AuditLog(clock, backend.logger);
  }
}
