/**
 * Chooses which piece of a file to send when a peer asks for several. The piece that has been sent least often wins.
 * This way, the original source sends every piece once before sending any piece twice.
 */
import type { Random } from "../base/ports.ts";

/** The origin waits this long before resending a piece, to give the first receiver time to pass it on. */
const REPEAT_MS = 2_000;

interface SentPiece {
  readonly count: number;
  readonly lastAtMs: number;
}

export class PiecePicker {
  readonly #random: Random;
  /** Keyed by piece index. */
  readonly #sent = new Map<number, SentPiece>();

  constructor(random: Random) {
    this.#random = random;
  }

  /**
   * Picks a piece and counts it as sent.
   * @param candidates the pieces that the requester wants and this member has.
   * @param skipsRecent true if the requester should get recently sent pieces from the members that received them.
   * @returns undefined if no piece is eligible.
   */
  pick(candidates: readonly number[], skipsRecent: boolean, nowMs: number): number | undefined {
    const countOf = (index: number) => this.#sent.get(index)?.count ?? 0;
    const isRecent = (index: number) => nowMs - (this.#sent.get(index)?.lastAtMs ?? -Infinity) < REPEAT_MS;
    const allowed = skipsRecent ? candidates.filter((index) => !isRecent(index)) : candidates;
    if (allowed.length === 0) return undefined;
    const least = Math.min(...allowed.map(countOf));
    const rarest = allowed.filter((index) => countOf(index) === least);
    const index = rarest[this.#random.below(rarest.length)]!;
    this.#sent.set(index, { count: least + 1, lastAtMs: nowMs });
    return index;
  }
}
