/**
 * Switches the agent to a new IP address if the advertised address disappears, for example when a DHCP lease expires.
 * Switches back when the cluster's network returns. See network.md.
 */
import { Address, parseIp, sameIp, toV4Mapped } from "../base/address.ts";
import { attempt } from "../base/attempt.ts";
import { errorText } from "../base/error_text.ts";
import { isInNetworks } from "../base/ip_network.ts";
import { type Logger, LogLevel } from "../base/ports.ts";
import { Timer } from "../base/timer_heap.ts";
import type { Memberlist } from "../memberlist/memberlist.ts";
import type { InterfaceAddress, Platform } from "../platform/platform.ts";
import { choosePrivate } from "./config/address_choice.ts";
import { isContainerBridge } from "./config/container_bridges.ts";

/** Minimum interval between periodic scans of the network interfaces. */
const CHECK_MS = 5_000;
/**
 * Minimum time between on-demand scans of the network interfaces. A `suspect` message about this member triggers a
 * scan, and peers can send any number of these messages.
 */
const LOOK_GAP_MS = 1_000;
/**
 * Limits on the time spent scanning network interfaces. A scan can take 100 ms on a host with thousands of addresses,
 * such as a Kubernetes node.
 *
 * - Periodic scans wait at least 400 times the scan duration, so they use at most 0.25% of the time.
 * - On-demand scans wait at least 20 times the scan duration, so they use at most 5%.
 */
const CHECK_PER_COST = 400;
const LOOK_GAP_PER_COST = 20;
/**
 * The agent picks a new address once the advertised address has been absent for this many consecutive scans. Periodic
 * scans are 5 s apart, so DHCP has 10 s to restore the old address. If the interface already has a new address, the
 * agent switches immediately.
 */
const MISSES = 3;
/** A wider subnet, such as a mobile carrier's 10.0.0.0/8, can include a peer's address by coincidence. */
const LAN_PREFIX_MIN = 16;

/** Callbacks that choose and bind a member's new address. */
export interface AddressMoves {
  /** Returns the IP address to advertise. The result is ignored unless it is one of `candidates`. May throw. */
  choose(
    candidates: InterfaceAddress[],
    defaultInterface: string | undefined,
  ): string | undefined | Promise<string>;
  /** Rebinds the sockets to the new address. May throw. Omit this method if the sockets listen on all addresses. */
  listenAt?(host: string): void;
  /** The addresses of the peers that this member knows. Omit this method if the member must stay on its interface. */
  peers?(): Iterable<Address>;
}

type WatchedMemberlist = Pick<Memberlist, "counters" | "local" | "moveTo" | "watchAddress">;
type WatchPlatform = Pick<Platform, "clock" | "interfaces" | "defaultRoute">;

/**
 * Replaces the advertised address if it disappears from this host. The new address must:
 *
 * - Be in the same address family.
 * - Be on the same interface, or on the interface with the default route. Without this rule, unplugging the network
 *   cable would move the agent to a container bridge permanently.
 * - Not look like a floating IP, which another host could take over at any time.
 *
 * The replacement may be useless, like the address of a backup modem. So the agent also leaves an address that has
 * never received an ack and whose subnet has no known peer, if it would prefer another address whose subnet has one.
 */
export class AddressWatch {
  readonly #memberlist: WatchedMemberlist;
  readonly #moves: AddressMoves;
  readonly #platform: WatchPlatform;
  readonly #logger: Logger;
  readonly #timer = new Timer(() => void this.#check());
  /** The interface entry for the advertised address. Keeps its last value if the address disappears. */
  #own: InterfaceAddress | undefined = undefined;
  /** All IP addresses that the interface had when the advertised address was last seen. */
  #knownHosts: ReadonlySet<string> = new Set();
  /** The interface of the address that was advertised at startup. */
  #firstInterface = "";
  /**
   * The known peers at the previous periodic scan, or none if one of them was in the advertised address's subnet. The
   * current list would not do: once the network is back, a peer may announce an equally useless address.
   */
  #distantPeers: readonly Address[] = [];
  /** The number of answered probes when the agent began to advertise its current address. */
  #acksBefore = 0;
  #lookedMs = -Infinity;
  /** How long the last two scans took. The shorter time is used, because a process pause can make a scan look slow. */
  #costsMs: readonly number[] = [];
  #isLost = false;
  #misses = 0;
  #isStopped = false;

