import { deepEqual, equal, ok } from "../../support/assert.ts";
import type { Command } from "../../../lib/cli/command.ts";
import { COMMANDS } from "../../../lib/cli/all_commands.ts";
import type { CommandEntry } from "../../../lib/cli/command_table.ts";
import { dispatch } from "../../../lib/cli/dispatcher.ts";
import { RELEASE } from "../../../lib/version.ts";
import { FakePlatform } from "./fake_platform.ts";

const VERSION_TEXT = `${RELEASE}\nAgent Protocol: 5 (Understands back to: 2)\nCommit: unknown\n`;
const USAGE = `Usage: serf [--version] [--help] <command> [<args>]

Available commands are:
    echo         Says what it was told
    long-name    Has a long name

`;

interface Outcome {
  code: number;
  out: string;
  err: string;
}

/** A command that prints its arguments, and exits with 7. */
function entry(name: string, synopsis: string): CommandEntry {
  const command: Command = {
    spec: { name, args: "", about: ["x"], flags: [] },
    help: `Help of ${name}`,
    run(args, platform) {
      platform.ui.out(JSON.stringify(args));
      return Promise.resolve(7);
    },
  };
  return { name, synopsis, load: () => Promise.resolve({ default: command }) };
}

const TABLE = [entry("echo", "Says what it was told"), entry("long-name", "Has a long name")];

async function run(args: string[], table: readonly CommandEntry[] = TABLE): Promise<Outcome> {
  const fake = new FakePlatform();
  const code = await dispatch(args, fake.platform, table);
  return { code, out: fake.stdout, err: fake.stderr };
}

Deno.test("dispatch() passes all arguments after the name to a command", async () => {
  deepEqual(await run(["echo", "a", "-b", "--", "-h"]), { code: 7, out: '["a","-b","--","-h"]', err: "" });
  deepEqual(await run(["", "echo", "", "echo"]), { code: 7, out: '["","echo"]', err: "" });
});

Deno.test("dispatch() without a command, or with an unknown command, prints the usage and exits with 127", async () => {
  for (const args of [[], ["-x"], ["--"], ["--", "echo"], ["-version"], [""], ["-"]]) {
    deepEqual(await run(args), { code: 127, out: "", err: USAGE }, args.join(" "));
  }
  for (const args of [["zork"], ["zork", "-h"], ["help", "zork"]]) {
    deepEqual(
      await run(args),
      { code: 127, out: "", err: `${USAGE}unknown command 'zork'\n` },
      args.join(" "),
    );
  }
});

Deno.test("dispatch() suggests the command that an unknown one resembles", async () => {
  for (
    const [typed, meant] of [["ehco", "echo"], ["Echo", "echo"], ["longname", "long-name"], [
      "deploy",
      "rollout",
    ]]
  ) {
    const { err } = await run([typed!]);
    equal(err, `${USAGE}unknown command '${typed}'. Did you mean '${meant}'?\n`);
  }
  equal((await run(["echo\x1b[2J x"])).err, `${USAGE}unknown command 'echo\\x1b[2J x'\n`);
});

Deno.test("dispatch() with a help flag, but without a command, prints the usage and exits with 0", async () => {
  for (const args of [["-h"], ["-help"], ["--help"], ["-x", "-h"], ["-h", "--", "echo"]]) {
    deepEqual(await run(args), { code: 0, out: USAGE, err: "" }, args.join(" "));
  }
});

Deno.test("dispatch() prints a command's help on standard output for a help flag anywhere before --", async () => {
  const lines = [["echo", "-h"], ["-h", "echo"], ["echo", "a", "--help"], ["-x", "echo", "-help"], [
    "help",
    "echo",
  ]];
  for (const args of lines) {
    deepEqual(await run(args), { code: 0, out: "Help of echo\n", err: "" }, args.join(" "));
  }
  equal((await run(["echo", "help"])).code, 7);
  equal((await run(["echo", "--", "-h"])).code, 7);
  equal((await run(["echo", "-h=1"])).code, 7);
});

Deno.test("dispatch() rejects flags before the command", async () => {
  const refusal = "Invalid flags before the subcommand. If these flags are for\n" +
    "the subcommand, please put them after the subcommand.\n\nHelp of echo\n";
  for (const args of [["-x", "echo"], ["--x=y", "echo"], ["-", "echo"]]) {
    deepEqual(await run(args), { code: 1, out: "", err: refusal }, args.join(" "));
  }
  equal((await run(["-version", "echo"])).code, 7, "except one that is not looked at");
});

Deno.test("dispatch() prints the version for -v or --version anywhere", async () => {
  for (const args of [["-v"], ["--version"], ["echo", "-v"], ["echo", "--", "--version"], ["-x", "-v"]]) {
    deepEqual(await run(args, COMMANDS), { code: 0, out: VERSION_TEXT, err: "" }, args.join(" "));
  }
  deepEqual(await run(["-v", "-h"], COMMANDS), { code: 0, out: "\n", err: "" });
  equal((await run(["-v"], [])).code, 127, "it is a command like any other");
});

Deno.test("the table of commands is sorted, and loads the command of each name", async () => {
  const names = COMMANDS.map((each) => each.name);
  deepEqual(names, names.toSorted());
  for (const each of COMMANDS) equal((await each.load()).default.spec.name, each.name);
  const { err } = await run([], COMMANDS);
  for (const each of COMMANDS) {
    ok(err.includes(`    ${each.name.padEnd(12)}    ${each.synopsis}\n`), each.name);
  }
});

Deno.test("`serf help` lists each command of `serf -h` once, in groups", async () => {
  const { code, out } = await run(["help"], COMMANDS);
  equal(code, 0);
  deepEqual(out.match(/^ .*/gm)!.sort(), (await run(["-h"], COMMANDS)).out.match(/^ .*/gm));
  ok(out.includes("\n\nMembers:\n    members "), out);
});
