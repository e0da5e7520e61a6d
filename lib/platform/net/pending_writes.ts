/**
 * Writes that stay pending after their connection was closed.
 *
 * In Deno 2.4, closing a connection does not end a pending write. Only the peer can end it, by reading or disconnecting.
 * Until then, the write uses a file descriptor and memory. Later versions of Deno end the write at once. When all
 * supported versions do (tests/unit/platform/workarounds_long_test.ts), the callers need nothing of this file.
 */

/** The write in progress on one connection. Each connection has at most one. */
export class PendingWrite {
  /** Resolves when the system has ended the last write. */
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
