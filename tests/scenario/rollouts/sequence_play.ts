/** Plays sequences in the notation of tests/lab/rollouts/sequences/notation.ts. */
import { actText, endText } from "../../lab/rollouts/sequences/act.ts";
import { isOrder, parseSequence } from "../../lab/rollouts/sequences/notation.ts";
import { Player } from "../../lab/rollouts/sequences/player.ts";
import { deepEqual, equal } from "../../support/assert.ts";

export const FIRST = "v1 R app=1 env=e1";
/** `a` is in staging, and `b` in production. */
export const GROUPS = "v1 app=1 env=prod @b; v1 app=1 env=stage @a";

/**
 * Registers a test for each line of the form `title | sequence | end`. The end has the versions on the hosts `a`, `b`
 * and, if the sequence names it, `c`, and then the exit code of the last command.
 */
export function testEnds(topic: string, table: string): void {
  for (const line of table.split("\n").filter(Boolean)) {
    const [title, sequence, expected] = line.split(" | ");
    Deno.test(`${topic}: ${title}`, async () => {
      const hasThird = /[@, ]c\b/.test(sequence) && !sequence.includes("join c");
      const { act, end, story } = await play(sequence, hasThird ? ["a", "b", "c"] : ["a", "b"]);
      equal(`${end.split(", ")[0]}, exit ${act.exitCode}`, expected, story);
    });
  }
}

/** `act` is the last command, `end` the state after the last step, and `story` the output of all steps. */
export async function play(sequence: string, hosts = ["a", "b"], prepare = (_player) => {}) {
  const steps = parseSequence(sequence);
  const player = new Player(hosts, steps);
  prepare(player);
  await player.start();
  for (const step of steps) await player.play(step);
  const { acts, world } = player;
  const story = acts.map(actText).join("\n");
  deepEqual(world.crashes, [], story);
  return { player, act: acts.findLast(({ step }) => isOrder(step)), end: endText(acts.at(-1)), story };
}

/**
 * Runs a suggested command line, in a directory that has these files.
 * @param lastExitCode the exit code of the line's last command. The others must succeed.
 * @returns the state afterwards.
 */
export async function paste(
  player: Player,
  line: string,
  files: Record<string, string> = {},
  lastExitCode = 0,
): Promise<string> {
  const { world } = player;
  const [leader] = world.hosts;
  for (const [name, text] of Object.entries(files)) {
    leader.largeFiles.inputs.set(name, new TextEncoder().encode(text));
  }
  const commands = line.split(" && ");
  for (const [index, command] of commands.entries()) {
    const { exitCode, output } = await world.run(leader, command.replace(/^serf |'/g, ""));
    equal(exitCode, index === commands.length - 1 ? lastExitCode : 0, `${command}\n${output}`);
  }
  return endText(await player.rest(10_000));
}