  constructor(
    memberlist: WatchedMemberlist,
    moves: AddressMoves,
    platform: WatchPlatform,
    logger: Logger,
  ) {
    this.#memberlist = memberlist;
    this.#moves = moves;
    this.#platform = platform;
    this.#logger = logger;
  }

  /** Starts watching the advertised address. Does nothing if no interface lists the address, as with 127.0.0.2. */
  start(): void {
    this.#look();
    if (this.#own === undefined) return;
    this.#firstInterface = this.#own.interfaceName;
    this.#distantPeers = this.#findDistantPeers();
    this.#memberlist.watchAddress(() => this.#hasAddress());
    this.#platform.clock.arm(this.#timer, CHECK_MS);
  }

  stop(): void {
    this.#isStopped = true;
    this.#platform.clock.disarm(this.#timer);
  }

  #hasAddress(): boolean {
    const { clock } = this.#platform;
    if (this.#isStopped) return true;
    if (clock.nowMs() - this.#lookedMs >= Math.max(LOOK_GAP_MS, LOOK_GAP_PER_COST * this.#costMs)) {
      this.#look();
    }
    if (this.#isLost && this.#misses === 0) clock.arm(this.#timer, 0);
    return !this.#isLost;
  }

  async #check(): Promise<void> {
    const interfaces = this.#look();
    this.#misses = this.#isLost ? this.#misses + 1 : 0;
    const fresh = interfaces.filter(({ host, interfaceName }) =>
      interfaceName === this.#own!.interfaceName && !this.#knownHosts.has(host)
    );
    if (this.#misses >= MISSES || this.#isLost && fresh.length > 0) {
      await this.#move(this.#misses >= MISSES ? interfaces : fresh).catch((error) => this.#onStuck(error));
    } else if (!this.#isLost && !this.#hasWorked) await this.#moveToPeers(interfaces);
    this.#distantPeers = this.#findDistantPeers();
    const isUrgent = this.#isLost && this.#misses < MISSES;
    const pauseMs = Math.max(CHECK_MS, isUrgent ? 0 : CHECK_PER_COST * this.#costMs);
    if (!this.#isStopped) this.#platform.clock.arm(this.#timer, pauseMs);
  }

  /** Peers send their acks to the advertised address, so a single ack proves that the address is not useless. */
  get #hasWorked(): boolean {
    return this.#acks > this.#acksBefore;
  }

  get #acks(): number {
    return this.#memberlist.counters.roundTripMs.counts.reduce((sum, count) => sum + count);
  }

  get #costMs(): number {
    return Math.min(...this.#costsMs);
  }

  #look(): readonly InterfaceAddress[] {
    const startMs = this.#platform.clock.nowMs();
    const interfaces = attempt(() => this.#platform.interfaces());
    const own = interfaces?.find(({ host }) => isAt(host, this.#memberlist.local.ip));
    this.#lookedMs = this.#platform.clock.nowMs();
    this.#costsMs = [...this.#costsMs.slice(-1), this.#lookedMs - startMs];
    // Don't treat the address as lost just because the interfaces could not be read.
    this.#isLost = interfaces !== undefined && own === undefined;
    if (own !== undefined) {
      this.#own = own;
      const neighbours = interfaces!.filter(({ interfaceName }) => interfaceName === own.interfaceName);
      this.#knownHosts = new Set(neighbours.map(({ host }) => host));
    }
    return interfaces ?? [];
  }

  #findDistantPeers(): Address[] {
    if (this.#hasWorked) return [];
    const isNear = neighborTest(this.#own!);
    const distant: Address[] = [];
    for (const peer of this.#moves.peers?.() ?? []) {
      if (isNear(peer)) return [];
      distant.push(peer);
    }
    return distant;
  }

  /**
   * Switches to an address whose subnet has a known peer, if a restart would choose that address, or if it is the best
   * one on the interface that was chosen at startup. Any other subnet with a peer, such as a VPN's, may be out of reach
   * for the rest of the cluster.
   */
  async #moveToPeers(interfaces: readonly InterfaceAddress[]): Promise<void> {
    const own = this.#own!;
    const usable = interfaces.filter((entry) => mayReplace(entry, own));
    const withPeers = usable.filter((entry) => {
      // A subnet that includes the current address, like a floating IP's /24, is not another LAN.
      const isNear = neighborTest(entry);
      return entry.prefixLength >= LAN_PREFIX_MIN && !isContainerBridge(entry) &&
        !isNear(this.#memberlist.local.address) &&
        this.#distantPeers.some(isNear);
    });
    if (withPeers.length === 0) return;
    const { interfaceName } = await this.#platform.defaultRoute();
    const preferred = [interfaceName, this.#firstInterface].map((name) => choosePrivate(usable, name));
    const best = withPeers.find(({ host }) => preferred.includes(host));
    if (best === undefined || this.#isStopped) return;
    this.#advertise(best.host, `Known members are in the subnet of ${best.host}, but not of ${own.host}`);
  }

  /**
   * Replaces the lost address.
   * @throws {Error} if the switch fails. The message gives the reason.
   */
  async #move(interfaces: readonly InterfaceAddress[]): Promise<void> {
    const route = await this.#platform.defaultRoute();
    const defaultInterface = route.fault === undefined ? route.interfaceName : undefined;
    const own = this.#own!;
    const candidates = interfaces.filter((entry) =>
      mayReplace(entry, own) && [own.interfaceName, defaultInterface].includes(entry.interfaceName)
    );
    const host = await this.#moves.choose(candidates, defaultInterface);
    const ip = parseIp(host ?? "");
    if (this.#isStopped) return;
    if (ip === undefined || !candidates.some((entry) => isAt(entry.host, ip))) {
      throw new Error(`${own.label ?? own.interfaceName} has no other address that the configuration allows`);
    }
    this.#moves.listenAt?.(host!);
    this.#advertise(host!, `This host has lost the address ${this.#memberlist.local.address.host}`);
  }

  #advertise(host: string, reason: string): void {
    const old = this.#memberlist.local.address;
    const ip = parseIp(host)!;
    // HashiCorp's agents treat the 4-byte and 16-byte encodings of an IPv4 address as different addresses. Keep the
    // encoding that was chosen at startup. The next startup will choose it again, so switching now would make the
    // address appear to change after a restart.
    const address = Address.fromBytes(old.ip.length === 16 ? toV4Mapped(ip) : ip, old.port)!;
    this.#logger.log(LogLevel.warn, `agent: ${reason}: advertising ${address}`);
    this.#memberlist.moveTo(address);
    this.#acksBefore = this.#acks;
    this.#misses = 0;
    this.#look();
  }

  #onStuck(error: unknown): void {
    if (this.#misses !== MISSES || this.#isStopped) return;
    const text =
      `This host has lost the address ${this.#memberlist.local.address.host}, and other members cannot ` +
      `reach it: ${errorText(error)}. Check the network and the 'bind' option`;
    this.#logger.log(LogLevel.error, `agent: ${text}`);
  }
}

function mayReplace(other: InterfaceAddress, own: InterfaceAddress): boolean {
  return other.host.includes(":") === own.host.includes(":") && !mayFloat(other, own);
}

/** Returns a predicate that matches the other hosts in the subnet of an interface's address. */
function neighborTest({ host, prefixLength }: InterfaceAddress): (address: Address) => boolean {
  const ip = parseIp(host);
  if (ip === undefined) return () => false;
  return (address) => isInNetworks([{ ip, prefixLength }], address.ip) && !sameIp(address.ip, ip);
}

/**
 * True if `other` looks like a floating IP, which a tool such as keepalived can move between hosts. Either of these
 * signs is enough:
 *
 * - `other` has a label, such as `eth0:1`, that `own` doesn't have.
 * - `other` has a /32 or /128 prefix, and `own` doesn't.
 *
 * @param own the address that the member has been advertising.
 */
function mayFloat(other: InterfaceAddress, own: InterfaceAddress): boolean {
  const isSingle = ({ host, prefixLength }: InterfaceAddress) =>
    prefixLength === (host.includes(":") ? 128 : 32);
  return other.label !== undefined && other.label !== own.label || isSingle(other) && !isSingle(own);
}

function isAt(host: string, ip: Uint8Array): boolean {
  const parsed = parseIp(host);
  return parsed !== undefined && sameIp(parsed, ip);
}
