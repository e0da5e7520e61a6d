/** What a program reads for its health route and its metrics. */

/**
 * Why no other member is alive.
 *
 * - `key`: the other side has another `encryptKey`, or only one side has one.
 * - `label`: a host with another `label` has contacted this one.
 * - `rejected`: the other side closes the connection. It has another `label`, does not allow this host, or is no member.
 * - `unreachable`: no address to join answers.
 * - `failed`, `left`: other members were known. At least one has failed, or all have left.
 * - `no-contact`: no join has failed, and no member has joined this one. This is normal for the first member.
 *
 * @example
 * ```ts
 * import type { Alone } from "serf-agent";
 *
 * const isMisconfigured = ({ reason }: Alone) => ["key", "label", "rejected"].includes(reason);
 * ```
 */
export interface Alone {
  /** Later versions can add reasons. */
  readonly reason: "key" | "label" | "rejected" | "unreachable" | "failed" | "left" | "no-contact";
  /** The same for people, with the error of the last join. */
  readonly text: string;
}

/**
 * The state of a member, or of the agent of a client. The counters are always those of the program, since its start.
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
  /** The number of members with each status, this one included. */
  readonly members: Readonly<Record<"alive" | "leaving" | "left" | "failed", number>>;
  /** Present if no other member is alive. */
  readonly alone?: Alone;
  /** From 0, which is healthy, to 7. It rises when this member gets no answers in time, for example under overload. */
  readonly healthScore: number;
  readonly encrypted: boolean;
  /** The number of messages and queries that wait for gossip. */
  readonly gossipQueue: number;
  /** The number of queries and requests of the program that run, and of those that wait for their turn. */
  readonly callsRunning: number;
  readonly callsWaiting: number;
  readonly counters: {
    readonly messagesSent: number;
    /** A `Client` receives messages only while it has a stream of events. */
    readonly messagesReceived: number;
    /** How often events were lost or the member was blocked, so that a stream gets `afterGap`. */
    readonly gaps: number;
    readonly queriesSent: number;
    readonly requestsSent: number;
    readonly requestsFailed: number;
    readonly answersSent: number;
    /** Answers that have thrown an error, or were too large, too late or too many. */
    readonly answersFailed: number;
  };
}
