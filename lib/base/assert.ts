/** Assertions for internal invariants. */

/** A bug in this project's code. Input from a peer or a user never causes this error. */
export class AssertionError extends Error {
  override readonly name = "AssertionError";
}

export function assert(condition: unknown, message: string): asserts condition {
  if (!condition) throw new AssertionError(message);
}
