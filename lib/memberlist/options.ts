/** Memberlist options and their defaults in the three timing profiles. See protocol.md C.1. */
import { isTextWithin } from "../base/byte_text.ts";
import { OptionError } from "../base/errors.ts";
import type { IpNetwork } from "../base/ip_network.ts";
import { NAME_BYTES_MAX } from "./state/node_state.ts";
import { PACKET_SIZE_MAX } from "../base/packet_sizes.ts";

/** The valid values of the `-profile` flag. */
export type ProfileName = "lan" | "wan" | "local";

/** The timings and limits that a profile sets. Durations are in milliseconds. */
export interface ProfileOptions {
  /** The timeout for push/pulls, Serf messages sent over TCP, and inbound requests. @default {10000} */
  tcpTimeoutMs: number;
  /** The number of members to ask for an indirect ping when a direct ping goes unanswered. @default {3} */
  indirectChecks: number;
  /** The transmit limit multiplier. See `transmitLimit` in formulas.ts. @default {4} */
  retransmitMult: number;
  /**
   * The multiplier for the minimum suspicion timeout. In a cluster of `n` nodes, the minimum timeout is
   * `suspicionMult * max(1, log10(max(1, n))) * probeIntervalMs`.
   *
   * A value of 0 disables suspicion (SWIM section 4.2), so a node that fails a probe is declared dead immediately. Use
   * 0 only for experiments.
   * @default {4}
   */
  suspicionMult: number;
  /** The maximum suspicion timeout, as a multiple of the minimum timeout. @default {6} */
  suspicionMaxTimeoutMult: number;
  /**
   * The interval between periodic push/pulls. The interval is scaled up in clusters of more than 32 nodes. Set to 0 to
   * disable periodic push/pulls.
   * @default {30000}
   */
  pushPullIntervalMs: number;
  /**
   * The interval between probes. Probes may be less frequent while this node considers itself unhealthy.
   * @default {1000}
   */
  probeIntervalMs: number;
  /**
   * How long to wait for a direct ack before sending indirect pings. Must be less than `probeIntervalMs`.
   * @default {500}
   */
  probeTimeoutMs: number;
  /** The maximum factor by which an unhealthy node extends its probe deadlines. See awareness.ts. @default {8} */
  awarenessMaxMultiplier: number;
  /** The interval between regular gossip rounds. @default {200} */
  gossipIntervalMs: number;
  /** The number of members to gossip to in each regular round. @default {3} */
  gossipNodes: number;
  /**
   * How long a dead node is kept in the node table. Expired nodes are removed once per probe round.
   *
   * Despite the option's name, no gossip is sent to dead nodes. Gossip addressed to a dead node is discarded but
   * counted as sent, which lets the broadcast queue drain during a network partition (see gossiper.ts).
   * @default {30000}
   */
  gossipToTheDeadMs: number;
}

/**
 * Turns the individual Lifeguard extensions to SWIM on or off. Disable them only for experiments. To get plain SWIM
 * with suspicion, also disable `eagerGossip`, `deathWatch`, `refutableDeaths` and `finalPings`.
 */
export interface LifeguardOptions {
  /**
   * If true, a node tracks its own health using nacks, and waits longer for acks while unhealthy (Lifeguard IV-A).
   * @default {true}
   */
  probe: boolean;
  /**
   * If true, a suspicion timeout starts out long and shrinks as more members suspect the node (Lifeguard IV-B).
   * @default {true}
   */
  suspicion: boolean;
  /**
   * If true, each ping to a suspected node includes a `suspect` message, so that the node learns of the suspicion and
   * can refute it (Lifeguard IV-C).
   * @default {true}
   */
  buddy: boolean;
}

export const LIFEGUARD: Readonly<LifeguardOptions> = Object.freeze({
  probe: true,
  suspicion: true,
  buddy: true,
});

export interface MemberlistOptions extends ProfileOptions {
  /** The local node's name: unique in the cluster, 1 to 512 bytes. */
  name: string;
  /** Serf's protocol version, from 2 to 5. @default {5} */
  delegateProtocol: number;
  /** Whether to compress outgoing messages. Datagrams are compressed only if that saves space. @default {true} */
  compression: boolean;
  /** Whether a probe falls back to TCP when its UDP ping goes unanswered. @default {true} */
  tcpPings: boolean;
  /** The maximum payload size of a gossip datagram, in bytes. @default {1400} */
  packetBytesMax: number;
  /**
   * If true, a message is gossiped as soon as it is queued instead of waiting for the next regular round. Disable only
   * for experiments. @default {true}
   */
  eagerGossip: boolean;
  /**
   * If true, members keep idle TCP connections to each other. When a process exits, its connections close and its peers
   * notice immediately. @default {true}
   */
  deathWatch: boolean;
  /**
   * If true, a node that is reported dead gets a short time to refute the report (precedence.ts). If false, the node is
   * declared dead immediately. Disable only for experiments.
   * @default {true}
   */
  refutableDeaths: boolean;
  /**
   * How long a node stays in the node table after leaving. This lets a rejoining node learn its last incarnation number
   * from its peers. HashiCorp's agents only accept the rejoin if the node announces a higher number.
   * @default {86400000}
   */
  leftMemoryMs: number;
  /**
   * If true, a suspected node is pinged again before being declared dead. If the node answers, it gets more time to
   * refute the suspicion. Disable only for experiments.
   * @default {true}
   */
  finalPings: boolean;
  /**
   * The label attached to packets and streams, at most 255 bytes. An empty string means no label, as in HashiCorp's
   * Serf. @default {""}
   */
  label: string;
  /**
   * The networks from which packets, streams and members are accepted. If the list is empty, all networks are allowed.
   * @default {[]}
   */
  allowedNetworks: readonly IpNetwork[];
  /** Which Lifeguard mechanisms are enabled. Disable them only for experiments. @default {@linkcode LIFEGUARD} */
  lifeguard: Readonly<LifeguardOptions>;
}

