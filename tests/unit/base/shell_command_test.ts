/** Suggested commands, pasted into real shells. */
import { printableLine } from "../../../lib/base/printable.ts";
import { lineEndsCommand, shellCommand } from "../../../lib/base/shell_command.ts";
import { deepEqual, equal, ok } from "../../support/assert.ts";
import { needing, program } from "../../support/capabilities.ts";
import { fc } from "../../support/property.ts";

const NAMES = [
  "x$(touch ran) 1",
  "a`touch ran`",
  "it's'; touch ran; '",
  'a"; touch ran; "',
  "a\\",
  "a\ntouch ran",
  "a\u202eb",
  "\x1b[2K",
  " a  b ",
  "%s%n",
  "-prune",
  "-'",
  "\u2013prune",
  "*",
  "~",
  "#",
  "a>ran",
  "",
];
const CHARS = [..."ab07 \t\n\r'\"`\\$(){}[]*?!#~&|;<>%^=-\u00a0\u00fc\u2019\u202e\u{1f600}"];

Deno.test("shellCommand() quotes only as much as it must", () => {
  const command = (name: string) => shellCommand("serf force-leave", { name });
  equal(command("web-1.example.com"), "serf force-leave web-1.example.com");
  equal(command("x$(touch ran) 1"), "serf force-leave 'x$(touch ran) 1'");
  equal(command("-prune"), "serf force-leave -- -prune");
  equal(command("a`b"), String.raw`serf force-leave "$(printf 'a\140b')"`);
  equal(shellCommand("chmod +x", { path: "-R" }), "chmod +x './-R'");
});

Deno.test("shellCommand() prints a placeholder for a name or path that it cannot quote", () => {
  for (const name of ["web1\0", "web1\n", "web1\udcff"]) equal(shellCommand("x", { name }), "x NAME");
  equal(shellCommand("x", { path: "/etc\n" }), "x FILE");
});

Deno.test({
  name: "shellCommand(): a shell passes exactly the name, and runs nothing else",
  ignore: Deno.build.os === "windows",
  async fn() {
    const random = await fc.sample(fc.string({ unit: fc.constantFrom(...CHARS) }), 200);
    const names = [...NAMES, ...random.filter((name) => !name.endsWith("\n"))];
    const commands = names.map((name) => shellCommand("show", { name }));
    for (const command of commands) {
      ok(printableLine(command) === command && !/`| {2}/.test(command), command);
    }
    // A name that could be taken for a flag must come after `--`.
    const show = `show() { case $1 in --) shift ;; -* | \u2013*) exit 1 ;; esac; printf '%s\\0' "$@"; }`;
    const cwd = await Deno.makeTempDir();
    try {
      for (const shell of ["sh", "bash"]) {
        const { stdout } = await new Deno.Command(shell, {
          args: ["-c", [show, ...commands].join("\n")],
          cwd,
        }).output();
        deepEqual(new TextDecoder().decode(stdout).split("\0"), [...names, ""], shell);
      }
      deepEqual([...Deno.readDirSync(cwd)], []);
    } finally {
      await Deno.remove(cwd, { recursive: true });
    }
  },
});

Deno.test(
  needing([program("perl")], "The macOS command for line endings changes only the named file"),
  () => {
    const cwd = Deno.makeTempDirSync();
    for (const name of ["web.sh", "-e", "touch ran|", ">ran", " a b "]) {
      Deno.writeTextFileSync(`${cwd}/${name}`, "#!/bin/sh\r\necho error\n");
      new Deno.Command("sh", { args: ["-c", lineEndsCommand(name, "darwin")], cwd }).outputSync();
      equal(Deno.readTextFileSync(`${cwd}/${name}`), "#!/bin/sh\necho error\n", name);
      Deno.removeSync(`${cwd}/${name}`);
    }
    deepEqual([...Deno.readDirSync(cwd)], []);
    Deno.removeSync(cwd);
  },
);
