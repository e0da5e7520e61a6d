/**
 * The interface through which the HTTP server accesses the cluster. There are two implementations: agent_source.ts for
 * the agent's built-in server, and rpc_source.ts for `serf ui`, which connects to an agent over RPC.
 *
 * On failure, methods reject with an Error that has a one-line, user-facing message.
 */
import { described, FLAG, listOf, NUMBER, objectOf, type Of, TEXT } from "../base/schema.ts";
import type { HistoryPeriod } from "../agent/history/history_exchange.ts";
import type { RollbackPreview } from "../report/deployments.ts";
import type { RolloutView } from "../deploy/model/progress.ts";
import type { Deployed } from "../deploy/model/inventory.ts";
import type { Diagnosis } from "../doctor/finding.ts";
import type { ClusterHistory } from "../history/schema.ts";
import type { AgentReport, Overview } from "../report/report.ts";
import type { Services } from "../report/services.ts";
import type { RetainedValue } from "../retained/listing.ts";

/** The network coordinate of a member. The distance between two coordinates is a round-trip time in seconds. */
export const COORDINATE = objectOf({
  name: TEXT,
  vec: listOf(NUMBER),
  height: NUMBER,
  adjustment: NUMBER,
  error: NUMBER,
});
export type MemberCoordinate = Of<typeof COORDINATE>;

/**
 * The encryption keys of the cluster, each with the number of members that have it. Only their fingerprints are shown.
 * The answering agent encrypts with the primary key.
 */
export const KEYS = objectOf({
  keys: listOf(objectOf({ fingerprint: TEXT, members: NUMBER, isPrimary: FLAG })),
  members: described(NUMBER, "The number of members that were asked."),
});
export type KeyUse = Of<typeof KEYS>;

export interface MembersChange {
  readonly atMs: number;
  readonly event: "member-join" | "member-leave" | "member-failed" | "member-update" | "member-reap";
  readonly members: readonly {
    readonly name: string;
    /** Such as `10.0.0.5:7946`. */
    readonly address: string;
    readonly tags: Readonly<Record<string, string>>;
  }[];
}

/** A user event or a query. */
export interface NamedEvent {
  readonly atMs: number;
  readonly event: "user" | "query";
  readonly name: string;
  /** In base64. */
  readonly payload: string;
  readonly lTime: number;
}

export type SourceEvent = MembersChange | NamedEvent;

export interface NewEvent {
  readonly name: string;
  readonly payload: Uint8Array;
  readonly coalesce: boolean;
}

export interface NewQuery {
  readonly name: string;
  readonly payload: Uint8Array;
  /** The names of the members to query. An empty list selects all members. */
  readonly nodes: readonly string[];
  /** Maps tag names to regular expressions. A member is queried only if its tags match all of them. */
  readonly tags: ReadonlyMap<string, string>;
  /** How long to wait for responses; 0 for the agent's default. */
  readonly timeoutMs: number;
}

/** One result of a query. The last result has the type `done`, and empty `from` and `payload`. */
export interface QueryResult {
  readonly type: "ack" | "response" | "done";
  readonly from: string;
  readonly payload: Uint8Array;
  /** Maps each member whose response was lost to the reason. Present only in the `done` result. */
  readonly lost?: ReadonlyMap<string, string> | undefined;
}

/** The functions through which the HTTP server reads and changes the cluster. */
export interface ClusterSource {
  /** @param member if given, the other members may be left out. */
  report(member?: string): Promise<AgentReport>;
  /** A cheaper substitute for the report, if the source has one. */
  overview?(): Promise<Overview>;
  /** @param name a service name, or "" for all services. Failure reasons are included only for a single service. */
  services(name: string): Promise<Services>;
  /** @returns why the agent is not ready, such as `The agent has not joined its cluster yet.`; "" if it is ready. */
  readiness(): Promise<string>;
  /**
   * Searches for problems in the cluster, as `serf doctor` does. Takes at most 10 s.
   * @param all true to have each of the other agents test its links to many members instead of just a few.
   */
  diagnose(all: boolean, options?: { readonly forGuest?: boolean }): Promise<Diagnosis>;
  /** Finds out what happened in the cluster, as `serf history` does. Takes at most 4 s. */
  history(period: HistoryPeriod): Promise<ClusterHistory>;
  /** Returns the network coordinates of the members. Members without a known coordinate are left out. */
  coordinates(): Promise<readonly MemberCoordinate[]>;
  keys(): Promise<KeyUse>;
  /**
   * Calls `onEvent` for each new event of the cluster.
   * @param onEnd called when no more events will come, because the connection to the agent is closed.
   * @returns a function that ends the subscription.
   */
  watch(onEvent: (event: SourceEvent) => void, onEnd: () => void): Promise<() => void>;
  sendEvent(event: NewEvent): Promise<void>;
  /** @param name "" for all. */
  deployed(name: string, withHistory: boolean): Promise<Deployed>;
  /** @param known the number of results to leave out. The reply may not have room for all the others. */
  rollout(leader: string, id: number, known: number): Promise<RolloutView>;
  /** Finds out what `serf rollback NAME` would do, without changing anything. */
  previewRollback(name: string): Promise<RollbackPreview>;
  readonly retained: {
    list(): readonly RetainedValue[] | Promise<readonly RetainedValue[]>;
    send(name: string, payload: Uint8Array): Promise<void>;
    /** @returns false if there is no such value. */
    delete(name: string): Promise<boolean>;
  };
  /**
   * Sends a query, and calls `onResult` for each result.
   * @returns a function that cancels the query. After that, `onResult` is never called, not even with `done`. Over RPC,
   *   the returned function does nothing.
   */
  sendQuery(query: NewQuery, onResult: (result: QueryResult) => void): Promise<() => void>;
}