const TIMINGS = [
  "probeIntervalMs",
  "probeTimeoutMs",
  "suspicionMult",
  "gossipIntervalMs",
  "gossipNodes",
] as const satisfies readonly (keyof ProfileOptions)[];
/** The timings that users can set. */
export type Timings = Pick<ProfileOptions, typeof TIMINGS[number]>;

/** The options that can be changed at runtime. */
export const LIVE_OPTIONS = [...TIMINGS, "allowedNetworks", "leftMemoryMs"] as const;

const LAN: ProfileOptions = {
  tcpTimeoutMs: 10_000,
  indirectChecks: 3,
  retransmitMult: 4,
  suspicionMult: 4,
  suspicionMaxTimeoutMult: 6,
  pushPullIntervalMs: 30_000,
  probeIntervalMs: 1_000,
  probeTimeoutMs: 500,
  awarenessMaxMultiplier: 8,
  gossipIntervalMs: 200,
  gossipNodes: 3,
  gossipToTheDeadMs: 30_000,
};

export const PROFILES: Readonly<Record<ProfileName, Readonly<ProfileOptions>>> = Object.freeze({
  lan: Object.freeze(LAN),
  wan: Object.freeze({
    ...LAN,
    tcpTimeoutMs: 30_000,
    suspicionMult: 6,
    pushPullIntervalMs: 60_000,
    probeIntervalMs: 5_000,
    probeTimeoutMs: 3_000,
    gossipIntervalMs: 500,
    gossipNodes: 4,
    gossipToTheDeadMs: 60_000,
  }),
  // Unlike HashiCorp's `local` profile, this one does not lower `retransmitMult` to 2. With so few retransmissions,
  // gossip would often miss a member.
  local: Object.freeze({
    ...LAN,
    tcpTimeoutMs: 1_000,
    indirectChecks: 1,
    suspicionMult: 3,
    pushPullIntervalMs: 15_000,
    probeTimeoutMs: 200,
    gossipIntervalMs: 100,
    gossipToTheDeadMs: 15_000,
  }),
});

/**
 * Applies `overrides` to the profile's defaults and validates the result.
 *
 * @throws {OptionError} for a value that is out of range.
 */
export function resolveMemberlistOptions(
  overrides: Partial<MemberlistOptions> & { name: string; profile?: ProfileName },
): MemberlistOptions {
  const { profile, ...fields } = overrides;
  const options: MemberlistOptions = {
    ...PROFILES[profile ?? "lan"],
    delegateProtocol: 5,
    compression: true,
    tcpPings: true,
    packetBytesMax: PACKET_SIZE_MAX,
    eagerGossip: true,
    deathWatch: true,
    refutableDeaths: true,
    leftMemoryMs: 24 * 60 * 60 * 1_000,
    finalPings: true,
    label: "",
    allowedNetworks: [],
    lifeguard: LIFEGUARD,
    ...fields,
  };
  validate(options);
  return options;
}

function validate(options: MemberlistOptions): void {
  const positive = [
    "tcpTimeoutMs",
    "retransmitMult",
    "suspicionMaxTimeoutMult",
    "probeIntervalMs",
    "probeTimeoutMs",
    "awarenessMaxMultiplier",
    "gossipIntervalMs",
    "packetBytesMax",
  ] as const;
  for (const field of positive) {
    if (!(options[field] > 0)) throw new OptionError(field, `${field} must be greater than 0`);
  }
  if (!(options.suspicionMult >= 0)) {
    throw new OptionError("suspicionMult", "suspicionMult must not be negative");
  }
  for (const field of ["probe", "suspicion", "buddy"] as const) {
    if (typeof options.lifeguard[field] !== "boolean") {
      throw new OptionError(`lifeguard.${field}`, `lifeguard.${field} must be true or false`);
    }
  }
  if (options.name === "") throw new OptionError("name", "The node name must not be empty");
  if (!isTextWithin(options.name, NAME_BYTES_MAX)) {
    throw new OptionError("name", `A node name has at most ${NAME_BYTES_MAX} bytes`);
  }
  if (new TextEncoder().encode(options.label).length > 255) {
    throw new OptionError("label", "A label has at most 255 bytes");
  }
  // The error message matches HashiCorp's, because users search for it.
  const protocol = options.delegateProtocol;
  if (protocol < 2 || protocol > 5) {
    const fault = protocol < 2 ? "low" : "high";
    throw new OptionError(
      "delegateProtocol",
      `Protocol version '${protocol}' too ${fault}. Must be in range: [2, 5]`,
    );
  }
}
