/** Connects a `Member` to its cluster at startup, and reconnects when needed. Uses the agent's retry logic. */
import { AddressWatch } from "../agent/address_watch.ts";
import { choosePrivate, DEFAULT_PORT, isWildcard } from "../agent/config/address_choice.ts";
import { type AddressChoice, type Contact, contact } from "../agent/contact.ts";
import { type JoiningMember, JoinLoop, type JoinPlan } from "../agent/join/join_loop.ts";
import { knownPeers } from "../agent/join/known_peers.ts";
import { joinFaultText } from "../agent/join_fault.ts";
import { waitAtMost } from "../support/timing.ts";
import type { Address } from "../base/address.ts";
import { JoinError, type JoinFailure, TransportError, WireError } from "../base/errors.ts";
import { LogLimiter } from "../base/log_limiter.ts";
import { type Logger, LogLevel } from "../base/ports.ts";
import type { JoinResult } from "../memberlist/push_pull/joiner.ts";
import type { Serf } from "../serf/serf.ts";
import { withGuessedRoute } from "./guessed_route.ts";
import type { LibraryPlatform } from "./library_platform.ts";
import type { MemberOptions } from "./member_options.ts";

/** How long startup waits for the first join. Without this limit, an unresponsive host would hold up startup. */
const FIRST_JOIN_MS = 3_000;
/** The maximum delay between join attempts while no other member is known. */
const PAUSE_MS_MAX = 30_000;
/**
 * The number of times in a row that a peer must close the connection before the join counts as rejected. These attempts
 * take about 8 s. One attempt is not enough, because a proxy also closes connections while its backend starts.
 */
const CLOSED_ATTEMPTS = 5;
/** The maximum average rate of log lines about rejected joins. */
const REJECTIONS_PER_SECOND = 1 / 600;

export interface JoinOptions {
  /** The value of the `join` option. */
  readonly addresses: readonly string[];
  readonly keepJoining: boolean;
  /** True if `bind` or `advertise` specifies the member's address. */
  readonly isAddressChosen: boolean;
}

/**
 * Derives the join settings from the member's options.
 * @param bound the address that the member listens on.
 */
export function joinOptions(
  addresses: readonly string[],
  options: MemberOptions,
  bound: Address,
): JoinOptions {
  const { keepJoining = true, advertise = "" } = options;
  return { addresses, keepJoining, isAddressChosen: advertise !== "" || !isWildcard(bound.host) };
}

export class MemberJoins {
  /** Describes the failures in the last join attempt. Undefined if there were none. */
  fault: string | undefined = undefined;
  readonly #serf: Serf;
  readonly #hasAddresses: boolean;
  readonly #platform: LibraryPlatform;
  readonly #logger: Logger;
  readonly #rejectionLog: LogLimiter;
  readonly #loop: JoinLoop;
  /** Watches for changes to the host's IP address. Undefined if the application specified the address. */
  readonly #addressWatch: AddressWatch | undefined;
  #closedInRow = 0;

  constructor(serf: Serf, options: JoinOptions, platform: LibraryPlatform, logger: Logger) {
    const { addresses, keepJoining, isAddressChosen } = options;
    this.#serf = serf;
    this.#hasAddresses = addresses.length > 0;
    this.#platform = platform;
    this.#logger = logger;
    this.#rejectionLog = new LogLimiter(platform.clock, logger, 1, REJECTIONS_PER_SECOND);
    const member: JoiningMember = {
      serf,
      contact: (contacts, replay, choice) => this.#contact(contacts, replay, choice),
      howToJoin: (address) => `call join("${address}")`,
      onAttempt: (_listed, _withFallbacks, all) =>
        void all.then(({ failures }) => this.#reportRejections(failures)),
    };
    const snapshotSearch = keepJoining ? "full" : "untilPeer";
    const plan: JoinPlan = {
      addresses,
      snapshotSearch,
      pauseMaxMs: PAUSE_MS_MAX,
      replay: false,
      keepJoining,
    };
    this.#loop = new JoinLoop(member, plan, platform.clock, logger);
    if (isAddressChosen) return;
    const moves = { choose: choosePrivate, peers: () => knownPeers(serf, addresses) };
    const host = { clock: platform.clock, ...withGuessedRoute(platform) };
    this.#addressWatch = new AddressWatch(serf.memberlist, moves, host, logger);
  }

  /**
   * Starts joining the cluster. Resolves after the first attempt, or after {@linkcode FIRST_JOIN_MS}. Never rejects.
   *
   * Await this method before sending messages. Until the member joins, its Lamport clocks are behind, so peers might
   * drop its messages as too old.
   * @param rejoined resolves once Serf has finished contacting the peers listed in the snapshot.
   */
  async start(rejoined: Promise<void>): Promise<void> {
    this.#addressWatch?.start();
    if (!this.#hasAddresses && this.#serf.missing === undefined) return;
    this.fault = "no answer yet";
    const joined = this.#loop.start().then(({ contacted, failures }) => {
      if (!this.#loop.isAlone) return;
      if (contacted === 0 && failures.length > 0) {
        const reason = joinFaultText(new JoinError(failures));
        this.#logger.log(LogLevel.warn, `library: The join failed, trying again: ${reason}`);
      }
      return rejoined;
    });
    await waitAtMost(this.#platform.clock, joined, FIRST_JOIN_MS);
  }

  /** Stops trying to join. */
  stop(): void {
    this.#loop.stop();
    this.#addressWatch?.stop();
  }

  /**
   * Makes one attempt to join through the given addresses.
   * @throws {Error} with a one-line message if every address fails.
   */
  async join(addresses: readonly string[]): Promise<void> {
    try {
      await this.#contact(addresses, false);
    } catch (error) {
      throw new Error(joinFaultText(error), { cause: error });
    }
  }

  /**
   * Tries to join the cluster through the given addresses.
   * @param replay true if the member should also receive messages sent before it joined.
   */
  #contact(addresses: readonly Contact[], replay: boolean, choice?: AddressChoice): Promise<JoinResult> {
    const options = { defaultPort: DEFAULT_PORT, family: undefined, choice };
    return contact(this.#serf, addresses, !replay, options, this.#platform, this.#logger);
  }

  /** Logs an error if a peer rejects the join. Unreachable peers are not logged, because they may still be starting. */
  #reportRejections(failures: readonly JoinFailure[]): void {
    this.fault = failures.length === 0 ? undefined : joinFaultText(new JoinError(failures));
    const unusable = failures.filter(({ cause }) => cause instanceof WireError);
    const closed = failures.filter(({ cause }) => cause instanceof TransportError && cause.kind === "closed");
    this.#closedInRow = closed.length > 0 && this.#loop.isAlone ? this.#closedInRow + 1 : 0;
    if (unusable.length > 0) this.#logRejection(unusable, '. Check the address and "encryptKey"');
    else if (this.#closedInRow >= CLOSED_ATTEMPTS) this.#logRejection(closed, "");
  }

  #logRejection(failures: readonly JoinFailure[], advice: string): void {
    if (!this.#loop.isAlone) return;
    const text = `library: This member is alone: ${joinFaultText(new JoinError(failures))}${advice}`;
    this.#rejectionLog.log(LogLevel.error, text);
  }
}
