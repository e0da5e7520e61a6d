/**
 * Downloads a rollout's files before this host starts deploying. The host keeps the files until the rollout ends, so
 * that it can serve them to other hosts.
 */
import type { Clock } from "../../base/ports.ts";
import type { Of } from "../../base/schema.ts";
import { Timer } from "../../base/timer_heap.ts";
import { type FileSet, isValidSet } from "../../transfer/file_set.ts";
import type { Claim, Progress } from "../../transfer/file_sets.ts";
import { type OFFER, OFFER_MS } from "./calls.ts";
import { type FileClaims, NOT_BEGUN } from "./file_claims.ts";

const OFFERS_MAX = 16;

interface Offer {
  readonly claim: Claim;
  readonly timer: Timer;
  /** True if the offer lasts until its timer expires, even if the rollout ends first. */
  isLasting?: true;
}

export class Offers {
  readonly #clock: Clock;
  readonly #claims: FileClaims;
  readonly #copiesFor: (name: string) => number;
  /** Keyed by rollout ID. */
  readonly #open = new Map<number, Offer>();

  /** @param copiesFor counts the handlers for this name that have `files`. */
  constructor(clock: Clock, claims: FileClaims, copiesFor: (name: string) => number) {
    this.#clock = clock;
    this.#claims = claims;
    this.#copiesFor = copiesFor;
  }

  /** Accepts, renews or ends a rollout's offer. @returns the transfer's progress. */
  answer({ id, name, from, set }: Of<typeof OFFER.request>): Progress {
    const copies = this.#copiesFor(name);
    if (set === undefined || !isValidSet(set) || copies === 0) {
      if (!this.#open.get(id)?.isLasting) this.#end(id);
      return { ...NOT_BEGUN, failure: "it does not accept files" };
    }
    if (this.#open.get(id)?.claim.set.digest !== set.digest) this.#end(id);
    if (!this.#open.has(id) && this.#open.size >= OFFERS_MAX) {
      return { ...NOT_BEGUN, failure: `it is already fetching ${OFFERS_MAX} other file sets` };
    }
    const offer = this.#open.get(id) ??
      { claim: this.#claims.claim(set, from, { copies }), timer: new Timer(() => this.#end(id)) };
    this.#open.set(id, offer);
    this.#clock.arm(offer.timer, OFFER_MS);
    return offer.claim.progress;
  }

  /**
   * Keeps this set's offers open until {@linkcode OFFER_MS} after their last renewal, even if their rollouts end. If a
   * rollout is retained, the retained value arrives within that time and keeps the set on disk from then on.
   */
  keepUntilExpiry({ id }: FileSet): void {
    for (const offer of this.#open.values()) if (offer.claim.set.id === id) offer.isLasting = true;
  }

  close(): void {
    for (const { timer } of this.#open.values()) this.#clock.disarm(timer);
  }

  #end(id: number): void {
    const offer = this.#open.get(id);
    if (offer === undefined) return;
    this.#open.delete(id);
    this.#clock.disarm(offer.timer);
    offer.claim.release();
  }
}
