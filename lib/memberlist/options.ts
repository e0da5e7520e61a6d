/** The options of a memberlist, and their values in the three profiles. See protocol.md C.1. */
import { isTextWithin } from "../base/byte_text.ts";
import { OptionError } from "../base/errors.ts";
import type { IpNetwork } from "../base/ip_network.ts";
import { NAME_BYTES_MAX } from "./state/node_state.ts";
import { PACKET_SIZE_MAX } from "../base/packet_sizes.ts";

/** The values of the flag `-profile`. */
export type ProfileName = "lan" | "wan" | "local";

/** Times and limits that a profile sets. Times are in milliseconds. */
export interface ProfileOptions {
  /** The timeout of a push/pull, of a message of Serf over TCP, and of each inbound request. @default {10000} */
  tcpTimeoutMs: number;
  /** The number of members that are asked to ping a member that has not answered. @default {3} */
  indirectChecks: number;
  /** The factor of the transmit limit, see `transmitLimit` in formulas.ts. @default {4} */
  retransmitMult: number;
  /**
   * A factor of the minimum suspicion timeout. This timeout is
   * `suspicionMult * max(1, log10(max(1, n))) * probeIntervalMs`, where `n` is the number of nodes. With 0, a suspect
   * is declared dead at once, as in SWIM without suspicions (SWIM section 4.2). Only experiments use 0. @default {4}
   */
  suspicionMult: number;
  /** The maximum suspicion timeout, as a multiple of the minimum timeout. @default {6} */
  suspicionMaxTimeoutMult: number;
  /**
   * The time between two periodic push/pulls. It is longer in clusters of more than 32 nodes. With 0, there are no
   * periodic push/pulls. @default {30000}
   */
  pushPullIntervalMs: number;
  /** The time between the starts of two probes. It can be longer while the health score is above 0. @default {1000} */
  probeIntervalMs: number;
  /** The time from the direct ping to the indirect pings. Must be less than `probeIntervalMs`. @default {500} */
  probeTimeoutMs: number;
  /** The health score is always below this value. @default {8} */
  awarenessMaxMultiplier: number;
  /** The time between two regular rounds of gossip. @default {200} */
  gossipIntervalMs: number;
  /** The number of members that receive a packet in a regular round of gossip. @default {3} */
  gossipNodes: number;
  /**
   * The time for which a dead node still receives gossip. After this time, the node is removed from the node table when
   * the next round of probes begins. @default {30000}
   */
  gossipToTheDeadMs: number;
}

/**
 * The mechanisms of Lifeguard. Only experiments disable a mechanism, to compare the results. If all of them and the
 * options `eagerGossip`, `deathWatch`, `refutableDeaths` and `finalPings` are false, the algorithm is SWIM with
 * suspicion.
 */
export interface LifeguardOptions {
  /** Enables the health score, and the nacks that change it (Lifeguard IV-A). @default {true} */
  probe: boolean;
  /**
   * Enables suspicion timeouts that start long and become shorter with each confirmation (Lifeguard IV-B).
   * @default {true}
   */
  suspicion: boolean;
  /**
   * If true, a ping to a suspect is sent together with a suspect message, so that the suspect can refute the suspicion
   * (Lifeguard IV-C). @default {true}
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
  /** True if sent messages are compressed. A datagram is compressed only if it becomes shorter. @default {true} */
  compression: boolean;
  /** True if a probe also pings over TCP after the UDP ping got no ack. @default {true} */
  tcpPings: boolean;
  /** The maximum payload of a datagram with gossip, in bytes. @default {1400} */
  packetBytesMax: number;
  /**
   * If true, a message is gossiped as soon as it is queued. If false, it waits for the next regular round of gossip.
   * Only experiments use false. @default {true}
   */
  eagerGossip: boolean;
  /**
   * If true, members keep idle TCP connections to each other. When a process ends, its connections close, so other
   * members detect the end at once. @default {true}
   */
  deathWatch: boolean;
  /**
   * If true, a dead message begins a short suspicion, so that the node can refute the message (precedence.ts). If
   * false, the node is dead at once. Only experiments use false. @default {true}
   */
  refutableDeaths: boolean;
  /**
   * The time for which a node that left stays in the node table, together with its last incarnation. If the node
   * returns, it learns this incarnation from other members, and then uses a higher one. HashiCorp's agents ignore a
   * returning node until its incarnation is higher than before. @default {86400000}
   */
  leftMemoryMs: number;
  /**
   * If true, a suspect gets additional pings before it is declared dead. If it acknowledges one of them, the suspicion
   * lasts longer. Only experiments use false. @default {true}
   */
  finalPings: boolean;
  /**
   * The label of packets and streams, at most 255 bytes. With "", there is no label. HashiCorp's Serf has no label.
   * @default {""}
   */
  label: string;
  /**
   * The networks from which packets, streams and members are accepted. If the list is empty, all networks are allowed.
   * @default {[]}
   */
  allowedNetworks: readonly IpNetwork[];
  /** The mechanisms of Lifeguard. Only experiments disable them. @default {@linkcode LIFEGUARD} */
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

/** The options that can change while a memberlist runs. */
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
  // HashiCorp's `local` has a `retransmitMult` of 2, with which gossip often misses a member.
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
 * Merges `overrides` with the options of the profile, and validates the result.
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
  // The error text is the same as in HashiCorp's agents, because users search for it.
  const protocol = options.delegateProtocol;
  if (protocol < 2 || protocol > 5) {
    const fault = protocol < 2 ? "low" : "high";
    throw new OptionError(
      "delegateProtocol",
      `Protocol version '${protocol}' too ${fault}. Must be in range: [2, 5]`,
    );
  }
}
