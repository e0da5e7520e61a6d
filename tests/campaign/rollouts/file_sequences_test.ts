import { Checker } from "../../lab/rollouts/secrets/checker.ts";
import { playRandomSequence } from "../../lab/rollouts/secrets/random_sequence.ts";
import { Trial } from "../../lab/rollouts/secrets/trial.ts";
import { deepEqual } from "../../support/assert.ts";
import { seeds } from "../../support/size.ts";

for (const seed of seeds(3, 60)) {
  Deno.test(`Each host gets the version and the secret that were meant for it in random sequence ${seed}`, async () => {
    const { violations, story } = await playRandomSequence(seed);
    deepEqual(violations, [], story.join("\n"));
  });
}

Deno.test("The checker notices a skipped host, and advice that is refused or sends an archive", () => {
  const run = { host: "p1", payload: "v1", files: new Map([["app", "a1"]]), isOk: true };
  const hosts = [{ name: "p1", tags: {}, isUp: true, runs: [run] }];
  const usual = {
    kind: "rollout",
    payload: "v1",
    files: run.files,
    flags: [],
    nodes: [],
    tags: {},
    exitCode: 0,
  };
  const kindsOf = (changes) => {
    const checker = new Checker();
    const order = { ...usual, isPasted: false, isRefused: false };
    checker.judge({ order, runs: [run], before: [{ ...hosts[0], runs: [] }], after: hosts });
    return checker.judge({ order: { ...order, ...changes }, runs: [], before: hosts, after: hosts })
      .map(({ kind }) => kind);
  };
  deepEqual(kindsOf({}), []);
  deepEqual(kindsOf({ payload: "v2" }), ["left behind"]);
  deepEqual(kindsOf({ payload: "v2", isPasted: true, exitCode: 1 }), ["advice"]);
  deepEqual(kindsOf({ payload: "v0", files: new Map(), isPasted: true, isRefused: true }), ["advice"]);
});

// deno-fmt-ignore
const HARMLESS = [
  ["a new host gets the first .env, which came from an edit", "hosts p1 s1; v1 R app=a1; appenv p1 E3; up p3"],
  ["a first edit reaches a host that has left its group", "hosts p1 p2 s1; v1 R app=a1; v1 env=P1 @P; retag p2 S; up t1; appenv s1 E4"],
  ["a rollback fails for a host that has no version to return to", "hosts p1 s1; v1 app=a1; v2 app=a2 @P; up s2; v3 app=a3 @S; rb"],
  ["a rollback fails for a host whose only secret has failed", "hosts p1; v1 R app=a1 env=P1 @P; v2 app=a2; up t1; v2 env=E3 @T fail=t1; rb v1"],
  ["a secret that was rolled back on its only host is not for a new one", "hosts p1 s1; v1 R app=a1 env=E1; v2 app=a2 env=E2 @S; rb @s1; up s2"],
  ["a suggestion needs an archive that only hosts which are down have", "hosts p1 p2; v1 R app=a1 env=E1; down p1; lose p2; v1 S R; paste"],
];

for (const [situation, sequence] of HARMLESS) {
  Deno.test(`The checker finds no violation if ${situation}`, async () => {
    deepEqual((await Trial.play(sequence)).violations, []);
  });
}
