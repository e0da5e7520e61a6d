/**
 * The faults that can be injected into the simulated network: degraded links, broken links between two hosts, and
 * partitions between groups of hosts. `sim_network.ts` applies them to datagrams. `sim_exchange.ts`,
 * `sim_idle_stream.ts` and `sim_segment.ts` apply them to TCP connections.
 */
import { OptionError } from "../base/errors.ts";

/** Behaviour of one direction of a link. Ratios are in [0, 1], times in milliseconds. */
export interface LinkConditions {
  /** Minimum latency of a packet. @default {0.25} */
  latencyMs: number;
  /** Maximum additional delay of a packet. The delay is random, so the order of packets can change. @default {0.5} */
  jitterMs: number;
  /** Probability that a packet is lost. A lost TCP segment is resent later. @default {0} */
  lossRatio: number;
  /** Maximum payload of a datagram in bytes. Larger datagrams are dropped. @default {Infinity} */
  datagramBytesMax: number;
  /**
   * Maximum size of a TCP request or reply. Larger messages never arrive, as if the MTU were misconfigured.
   * @default {Infinity}
   */
  messageBytesMax: number;
  /** Probability that a datagram arrives twice. Each copy has its own random delay. @default {0} */
  duplicateRatio: number;
  /** Probability that a datagram is delayed, so that later datagrams can overtake it. @default {0} */
  reorderRatio: number;
  /**
   * Maximum additional delay of the datagrams that `reorderRatio` selects, and of the second copy of a duplicate. The
   * delay is random.
   * @default {50}
   */
  reorderDelayMs: number;
  /** Probability that a TCP connection breaks in the middle of a message. @default {0} */
  breakRatio: number;
  /**
   * Time after which a firewall on this link deletes an idle connection from its table. The firewall then drops all
   * segments of the connection.
   * @default {Infinity}
   */
  idleLimitMs: number;
  /** Which ends of a connection receive a TCP reset when the firewall deletes the connection. @default {"none"} */
  idleResets: ResetEnds;
}

/**
 * Which ends of a connection receive a TCP reset when a firewall deletes the connection from its table. "near": only
 * the end on which `OpenConnection.forget()` is called.
 */
export type ResetEnds = "none" | "near" | "both";

/** Conditions of a local network without faults. */
export const QUIET_LINK: Readonly<LinkConditions> = Object.freeze({
  latencyMs: 0.25,
  jitterMs: 0.5,
  lossRatio: 0,
  datagramBytesMax: Infinity,
  messageBytesMax: Infinity,
  duplicateRatio: 0,
  reorderRatio: 0,
  reorderDelayMs: 50,
  breakRatio: 0,
  idleLimitMs: Infinity,
  idleResets: "none",
});

/**
 * The kinds of traffic that can be blocked between two hosts.
 *
 * - `datagrams`: datagrams are dropped.
 * - `exchanges`: segments of TCP connections are dropped.
 * - `all`: both are dropped.
 * - `connections`: new TCP connections are refused. Open connections stay open.
 * - `handshakes`: the first segment of each new TCP connection is dropped. Open connections stay open.
 */
export const CutKind = { datagrams: 1, exchanges: 2, all: 3, connections: 4, handshakes: 8 } as const;
export type CutKind = typeof CutKind[keyof typeof CutKind];

/** Number of host indices, including `ANY_INDEX`. Two indices are packed into one key, which must be below 2^53. */
const HOST_INDICES = 1 << 20;
/** A wildcard that matches every host in `cut()`. */
export const ANY_HOST = "*";
const ANY_INDEX = HOST_INDICES - 1;

/**
 * The active faults of the simulated network. A host is named by its address, such as `"10.0.0.1:7946"`. A cut or a bad
 * link from a to b does not affect packets from b to a.
 */
export class Faults {
  // The index of each host, by the host's address. Entries are never deleted.
  readonly #indices = new Map<string, number>();
  /** For each host index: the number of the host's partition group, or -1. A host with -1 can reach every host. */
  readonly #groups: number[] = [];
  // The conditions that setLink() has set. One entry for each direction of a link.
  readonly #links = new Map<number, LinkConditions>();
  /**
   * The kinds of traffic that are cut, as the bits of {@linkcode CutKind}. One entry for each direction between two
   * hosts.
   */
  readonly #cuts = new Map<number, number>();
  #partition: "none" | "twoWay" | "oneWay" = "none";
  /** Counts the blocked packets and connections. Tests use this to check that a fault had an effect. */
  readonly stopped = { byPartition: 0, byCut: 0, byRefusal: 0 };
  #everywhere: LinkConditions = { ...QUIET_LINK };

  /** Returns the index of a host. A new host gets the next free index. */
  indexOf(host: string): number {
    if (host === ANY_HOST) return ANY_INDEX;
    let index = this.#indices.get(host);
    if (index === undefined) {
      index = this.#indices.size;
      if (index >= ANY_INDEX) {
        throw new OptionError("hosts", `The network has at most ${ANY_INDEX} addresses`);
      }
      this.#indices.set(host, index);
      this.#groups.push(-1);
    }
    return index;
  }

