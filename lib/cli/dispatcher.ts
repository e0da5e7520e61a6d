/** Finds the command in the arguments of the process, and runs it. */
import { printableLine } from "../base/printable.ts";
import { nearestWord } from "../base/spelling.ts";
import type { Platform } from "../platform/platform.ts";
import type { Command } from "./command.ts";
import { COMMAND_GROUPS, type CommandEntry, COMMANDS } from "./command_table.ts";
import { hideKeys } from "./hidden_key.ts";

/** The exit code for an unknown command, and for a missing command. */
const UNKNOWN_COMMAND = 127;
const USAGE = "Usage: serf [--version] [--help] <command> [<args>]";

interface Invocation {
  /** The first argument that is not a flag; "" if all arguments are flags. */
  readonly name: string;
  /** All arguments after the command's name. */
  readonly args: readonly string[];
  readonly wantsHelp: boolean;
  /** True if there are flags before the command, which is an error. */
  readonly hasLeadingFlags: boolean;
}

/**
 * Runs the command in `args`. Help that the user asks for goes to standard output.
 *
 * @param args the arguments of the process, without the path of the executable.
 * @param commands sorted by name.
 * @returns the exit code.
 */
export async function runCli(
  args: readonly string[],
  platform: Platform,
  commands: readonly CommandEntry[] = COMMANDS,
): Promise<number> {
  const asksVersion = args.includes("-v") || args.includes("--version");
  const invocation = readInvocation(asksVersion ? ["version", ...args] : args);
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

function unknownCommand({ name, hasLeadingFlags }: Invocation, commands: readonly CommandEntry[]): string {
  // The name is perhaps the value of that flag, and a secret.
  if (hasLeadingFlags) return "unknown command after a flag. Write the command first";
  const nearest = name === "undrain" ? "drain -off" : nearestWord(name, commands.map((each) => each.name));
  const hint = nearest === undefined ? "" : `. Did you mean '${nearest}'?`;
  return `unknown command '${hideKeys(printableLine(name))}'${hint}`;
}

async function runCommand(command: Command, invocation: Invocation, platform: Platform): Promise<number> {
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

/**
 * Finds the command's name in the arguments. A help flag can be at any place before `--`. The word `help` before the
 * name has the same effect. Other flags before the name are errors, except `-version`.
 */
function readInvocation(args: readonly string[]): Invocation {
  let nameIndex = -1;
  let wantsHelp = false;
  let hasLeadingFlags = false;
  for (let i = 0; i < args.length && args[i] !== "--"; i++) {
    const arg = args[i]!;
    if (arg === "-h" || arg === "-help" || arg === "--help" || (arg === "help" && nameIndex < 0)) {
      wantsHelp = true;
    } else if (nameIndex >= 0 || arg === "" || arg === "-version") continue;
    else if (arg.startsWith("-")) hasLeadingFlags = true;
    else nameIndex = i;
  }
  return {
    name: args[nameIndex] ?? "",
    args: nameIndex < 0 ? [] : args.slice(nameIndex + 1),
    wantsHelp,
    hasLeadingFlags,
  };
}

/** Scripts can read this list, so it has the format of HashiCorp's program. */
function usage(commands: readonly CommandEntry[]): string {
  return `${USAGE}\n\nAvailable commands are:\n${[...linesByName(commands).values()].join("")}\n`;
}

function groupedUsage(commands: readonly CommandEntry[]): string {
  const lines = linesByName(commands);
  const groups = Object.entries(COMMAND_GROUPS).map(([heading, names]) =>
    `${heading}:\n${names.map((name) => lines.get(name) ?? "").join("")}\n`
  );
  return `${USAGE}\n\n${groups.join("")}'serf help COMMAND' shows the options of a command.\n`;
}

function linesByName(commands: readonly CommandEntry[]): Map<string, string> {
  const width = Math.max(0, ...commands.map(({ name }) => name.length));
  return new Map(commands.map(({ name, synopsis }) => [name, `    ${name.padEnd(width)}    ${synopsis}\n`]));
}
