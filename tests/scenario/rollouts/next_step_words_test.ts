/** Commands warn about surprises, and say how to continue. The sequences use the notation of rows.ts. */
import { endText } from "../../lab/rollouts/sequences/act.ts";
import { parseSequence, parseStep } from "../../lab/rollouts/sequences/notation.ts";
import { Player } from "../../lab/rollouts/sequences/player.ts";
import { equal, match, ok } from "../../support/assert.ts";
import { longTest } from "../../support/size.ts";

async function play(sequence: string) {
  const steps = parseSequence(`v1 R app=1 env=e1; ${sequence}`);
  const player = await new Player(["a", "b"], steps).start();
  for (const step of steps) await player.play(step);
  const { world, acts } = player;
  const { exitCode, output } = acts.at(-1);
  const type = async (line: string) => (await world.run(world.hosts[0], line)).output;
  return { player, type, exitCode, output: output.join("\n") };
}

const JOB = "v2 R A K app=2";

/** For each message, lists the sequences that must end with it and the sequences that must not. */
const MESSAGES = [{
  pattern: /If v1 itself is broken, continuing breaks one more host\. .* run: serf rollback -max-failures=1 /,
  shown: [`join c; ${JOB}; full a; rb`, `join c; ${JOB}; full a; rb; rb`],
  hidden: [
    `${JOB}; full a; rb`,
    `join c; join d; ${JOB}; break v1; rb; paste; paste`,
    `join c; ${JOB}; sick c; full a; rb`,
  ],
}, {
  pattern: /^Nothing is left to do: .* To go to v1, run: serf rollback (-node=a )?deploy v1$/,
  shown: [
    `${JOB}; v3 R A K app=3 fail=a; rb`,
    `${JOB}; v3 R A K app=3 fail=b; rb; rb`,
    `${JOB}; v3 A K app=3 fail=a; rb @a`,
  ],
  hidden: [`${JOB}; v3 R K app=3; rb; rb`, "v2 K app=2 @a; v3 A K app=3 fail=a; rb"],
}, {
  pattern: /^Warning: v1 failed on a \d+ s ago, /m,
  shown: [
    `${JOB}; break v1; rb v1; rb @b`,
    `${JOB}; rb @a fail=a; rb v1 @b`,
    `${JOB}; v1 @a fail=a; rb v1 @b`,
  ],
  hidden: [`${JOB}; rb fail=a; rb @a; rb @b`],
}, {
  pattern: /^Nothing is left to do: no host has v3\. .* run: serf rollback deploy v1$/,
  shown: ["restart", "restart @b; restart", "v2 K", "restart @a fail=a; restart"].map((repair) =>
    `${JOB}; v3 R A K app=3 fail=a; ${repair}; rb`
  ),
  hidden: [],
}, {
  // A host that is down may have a later version, so the retained value must still be renewed.
  pattern: /^Done: 0 ok, .*Retained$/m,
  shown: ["v2 K app=2 @b; down b; restart; rb", "v1 K app=2 @b; down b; v1 K @a x22; rb"],
  hidden: [`${JOB}; rb; restart; rb`],
}, {
  pattern: / would change these files: app\. To go to \S+, run: serf rollback /,
  shown: [`${JOB}; v2 R K env=e2; v3 R A K app=3 fail=a; rb`, "v2 R app=2 env=e2; rb v7"],
  hidden: ["v2 R K; v3 R A K app=3 fail=a; rb"],
}, {
  pattern: /^Files that change: \.env, app$/m,
  shown: [
    `${JOB}; join c; v3 R app=3 env=e2; rb`,
    `${[..."cdefghi"].map((host) => `join ${host}; `).join("")}v2 app=2 env=e2 @i; rb`,
    "v2 R app=2 env=e2; lose a; rb",
  ],
  hidden: [`${JOB}; join c; rb`, `${JOB}; join c; rb v1 @c`, "v2 R app=2 env=e2; rb v1"],
}, {
  pattern:
    /^(?!.*files_versions_kept).* delete the files of a version that failed or was rolled back, so send them again/,
  shown: [
    `${JOB}; rb; rb v2`,
    `keep 5; ${JOB} fail=b; rb v2`,
    "v2 K app=2 fail=a; v3 R app=3 env=e1; rb v2",
  ],
  hidden: [`${JOB}; v3 R K app=3; v4 R K app=4; rb v1`],
}, {
  pattern: /^(?!.*files_versions_kept).* Start b, which may still have them/,
  shown: [`${JOB}; lose a; down b; rb v1`],
  hidden: [`${JOB}; down b; rb; rb v2`],
}];

for (const { pattern, shown, hidden } of MESSAGES) {
  for (const sequence of [...shown, ...hidden]) {
    const test = sequence === shown[0] ? Deno.test : longTest;
    test(`${sequence} ${shown.includes(sequence) ? "prints" : "does not print"} ${pattern}`, async () => {
      const { output, exitCode } = await play(sequence);
      equal(pattern.test(output), shown.includes(sequence), output);
      if (output.startsWith("Nothing is left")) equal(exitCode, 0);
    });
  }
}

Deno.test("A stray retained event doesn't block the next CI job", async () => {
  const { player, exitCode, output } = await play(`ev oops R; ${JOB}`);
  equal(`${endText(player.acts.at(-1))}, exit ${exitCode}`, "v2(2,e1) v2(2,e1), retained v2, exit 0", output);
});

Deno.test("When a version's files are gone, the history says so, and the refusal names the option", async () => {
  const { type, output } = await play(`${JOB}; v3 R K app=3; v4 R K app=4; rb v1`);
  equal(output.match(/raise the agent's files_versions_kept option/g).length, 1, output);
  const gone = (await type("deployed -history deploy")).match(/^.*No live host has its files$/gm);
  match(gone.join("\n"), /^deploy +v1@\w{8} .*$/);
});

longTest("The history does not call files gone while one host still has them", async () => {
  const { type } = await play("keep 1; v2 K app=2 @a; v3 K app=3 @a");
  const history = await type("deployed -history deploy");
  ok(history.includes("v1") && !history.includes("its files"), history);
});

longTest("A host can keep nine earlier builds of one payload, despite repeated runs", async () => {
  const updates = Array.from({ length: 9 }, (_, index) => `v1 R K app=${index + 2} x3`);
  const { player } = await play(`keep 9; ${updates.join("; ")}`);
  const [first] = player.acts[2].output.join().match(/v1@\w+/);
  const { exitCode, after } = await player.play(parseStep(`rb ${first}`));
  equal(`${exitCode} ${after.get("b").version.text}`, "0 v1(1,e1)");
});
