/**
 * Moves a member to a new address when its host loses the advertised one, as can happen with DHCP. See
 * interfaces.md 2.5.
 */
import { Address, parseIp, sameIp, toV4Mapped } from "../base/address.ts";
import { attempt } from "../base/attempt.ts";
import { errorText } from "../base/error_text.ts";
import { type Logger, LogLevel } from "../base/ports.ts";
import { Timer } from "../base/timer_heap.ts";
import type { Memberlist } from "../memberlist/memberlist.ts";
import type { InterfaceAddress, Platform } from "../platform/platform.ts";

/** Minimum interval between periodic scans of the network interfaces. */
const CHECK_MS = 5_000;
/**
 * When a peer suspects that this member has failed, the network interfaces get an extra scan. Peers can send any number
 * of `suspect` messages, so the extra scans are kept at least this far apart.
 */
const LOOK_GAP_MS = 1_000;
/**
 * Scanning the interfaces takes 100 ms on a host with thousands of addresses, such as a Kubernetes node. The time
 * between scans is therefore at least the scan's duration multiplied by one of these factors. As a result, periodic
 * scans use at most 0.25% of the time, and extra scans at most 5%.
 */
const CHECK_PER_COST = 400;
const LOOK_GAP_PER_COST = 20;
/**
 * The member switches to a new address once this many consecutive scans (10 s in total) have failed to find the old
 * one. The delay gives DHCP time to restore the old address. There is no delay if the interface already has a new
 * address.
 */
const MISSES = 3;

/** Callbacks that choose and bind a member's new address. */
export interface AddressMoves {
  /** Returns the IP address to advertise. The result is ignored unless it is one of `candidates`. May throw. */
  choose(
    candidates: InterfaceAddress[],
    defaultInterface: string | undefined,
  ): string | undefined | Promise<string>;
  /** Rebinds the sockets to the new address. May throw. Omit this method if the sockets listen on all addresses. */
  listenAt?(host: string): void;
}

type WatchPlatform = Pick<Platform, "clock" | "interfaces"> & Partial<Pick<Platform, "defaultRoute">>;

/**
 * Watches the advertised address and replaces it if it disappears.
 *
 * The replacement must be in the same address family, and on either the same interface or the default route's
 * interface. Otherwise, an unplugged host would switch to its container bridge's address and never switch back.
 * Addresses that look like floating IPs are excluded, because another host can take them over at any time.
 */
export class AddressWatch {
  readonly #memberlist: Pick<Memberlist, "local" | "moveTo" | "watchAddress">;
  readonly #moves: AddressMoves;
  readonly #platform: WatchPlatform;
  readonly #logger: Logger;
  readonly #timer = new Timer(() => void this.#check());
  /** The advertised address, from the last scan that found it. */
  #own: InterfaceAddress | undefined = undefined;
  /** All addresses that the interface had when the advertised address was last seen on it. */
  #knownHosts: ReadonlySet<string> = new Set();
  #lookedMs = -Infinity;
  /** Durations of the last two scans. Only the shorter one counts, because a process pause can inflate a duration. */
  #costsMs: readonly number[] = [];
  #isLost = false;
  #misses = 0;
  #isStopped = false;

  constructor(
    memberlist: Pick<Memberlist, "local" | "moveTo" | "watchAddress">,
    moves: AddressMoves,
    platform: WatchPlatform,
    logger: Logger,
  ) {
    this.#memberlist = memberlist;
    this.#moves = moves;
    this.#platform = platform;
    this.#logger = logger;
  }

  /** Starts watching, unless the address is not listed on any interface (127.0.0.2, for example). */
  start(): void {
    this.#look();
    if (this.#own === undefined) return;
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
    }
    const isUrgent = this.#isLost && this.#misses < MISSES;
    const pauseMs = Math.max(CHECK_MS, isUrgent ? 0 : CHECK_PER_COST * this.#costMs);
    if (!this.#isStopped) this.#platform.clock.arm(this.#timer, pauseMs);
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

  /** @throws {Error} if the member cannot move. The message gives the reason. */
  async #move(interfaces: readonly InterfaceAddress[]): Promise<void> {
    const old = this.#memberlist.local.address;
    const route = await this.#platform.defaultRoute?.();
    const defaultInterface = route?.fault === undefined ? route?.interfaceName : undefined;
    const own = this.#own!;
    const candidates = interfaces.filter((entry) =>
      entry.host.includes(":") === old.isIpv6 && !mayFloat(entry, own) &&
      [own.interfaceName, defaultInterface].includes(entry.interfaceName)
    );
    const host = await this.#moves.choose(candidates, defaultInterface);
    const ip = parseIp(host ?? "");
    if (this.#isStopped) return;
    if (ip === undefined || !candidates.some((entry) => isAt(entry.host, ip))) {
      throw new Error(`${own.label ?? own.interfaceName} has no other address that the configuration allows`);
    }
    this.#moves.listenAt?.(host!);
    // An IPv4 address can be encoded in 4 or 16 bytes, and HashiCorp's agents treat the two forms as different
    // addresses. Keep the old address's form, which this member would also use after a restart.
    const address = Address.fromBytes(old.ip.length === 16 ? toV4Mapped(ip) : ip, old.port)!;
    this.#logger.log(
      LogLevel.warn,
      `agent: This host has lost the address ${old.host}: advertising ${address}`,
    );
    this.#memberlist.moveTo(address);
    this.#misses = 0;
    this.#look();
  }

  #onStuck(error: unknown): void {
    if (this.#misses !== MISSES || this.#isStopped) return;
    const text =
      `This host has lost the address ${this.#memberlist.local.address.host}, and other members cannot ` +
      `reach it: ${errorText(error)}. Check the network, and the option 'bind'`;
    this.#logger.log(LogLevel.error, `agent: ${text}`);
  }
}

/**
 * Guesses whether `other` is a floating IP (one that can move between hosts). Tools such as keepalived give a floating
 * IP a label like `eth0:1`, or a /32 or /128 prefix. A label or prefix doesn't count if the member's old address,
 * `own`, had the same one.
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
