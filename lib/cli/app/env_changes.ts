/** Reads the changes in `serf app env NAME KEY=VALUE... -unset=KEY`. No message quotes an argument that may be a secret. */
import { isVariableName } from "../../app/env_file.ts";
import { checkTextSize, TEXT_BYTES_MAX } from "../../app/saved_text.ts";
import type { VariableChanges } from "../../app/variables.ts";
import { type CommandContext, CommandFailure, orFail } from "../command.ts";

const STANDARD_INPUT = "-";

export async function readChanges(
  context: CommandContext,
  args: readonly string[],
): Promise<VariableChanges> {
  const removed = context.flags.list("unset") ?? [];
  if (!removed.every(isVariableName)) {
    throw new CommandFailure("Invalid -unset: give it only the name of a variable");
  }
  const assigned = args.map(parseAssignment);
  const changes = new Map([...assigned, ...removed.map((name) => [name, undefined] as const)]);
  if (changes.size < assigned.length + removed.length) {
    throw new CommandFailure("A variable is named twice. Set or unset each variable only once");
  }
  const [piped, another] = assigned.filter(([, value]) => value === STANDARD_INPUT).map(([name]) => name);
  if (another) {
    throw new CommandFailure("Standard input can be read only once. Use KEY=- for one variable at a time");
  }
  if (piped === undefined) return changes;
  const value = await orFail(`Error reading the value of ${piped}`, readValue(context, piped));
  if (value === "") {
    throw new CommandFailure(`Standard input is empty. To set an empty value, write ${piped}=`);
  }
  return changes.set(piped, value);
}

function parseAssignment(arg: string, index: number): readonly [string, string | undefined] {
  const [, name = "", value] = /^([^=]*)=(.*)$/s.exec(arg) ?? [];
  if (name === "PORT") throw new CommandFailure("PORT cannot be set in .env. Change it with 'serf app add'");
  if (isVariableName(name)) return [name, value];
  throw new CommandFailure(
    `Invalid argument ${
      index + 1
    } after the application name: write KEY=VALUE, and quote a value that contains spaces`,
  );
}

/** A single line loses its line ending, so that `echo` works. Several lines, such as a certificate, stay as they are. */
async function readValue({ platform }: CommandContext, name: string): Promise<string> {
  if (Deno.stdin.isTerminal()) {
    platform.ui.err(`Enter the value of ${name}, then press Ctrl-D on a new line\n`);
  }
  const input = await platform.openInput(STANDARD_INPUT);
  const bytes = new Uint8Array(TEXT_BYTES_MAX + 1);
  const length = await input.read(bytes).finally(() => input.close());
  checkTextSize("standard input", length);
  // Invalid bytes become U+FFFD, which `.env` rejects.
  return new TextDecoder().decode(bytes.subarray(0, length)).replace(/^([^\r\n]*)\r?\n$/, "$1");
}
