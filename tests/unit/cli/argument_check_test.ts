import { FakeFiles } from "../../lab/platform/fake_files.ts";
import { deepEqual, equal } from "../../support/assert.ts";
import { argumentWarnings, harmfulMistake } from "../../../lib/cli/argument_check.ts";
import agent from "../../../lib/cli/commands/agent.ts";
import { runCli } from "../../../lib/cli/all_commands.ts";
import { type ParsedFlags, parseFlags } from "../../../lib/cli/flags.ts";
import { FakeAgent } from "./fake_agent.ts";

const KEY = "U3Wk7CrclDDucRaDMtS6dqyMfEy1oD/9rz7ZQaRgj78=";

function agentFlags(...args: string[]): ParsedFlags {
  return parseFlags(agent.spec.flags, args, agent.spec.payloads);
}

async function run(...args: string[]): Promise<{ code: number; out: string; err: string }> {
  const { fake } = new FakeAgent(() => ({ error: "not now" }));
  const code = await runCli(args, fake.platform);
  return { code, out: fake.stdout, err: fake.stderr };
}

Deno.test("an agent does not start if a security flag would have no effect", async () => {
  const cases: [string[], string][] = [
    [
      ["-join", "A", "B", "-encrypt", "SECRET"],
      "'-encrypt' would have no effect, because flag parsing stops at 'B'. Remove that argument",
    ],
    [
      ["join", "A", "--keyring-file=x"],
      "'--keyring-file' would have no effect, because flag parsing stops at 'join'. Remove that argument",
    ],
    [
      ["A", "-config-dir=/etc/serf"],
      "'-config-dir' would have no effect, because flag parsing stops at 'A'. Remove that argument",
    ],
    [
      ["--", "-rpc-auth=SECRET"],
      "'-rpc-auth' would have no effect, because flag parsing stops at '--'. Remove the '--'",
    ],
    [
      ["\u2013encrypt", "SECRET"],
      "'\u2013encrypt' starts with a typographic dash. Retype it with a plain hyphen",
    ],
    [
      ["\u2014encrypt=SECRET"],
      "'\u2014encrypt' starts with a typographic dash. Retype it with a plain hyphen",
    ],
    [
      ["\u2014encrypt\u00a0SECRET"],
      "'\u2014encrypt' starts with a typographic dash. Retype it with a plain hyphen",
    ],
    [
      ["-node", "-encrypt", "SECRET"],
      "'-encrypt' was read as the value of the flag before it. Give that flag a value",
    ],
    [["-encrypt=", KEY], "-encrypt has no value. Remove the spaces around the equals sign"],
    [["-encrypt", "=", KEY], "-encrypt has no value. Remove the spaces around the equals sign"],
    [["-keyring-file=", "/k"], "-keyring-file has no value. Remove the spaces around the equals sign"],
  ];
  for (const [args, message] of cases) {
    deepEqual(
      await run("agent", ...args),
      { code: 1, out: `==> Error: ${message}\n`, err: "" },
      args.join(" "),
    );
  }
});

Deno.test("an agent does not start if a quoted or Unicode space hides a security flag inside another argument", async () => {
  const spaces = [" ", "\n", "\u00a0", "\u202f", "\u3000", "\u200b", "\u00a0 "];
  const cases = spaces.flatMap((space) => [
    [`-node=b${space}-encrypt${space}SECRET`],
    [`-join=A${space}\u2013encrypt`, "SECRET"],
    [`join${space}A${space}--encrypt${space}SECRET`],
  ]);
  cases.push(["-event-handler=/opt/x.sh\u00a0-encrypt\u00a0SECRET"]);
  cases.push(["-tag", "role=web\u00a0-encrypt=SECRET"]);
  for (const args of cases) {
    const message = "'-encrypt' would have no effect inside another argument. " +
      "Put an ordinary space before it, outside of quotes";
    deepEqual(
      await run("agent", ...args),
      { code: 1, out: `==> Error: ${message}\n`, err: "" },
      args.join("|"),
    );
  }
  const { code, err } = await run("agent", "-encrypt\u00a0SECRET", "-node=b");
  const text = "-encrypt must be separated from its value by '=' or by an ordinary, unquoted space\n";
  deepEqual([code, err], [1, text]);
});

Deno.test("an agent starts with a warning if a flag that is hidden inside another argument is not a security flag", () => {
  const flags = agentFlags("-node=a\u00a0-join\u00a0B", "-event-handler=x.sh -join B");
  equal(harmfulMistake(agent.spec, flags, new FakeFiles()), undefined);
  const warning =
    "'-join' has no effect inside another argument. Put an ordinary space before it, outside of quotes";
  deepEqual(argumentWarnings(agent.spec, flags), [warning]);
});

