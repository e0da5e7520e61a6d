/**
 * Rows in the notation of rows.ts, for two things that the rules allow but the sequence checker does not:
 * - A host that was already failing is not one of the two hosts that a rollback with `-max-failures=1` may break.
 * - A version that no live host runs stays retained if a host that is down may have been rolled back to it. The
 *   rollback then exits with 1, because a new host would get that version.
 */
import { actText, endText } from "../../lab/rollouts/sequences/act.ts";
import { parseSequence } from "../../lab/rollouts/sequences/notation.ts";
import { Player } from "../../lab/rollouts/sequences/player.ts";
import { deepEqual } from "../../support/assert.ts";

const ROWS = `
a b c d | v1 R app=1 env=e1; v2 R K app=2; sick d; break v1; rb; paste x3 | v1(1,e1) v1(1,e1) v2(2,e1) v1(1,e1), retained v2, exit 1
a b | v1 R; down a; v2 R; v3 R; up a; rb v2 fail=a max=1; down b; rb | v1, retained v2, exit 1
`.trim().split("\n");

for (const row of ROWS) {
  const [hosts, sequence, expected] = row.split(" | ");
  Deno.test(`${sequence} ends on ${expected}`, async () => {
    const steps = parseSequence(sequence);
    const player = await new Player(hosts.split(" "), steps).start();
    for (const step of steps) await player.play(step);
    const last = player.acts.at(-1);
    deepEqual(`${endText(last)}, exit ${last.exitCode}`, expected, player.acts.map(actText).join("\n"));
    deepEqual(player.world.crashes, []);
  });
}
