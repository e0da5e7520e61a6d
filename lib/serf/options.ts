/** The options of Serf, with defaults and checks. See protocol.md D and interfaces.md 6.1. */
import { OptionError } from "../base/errors.ts";
import { META_BYTES_MAX } from "../memberlist/state/node_state.ts";
import { type MemberlistOptions, type ProfileName, resolveMemberlistOptions } from "../memberlist/options.ts";
import type { ServiceCopy } from "../base/service_copy.ts";
import { encodeTags } from "./members/tags.ts";
import { SERF_DEFAULTS } from "./option_defaults.ts";

/** How long failed members with a certain tag are kept. */
export interface TagTimeout {
  readonly tag: string;
  /** The exact value of the tag. */
  readonly value: string;
  readonly timeoutMs: number;
}

/** All options of Serf. Times are in milliseconds. */
export interface SerfOptions {
  /** The options of memberlist: name, protocol version, timings. */
  readonly memberlist: MemberlistOptions;
  /** The local node's tags; at most 512 bytes when encoded. @default {an empty map} */
  readonly tags: ReadonlyMap<string, string>;
  /** The copies of the local node's services. @default {none} */
  readonly copies?: readonly ServiceCopy[];
  /**
   * The maximum time that a leave, a force-leave or a change of tags waits until its message has been sent.
   * @default {5000}
   */
  readonly broadcastTimeoutMs: number;
  /**
   * After a node has sent its leave message, it still gossips for this time, so that all members receive the message.
   * @default {1000}
   */
  readonly leavePropagateDelayMs: number;
  /** Minimum time between two searches for members that must be erased. @default {15000} */
  readonly reapIntervalMs: number;
  /** Time between two attempts to contact a failed member. @default {30000} */
  readonly reconnectIntervalMs: number;
  /**
   * Time after which a failed member is erased. Until then, this node tries to contact the member.
   * @default {86400000}
   */
  readonly reconnectTimeoutMs: number;
  /** Replaces `reconnectTimeoutMs` for members with a tag. The first entry that matches counts. @default {[]} */
  readonly reconnectTimeoutByTag: readonly TagTimeout[];
  /** Time after which a member that left is erased. @default {86400000} */
  readonly tombstoneTimeoutMs: number;
  /** A join or leave message about a node that is not a member is kept at least this long. @default {300000} */
  readonly recentIntentTimeoutMs: number;
  /**
   * At regular checks, each of Serf's queues is shortened to this number of messages. Between two checks, a queue can
   * have up to twice as many.
   * @default {4096}
   */
  readonly maxQueueDepth: number;
  /** Time between two checks for queues that are too long. @default {30000} */
  readonly queueCheckIntervalMs: number;
  /**
   * Number of Lamport times for which the node remembers user events, to detect duplicates. Events with an older time
   * are ignored.
   * @default {512}
   */
  readonly eventBuffer: number;
  /**
   * Up to this number of live members, a sender gives each of them its user events, in place of gossip. Each event costs
   * the sender a datagram for each member.
   * @default {32}
   */
  readonly directMembersMax: number;
  /**
   * Number of Lamport times for which the node remembers queries, to detect duplicates. Queries with an older time are
   * ignored.
   * @default {512}
   */
  readonly queryBuffer: number;
  /**
   * Maximum size of an outgoing user event, in bytes. The limit applies to name and payload together, and also to the
   * encoded event. The value can be at most 9216. With a negative value, no event can be sent.
   * @default {512}
   */
  readonly userEventBytesMax: number;
  /**
   * Maximum size of an encoded outgoing query, in bytes. Values above {@linkcode LONG_MESSAGE_BYTES_MAX} have the same
   * effect as this number. If negative, no query can be sent.
   * @default {1024}
   */
  readonly queryBytesMax: number;
  /**
   * Maximum size of an encoded response in a datagram, in bytes. The limit also applies to the relay message that
   * contains the response. A longer response is sent over TCP if the receiver accepts that.
   * @default {1024}
   */
  readonly responseBytesMax: number;
  /**
   * True to let the members vote when another node has the same name as this node. This node shuts down if it loses the
   * vote.
   * @default {true}
   */
  readonly resolveNameConflicts: boolean;
  /**
   * True to rejoin the members in the snapshot file after a restart, even if this node had left the cluster.
   * @default {false}
   */
  readonly rejoinAfterLeave: boolean;
  /**
   * False to skip earlier user events if the membership of this node begins without a join of its own: when it is called.
   * @default {true}
   */
  readonly replayOnReturn: boolean;
}

/** The options of Serf that can change while a node runs. */
export const LIVE_SERF_OPTIONS = [
  "broadcastTimeoutMs",
  "reconnectIntervalMs",
  "reconnectTimeoutMs",
  "reconnectTimeoutByTag",
  "tombstoneTimeoutMs",
  "userEventBytesMax",
  "queryBytesMax",
  "responseBytesMax",
  "resolveNameConflicts",
] as const satisfies readonly (keyof SerfOptions)[];

/** The input of {@linkcode resolveSerfOptions}: the node name, and all options that differ from the defaults. */
export type SerfOptionOverrides = Partial<Omit<SerfOptions, "memberlist">> & {
  memberlist: Partial<MemberlistOptions> & { name: string; profile?: ProfileName };
};

/** Maximum size of a query or a response over TCP, in bytes. Receivers accept messages of at most 64 KiB. */
export const LONG_MESSAGE_BYTES_MAX: number = 60 * 1024;

/** Upper bound of {@linkcode SerfOptions.userEventBytesMax}. */
export const USER_EVENT_BYTES_LIMIT = 9_216;

/** The error message for tags that are too long, with the same words as in HashiCorp's agents. */
export const TAGS_TOO_LONG_TEXT = `Encoded length of tags exceeds limit of ${META_BYTES_MAX} bytes`;

const MAY_BE_ZERO = ["leavePropagateDelayMs", "reconnectTimeoutMs", "tombstoneTimeoutMs"] as const;
const POSITIVE = [
  "broadcastTimeoutMs",
  "reapIntervalMs",
  "reconnectIntervalMs",
  "recentIntentTimeoutMs",
  "maxQueueDepth",
  "queueCheckIntervalMs",
  "eventBuffer",
  "queryBuffer",
] as const;

/**
 * Adds the defaults to `overrides`, and checks the result.
 *
 * @throws {OptionError} when a value is out of range. The error names the option.
 */
export function resolveSerfOptions(overrides: SerfOptionOverrides): SerfOptions {
  const options: SerfOptions = {
    ...SERF_DEFAULTS,
    ...overrides,
    memberlist: resolveMemberlistOptions({
      leftMemoryMs: overrides.tombstoneTimeoutMs ?? SERF_DEFAULTS.tombstoneTimeoutMs,
      ...overrides.memberlist,
    }),
  };
  for (const field of POSITIVE) {
    if (!(options[field] > 0)) throw new OptionError(field, `${field} must be greater than 0`);
  }
  for (const field of MAY_BE_ZERO) {
    if (!(options[field] >= 0)) throw new OptionError(field, `${field} must not be negative`);
  }
  if (options.userEventBytesMax > USER_EVENT_BYTES_LIMIT) {
    const text = `user event size limit exceeds limit of ${USER_EVENT_BYTES_LIMIT} bytes`;
    throw new OptionError("userEventBytesMax", text);
  }
  if (encodeTags(options.tags, options.memberlist.delegateProtocol).length > META_BYTES_MAX) {
    throw new OptionError("tags", TAGS_TOO_LONG_TEXT);
  }
  return options;
}
