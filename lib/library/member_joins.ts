/** Joins a member in the user's program to its cluster: at the start, and whenever it is alone. */
import { DEFAULT_PORT } from "../agent/config/address_choice.ts";
import { type Contact, contact } from "../agent/contact.ts";
import { IsolationWatch } from "../agent/isolation_watch.ts";
import { joinFaultText } from "../agent/join_fault.ts";
import { waitAtMost } from "../agent/timing.ts";
import { JoinError, type JoinFailure, TransportError, WireError } from "../base/errors.ts";
import { LogLimiter } from "../base/log_limiter.ts";
import { type Logger, LogLevel } from "../base/ports.ts";
import { shuffle } from "../base/sampling.ts";
import type { JoinResult } from "../memberlist/push_pull/joiner.ts";
import type { Serf } from "../serf/serf.ts";
import type { LibraryPlatform } from "./library_platform.ts";

/** The maximum time that the start waits for the first join. A host that does not answer would take longer. */
const FIRST_JOIN_MS = 3_000;
/** The maximum pause between two attempts to join while no other member is known. */
const PAUSE_MS_MAX = 30_000;
/** The number of members from the snapshot that each further attempt tries. */
const REMEMBERED_MAX = 3;
/**
 * The number of attempts in a row after which a closed connection counts as a rejection, about 8 s. A proxy also closes
 * connections while the member behind it starts.
 */
const CLOSED_ATTEMPTS = 5;
/** The maximum average rate of log lines about rejected joins. */
const REJECTIONS_PER_SECOND = 1 / 600;

export class MemberJoins {
  /** Why addresses of the last attempt have failed; undefined if none has. */
  fault: string | undefined = undefined;
  readonly #serf: Serf;
  readonly #addresses: readonly string[];
  readonly #platform: LibraryPlatform;
  readonly #logger: Logger;
  readonly #rejectionLog: LogLimiter;
  readonly #watch: IsolationWatch;
  #closedInRow = 0;

  /** @param addresses the option `join`. */
  constructor(serf: Serf, addresses: readonly string[], platform: LibraryPlatform, logger: Logger) {
    this.#serf = serf;
    this.#addresses = addresses;
    this.#platform = platform;
    this.#logger = logger;
    this.#rejectionLog = new LogLimiter(platform.clock, logger, 1, REJECTIONS_PER_SECOND);
    const calls = {
      isAlone: () => this.#isAlone(),
      // After the member has met others, the addresses from its earlier run are outdated.
      join: (isReturn: boolean) =>
        this.#attempt([...addresses, ...isReturn ? [] : this.#someRemembered()], isReturn),
    };
    this.#watch = new IsolationWatch(calls, PAUSE_MS_MAX, platform.clock, logger);
  }

  /**
   * Resolves after the first attempt to join, or after {@linkcode FIRST_JOIN_MS}. Never rejects. Before a join, the member
   * has outdated Lamport times, so that the others can drop its messages.
   * @param rejoined resolves after Serf's own attempts with the members in the snapshot.
   */
  async start(rejoined: Promise<void>): Promise<void> {
    if (this.#addresses.length === 0 && this.#serf.remembered.length === 0) return;
    this.fault = "no answer yet";
    const attempt = this.#attempt(this.#addresses, false).catch((error) => {
      if (!this.#isAlone()) return;
      this.#logger.log(LogLevel.warn, `library: The join failed, trying again: ${joinFaultText(error)}`);
    });
    void attempt.then(() => this.#watch.start());
    const joined = attempt.then(() => this.#isAlone() ? rejoined : undefined);
    await waitAtMost(this.#platform.clock, joined, FIRST_JOIN_MS);
  }

  /** Makes no more attempts. */
  stop(): void {
    this.#watch.stop();
  }

  /** Tries other addresses, once. @throws {Error} of one line, if the join fails at all of them. */
  async join(addresses: readonly string[]): Promise<void> {
    try {
      await this.#contact(addresses, false);
    } catch (error) {
      throw new Error(joinFaultText(error), { cause: error });
    }
  }

  #isAlone(): boolean {
    return this.#serf.state === "alive" && this.#serf.memberlist.aliveCount <= 1;
  }

  #someRemembered(): Contact[] {
    const remembered = [...this.#serf.remembered];
    shuffle(remembered, this.#platform.random);
    return remembered.slice(0, REMEMBERED_MAX);
  }

  async #attempt(addresses: readonly Contact[], isReturn: boolean): Promise<JoinResult> {
    try {
      const result = await this.#contact(addresses, isReturn);
      this.#reportRejections(result.failures);
      return result;
    } catch (error) {
      if (error instanceof JoinError) this.#reportRejections(error.failures);
      throw error;
    }
  }

  /** @param isReturn true if the member also needs the messages that were sent before. */
  #contact(addresses: readonly Contact[], isReturn: boolean): Promise<JoinResult> {
    const options = { defaultPort: DEFAULT_PORT, family: undefined };
    return contact(this.#serf, addresses, !isReturn, options, this.#platform, this.#logger);
  }

  /** Logs an error if an address answers, but rejects the join. An address that does not answer yet is no error. */
  #reportRejections(failures: readonly JoinFailure[]): void {
    this.fault = failures.length === 0 ? undefined : joinFaultText(new JoinError(failures));
    const unusable = failures.filter(({ cause }) => cause instanceof WireError);
    const closed = failures.filter(({ cause }) => cause instanceof TransportError && cause.kind === "closed");
    this.#closedInRow = closed.length > 0 && this.#isAlone() ? this.#closedInRow + 1 : 0;
    if (unusable.length > 0) this.#logRejection(unusable, '. Check the address and "encryptKey"');
    else if (this.#closedInRow >= CLOSED_ATTEMPTS) this.#logRejection(closed, "");
  }

  #logRejection(failures: readonly JoinFailure[], advice: string): void {
    if (!this.#isAlone()) return;
    const text = `library: This member is alone: ${joinFaultText(new JoinError(failures))}${advice}`;
    this.#rejectionLog.log(LogLevel.error, text);
  }
}
