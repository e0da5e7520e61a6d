/** The joins, force-leaves and changes of tags that have no result yet. */

/** A shutdown gives these calls an error, because the parts below Serf report no results after they have stopped. */
export class PendingCalls {
  readonly #calls = new Set<() => void>();

  /**
   * Registers a call that waits for a result.
   * @param giveUp called at a shutdown, because there will be no result.
   * @returns a function to call before the result is delivered. If it returns false, `giveUp` was called, and the
   *   result must not be delivered.
   */
  begin(giveUp: () => void): () => boolean {
    this.#calls.add(giveUp);
    return () => this.#calls.delete(giveUp);
  }

  /** Ends all calls that still wait for a result. */
  stop(): void {
    const calls = [...this.#calls];
    this.#calls.clear();
    for (const giveUp of calls) giveUp();
  }
}
