/**
 * Lets an expensive test have two sizes, with the same assertions. `deno task ok` runs the small one.
 * tests/full_size_long_test.ts runs the full one, for each test file that imports this file.
 */

let isFull = false;

/** Must be called before the test files are loaded. */
export function useFullSize(): void {
  isFull = true;
}

export function sized<T>(small: T, full: T): T {
  return isFull ? full : small;
}

/** The seeds from 1 to `small`, or from 1 to `full`. */
export function seeds(small: number, full: number): number[] {
  return Array.from({ length: sized(small, full) }, (_, index) => index + 1);
}

/**
 * Registers a test that has no small size. Its file keeps a cheaper test of the same code. If the file is run directly,
 * the test is listed as skipped. The suites omit it instead, because CI treats a skipped test as a failure.
 */
export function longTest(name: string, run: () => void | Promise<void>): void {
  if (isFull) {
    Deno.test(name, run);
  } else if (!Deno.mainModule.includes("/tests/suites/")) {
    const command = "deno test -A --no-check tests/full_size_long_test.ts --filter TITLE";
    Deno.test.ignore(`${name} (skipped: to run this long test, use \`${command}\`)`, run);
  }
}
