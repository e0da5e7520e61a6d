/** Programs with a library member, whose standard error can't be written. */
import { equal, match, ok } from "../support/assert.ts";
import { inFolder } from "../support/installation.ts";
import { MemberProgram } from "../support/member_runtimes.ts";

/** @returns a command that runs another command after a line for bash. */
const after = (line: string) => ["/bin/bash", "-c", `${line}; exec "$@"`, "bash"];

const BROKEN = { "a full disk": after("exec 2>/dev/full"), "a closed pipe": after("exec 2> >(:); wait $!") };
const SETUPS = [["deno", "plain"], ["node", "plain"], ["node", "worker"], ["node", "pipe"]] as const;

Deno.test("e2e: the library's log does not stop a program whose standard error fails", async (t) => {
  await using program = await MemberProgram.bundle("logging_program");
  for (const usesConsole of [false, true]) {
    const log = usesConsole ? "console.error" : "the default log";
    for (const [runtime, setup] of SETUPS) {
      for (const [fault, prefix] of Object.entries(BROKEN)) {
        await t.step(`${log}, ${runtime}, ${setup}, ${fault}`, async () => {
          const child = await program.start(runtime, { usesConsole, setup }, prefix);
          equal(await child.ended(), 0, child.stdout);
        });
      }
    }
    for (const runtime of ["node", "deno"] as const) {
      await t.step(`${log} prints each line on ${runtime}`, async () => {
        const child = await program.start(runtime, { usesConsole, setup: "plain" });
        equal(await child.ended(), 0, child.stderr);
        const start = usesConsole ? "error library" : "serf-agent";
        for (const count of [1, 2, 3]) match(child.stderr, new RegExp(`^${start}: .*failure ${count}`, "m"));
      });
    }
  }

  for (const setup of ["fake timers", "strict mock", "stub", "stub without a way to remove listeners"]) {
    await t.step(`the program's own tests use: ${setup}`, async () => {
      const child = await program.start("node", { setup });
      equal(await child.ended(), 0, child.stderr);
    });
  }

  await t.step("the program exits by itself after its tests restore the real timers", async () => {
    const child = await program.start("node", { usesConsole: true, setup: "restored timers" });
    equal(await child.ended(), 0, child.stderr);
  });

  await t.step("a closed member leaves no active timer", async () => {
    const child = await program.start("node", { usesConsole: true, setup: "leak check" });
    equal(await child.ended(), 0, child.stderr);
  });

  await t.step("a reader exits while lines are waiting for it", () =>
    inFolder(async (folder) => {
      const reader = after(`exec 2> >(until [ -e ${folder}/quit ]; do /bin/sleep 0.05; done)`);
      const child = await program.start("node", { setup: "backlog" }, reader);
      ok(await child.until("logged"));
      await Deno.writeTextFile(`${folder}/quit`, "");
      equal(await child.ended(), 0, child.stdout);
    }));
});
