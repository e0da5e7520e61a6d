/**
 * The assertions of `node:assert/strict`. In Deno's implementation, the named exports `equal` and `deepEqual` compare
 * loosely: `equal(1, "1")` passes on Deno 2.4 and 2.9. The functions of the default export compare strictly.
 */
import strict from "node:assert/strict";

export const deepEqual: typeof strict.deepStrictEqual = keepingValues(strict.deepStrictEqual);
export const equal: typeof strict.strictEqual = keepingValues(strict.strictEqual);
export const match: typeof strict.match = keepingValues(strict.match);
export const notDeepEqual: typeof strict.notDeepStrictEqual = keepingValues(strict.notDeepStrictEqual);
export const notEqual: typeof strict.notStrictEqual = keepingValues(strict.notStrictEqual);
export { doesNotThrow, ok, rejects, throws } from "node:assert/strict";

/** If the caller passes a message, Node.js omits the compared values. A failure that is hard to repeat must show both. */
function keepingValues<A, E>(assertion: (actual: A, expected: E) => void) {
  return function compare(actual: A, expected: E, message?: string | Error): void {
    try {
      assertion(actual, expected);
    } catch (cause) {
      const { message: values } = cause as Error;
      const error = new Error(message === undefined ? values : `${message}\n${values}`);
      Error.captureStackTrace(error, compare);
      throw error;
    }
  };
}
