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
  /** The reason this member is alone. Future versions may add more values. */
  readonly reason: "key" | "label" | "rejected" | "unreachable" | "failed" | "left" | "no-contact";
  /** A human-readable explanation, including the error from the last join attempt. */
  readonly text: string;
}

/**
 * Status and counters for a `Member` or `Client`. For a `Client`, the status describes the connected agent. The
 * counters always measure your program's own activity since startup.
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
   * The member's health, from 0 (best) to 7 (worst). The score rises when replies from other members are late or
   * missing, for example because this member is overloaded.
   */
  readonly healthScore: number;
  readonly encrypted: boolean;
  /** The number of messages and queries waiting to be gossiped. */
  readonly gossipQueue: number;
  /** The number of your program's queries and requests that are running. Queued calls are counted in `callsWaiting`. */
  readonly callsRunning: number;
  readonly callsWaiting: number;
  readonly counters: {
    readonly messagesSent: number;
    /** The number of messages received. A `Client` only receives messages while it has an open event stream. */
    readonly messagesReceived: number;
    /**
     * The number of times that events may have been lost, for example during a long event loop pause. Each time, event
     * streams receive a `members` event with `afterGap` set to true. Events dropped because one stream was read too
     * slowly are not counted.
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
