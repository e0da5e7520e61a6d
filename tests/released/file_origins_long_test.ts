/** Sets that the last release has sent or stored have no origins. A leader derives them from the releases. */
import { actText, endText } from "../lab/rollouts/sequences/act.ts";
import { FileChecker } from "../lab/rollouts/sequences/file_checker.ts";
import { LEADER } from "../lab/rollouts/sequences/fleet_spec.ts";
import { parseSequence } from "../lab/rollouts/sequences/notation.ts";
import { Player } from "../lab/rollouts/sequences/player.ts";
import { loadOldExecutable } from "../lab/rollouts/world/old_executable.ts";
import { deepEqual, equal } from "../support/assert.ts";

const FIRST = "v1 R app=1 env=e1";
const STAGED = "v1 app=1 env=stage @a; v1 app=1 env=prod @b; v2 app=2 env=stage @a";

/** The situation, the steps on the last release, the steps afterwards, and the end. */
// deno-fmt-ignore
const ENDS = [
  ["staging's secret is not promoted", STAGED, "v2 S R", "v2(2,stage) v1(1,prod), exit 1"],
  ["nor after both secrets were sent again", STAGED, "v2 K env=stage @a; v1 K env=prod @b; v2 S R", "v2(2,stage) v1(1,prod), exit 1"],
  ["a canary's kept secret is not promoted", `${FIRST}; v1 K env=own @a; v2 K app=2 @a`, "v2 S R", "v2(2,own) v1(1,e1), exit 1"],
  ["a canary is promoted", `${FIRST}; v2 app=2 env=e1 @a`, "v2 S R", "v2(2,e1) v2(2,e1), exit 0"],
  ["a canary with two new files is promoted", `${FIRST}; v2 app=2 env=e2 @a`, "v2 S R", "v2(2,e2) v2(2,e2), exit 0"],
  ["a second canary is promoted", `${FIRST}; v2 K app=2 @a; v3 K app=3 @a`, "v3 S R", "v3(3,e1) v3(3,e1), exit 0"],
  ["a rollback doesn't revive a secret", `${FIRST}; v2 R app=2 env=e1; v2 R app=2 env=e2`, "rb v1", "v2(2,e2) v2(2,e2), exit 1"],
  ["-keep-files keeps it", `${FIRST}; v2 R app=2 env=e1; v2 R app=2 env=e2`, "rb v1 K", "v1(1,e2) v1(1,e2), exit 0"],
  ["a rebuilt archive doesn't block a rollback", `${FIRST}; v2 R app=2 env=e1; v2 R app=2b env=e1`, "rb v1", "v1(1,e1) v1(1,e1), exit 0"],
];

for (const [situation, before, after, expected] of ENDS) {
  for (const isLeaderOnly of [false, true]) {
    Deno.test(`${isLeaderOnly ? "With targets on the last release" : "After an upgrade"}, ${situation}`, async () => {
      const player = new Player(["a", "b"], parseSequence(`${before}; ${after}`));
      const { world, acts } = player;
      const executable = await loadOldExecutable();
      const old = world.hosts.filter(({ name }) => !isLeaderOnly || name !== LEADER);
      for (const host of old) host.installOld(executable);
      await player.start();
      for (const step of parseSequence(before)) await player.play(step);
      for (const host of isLeaderOnly ? [] : old) {
        void host.upgrade();
        await world.pass(15_000);
      }
      for (const step of parseSequence(after)) await player.play(step);
      const story = acts.map(actText).join("\n");
      const checker = new FileChecker();
      deepEqual(acts.flatMap((act) => checker.judge(act)), [], story);
      equal(`${endText(acts.at(-1)).split(", ")[0]}, exit ${acts.at(-1).exitCode}`, expected, story);
    });
  }
}

Deno.test("With a leader on the last release, a host that only caught up takes an event's promotion", async () => {
  const steps = parseSequence(`${FIRST}; join c; v2 K app=2 @a; ev v2 R`);
  const player = new Player(["a", "b"], steps);
  player.world.host(LEADER).installOld(await loadOldExecutable());
  await player.start();
  for (const step of steps) await player.play(step);
  const { acts } = player;
  equal(endText(acts.at(-1)), "v2(2,e1) v2(2,e1) v2(2,e1), retained v2", acts.map(actText).join("\n"));
});
