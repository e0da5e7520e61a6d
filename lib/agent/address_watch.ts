/** Moves a member to another address when its host has lost the advertised one, as with DHCP. See interfaces.md 2.5. */
import { Address, parseIp, sameIp, toV4Mapped } from "../base/address.ts";
import { attempt } from "../base/attempt.ts";
import { errorText } from "../base/error_text.ts";
import { type Logger, LogLevel } from "../base/ports.ts";
import { Timer } from "../base/timer_heap.ts";
import type { Memberlist } from "../memberlist/memberlist.ts";
import type { InterfaceAddress, Platform } from "../platform/platform.ts";

/** The shortest time between two regular looks at the interfaces. */
const CHECK_MS = 5_000;
/** A suspicion causes a further look, at most this often, because other hosts can send any number of them. */
const LOOK_GAP_MS = 1_000;
/**
 * With thousands of addresses, as on a Kubernetes node, a look takes 100 ms. So each of the two times above is at least
 * a multiple of that cost: regular looks take at most 0.25 % of the time, and looks after suspicions 5 %.
 */
const CHECK_PER_COST = 400;
const LOOK_GAP_PER_COST = 20;
/**
 * Unless its interface has a new address, the old one must be missing at this number of looks in a row, which is 10 s. A
 * new lease can bring it back.
 */
const MISSES = 3;

/** How a member finds its next address. */
export interface AddressMoves {
  /** Returns the IP address to advertise. It counts only if it is one of `candidates`. Can throw. */
  choose(
    candidates: InterfaceAddress[],
    defaultInterface: string | undefined,
  ): string | undefined | Promise<string>;
  /** Binds the sockets to the new address. Undefined if they listen on all addresses. Can throw. */
  listenAt?(host: string): void;
}

type WatchPlatform = Pick<Platform, "clock" | "interfaces"> & Partial<Pick<Platform, "defaultRoute">>;

/**
 * The new address has the family of the old one, and is on the same interface, or on that of the default route. Otherwise a
 * host without its cable would move to the bridge of its containers, and stay there for ever. It must not look like a
 * floating address, which another host can take over at any time.
 */
export class AddressWatch {
  readonly #memberlist: Pick<Memberlist, "local" | "moveTo" | "watchAddress">;
  readonly #moves: AddressMoves;
  readonly #platform: WatchPlatform;
  readonly #logger: Logger;
  readonly #timer = new Timer(() => void this.#check());
  /** The advertised address, as it was last seen. */
  #own: InterfaceAddress | undefined = undefined;
  /** The addresses that its interface had then. */
  #knownHosts: ReadonlySet<string> = new Set();
  #lookedMs = -Infinity;
  /** The durations of the last two looks. The shorter one counts, because the process may have been paused in one. */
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

  /** Does nothing if no interface lists the address. A socket can have such an address, for example 127.0.0.2. */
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
    // If the interfaces cannot be read, nothing is known about the address.
    this.#isLost = interfaces !== undefined && own === undefined;
    if (own !== undefined) {
      this.#own = own;
      const neighbours = interfaces!.filter(({ interfaceName }) => interfaceName === own.interfaceName);
      this.#knownHosts = new Set(neighbours.map(({ host }) => host));
    }
    return interfaces ?? [];
  }

  /** @throws {Error} that says why the member cannot move. */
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
    // HashiCorp's agents compare addresses byte by byte, so the form is the one of the next start.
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

/** Tools such as keepalived give a floating address a label, or a network of its own. The lost address sets the norm. */
function mayFloat(other: InterfaceAddress, own: InterfaceAddress): boolean {
  const isSingle = ({ host, prefixLength }: InterfaceAddress) =>
    prefixLength === (host.includes(":") ? 128 : 32);
  return other.label !== undefined && other.label !== own.label || isSingle(other) && !isSingle(own);
}

function isAt(host: string, ip: Uint8Array): boolean {
  const parsed = parseIp(host);
  return parsed !== undefined && sameIp(parsed, ip);
}
