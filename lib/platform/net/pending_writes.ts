/**
 * Tracks writes that are still pending after their connection is closed.
 *
 * In Deno 2.4, closing a connection does not cancel a pending write. The write holds on to a file descriptor and memory
 * until the peer reads the data or disconnects. Later Deno versions cancel the write immediately. This module can be
 * removed once all supported versions do so (see tests/unit/platform/workarounds_long_test.ts).
 */

/** The write in progress on one connection. Each connection has at most one. */
export class PendingWrite {
  /** Resolves when the last write has completed or failed in the OS. */
  ended: Promise<unknown> = Promise.resolve();
  #interrupt: () => void = () => {};

  /** Returns the result of `write`. Rejects if {@linkcode interrupt} is called first. */
  wait<T>(write: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#interrupt = () => reject(new Error("operation canceled"));
      this.ended = write.then(resolve, reject);
    });
  }

  /** Call this method when the connection is closed. */
  interrupt(): void {
    this.#interrupt();
  }
}