Deno.test("an agent starts if a script, a tag or a name contains the name of a flag", () => {
  for (
    const arg of [
      "-event-handler=user:backup=gpg --encrypt -r ops",
      "-node=pre-encrypt",
      "-tag=x=a -encrypted",
      "-tag=cmd=/usr/bin/app --config-file=/etc/app.conf",
      "-tag=opts=-Xmx1g -profile=prod",
      "-config-dir=/srv/a -encrypt/conf",
    ]
  ) {
    equal(harmfulMistake(agent.spec, agentFlags(arg), new FakeFiles()), undefined, arg);
    deepEqual(argumentWarnings(agent.spec, agentFlags(arg)), [], arg);
  }
});

Deno.test("an agent only warns if -encrypt or -keyring-file is empty, as from an unset shell variable", () => {
  for (const name of ["encrypt", "keyring-file"]) {
    // systemd passes what follows as arguments: an empty variable, a comment, shell operators and redirections.
    const followers = ["", "# comment", "|| true", "&", "< /dev/null", "2>/dev/null"]
      .map((text) => [`-${name}=`, ...text.split(" ")]);
    for (const args of [[`-${name}=`], [`-${name}`, ""], ...followers]) {
      const flags = agentFlags("-node=a", ...args);
      equal(harmfulMistake(agent.spec, flags, new FakeFiles()), undefined, args.join(" "));
      equal(
        argumentWarnings(agent.spec, flags).at(-1),
        `-${name} has no value, so it is ignored. Check for an unset shell variable`,
      );
    }
  }
  deepEqual(argumentWarnings(agent.spec, agentFlags("-node=", "-encrypt=SECRET")), []);
});

Deno.test("an agent suggests the flag if its argument is a key of the configuration file", async () => {
  for (const [key, name] of [["node_name", "node"], ["bind_addr", "bind"], ["encrypt_key", "encrypt"]]) {
    const { err } = await run("agent", `-${key}=x`);
    equal(err, `flag provided but not defined: -${key}. Did you mean -${name}?\n`);
  }
});

Deno.test("no message shows an argument that can be a secret", async () => {
  const cases: [string[], string][] = [
    [["keys", "-list", "-install=", "SECRET"], "Warning: 'serf keys' ignores the argument '<hidden>'"],
    [["members", "-rpc-auth", "=", "SECRET"], "Warning: 'serf members' ignores the argument '<hidden>'"],
    [["members", "-rpc-auth", "my", "SECRET"], "Warning: 'serf members' ignores the argument '<hidden>'"],
    [["members", KEY], "Warning: 'serf members' ignores the argument '<hidden>'"],
    [
      ["keys", `-install\u00a0${KEY}`],
      "-install must be separated from its value by '=' or by an ordinary, unquoted space",
    ],
    [["keys", `-instal\u00a0${KEY}`], "flag provided but not defined: -instal\u00a0<hidden>"],
    [["keys", `---install=${KEY}`], "bad flag syntax: ---install=<hidden>"],
    [["agent", "-protocol", KEY], 'invalid value "<hidden>" for flag -protocol'],
    [["agent", `-replay=${KEY}`], 'invalid boolean value "<hidden>" for -replay'],
    [["-rpc-auth", "SECRET", "members"], "unknown command after a flag. Put the command first"],
    [[KEY], "unknown command '<hidden>'"],
  ];
  for (const [args, message] of cases) {
    const { out, err } = await run(...args);
    equal(/SECRET|U3Wk/.test(out + err), false, err);
    equal(err.includes(message), true, err);
  }
  const { out } = await run("agent", KEY, "-encrypt", KEY);
  equal(
    out,
    "==> Error: '-encrypt' would have no effect, because flag parsing stops at '<hidden>'. Remove that argument\n",
  );
});

Deno.test("a command warns about ignored arguments and misplaced flags", async () => {
  const cases: [string[], string][] = [
    [["members", "web1"], "'serf members' ignores the argument 'web1'"],
    [["members", "-name", "-detailed"], "'-detailed' was read as the value of the flag before it"],
    [
      ["event", "deploy", "-coalesce=false"],
      "'-coalesce' was not read as a flag. Put it before the other arguments",
    ],
    [
      ["query", "-no-ack", "load", "\u2013timeout=5s"],
      "'\u2013timeout' was not read as a flag. Put it before the other arguments",
    ],
  ];
  for (const [args, message] of cases) {
    equal((await run(...args)).err.split("\n")[0], `Warning: ${message}`, args.join(" "));
  }
  for (
    const args of [["event", "--", "deploy", "-coalesce=false"], ["event", "deploy", "-5"], [
      "event",
      "-",
      "-x",
    ]]
  ) {
    equal((await run(...args)).err.includes("Warning"), false, args.join(" "));
  }
});

Deno.test("flags work after the arguments of a command", async () => {
  const agent = new FakeAgent();
  await runCli(["event", "deploy", "v2", "-coalesce=false"], agent.fake.platform);
  equal(agent.bodyOf("event")?.["Coalesce"], false);
  const asked = new FakeAgent(() => ({ body: { Members: [] } }));
  await runCli(["members", "web1", "-status=failed"], asked.fake.platform);
  equal(asked.bodyOf("members-filtered")?.["Status"], "failed");
});
