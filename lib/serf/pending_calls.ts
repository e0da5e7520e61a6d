/** The joins, leaves, force-leaves and changes of tags that have no result yet. */

/** A shutdown gives these calls an error, because the parts below Serf report no results after they have stopped. */
export class PendingCalls {
  readonly #calls = new Set<() => void>();

  /** @returns a callback that passes the result to `done`, unless a shutdown has passed `atShutdown()` before. */
  guard<Result>(done: (result: Result) => void, atShutdown: () => NoInfer<Result>): (result: Result) => void {
    const giveUp = () => done(atShutdown());
    this.#calls.add(giveUp);
    return (result) => {
      if (this.#calls.delete(giveUp)) done(result);
    };
  }

  /** Ends all calls that still wait for a result. */
  stop(): void {
    const calls = [...this.#calls];
    this.#calls.clear();
    for (const giveUp of calls) giveUp();
  }
}
