/** Reads the changes in `serf app env NAME KEY=VALUE... -unset=KEY`. No message quotes an argument that may be a secret. */
import { isSetByShell } from "../../app/env_doubts.ts";
import { isVariableName } from "../../app/env_file.ts";
import { checkTextSize, TEXT_BYTES_MAX } from "../../app/saved_text.ts";
import { isWritable, type VariableChanges } from "../../app/variables.ts";
import { type CommandContext, CommandFailure, orFail } from "../command.ts";
import { hintOnArgument, noteIgnoredInput } from "./env_hints.ts";

const STANDARD_INPUT = "-";

export async function readChanges(
  context: CommandContext,
  app: string,
  args: readonly string[],
): Promise<VariableChanges> {
  const removed = context.flags.list("unset") ?? [];
  if (!removed.every(isVariableName)) {
    throw new CommandFailure("Invalid -unset: give it only the name of a variable");
  }
  const assigned = args.map((arg, index) => parseAssignment(app, arg, index, removed.length > 0));
  const changes = new Map([...assigned, ...removed.map((name) => [name, undefined] as const)]);
  if (changes.size < assigned.length + removed.length) {
    throw new CommandFailure("A variable is named twice. Set or unset each variable only once");
  }
  const [piped, another] = assigned.filter(([, value]) => value === STANDARD_INPUT).map(([name]) => name);
  if (another) {
    throw new CommandFailure("Standard input can be read only once. Use KEY=- for one variable at a time");
  }
  if (piped === undefined) {
    noteIgnoredInput(context.platform.ui, app);
    return changes;
  }
  const value = await orFail(`Error reading the value of ${piped}`, readValue(context, piped));
  if (value === "") {
    throw new CommandFailure(`Standard input is empty. To set an empty value, write ${piped}=`);
  }
  return changes.set(piped, withWritableLineEnds(value));
}

function parseAssignment(
  app: string,
  arg: string,
  index: number,
  hasUnset: boolean,
): readonly [string, string | undefined] {
  const [, name = "", value = ""] = /^([^=]*)=(.*)$/s.exec(arg) ?? [];
  if (name === "PORT") throw new CommandFailure("PORT cannot be set in .env. Change it with 'serf app add'");
  if (isSetByShell(name)) {
    throw new CommandFailure(
      `${name} cannot be set in .env, because the shell overwrites it. Choose another name`,
    );
  }
  if (isVariableName(name)) return [name, withWritableLineEnds(value)];
  const hint = hintOnArgument(app, arg, index, hasUnset);
  throw new CommandFailure(`Invalid argument ${index + 1} after the application name: ${hint}`);
}

/** `.env` cannot hold a carriage return together with a double quote, as in JSON that was saved on Windows. */
function withWritableLineEnds(value: string): string {
  // `$(cat FILE)` leaves the carriage return of the last line.
  return isWritable(value) ? value : value.replace(/\r(?=\n|$)/g, "");
}

/** A single line loses all trailing line breaks, as in `$(cat FILE)`. Several lines, such as a certificate, keep theirs. */
async function readValue({ platform }: CommandContext, name: string): Promise<string> {
  if (Deno.stdin.isTerminal()) {
    platform.ui.err(`Enter the value of ${name}, then press Ctrl-D on a new line\n`);
  }
  const input = await platform.openInput(STANDARD_INPUT);
  const bytes = new Uint8Array(TEXT_BYTES_MAX + 1);
  const length = await input.read(bytes).finally(() => input.close());
  checkTextSize("standard input", length);
  // Invalid bytes become U+FFFD, which `.env` rejects.
  return new TextDecoder().decode(bytes.subarray(0, length)).replace(/^([^\r\n]*)(?:\r?\n)+$/, "$1");
}
