/** Tracks the joins, leaves, force-leaves and tag updates that are still in progress. */

/**
 * Completes pending calls with an error on shutdown. Otherwise they would hang, because the lower layers run no
 * callbacks once they have stopped.
 */
export class PendingCalls {
  readonly #calls = new Set<() => void>();

  /**
   * Registers a pending call. If Serf shuts down before the call finishes, `done` receives the result of
   * `atShutdown()`.
   * @returns the callback to use in place of `done`.
   */
  guard<Result>(done: (result: Result) => void, atShutdown: () => NoInfer<Result>): (result: Result) => void {
    const giveUp = () => done(atShutdown());
    this.#calls.add(giveUp);
    return (result) => {
      if (this.#calls.delete(giveUp)) done(result);
    };
  }

  /** Fails all pending calls. */
  stop(): void {
    const calls = [...this.#calls];
    this.#calls.clear();
    for (const giveUp of calls) giveUp();
  }
}
