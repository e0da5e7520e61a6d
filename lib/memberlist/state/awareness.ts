/** Tracks the local node's health score, which lengthens probe deadlines when the node itself may be unhealthy. */
import { assert } from "../../base/assert.ts";

/**
 * The local node's health score, from 0 (healthy) to `maxMultiplier - 1`. A higher score gives probed members more time
 * to answer. The score falls when a probe succeeds, and rises when:
 * - a probe timer fires late;
 * - this node has to refute a claim about itself;
 * - a probe fails and some of the expected nacks do not arrive.
 *
 * See Lifeguard IV-A and protocol.md C.10.
 */
export class Awareness {
  readonly #scoreMax: number;
  readonly #onChanged: (score: number) => void;
  #score = 0;

  /**
   * @param maxMultiplier at least 1. The score is always below this value.
   * @param onChanged called with each new score.
   */
  constructor(maxMultiplier: number, onChanged: (score: number) => void = () => {}) {
    assert(maxMultiplier >= 1, "the awareness multiplier is at least 1");
    this.#scoreMax = maxMultiplier - 1;
    this.#onChanged = onChanged;
  }

  get score(): number {
    return this.#score;
  }

  /** Adds `delta` to the score, clamping the result to the valid range. */
  apply(delta: number): void {
    const before = this.#score;
    this.#score = Math.min(this.#scoreMax, Math.max(0, before + delta));
    if (this.#score !== before) this.#onChanged(this.#score);
  }

  /** Multiplies a timeout by `score + 1`. */
  scaleMs(timeoutMs: number): number {
    return timeoutMs * (this.#score + 1);
  }
}
