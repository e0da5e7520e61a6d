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
import type { RetainedValues } from "../deploy/retained/retained_values.ts";
import type { Deployments } from "../deploy/deployments.ts";
import type { Services } from "../report/services.ts";
import type { AgentReport } from "../report/report.ts";
import type { SerfEvent } from "../serf/events.ts";
import type { KeyResult } from "../serf/keys/key_manager.ts";
import type { ListedMember } from "../serf/members/member.ts";
import type { QuerySink, RunningQuery } from "../serf/queries/query_collector.ts";
import type { QueryParams } from "../serf/queries/query_sender.ts";

/** The log lines that the RPC command `monitor` sends. */
export interface LogSource {
  /**
   * Calls `listener` for each recent log line, oldest first, and then for each new log line. Skips lines below `level`.
   * A line has no indent and no line end: `2026/11/23 03:44:02 [INFO] agent: Serf agent starting`. Exception: a line
   * with a script's output can contain line ends.
   * @returns a function that removes the listener.
   */
  subscribe(level: LogLevel, listener: (line: string) => void): () => void;
}

/**
 * Lists and changes the encryption keys of all members. `key` is in base64.
 *
 * A method that throws an error has contacted no member. The client receives the text of the error.
 */
export interface KeyCommands {
  install(key: string, done: (result: KeyResult) => void): void;
  use(key: string, done: (result: KeyResult) => void): void;
  remove(key: string, done: (result: KeyResult) => void): void;
  list(done: (result: KeyResult) => void): void;
}

/** What the RPC server needs from the agent. If a promise rejects, the client receives the text of the error. */
export interface RpcBackend {
  /** The logger for lines that begin with `agent.ipc:` or `agent.audit:`. */
  readonly logger: Logger;
  readonly logRing: LogSource;
  /** Counts clients and commands. */
  readonly metrics: MetricsSink;
  readonly losses: Pick<Losses, "onGap" | "onStreamDrop">;
  readonly serf: Senders;
  /** Returns all members in a stable order. Returns the same object for a member until the member is removed. */
  members(): readonly ListedMember[];
  /** @returns the number of contacted addresses. Rejects with a JoinError if no address could be contacted. */
  join(addresses: readonly string[], replay: boolean): Promise<number>;
  /** Makes the agent leave the cluster. Resolves after the leave. The RPC server then calls {@linkcode shutdown}. */
  leave(): Promise<void>;
  /** Changes the status of a failed node to left; with `prune`, removes the node. Succeeds for an unknown node, too. */
  forceLeave(node: string, prune: boolean): Promise<void>;
  /** Removes the agent's tags `remove`. Then adds or changes the tags `set`. */
  setTags(set: ReadonlyMap<string, string>, remove: readonly string[]): Promise<void>;
  /** `drain` takes services out, all without a target, or gives them back. It returns what the user should know. */
  readonly hostServices: { drain(isOn: boolean, targets: readonly string[]): Promise<readonly string[]> };
  readonly deployments: Pick<Deployments, "forget" | "plan" | "planRollback" | "rollout" | "survey"> & {
    readonly retained: Pick<RetainedValues, "list" | "send" | "delete">;
    readonly files: Pick<Deployments["files"], "upload">;
  };
  /** Reads the configuration files again. Resolves also if the agent refuses them. */
  reload(): Promise<ReloadResult>;
  /** Returns the statistics by section. Returns the same object for a section until one of its values changes. */
  stats(): Readonly<Record<string, Readonly<Record<string, string>>>>;
  /** Returns what the agent knows about the cluster and about itself. */
  report(): Promise<AgentReport>;
  /** @param name of one service; "" for all. */
  services(name: string): Promise<Services>;
  /**
   * Searches for problems in the cluster.
   * @param all true to check many links between members, false to check only a few.
   * @param options with `forGuest`, the rules see no output of handlers and checks, so no finding can quote it.
   */
  diagnose(all: boolean, options?: { readonly forGuest?: boolean }): Promise<Diagnosis>;
  /** Returns what happened in the cluster, as this agent and others saw it. */
  findHistory(period: HistoryPeriod): Promise<ClusterHistory>;
  /** @returns the network coordinate of a node; undefined if the agent does not know the coordinate. */
  coordinateOf(node: string): Coordinate | undefined;
  /**
   * Calls `listener` for coalesced member and user events, and for queries.
   * @returns a function that removes the listener.
   */
  onEvent(listener: (event: SerfEvent) => void): () => void;
  /**
   * Broadcasts a user event.
   * @param payload the caller can change the array after the call.
   * @param done called once, after the first send of the event to another member.
   * @throws {SizeLimitError} if the event is too large. The client receives the text of the error.
   */
  userEvent(name: string, payload: Uint8Array | null, coalesce: boolean, done: () => void): void;
  /**
   * Sends a query to all members that match the filters.
   * @throws {Error} if the query was not sent. The client receives the text of the error.
   */
  query(name: string, payload: Uint8Array | null, params: QueryParams, sink: QuerySink): RunningQuery;
  readonly keys: KeyCommands;
  /** @throws {Error} if a host with the key could not join. The client receives the text of the error. */
  invitation(): Invitation;
  /** Starts to shut down the agent, and returns at once. Idempotent. */
  shutdown(): void;
}
