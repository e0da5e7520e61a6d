/** Plays one sequence. */
import { parseArgs } from "node:util";
import { actText, endText } from "../../tests/lab/rollouts/sequences/act.ts";
import { parseSequence } from "../../tests/lab/rollouts/sequences/notation.ts";
import { Player } from "../../tests/lab/rollouts/sequences/player.ts";

const { values, positionals } = parseArgs({ options: { hosts: { type: "string" } }, allowPositionals: true });
for (const sequence of positionals) {
  const steps = parseSequence(sequence);
  const player = await new Player((values.hosts ?? "a b").split(" "), steps).start();
  for (const step of steps) console.log(actText(await player.play(step)));
  console.log(endText(player.acts.at(-1)!));
}
