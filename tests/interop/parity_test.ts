/**
 * Runs the same command lines (parity/command_lines.ts) of both programs in two equal clusters: one of HashiCorp's
 * agents and one of ours. The allowed differences are in parity/differences.ts.
 */
import { deepEqual, equal, ok } from "../support/assert.ts";
import { theirsIsAtLeast } from "../lab/binaries.ts";
import * as lines from "./parity/command_lines.ts";
import { CommandParity } from "./parity/command_runner.ts";
import { AGENTS, COMMANDS_ALONE, COMMANDS_IN_CLUSTERS, compareLeave, flagsOf } from "./parity/comparisons.ts";
import { testParity } from "./parity/register.ts";

const COMMANDS = [...COMMANDS_ALONE, ...COMMANDS_IN_CLUSTERS];

/** For each command, the flags that are not in HashiCorp's help text. */
const OWN_FLAGS: Readonly<Record<string, readonly string[]>> = {
  agent: [
    "-replay",
    "-dns-addr=127.0.0.1:8600",
    "-token-dir=/run/serf",
    "-history=path/to/file",
    "-http-addr=127.0.0.1:7380",
    ...theirsIsAtLeast("0.10.2") ? [] : ["-mdns-iface", "-mdns-disable-ipv4", "-mdns-disable-ipv6"],
  ],
  event: ["-retain", "-payload-file=PATH"],
  query: ["-first", "-min=N", "-all", "-payload-file=PATH"],
};

testParity(
  "parity: every help text has HashiCorp's usage line and flags",
  async (programs) => {
    const parity = new CommandParity(programs);
    for (const command of lines.COMMANDS) {
      const [own, their] = await parity.help(command);
      equal(own!.split("\n")[0], their!.split("\n")[0]);
      const shown = flagsOf(own!).filter((flag) =>
        !["-cluster=name", ...OWN_FLAGS[command] ?? []].includes(flag)
      );
      deepEqual(shown.sort(), flagsOf(their!).sort(), command);
    }
  },
);

for (const [what, , compare] of COMMANDS) {
  testParity(`parity: commands print the same as HashiCorp's: ${what}`, compare);
}

testParity("parity: each program's leave command stops the agents of both programs", compareLeave);

Deno.test("parity: at least 150 command lines and 40 starts are compared", () => {
  const commandLines = COMMANDS.reduce((sum, [, lineCount]) => sum + lineCount, 0);
  const startCount = AGENTS.flatMap(([, , cases]) => cases).length;
  console.log(`parity: ${commandLines} command lines, ${startCount} starts`);
  ok(commandLines >= 150, `${commandLines}`);
  ok(startCount >= 40, `${startCount}`);
});
