/** The checker finds the bugs that 2.0.0 had with secrets, and none in the same sequences on the current code. */
import { Trial } from "../../lab/rollouts/secrets/trial.ts";
import { loadOldExecutable } from "../../lab/rollouts/world/old_executable.ts";
import { deepEqual, ok } from "../../support/assert.ts";

const GROUPS = "hosts p1 s1; v1 app=a1 env=S1 @S; v1 app=a1 env=P1 @P";

// deno-fmt-ignore
const BUGS = [
  ["a rollback with -keep-files restores a revoked secret", "replaced secret", "hosts p1; v1 R app=a1 env=E1; v2 R app=a2 env=E2; rb v1 K"],
  ["a rollback with -keep-files keeps the newer code", "wrong code", "hosts p1; v1 R app=a1 env=E1; v2 R K env=E2; v2 R K app=a2; rb v1 K"],
  ["a new host gets another group's secret", "foreign secret", "hosts p1 s1; v1 app=a1 env=S1 @S; v1 app=a1 env=P1 @P; up p2; v1 @S; v2 K app=a2 @S; v2 @p2"],
  ["a new host catches up with another group's secret", "replaced secret", "hosts p1 s1; v1 R app=a1 env=P1; v1 K env=S1 @S; up s2"],
  ["a promotion gives the canary's secret to production", "foreign secret", "hosts p1 s1; v1 R app=a1 env=P1; v2 app=a2 env=S2 @S; v2 @P"],
  ["a forgotten -tag overwrites each group's secret", "merged groups", `${GROUPS}; v1 K env=P2`],
  ["a new host gets the secret that a filtered rotation revoked", "replaced secret", "hosts p1; v1 R app=a1 env=E1; v1 K env=E2 @shop; up p2"],
  ["a replacement host gets no secret", "missing secret", "hosts p1; v1 app=a1 env=E1 @P; down p1; prune p1; up p2; v2 K app=a2 @P"],
  ["a rollback leaves out a host that joined later", "not rolled back", "hosts p1; v1 app=a1 env=E1 @P; up p2; v2 app=a2 env=E1 @P; rb @P"],
  ["a renamed archive is refused", "refused", "hosts p1; v1 R myapp_3fa9c1d_linux.tar.gz=a1; v2 R myapp_e41b7c2_linux.tar.gz=a2"],
];

const old = await loadOldExecutable();

for (const [bug, kind, sequence] of BUGS) {
  Deno.test(`The checker finds that in 2.0.0, ${bug}`, async () => {
    const released = await Trial.play(sequence, { old });
    ok(released.violations.some((violation) => violation.kind === kind), released.story.join("\n"));
    const current = await Trial.play(sequence);
    deepEqual(current.violations, [], current.story.join("\n"));
  });
}
