import { FAMILIES } from "../../lab/rollouts/sequences/operations.ts";
import {
  allSequences,
  randomSequence,
  REFUSED_SHARE_MAX,
  sequenceWithRestarts,
  Tally,
  withAdvice,
} from "../../lab/rollouts/sequences/search.ts";
import { runTrial } from "../../lab/rollouts/sequences/trial.ts";
import { deepEqual, ok } from "../../support/assert.ts";

/** The seeds are fixed, because about one sequence in 500 raises a false alarm. */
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

// deno-fmt-ignore
const HARMLESS = [
  ["a rebuilt host follows another host's automatic rollback", "v1 app=1 env=e1; v2 K env=e2; break v1; rb v1; lose b; v3 K A fail=b; v3 K env=e6 S A fail=b"],
  ["a rollout only makes up for a failed catch-up", "v1 R app=1 env=e1; v2 R K app=2 A fail=b; down b; v4 R K app=6; nobuild b; up b; fix b; v5 R K app=8 A fail=a; v4 R K; rb"],
  ["a host gets the retained code after a rebuild was rolled back", "v1 R app=1 env=e1; down b; v2 R K; nobuild b; up b; fix b; v2 R K app=3 S A fail=b; v2 R K S"],
  ["a rollback passes over a version that failed when it was named", "v1 R app=1 env=e1; break v1; v3 R K fail=b; v4 R K; break v3; rb v1; rb v3; v5 R K; rb"],
  ["a suggestion takes a host off a version that failed elsewhere", "v1 R app=1 env=e1; join c; v2 R K app=4 fail=c; v2 K @a; v3 R K stop=1; down b; v4 R K; nobuild b; up b; fix b; rb v4"],
  ["a host returns to a named version that only another host has left", "v1 app=1 env=e1; v2 K; v3 K fail=b; v4 K app=4 fail=b; break v3; rb v3; rb; v6 K app=8 @a; rb"],
  ["a rollback undoes only the secret that came with a late catch-up", "v1 R app=1 env=e1; down b; v2 R K; nobuild b; up b; fix b; v2 R K env=e5 S; rb"],
  ["a suggestion passes over a version that failed on one host, and was retried only on another", "v1 app=1 env=e1; v2 K app=2 fail=b; v2 K @a; lose b; v2 K app=5 S A fail=b; v3 K app=6 fail=b; rb"],
  ["a host was broken before its canary", "v1 app=1 env=e1; v2 K; v3 K; break v2; rb v2 @a; v4 K app=6 @a; v4 K S A fail=b"],
  ["a rebuilt host gets its secret, and catches up, during a rollback", "v1 R app=1 env=e1; v3 R K env=e7 fail=b; v3 R K S; lose b; rb"],
  ["a rollback of a secret also repairs a broken host", "v1 app=1 env=e1; v2 K env=e3 fail=b; v2 K env=e4 @a; rb fail=a; v1 K; rb"],
  ["a rebuilt host follows the others to a version that it once left", "v1 app=1 env=e1; down b; v2 K env=e2; up b; v2 K env=e3 S A fail=b; lose b; v3 K app=5 A fail=b"],
  ["a rebuilt host has no earlier secret", "v1 app=1 env=e1; lose b; v1 K env=e4 S; rb @b"],
  ["a suggestion passes over a version that failed in a rollback to several versions", "v1 app=1 env=e1; v2 K app=2 @a; v3 K app=5 fail=b; rb fail=a; v3 K app=7; rb v3"],
  ["a host is to keep a version that was rolled back, and then named", "v1 R app=1 env=e1; v2 R K app=3; rb fail=a; break v2; rb v2; v4 R K A fail=a; rb v3"],
  ["a failed run has pushed out the files of a version", "v1 app=1 env=e1; down b; v3 K app=3; up b; v4 K app=5 @a; v5 K app=7; v6 K app=9 A fail=a; rb"],
  ["a rollback goes past a host that it broke, and one that was broken already", "v1 app=1 env=e1; break v1; join c; v4 K app=6 A fail=c; join d; rb"],
  ["a version is deployed again while a host waits for a secret", "v1 app=1 env=e1; v2 K env=e2 fail=b; v3 K; lose b; break v2; rb v2; v3 K; v4 K app=7; rb"],
  ["a suggestion passes over a version that failed in an automatic rollback", "v1 R app=1 env=e1; down b; v2 R K; nobuild b; up b; fix b; break v2; v4 R K app=6 A fail=a; down b; v5 R K app=7; up b; rb"],
  ["a host that is down was left out of a canary", "v1 app=1 env=e1; v2 K @a; v3 K stop=1; v4 K app=4 @a; v4 K env=e5 S A fail=b; down b; rb; up b; paste"],
  ["a host that returns outdates the advice", "v1 R app=1 env=e1; v2 R K env=e3; break v1; rb; v3 R K env=e5; down b; rb; up b; paste"],
];

for (const [situation, sequence] of HARMLESS) {
  Deno.test(`The judge finds no violation if ${situation}`, async () => {
    deepEqual((await runTrial([sequence])).violations, []);
  });
}
