/**
 * Each invariant can fail. In these sequences, `told => played` is a planted fault: the agents get the commands on the
 * right, and the judge takes what they do for the effect of the one on the left.
 */
import { Judge } from "../../lab/rollouts/sequences/invariants.ts";
import { parseSequence, parseStep } from "../../lab/rollouts/sequences/notation.ts";
import { Player } from "../../lab/rollouts/sequences/player.ts";
import { deepEqual } from "../../support/assert.ts";

const FAULTS = [
  ["1 given-up", "v1; v2; rb; v3; rb => v2"],
  ["1 given-up", "v1; v2 fail=b; v3; rb => v2 @a"],
  ["1 given-up", "v1; v2; rb; v2 @a; v3; rb => v2"],
  ["1 given-up", "v1; v2 @b; down b; rb; up b; v3; rb => v2 @b"],
  ["1 given-up", "v1; v2; down b; rb nobuild; up b; v3; rb => v2"],
  ["1 retained", "v1 R; v2 R; rb => v1"],
  ["1 catch-up", "v1 R; v2 R; rb => v1; join c"],
  ["2 passed-over", "v1; v2; v3; rb => v1"],
  ["3 bystander", "v1; v2; v3 @a; rb => v2 @a + v1 @b"],
  ["3 bystander", "v1; v2; v3; rb; rb => v1"],
  ["4 not-restored", "v1; v2 A fail=b => v2 fail=b"],
  ["4 not-restored", "v1; v2; join c; v2 S A fail=c => v2 S fail=c + v1"],
  ["4 wrong-version", "v1; v2; rb fail=a; v3 A fail=b => v3 fail=b + v2"],
  ["4 wrong-version", "v1; v2; v3 fail=a; v4 A fail=b => v4 fail=b + v1 @a + v2 @b"],
  ["4 wrong-version", "v1; v2; rb v1 fail=a; v3 A fail=b => v3 fail=b + v2"],
  ["4 wrong-version", "v1; v2; v3 @a; v3 A fail=b => v3 fail=b + v1 @a + v2 @b"],
  ["4 not-restored", "v1; v2; v3; rb; v4 @a; rb @b; v4 A fail=b => v4 fail=b + v1 @a + v2 @b"],
  ["4 wrong-version", "v1; v2; sick a; fix a; v2 A fail=a => v2 fail=a + v1 @a"],
  ["5 no-change", "v1; v2; rb v1 @a; v3 @b; rb @b => v3 S @b"],
  ["5 no-change", "v1; v2; rb => v2 S"],
  ["5 no-change", "v1; v2; rb; rb v2; rb => v2"],
  ["6 other-code", "v1 app=1 env=e1; v2 K app=2 nobuild; v2 K env=e2 => v2 app=1 env=e2"],
  ["6 other-code", "v1 app=1 env=e1; v2 K app=2 @a; v2 K => v2 app=2 env=e1 @a + v2 app=1 env=e1 @b"],
  ["replaced secret", "v1 app=1 env=e1; v1 K env=e2; v2 K app=2 => v2 app=2 env=e1"],
  ["foreign secret", "v1 app=1 env=e1; v1 K env=e2 @a; v2 K app=2 => v2 app=2 env=e2 @b"],
  ["8 refused", "v1; v2 => v2 R @a"],
  ["8 refused", "v1; v2; rb => rb v9"],
  ["9 named", "v1; v2; v3; rb v1 => v2"],
  ["9 named", "v1; v2; rb v1 => v1 @a"],
  ["advice", "v1; v2; rb v9 => v3 R @a"],
  ["replaced secret", "v1 app=1 env=e1; v1 K env=e2 fail=b; v2 K app=2 => v2 app=2 env=e1"],
  ["replaced secret", "v1 R app=1 env=e1; v1 K env=e2 @a; v2 R K app=2 => v2 app=2 env=e1 @a"],
  ["replaced secret", "v1 app=1 env=e1; v2 app=2 env=e2; rb v1 => rb"],
  ["replaced secret", "v1 app=1 env=e1; v1 env=e2; v2 app=2; rb => v1 app=1 env=e1"],
  ["replaced secret", "v1 app=1 env=e1; v1 env=e2; v2 app=2 A fail=b => v2 app=2 fail=b + v1 app=1 env=e1"],
  ["failed secret", "v1 app=1 env=e1; v1 env=e2 fail=b; v2 app=2 => v2 app=2 env=e2"],
  ["missing secret", "v1 app=1 env=e1; v2 app=2 => v2 app=2 drop=env"],
  ["wrong code", "v1 app=1 env=e1; v2 app=2; rb v1 => v1 app=2"],
  ["7 reverted", "v1 app=1 env=e1; v2 app=2; v3 K => v3 app=1"],
  ["13 rotation", "v1 app=1 env=e1; v2 app=2; v2 env=e2; rb => rb v1"],
  ["10 left-out", "v1; v2 @a; v3; rb => v2"],
  ["10 left-out", "v1 app=1 env=e1; v2 app=2 @a; v3 app=3; rb => v2 app=2"],
  ["11 repeat", "v1; v2; break v1; rb; rb => rb max=1"],
  ["11 repeat", "v1; v2; break v1; rb; rb max=1 => rb max=1"],
  ["11 repeat", "join c; join d; v1; v2; break v1; rb; rb max=1 => rb max=2"],
  ["3 bystander", "v1; v2; v3 A fail=a; rb; rb => v1"],
];

