/** The `-keep-files` rule in clusters with members that run the code of 1.9.1. */
import { RELEASES } from "../../scripts/check/released.ts";
import { actText, endText } from "../lab/rollouts/sequences/act.ts";
import { LEADER, PROBE_MS } from "../lab/rollouts/sequences/fleet_spec.ts";
import { parseSequence } from "../lab/rollouts/sequences/notation.ts";
import { Player } from "../lab/rollouts/sequences/player.ts";
import { loadOldExecutable } from "../lab/rollouts/world/old_executable.ts";
import { equal } from "../support/assert.ts";

const OLD = await loadOldExecutable(RELEASES["1.9.1"]);

/** The member that is downgraded; the commands before, during and after that; and the end. */
const ROWS = [
  [LEADER, "v2 app=2 env=e1 @b", "v3 K app=3 @b", "down b; v4 R K app=4", "v4(4,e1), retained v4"],
  [LEADER, "v2 K app=2 @b", "v2 K env=stage @b", "down b; v4 R K app=4", "v1(1,e1), retained v1"],
  [LEADER, "v1 K env=e2", "v2 K app=2", "join c; v3 R K app=3", "v3(3,e2) v3(3,e2) v3(3,e2), retained v3"],
  // 1.9.1 does not record that the secret was unchanged, so nothing can tell.
  [LEADER, "v2 K app=2 @b", "v3 app=3 env=e1 @b", "down b; v4 R K app=4", "v1(1,e1), retained v1"],
  ["a", "v2 R K app=2", "v3 app=3 env=e1 @b; down b; v4 R K app=4", "up b", "v4(4,e1) v4(4,e1), retained v4"],
];

for (const [member, before, during, after, end] of ROWS) {
  Deno.test(`released: ${before}; ${during} (with 1.9.1 on ${member}); ${after} ends on ${end}`, async () => {
    const phases = [`v1 R app=1 env=e1; ${before}`, during, after].map(parseSequence);
    const player = await new Player(["a", "b"], phases.flat()).start();
    const host = player.world.host(member);
    for (const [index, steps] of phases.entries()) {
      if (index > 0) void (index === 1 ? host.downgrade(OLD) : host.upgrade());
      await player.world.pass(PROBE_MS);
      equal(host.agent.isOld, index === 1);
      for (const step of steps) await player.play(step);
    }
    equal(endText(player.acts.at(-1)), end, player.acts.map(actText).join("\n"));
  });
}
