/** The commands and flags of the released version remain. commands_long_test.ts compares what they print. */
import { deepEqual } from "../support/assert.ts";
import { runCommand } from "../lab/agents.ts";
import { flagsOf } from "../interop/parity/comparisons.ts";
import { CORRECTED_FLAGS } from "./corrections.ts";
import { testReleased } from "./released.ts";

const corrected = (flag: string) => CORRECTED_FLAGS.find(([before]) => before === flag)?.[1] ?? flag;

testReleased("every command and flag still exists", async ({ ours, theirs }) => {
  const help = async (program: string, ...args: string[]) => {
    const { stdout, stderr } = await runCommand(program, [...args, "-h"]);
    return stdout + stderr;
  };
  const commands = Array.from((await help(theirs)).matchAll(/^ {4}([a-z-]+) /gm), ([, name]) => name!);
  // A line of the description above the options can begin with a flag, too.
  const flags = async (program: string, command: string) =>
    flagsOf((await help(program, command)).split(/^Options:$/m).at(-1)!);
  const missing: string[] = [];
  for (const command of commands) {
    const now = await flags(ours, command);
    const lost = (await flags(theirs, command)).map(corrected).filter((flag) => !now.includes(flag));
    missing.push(...lost.map((flag) => `serf ${command} ${flag}`));
  }
  deepEqual(missing, []);
});
