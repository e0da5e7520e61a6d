/** Decides which of the addresses that answer an mDNS query the agent joins. See joining.md. */
import { TransportError } from "../../base/errors.ts";
import { setNewest } from "../../base/newest_entries.ts";

/** The maximum number of remembered addresses. All three limits are necessary because answers can be forged. */
const ADDRESSES_MAX = 4_096;
/** The maximum number of addresses per poll that are tried for the first time. */
const FIRST_TRIES_MAX = 256;
/** The maximum number of addresses per poll that are tried again. Even if all time out, the join takes less than a poll. */
const RETRIES_MAX = 32;
/** The longest backoff, in polls. */
const PAUSE_POLLS_MAX = 64;

interface Entry {
  /** The last poll that the address answered. */
  answeredPoll: number;
  /** The first poll in which the address may be tried again. Infinity during a join. */
  duePoll: number;
  /** The current backoff, in polls. */
  pausePolls: number;
}

/** Tracks the addresses (`ip:port`) that have answered, and backs off wherever a join is pointless. */
export class MdnsAddresses {
  /** The address that answered most recently comes last. */
  readonly #entries = new Map<string, Entry>();
  #poll = 0;
  #firstTries = 0;

  beginPoll(): void {
    this.#poll++;
    this.#firstTries = 0;
  }

  /**
   * @param isListed true if the address is in the member list.
   * @returns true if the address is new, and must be joined. Report the result with {@linkcode onTried}.
   */
  onAnswer(address: string, isListed: boolean): boolean {
    const known = this.#entries.get(address);
    const isFirstTry = known === undefined && !isListed;
    // An address over the limit is not recorded, so it is still new in the next poll.
    if (isFirstTry && ++this.#firstTries > FIRST_TRIES_MAX) return false;
    const answeredPoll = this.#poll;
    const entry = isListed
      ? { duePoll: answeredPoll + 1, pausePolls: 1 }
      : known ?? { duePoll: Infinity, pausePolls: 1 };
    setNewest(this.#entries, address, { ...entry, answeredPoll }, ADDRESSES_MAX);
    return isFirstTry;
  }

  /**
   * Chooses among the addresses that answered this poll. The address that has waited longest comes first.
   * @param listed the addresses in the member list.
   * @returns the addresses to join again. Report each result with {@linkcode onTried}.
   */
  takeRetries(listed: ReadonlySet<string>): string[] {
    const due = [...this.#entries].filter(([address, { answeredPoll, duePoll }]) =>
      answeredPoll === this.#poll && duePoll <= this.#poll && !listed.has(address)
    );
    const chosen = due.sort(([, a], [, b]) => a.duePoll - b.duePoll).slice(0, RETRIES_MAX);
    for (const [, entry] of chosen) entry.duePoll = Infinity;
    return chosen.map(([address]) => address);
  }

  /**
   * Schedules the next try. An unreachable address is due in the next poll, because a firewall can open at any time. If
   * an agent there replied, but the address is still not in the member list, the backoff doubles: that agent either
   * rejects this one, or is a member that advertises another address.
   * @param failure undefined if the join succeeded.
   */
  onTried(address: string, failure: Error | undefined, isListed: boolean): void {
    const entry = this.#entries.get(address);
    if (entry === undefined) return;
    const isUnreachable = failure instanceof TransportError && failure.kind !== "closed";
    entry.pausePolls = isListed || isUnreachable ? 1 : Math.min(2 * entry.pausePolls, PAUSE_POLLS_MAX);
    entry.duePoll = this.#poll + entry.pausePolls;
  }
}
