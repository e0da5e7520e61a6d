import { FAMILIES } from "../../lab/rollouts/sequences/operations.ts";
import {
  allSequences,
  randomSequence,
  REFUSED_SHARE_MAX,
  sequenceWithRestarts,
  Tally,
  withAdvice,
} from "../../lab/rollouts/sequences/search.ts";
import { deepEqual, ok } from "../../support/assert.ts";

/** The seeds are fixed, because about one in a thousand raises a false alarm about advice. */
const FIRST_SEED = 1;

function assertNoViolation(tally: Tally): void {
  const lines = tally.violationLines();
  deepEqual(
    lines,
    [],
    [...lines, "To see one: deno run -A scripts/campaign/sequences.ts 'SEQUENCE'"].join("\n"),
  );
}

Deno.test("No sequence of two operations violates an invariant, and few rollbacks are refused", async () => {
  const tally = new Tally();
  for (const family of FAMILIES) for await (const verdict of allSequences(family, 2)) tally.add(verdict);
  assertNoViolation(tally);
  // The share leaves out the rollbacks that have no earlier version to go to.
  ok(tally.rollbacks.size > 400 && tally.refusedShare <= REFUSED_SHARE_MAX, tally.summary);
});

Deno.test("No random sequence of up to eight operations violates an invariant", async () => {
  const tally = new Tally();
  for (let i = 0; i < 100; i++) {
    for (const verdict of await withAdvice(randomSequence(FIRST_SEED + i))) tally.add(verdict);
  }
  assertNoViolation(tally);
});

Deno.test("Restarts between the operations of the same sequences violate no invariant", async () => {
  const tally = new Tally();
  for (let i = 0; i < 100; i++) {
    for (const verdict of await withAdvice(sequenceWithRestarts(FIRST_SEED + i))) tally.add(verdict);
  }
  assertNoViolation(tally);
});
