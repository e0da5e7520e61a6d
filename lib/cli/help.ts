/** Formats the help that `serf COMMAND -h` prints. */
import type { FlagSpec, Refusal } from "./flags.ts";
import { wrapText } from "./paint.ts";

/** The description of a command. Its one-line synopsis is in command_table.ts. */
export interface CommandSpec {
  readonly name: string;
  /** The text after `Usage: serf NAME`, such as `[options] name`. Can be empty. */
  readonly args: string;
  /** The paragraphs of the description. If the list is empty, the command has no help. */
  readonly about: readonly string[];
  readonly flags: readonly FlagSpec[];
  /** True if the command ignores positional arguments. Passing any causes a warning. */
  readonly ignoresArguments?: true;
  /** See {@linkcode parseFlags}. @default 0 */
  readonly payloads?: number;
  /** Security-related flags. The command fails if one of them is on the command line but was not parsed as a flag. */
  readonly protectingFlags?: readonly string[];
  /** Find command lines that would do harm. The command then fails before it starts. See refusals.ts. */
  readonly refusals?: readonly Refusal[];
}

const WIDTH = 79;
const INDENT = "  ";
/** The column at which the descriptions of flags start. It leaves enough space for `  -rpc-addr=127.0.0.1:7373  `. */
const COLUMN = 28;

/** Formats the help, without a trailing newline. */
export function renderHelp(spec: CommandSpec): string {
  if (spec.about.length === 0) return "";
  const blocks = [
    `Usage: serf ${spec.name} ${spec.args}`.trimEnd(),
    ...spec.about.map((text) => wrapText(text, WIDTH, INDENT)),
  ];
  if (spec.flags.length > 0) blocks.push("Options:", spec.flags.map(flagLines).join("\n"));
  return blocks.join("\n\n");
}

/** Formats a flag's name and hint, with its description in a second column. */
function flagLines(flag: FlagSpec): string {
  const head = `${INDENT}-${flag.name}${flag.hint}`;
  const about = wrapText(flag.about, WIDTH, " ".repeat(COLUMN));
  return head.length <= COLUMN - 2 ? head + about.slice(head.length) : `${head}\n${about}`;
}
