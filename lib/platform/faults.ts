/** Reports errors thrown by callbacks, so that one failing callback does not stop timers or sockets from working. */

/** Passes errors from callbacks to one listener. */
export class FaultHook {
  #listener: ((error: unknown) => void) | undefined = undefined;

  listen(listener: (error: unknown) => void): void {
    this.#listener = listener;
  }

  /**
   * Passes an error to the listener. Without a listener, the error is thrown after this method has returned, and ends
   * the program.
   */
  report(error: unknown): void {
    if (this.#listener === undefined) return throwLater(error);
    try {
      this.#listener(error);
    } catch (second) {
      throwLater(second);
    }
  }
}

function throwLater(error: unknown): void {
  queueMicrotask(() => {
    throw error;
  });
}