  /**
   * Changes the conditions of all links, except those that {@linkcode setLink} has set. Omitted fields keep their
   * values.
   */
  setEverywhere(conditions: Partial<LinkConditions>): void {
    this.#everywhere = validated({ ...this.#everywhere, ...conditions });
  }

  /**
   * Sets the conditions for packets from one host to another. An omitted field gets the value that
   * {@linkcode setEverywhere} has set.
   */
  setLink(from: string, to: string, conditions: Partial<LinkConditions>): void {
    this.#links.set(this.#key(from, to), validated({ ...this.#everywhere, ...conditions }));
  }

  /** Removes the conditions that {@linkcode setLink} has set. */
  clearLink(from: string, to: string): void {
    this.#links.delete(this.#key(from, to));
  }

  /** Stops the traffic from `from` to `to`. One of them can be {@linkcode ANY_HOST}. */
  cut(from: string, to: string, kind: CutKind = CutKind.all): void {
    const key = this.#key(from, to);
    this.#cuts.set(key, (this.#cuts.get(key) ?? 0) | kind);
  }

  /** Undoes a {@linkcode cut} from `from` to `to`, for the given kind of traffic only. */
  repair(from: string, to: string, kind: CutKind = CutKind.all): void {
    const key = this.#key(from, to);
    const left = (this.#cuts.get(key) ?? 0) & ~kind;
    if (left === 0) this.#cuts.delete(key);
    else this.#cuts.set(key, left);
  }

  /**
   * Splits the named hosts into groups that cannot reach each other. Replaces the current partition.
   *
   * @param direction with "oneWay", a group can still send packets to the groups before it in `groups`, but not to the
   *   groups after it.
   */
  partition(groups: readonly (readonly string[])[], direction: "twoWay" | "oneWay" = "twoWay"): void {
    this.#groups.fill(-1);
    groups.forEach((hosts, group) => {
      for (const host of hosts) {
        const index = this.indexOf(host);
        this.#groups[index] = group;
      }
    });
    this.#partition = direction;
  }

  /** Removes the partition and all cuts. Link conditions stay. */
  heal(): void {
    this.#partition = "none";
    this.#cuts.clear();
  }

  /**
   * True if a blocked link or the partition drops packets from one host to another. `from` and `to` are host indices.
   * @param kind a bit mask of {@linkcode CutKind} values. The link counts as blocked if any of them applies.
   */
  isCut(from: number, to: number, kind: number): boolean {
    if (this.#partition !== "none" && this.#separated(this.#groups[from]!, this.#groups[to]!)) {
      this.stopped.byPartition++;
      return true;
    }
    if ((this.#cutKinds(from, to) & kind) === 0) return false;
    this.stopped.byCut++;
    return true;
  }

  /**
   * True if new connections from one host to another are refused, because of a `CutKind.connections` fault. `from` and
   * `to` are host indices.
   */
  isRefused(from: number, to: number): boolean {
    if ((this.#cutKinds(from, to) & CutKind.connections) === 0) return false;
    this.stopped.byRefusal++;
    return true;
  }

  #cutKinds(from: number, to: number): number {
    const cuts = this.#cuts;
    if (cuts.size === 0) return 0;
    const kindsOf = (from: number, to: number) => cuts.get(from * HOST_INDICES + to) ?? 0;
    return kindsOf(from, to) | kindsOf(from, ANY_INDEX) | kindsOf(ANY_INDEX, to);
  }

  /** True if {@linkcode setLink} has set these conditions. */
  isFromSetLink(conditions: LinkConditions): boolean {
    return conditions !== this.#everywhere;
  }

  /** Returns the conditions of the link between two hosts. `from` and `to` are host indices. */
  conditions(from: number, to: number): LinkConditions {
    if (this.#links.size === 0) return this.#everywhere;
    return this.#links.get(from * HOST_INDICES + to) ?? this.#everywhere;
  }

  #separated(from: number, to: number): boolean {
    if (from < 0 || to < 0 || from === to) return false;
    return this.#partition === "twoWay" || from < to;
  }

  #key(from: string, to: string): number {
    return this.indexOf(from) * HOST_INDICES + this.indexOf(to);
  }
}

/** Checks the ratios and the times. @throws {OptionError} with the name of the wrong field. */
function validated(conditions: LinkConditions): LinkConditions {
  for (const field of ["lossRatio", "duplicateRatio", "reorderRatio", "breakRatio"] as const) {
    const ratio = conditions[field];
    if (!(ratio >= 0 && ratio <= 1)) throw new OptionError(field, `${field} must be between 0 and 1`);
  }
  for (const field of ["latencyMs", "jitterMs", "reorderDelayMs", "idleLimitMs"] as const) {
    if (!(conditions[field] >= 0)) throw new OptionError(field, `${field} must not be negative`);
  }
  return conditions;
}
