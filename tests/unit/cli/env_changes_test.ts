import { readChanges } from "../../../lib/cli/app/env_changes.ts";
import { subcommandError } from "../../../lib/cli/app/env_hints.ts";
import app from "../../../lib/cli/commands/app.ts";
import { parseFlags } from "../../../lib/cli/flags.ts";
import { equal, match, ok, rejects } from "../../support/assert.ts";

function changesOf(args: string[], input = "") {
  const flags = parseFlags(app.spec.flags, args);
  const read = (bytes) => Promise.resolve(new TextEncoder().encodeInto(input, bytes).written);
  const platform = { ui: { err() {} }, openInput: () => ({ read, close() {} }) };
  return readChanges({ flags, platform }, "shop", flags.rest);
}

const piped = async (input: string) => (await changesOf(["A=-"], input)).get("A");

Deno.test("a single line on standard input loses all trailing line breaks", async () => {
  for (const end of ["", "\n", "\n\n", "\r\n\r\n\n"]) equal(await piped(` pass ${end}`), " pass ");
  await rejects(piped("\n\n"), /Standard input is empty/);
});

Deno.test("a value gets Unix line endings only if .env cannot hold it otherwise", async () => {
  equal(await piped('{\r\n"a": "b\\n"\r\n}\r\n'), '{\n"a": "b\\n"\n}\n');
  equal((await changesOf(['A={\r\n"a": 1}\r'])).get("A"), '{\n"a": 1}');
  for (const value of ["a\nb\n\n", "a\r\nb\r\n", "\na\n", "a\n \n", "a\r"]) equal(await piped(value), value);
});

Deno.test("app env shows the form that works, and quotes no argument", async () => {
  const hints = {
    "s3cret": /write KEY=VALUE.* To print the variables, run: serf app env shop$/,
    "KEY s3cret": /write KEY=VALUE/,
    "s3cret.env": /run: serf rollout -auto-rollback -file=\.env=FILE shop VERSION$/,
    "./s3cret": /-file=\.env=FILE/,
    "-unset B s3cret": /repeat the flag: -unset=KEY1 -unset=KEY2$/,
    "A=my s3cret": /^Invalid argument 2 .* quote a value that contains spaces$/,
  };
  for (const [line, hint] of Object.entries(hints)) {
    const { message } = await changesOf(line.split(" ")).catch((error) => error);
    match(message, hint);
    ok(!message.includes("s3cret"), message);
  }
});

Deno.test("an application or a variable can be named like another tool's subcommand", () => {
  for (const [name, ...args] of [["list"], ["set", "A=1"], ["shop", "unset=1"]]) {
    equal(subcommandError(name, args), undefined);
  }
});
