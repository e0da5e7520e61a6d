/** Extracts the command name from the command-line arguments. */

/** The flags of `serf app run`. Each takes a value, which can be the next argument. */
const RUN_FLAG = /^--?(?:cluster|rpc-addr|rpc-auth)$/;

export interface Invocation {
  /** The first argument that is not a flag; "" if all arguments are flags. */
  readonly name: string;
  /** All arguments after the command's name. */
  readonly args: readonly string[];
  readonly wantsHelp: boolean;
  /** True if there are flags before the command, which is an error. */
  readonly hasLeadingFlags: boolean;
}

/**
 * Finds the command name in the arguments. A help flag can appear anywhere before `--`, and the word `help` before the
 * name has the same effect. Any other flag before the name is an error, except for `-version`. `-v` and `--version`
 * select the `version` command.
 */
export function readInvocation(given: readonly string[]): Invocation {
  const [own, foreign] = splitOffCommand(given);
  const asksVersion = own.includes("-v") || own.includes("--version");
  const args = [...asksVersion ? ["version"] : [], ...own, ...foreign];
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

/** Splits off the arguments after `app run NAME`, which belong to another program, and puts `--` before them. */
function splitOffCommand(args: readonly string[]): [own: readonly string[], foreign: readonly string[]] {
  const [command, action, name] = args.flatMap((arg, index) =>
    arg.startsWith("-") || RUN_FLAG.test(args[index - 1] ?? "") ? [] : index
  );
  if (name === undefined || args[command!] !== "app" || args[action!] !== "run") return [args, []];
  const [own, foreign] = [args.slice(0, name + 1), args.slice(name + 1)];
  return [own, own.includes("--") || foreign[0] === "--" ? foreign : ["--", ...foreign]];
}
