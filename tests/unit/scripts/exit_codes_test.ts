/** The exit codes in interfaces.md and in the manual page are those of the program. */
import { deepEqual, equal } from "../../support/assert.ts";
import { START_EXIT_CODES } from "../../../lib/daemon/signals.ts";
import { FAULTY_CONFIGURATION } from "../../../lib/daemon/run_agent.ts";
import { runCli } from "../../../lib/cli/all_commands.ts";
import { BROKEN_PIPE_CODE } from "../../../lib/platform/terminal/output.ts";
import { ROOT } from "../../../scripts/support/root.ts";
import { FakeAgent } from "../cli/fake_agent.ts";
import { FakePlatform } from "../cli/fake_platform.ts";

/** An agent whose diagnosis has one finding. */
function sick(severity: string): FakeAgent {
  const finding = { severity, code: "x", text: "x", evidence: [], advice: "x", members: [] };
  const diagnosis = JSON.stringify({ writtenAtMs: 0, findings: [finding], links: {} });
  return new FakeAgent(({ command }) =>
    command === "diagnose"
      ? { body: { Diagnosis: diagnosis } }
      : command === "stats"
      ? { body: { runtime: { version: "deno" } } }
      : undefined
  );
}

Deno.test("interfaces.md and the manual page list every exit code, with its meaning", async () => {
  const runs: [code: number, fake: FakePlatform, ...args: string[]][] = [
    [0, new FakePlatform(), "version"],
    [1, new FakePlatform(), "members"],
    [1, sick("warning").fake, "doctor"],
    [2, sick("error").fake, "doctor"],
    [3, new FakePlatform(), "doctor"],
    [3, new FakePlatform(), "doctor", "-x"],
    [127, new FakePlatform(), "zork"],
    [127, new FakePlatform()],
  ];
  for (const [code, fake, ...args] of runs) equal(await runCli(args, fake.platform), code, args.join(" "));
  const others = [FAULTY_CONFIGURATION, ...Object.values(START_EXIT_CODES), BROKEN_PIPE_CODE];
  const codes = new Set([...runs.map(([code]) => code), ...others]);

  const page = await Deno.readTextFile(`${ROOT}/docs/reference/interfaces.md`);
  const rows = page.slice(page.indexOf("\n| exit code ") + 1).split("\n\n", 1)[0]!.split("\n").slice(2);
  deepEqual(new Set(rows.flatMap((row) => numbersIn(row.split("|")[1]!))), codes);
  const manual = await Deno.readTextFile(`${ROOT}/packaging/serf.1`);
  const section = /^\.SH EXIT STATUS\n([^]*?)^\.SH /m.exec(manual)![1]!;
  deepEqual(
    new Set(Array.from(section.matchAll(/^\.B (.*)$/gm), ([, term]) => numbersIn(term!)).flat()),
    codes,
  );
});

function numbersIn(text: string): number[] {
  return Array.from(text.matchAll(/\d+/g), Number);
}
