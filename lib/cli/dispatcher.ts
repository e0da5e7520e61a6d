/** Runs the command given on the command line, or prints the list of available commands. */
import { printableLine } from "../base/printable.ts";
import { nearestWord } from "../base/spelling.ts";
import type { ClientPlatform } from "../platform/platform.ts";
import type { Command } from "./command.ts";
import { COMMAND_GROUPS, type CommandEntry } from "./command_table.ts";
import { hideKeys } from "./hidden_key.ts";
import { type Invocation, readInvocation } from "./invocation.ts";

/** The exit code for an unknown or missing command. */
const UNKNOWN_COMMAND = 127;
const USAGE = "Usage: serf [--version] [--help] <command> [<args>]";

/** Command names that users often try, for which a spelling-based suggestion would be wrong or missing. */
const SYNONYMS = new Map([
  ["undrain", "drain -off"],
  ["deploy", "rollout"],
  ["apps", "app status"],
  ["ps", "app status"],
]);

type Listed = Pick<CommandEntry, "name" | "synopsis">;

/**
 * Runs the command in `args`. Help that the user asks for goes to standard output.
 *
 * @param args the arguments of the process, without the path of the executable.
 * @param commands sorted by name.
 * @returns the exit code.
 */
export async function dispatch<P extends ClientPlatform>(
  args: readonly string[],
  platform: P,
  commands: readonly CommandEntry<P>[],
): Promise<number> {
  const invocation = readInvocation(args);
  const entry = commands.find((each) => each.name === invocation.name);
  if (entry !== undefined) return await runCommand((await entry.load()).default, invocation, platform);
  if (invocation.name === "" && invocation.wantsHelp) {
    platform.ui.out(args[0] === "help" ? groupedUsage(commands) : usage(commands));
    return 0;
  }
  platform.ui.err(usage(commands));
  if (invocation.name !== "") platform.ui.err(`${unknownCommand(invocation, commands)}\n`);
  return UNKNOWN_COMMAND;
}

function unknownCommand({ name, hasLeadingFlags }: Invocation, commands: readonly Listed[]): string {
  // The name may really be the flag's value, which could be a secret.
  if (hasLeadingFlags) return "unknown command after a flag. Put the command first";
  const nearest = SYNONYMS.get(name) ?? nearestWord(name, commands.map((each) => each.name));
  const hint = nearest === undefined ? "" : `. Did you mean '${nearest}'?`;
  return `unknown command '${hideKeys(printableLine(name))}'${hint}`;
}

async function runCommand<P extends ClientPlatform>(
  command: Command<P>,
  invocation: Invocation,
  platform: P,
): Promise<number> {
  if (invocation.wantsHelp) {
    platform.ui.out(command.help + "\n");
    return 0;
  }
  if (invocation.hasLeadingFlags) {
    platform.ui.err(
      "Invalid flags before the subcommand. If these flags are for\n" +
        "the subcommand, please put them after the subcommand.\n\n",
    );
    platform.ui.err(command.help + "\n");
    return 1;
  }
  return await command.run(invocation.args, platform);
}

/** Uses the same format as HashiCorp's Serf, because scripts may parse this list. */
function usage(commands: readonly Listed[]): string {
  return `${USAGE}\n\nAvailable commands are:\n${[...linesByName(commands).values()].join("")}\n`;
}

function groupedUsage(commands: readonly Listed[]): string {
  const lines = linesByName(commands);
  const groups = Object.entries(COMMAND_GROUPS).map(([heading, names]) =>
    `${heading}:\n${names.map((name) => lines.get(name) ?? "").join("")}\n`
  );
  return `${USAGE}\n\n${groups.join("")}Run 'serf help COMMAND' to see a command's options.\n`;
}

function linesByName(commands: readonly Listed[]): Map<string, string> {
  const width = Math.max(0, ...commands.map(({ name }) => name.length));
  return new Map(commands.map(({ name, synopsis }) => [name, `    ${name.padEnd(width)}    ${synopsis}\n`]));
}
