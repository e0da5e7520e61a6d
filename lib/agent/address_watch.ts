/** Moves a member to another address when its host has lost the advertised one, as with DHCP. See interfaces.md 2.5. */
import { Address, parseIp, sameIp, toV4Mapped } from "../base/address.ts";
import { attempt } from "../base/attempt.ts";
import { errorText } from "../base/error_text.ts";
import { type Logger, LogLevel } from "../base/ports.ts";
import { Timer } from "../base/timer_heap.ts";
import type { Memberlist } from "../memberlist/memberlist.ts";
import type { InterfaceAddress, Platform } from "../platform/platform.ts";

/** The time between two looks at the interfaces. A look takes milliseconds on a host with hundreds of containers. */
const CHECK_MS = 5_000;
/** A suspicion causes a further look, at most this often, because other hosts can send any number of them. */
const LOOK_GAP_MS = 1_000;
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
 * host without its cable would move to the bridge of its containers, and stay there for ever.
 */
export class AddressWatch {
  readonly #memberlist: Pick<Memberlist, "local" | "moveTo" | "watchAddress">;
  readonly #moves: AddressMoves;
  readonly #platform: WatchPlatform;
  readonly #logger: Logger;
  readonly #timer = new Timer(() => void this.#check());
  /** Where the address was last seen. */
  #interfaceName: string | undefined = undefined;
  /** The addresses that the host had then. */
  #knownHosts: readonly string[] = [];
  #lookedMs = -Infinity;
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
    if (this.#interfaceName === undefined) return;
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
    if (clock.nowMs() - this.#lookedMs >= LOOK_GAP_MS) this.#look();
    if (this.#isLost && this.#misses === 0) clock.arm(this.#timer, 0);
    return !this.#isLost;
  }

  async #check(): Promise<void> {
    const interfaces = this.#look();
    this.#misses = this.#isLost ? this.#misses + 1 : 0;
    const fresh = interfaces.filter(({ host, interfaceName }) =>
      interfaceName === this.#interfaceName && !this.#knownHosts.includes(host)
    );
    if (this.#misses >= MISSES || this.#isLost && fresh.length > 0) {
      await this.#move(this.#misses >= MISSES ? interfaces : fresh).catch((error) => this.#onStuck(error));
    }
    if (!this.#isStopped) this.#platform.clock.arm(this.#timer, CHECK_MS);
  }

  #look(): readonly InterfaceAddress[] {
    const interfaces = attempt(() => this.#platform.interfaces());
    const own = interfaces?.find(({ host }) => isAt(host, this.#memberlist.local.ip));
    this.#lookedMs = this.#platform.clock.nowMs();
    // If the interfaces cannot be read, nothing is known about the address.
    this.#isLost = interfaces !== undefined && own === undefined;
    if (own !== undefined) {
      this.#interfaceName = own.interfaceName;
      this.#knownHosts = interfaces!.map(({ host }) => host);
    }
    return interfaces ?? [];
  }

  /** @throws {Error} that says why the member cannot move. */
  async #move(interfaces: readonly InterfaceAddress[]): Promise<void> {
    const old = this.#memberlist.local.address;
    const route = await this.#platform.defaultRoute?.();
    const defaultInterface = route?.fault === undefined ? route?.interfaceName : undefined;
    const candidates = interfaces.filter(({ host, interfaceName }) =>
      host.includes(":") === old.isIpv6 && [this.#interfaceName, defaultInterface].includes(interfaceName)
    );
    const host = await this.#moves.choose(candidates, defaultInterface);
    const ip = parseIp(host ?? "");
    if (this.#isStopped) return;
    if (ip === undefined || !candidates.some((entry) => isAt(entry.host, ip))) {
      throw new Error(`${this.#interfaceName} has no other address that the configuration allows`);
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

function isAt(host: string, ip: Uint8Array): boolean {
  const parsed = parseIp(host);
  return parsed !== undefined && sameIp(parsed, ip);
}
