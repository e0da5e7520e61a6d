/** The statistics that an application can use for health endpoints and metrics. */

/**
 * Explains why this member sees no other live members.
 *
 * - `key`: the peer uses a different `encryptKey`, or only one side uses encryption.
 * - `label`: a host with a different `label` contacted this member.
 * - `rejected`: the peer closed the connection. It uses a different `label`, does not allow this host, or is not a Serf
 *   member.
 * - `unreachable`: none of the join addresses responded.
 * - `failed`: all other members are gone, and at least one of them failed.
 * - `left`: all other members left.
 * - `no-contact`: no join has failed, but nobody has joined this member yet. This is normal for the first member.
 *
 * @example
 * ```ts
 * import type { Alone } from "serf-agent";
 *
 * const isMisconfigured = ({ reason }: Alone) => ["key", "label", "rejected"].includes(reason);
 * ```
 */
export interface Alone {
  /** Future versions may add reasons. */
  readonly reason: "key" | "label" | "rejected" | "unreachable" | "failed" | "left" | "no-contact";
  /** A human-readable explanation, including the error from the last join attempt. */
  readonly text: string;
}

/**
 * The state of a member, or of a client's agent. In both cases, the counters cover only your program's activity since
 * it started.
 *
 * @example
 * ```ts
 * import type { Stats } from "serf-agent";
 *
 * const health = (stats: Stats) => Response.json(stats, { status: stats.alone ? 503 : 200 });
 * ```
 */
export interface Stats {
  readonly name: string;
  /** Member counts by status, including this member. */
  readonly members: Readonly<Record<"alive" | "leaving" | "left" | "failed", number>>;
  /** Explains why this member is alone. Only present if no other member is alive. */
  readonly alone?: Alone;
  /**
   * Ranges from 0 (healthy) to 7. Rises when replies do not reach this member in time, for example under heavy load.
   */
  readonly healthScore: number;
  readonly encrypted: boolean;
  /** The number of messages and queries waiting to be gossiped. */
  readonly gossipQueue: number;
  /** How many of your program's queries and requests are in progress. `callsWaiting` counts those still queued. */
  readonly callsRunning: number;
  readonly callsWaiting: number;
  readonly counters: {
    readonly messagesSent: number;
    /** The number of messages received. A `Client` only receives messages while it has an open event stream. */
    readonly messagesReceived: number;
    /**
     * How many times events were lost or the event loop was blocked for too long. Event streams report these cases with
     * `afterGap`.
     */
    readonly gaps: number;
    readonly queriesSent: number;
    readonly requestsSent: number;
    readonly requestsFailed: number;
    readonly answersSent: number;
    /**
     * The number of answers that could not be sent, either because the handler threw or because a limit (size, time or
     * concurrency) was exceeded.
     */
    readonly answersFailed: number;
  };
}
