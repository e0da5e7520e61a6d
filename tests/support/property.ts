/** fast-check with a fixed seed. By default, it takes a new one for each run, so a test could fail after any change. */
import * as fc from "fast-check";

/** The seed of the property tests and the fuzz tests. `.ci/run --full` sets a new one for each run. */
export const TEST_SEED: number = Number(Deno.env.get("TEST_SEED") ?? 1);

fc.configureGlobal({ seed: TEST_SEED });

export { fc };
