/** Defines Serf's options, applies defaults and validates the values. See protocol.md D and interfaces.md 6.1. */
import { OptionError } from "../base/errors.ts";
import { META_BYTES_MAX } from "../memberlist/state/node_state.ts";
import { type MemberlistOptions, type ProfileName, resolveMemberlistOptions } from "../memberlist/options.ts";
import type { ServiceCopy } from "../base/service_copy.ts";
import { encodeTags } from "./members/tags.ts";
import { SERF_DEFAULTS } from "./option_defaults.ts";

/** Overrides the reconnect timeout for members that have a given tag value. */
export interface TagTimeout {
  readonly tag: string;
  /** The exact value of the tag. */
  readonly value: string;
  readonly timeoutMs: number;
}

/** Serf's options. All durations are in milliseconds. */
export interface SerfOptions {
  /** Memberlist options: node name, protocol version and timings. */
  readonly memberlist: MemberlistOptions;
  /** The local node's tags; at most 512 bytes when encoded. @default {an empty map} */
  readonly tags: ReadonlyMap<string, string>;
  /** The service instances on the local node. @default {none} */
  readonly copies?: readonly ServiceCopy[];
  /**
   * How long to wait for a broadcast to be sent when leaving, forcing a member to leave, or updating tags.
   * @default {5000}
   */
  readonly broadcastTimeoutMs: number;
  /**
   * How long a node keeps gossiping after sending its leave message, so that the message reaches all members.
   * @default {1000}
   */
  readonly leavePropagateDelayMs: number;
  /** Minimum interval between scans for expired members. @default {15000} */
  readonly reapIntervalMs: number;
  /** Interval between attempts to contact a failed member. @default {30000} */
  readonly reconnectIntervalMs: number;
  /**
   * How long to keep trying to reconnect to a failed member before removing it from the member list.
   * @default {86400000}
   */
  readonly reconnectTimeoutMs: number;
  /** Per-tag overrides for `reconnectTimeoutMs`. The first matching entry wins. @default {[]} */
  readonly reconnectTimeoutByTag: readonly TagTimeout[];
  /** How long a member stays in the member list after leaving. @default {86400000} */
  readonly tombstoneTimeoutMs: number;
  /** Minimum time to keep a join or leave message about an unknown node. @default {300000} */
  readonly recentIntentTimeoutMs: number;
  /**
   * Maximum number of messages in each broadcast queue. The limit is enforced periodically, so a queue can temporarily
   * grow to twice this size.
   * @default {4096}
   */
  readonly maxQueueDepth: number;
  /** Interval between queue depth checks. @default {30000} */
  readonly queueCheckIntervalMs: number;
  /**
   * Size of the deduplication window for user events, in Lamport clock ticks. Older events are ignored.
   * @default {512}
   */
  readonly eventBuffer: number;
  /**
   * The largest cluster, in live members, in which user events are sent directly to each member. Direct delivery takes
   * one datagram per member, so larger clusters use relays or gossip instead.
   * @default {32}
   */
  readonly directMembersMax: number;
  /**
   * Size of the deduplication window for queries, in Lamport clock ticks. Older queries are ignored.
   * @default {512}
   */
  readonly queryBuffer: number;
  /**
   * Maximum size of an outgoing user event, in bytes. The limit is checked twice: against the name plus payload, and
   * against the encoded event. Must not exceed 9216. If negative, no events can be sent.
   * @default {512}
   */
  readonly userEventBytesMax: number;
  /**
   * Maximum size of an encoded outgoing query, in bytes, capped at {@linkcode LONG_MESSAGE_BYTES_MAX}. If negative, no
   * queries can be sent.
   * @default {1024}
   */
  readonly queryBytesMax: number;
  /**
   * Maximum size of an encoded UDP response, in bytes. For a relayed response, the size includes the relay header.
   * Larger responses are sent over TCP if the receiver supports it.
   * @default {1024}
   */
  readonly responseBytesMax: number;
  /**
   * Whether to resolve name conflicts by a vote. If another node uses this node's name, the members vote on which node
   * keeps the name. This node shuts down if it loses.
   * @default {true}
   */
  readonly resolveNameConflicts: boolean;
  /**
   * Whether to rejoin the cluster on restart even after a graceful leave. Peers are read from the snapshot file.
   * @default {false}
   */
  readonly rejoinAfterLeave: boolean;
  /**
   * Whether to replay past user events after an implicit join. A join is implicit when this node did not request it,
   * for example when another member contacts this node first.
   * @default {true}
   */
  readonly replayOnReturn: boolean;
}

/** The options that can be changed at runtime. */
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

/** The input to {@linkcode resolveSerfOptions}: the node name, plus any options that differ from the defaults. */
export type SerfOptionOverrides = Partial<Omit<SerfOptions, "memberlist">> & {
  memberlist: Partial<MemberlistOptions> & { name: string; profile?: ProfileName };
};

/** Maximum size of a query or response sent over TCP, in bytes. Must stay below the receiver's 64 KiB limit. */
export const LONG_MESSAGE_BYTES_MAX: number = 60 * 1024;

/** The largest allowed value of {@linkcode SerfOptions.userEventBytesMax}. */
export const USER_EVENT_BYTES_LIMIT = 9_216;

/** The error message for oversized tags. The wording matches HashiCorp's Serf. */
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
 * Merges `overrides` with the defaults and validates the result.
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