for (const [kind, sequence] of FAULTS) {
  Deno.test(`The judge finds the fault '${kind}' in: ${sequence}`, async () => {
    const parts = sequence.split("; ").map((part) => part.split(" => "))
      .map(([told, played = told]) => ({ told, played: parseSequence(played.replaceAll(" + ", "; ")) }));
    const player = await new Player(["a", "b"], parts.flatMap(({ played }) => played)).start();
    const judge = new Judge();
    const kinds = [];
    for (const { told, played } of parts) {
      const acts = [];
      for (const step of played) acts.push(await player.play(step));
      const { after, retained } = acts.at(-1);
      const step = parseStep(told);
      const selected = step.nodes?.length > 0 ? step.nodes : [...after.keys()];
      const act = { ...acts[0], step, selected, runs: acts.flatMap(({ runs }) => runs), after, retained };
      kinds.push(judge.judge(act).map((violation) => violation.kind));
    }
    const firstFault = parts.findIndex((_, index) => sequence.split("; ")[index].includes("=>"));
    deepEqual([kinds.slice(0, firstFault).flat(), kinds.at(-1).includes(kind)], [[], true], `${kinds}`);
  });
}

/** Runs the sequence and a refused rollback, and judges that rollback with these changes to what really happened. */
async function judgeRefusal(sequence, changes) {
  const steps = parseSequence(`${sequence}; rb v9`);
  const player = await new Player(["a", "b"], steps).start();
  const judge = new Judge();
  for (const step of steps.slice(0, -1)) judge.judge(await player.play(step));
  return judge.judge({ ...await player.play(steps.at(-1)), ...changes }).map(({ kind }) => kind);
}

Deno.test("The judge accepts missing files as a reason only if the refusal says so and they are old enough", async () => {
  const three = "v1 app=1 env=e1; v2 K app=2; v3 K app=3";
  const refusal = (reason) => ({
    step: parseStep("rb v1"),
    named: "v1",
    output: [`Earlier versions: v1 on a and b. ${reason}Serf cannot suggest one`],
  });
  const explained = refusal("No live member has the files of v1. ");
  deepEqual(await judgeRefusal(`${three}; v4 K app=4`, explained), []);
  deepEqual(await judgeRefusal(`${three}; v4 K app=4`, refusal("")), ["advice"]);
  deepEqual(await judgeRefusal(three, explained), ["advice"]);
});

Deno.test("The judge accepts a refused suggestion only if the cause is a host that has just returned", async () => {
  const about = (host) => ({
    isPasted: true,
    output: [`Error: ${host} would go back to v0. No earlier version is known to work`],
  });
  deepEqual(await judgeRefusal("v1; down b; up b", about("b")), []);
  deepEqual(await judgeRefusal("v1; down b; up b", about("a")), ["advice"]);
  deepEqual(await judgeRefusal("v1", about("b")), ["advice"]);
});
