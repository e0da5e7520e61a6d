/** The interface between the RPC server and the agent. `Agent` implements it; tests use a small fake. */
import type { ClusterHistory } from "../history/schema.ts";
import type { ReloadResult } from "../agent/config/agent_config.ts";
import type { HistoryPeriod } from "../agent/history/history_exchange.ts";
import type { Senders } from "../handlers/event_source.ts";
import type { Invitation } from "../agent/invitation.ts";
import type { Losses } from "../agent/losses.ts";
import type { Coordinate } from "../coordinate/coordinate.ts";
import type { MetricsSink } from "../base/metrics.ts";
import type { Logger, LogLevel } from "../base/ports.ts";
import type { Diagnosis } from "../doctor/finding.ts";
import type { RetainedValues } from "../retained/retained_values.ts";
import type { Deployments } from "../deploy/deployments.ts";
import type { Deployed } from "../deploy/model/inventory.ts";
import type { Services } from "../report/services.ts";
import { type AgentReport, Overview } from "../report/report.ts";
import type { SerfEvent } from "../serf/events.ts";
import type { KeyResult } from "../serf/keys/key_manager.ts";
import type { ListedMember } from "../serf/members/member.ts";
import type { QuerySink, RunningQuery } from "../serf/queries/query_collector.ts";
import type { QueryParams } from "../serf/queries/query_sender.ts";

/** Supplies the log lines for the `monitor` RPC command. */
export interface LogSource {
  /**
   * Calls `listener` for each recent log line, oldest first, and then for each new line. Lines below `level` are
   * skipped.
   *
   * A typical line is `2026/11/23 03:44:02 [INFO] agent: Serf agent starting`, with no indentation or trailing newline.
   * Script output may contain embedded newlines.
   * @returns a function that removes the listener.
   */
  subscribe(level: LogLevel, listener: (line: string) => void): () => void;
}

/**
 * Lists and changes the encryption keys on all members. `key` is base64-encoded.
 *
 * If a method throws, no member has been contacted yet, and the client receives the error message.
 */
export interface KeyCommands {
  install(key: string, done: (result: KeyResult) => void): void;
  use(key: string, done: (result: KeyResult) => void): void;
  remove(key: string, done: (result: KeyResult) => void): void;
  list(done: (result: KeyResult) => void): void;
}

/** What the RPC server needs from the agent. If a promise rejects, the error message is sent to the client. */
export interface RpcBackend {
  /** The logger for lines that begin with `agent.ipc:` or `agent.audit:`. */
  readonly logger: Logger;
  readonly logRing: LogSource;
  /** Counts clients and commands. */
  readonly metrics: MetricsSink;
  readonly losses: Pick<Losses, "onGap" | "onStreamDrop">;
  readonly serf: Senders;
  /** Returns all members in a stable order. The member objects are reused across calls. */
  members(): readonly ListedMember[];
  /** @returns the number of addresses contacted. Rejects with a JoinError if none could be contacted. */
  join(addresses: readonly string[], replay: boolean): Promise<number>;
  /** Leaves the cluster, and resolves once the agent has left. The RPC server then calls {@linkcode shutdown}. */
  leave(): Promise<void>;
  /** Marks a failed node as left, or removes it if `prune` is set. Succeeds even if the node is unknown. */
  forceLeave(node: string, prune: boolean): Promise<void>;
  /** Deletes the tags listed in `remove`, then adds or updates the tags in `set`. */
  setTags(set: ReadonlyMap<string, string>, remove: readonly string[]): Promise<void>;
  /**
   * Controls the services on this host. The `drain` method takes services out of rotation or puts them back, and
   * returns messages to show the user. An empty `targets` list selects all services.
   */
  readonly hostServices: { drain(isOn: boolean, targets: readonly string[]): Promise<readonly string[]> };
  readonly deployments:
    & Pick<Deployments, "announce" | "forget" | "plan" | "planRollback" | "rollout" | "survey">
    & {
      readonly retained: Pick<RetainedValues, "list" | "send" | "delete">;
      readonly files: Pick<Deployments["files"], "upload" | "checkPrivate">;
    };
  /** Reloads the config files. Resolves even if the agent rejects the new config. */
  reload(): Promise<ReloadResult>;
  /** Returns statistics, grouped by section. Unchanged section objects are reused across calls. */
  stats(): Readonly<Record<string, Readonly<Record<string, string>>>>;
  /** Returns what the agent knows about the cluster and about itself. */
  report(member?: string): Promise<AgentReport>;
  overview(): Promise<Overview>;
  /** @param name a service name, or "" for all services. */
  services(name: string): Promise<Services>;
  /** Asks all members what is deployed. @param name the event name, or "" for all events. */
  deployed(name: string, withHistory: boolean): Promise<Deployed>;
  /**
   * Looks for problems in the cluster.
   * @param all true to test many network links between members instead of just a few.
   * @param options if `forGuest` is true, the result omits the output of handlers and health checks.
   */
  diagnose(all: boolean, options?: { readonly forGuest?: boolean }): Promise<Diagnosis>;
  /** Returns the cluster's history, merged from the records of this agent and other agents. */
  findHistory(period: HistoryPeriod): Promise<ClusterHistory>;
  /** Returns a node's network coordinate, or undefined if the coordinate is unknown. */
  coordinateOf(node: string): Coordinate | undefined;
  /**
   * Calls `listener` for each member event, user event and query. Events are coalesced first.
   * @returns a function that removes the listener.
   */
  onEvent(listener: (event: SerfEvent) => void): () => void;
  /**
   * Broadcasts a user event.
   * @param payload the event's payload. The caller can reuse the buffer after this method returns.
   * @param done called once, when the event is first sent to another member.
   * @throws {SizeLimitError} if the event is too large. The error message is sent to the client.
   */
  userEvent(name: string, payload: Uint8Array | null, coalesce: boolean, done: () => void): void;
  /**
   * Sends a query to all members that match the filters.
   * @throws {Error} if the query could not be sent. The error message is sent to the client.
   */
  query(name: string, payload: Uint8Array | null, params: QueryParams, sink: QuerySink): RunningQuery;
  readonly keys: KeyCommands;
  /**
   * Returns the key, addresses and settings that a new host needs to join the cluster.
   * @throws {Error} if encryption is off or not enforced. The error message is sent to the client.
   */
  invitation(): Invitation;
  /** Starts shutting down the agent and returns immediately. Idempotent. */
  shutdown(): void;
}
