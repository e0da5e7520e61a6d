/** What a rollout prints when hosts fail to verify or prepare a version. */
import { ProgressScreen } from "../../../lib/cli/deploy/progress_screen.ts";
import { parseFlags } from "../../../lib/cli/flags.ts";
import { RunOutput } from "../../../lib/deploy/host/run_output.ts";
import { prepareFailure } from "../../../lib/handlers/prepare_failure.ts";
import { equal } from "../../support/assert.ts";
import { FakePlatform } from "./fake_platform.ts";

const UNSIGNED = "it is not signed. Sign it, and roll it out with -file=serf.sig";
const FAILED = "FAILED    0 s  it could not prepare this version:";

function screenOf(...hosts: { reason: string; output: readonly string[] }[]): string {
  const fake = new FakePlatform();
  const results = hosts.map(({ reason, output }, i) => (
    { member: `web${i + 1}`, status: "failed", durationMs: 0, failure: prepareFailure(reason), output }
  ));
  new ProgressScreen({ platform: fake.platform, flags: parseFlags([], []) }).show(
    { results, running: [], waiting: "" },
    0,
    hosts.length,
  );
  return fake.stdout + fake.stderr;
}

function refusal(reason: string) {
  const output = new RunOutput();
  output.write(new TextEncoder().encode(`Refused: ${reason}\n`), "./build shop");
  return { reason, output: output.lines };
}

Deno.test("Each host that refuses a signature prints its reason once", () => {
  equal(
    screenOf(refusal(UNSIGNED), refusal(UNSIGNED)),
    `web1  ${FAILED} ${UNSIGNED}\nweb2  ${FAILED} ${UNSIGNED}\n`,
  );
});

Deno.test("A refusal is printed once even if its copy in the output was truncated or redacted", () => {
  for (const reason of [`the key is not in ${"/long".repeat(50)}`, "Sign it with the namespace shop@serf"]) {
    equal(screenOf(refusal(reason)), `web1  ${FAILED} ${reason}\n`);
  }
});

Deno.test("A failed prepare command shows its output only if that adds to the reason", () => {
  const reason = "exit status 1: syntax error";
  const head = `web1  ${FAILED} syntax error\n`;
  equal(screenOf({ reason, output: ["syntax error"] }), head);
  equal(
    screenOf({ reason, output: ["Refused: cache login", "syntax error"] }),
    `${head}    Refused: cache login\n    syntax error\n`,
  );
});

Deno.test("A refusal is not printed as progress while the host is still saving its result", () => {
  const fake = new FakePlatform();
  const screen = new ProgressScreen({ platform: fake.platform, flags: parseFlags([], []) });
  for (const lastLine of ["compiling", ...refusal(UNSIGNED).output]) {
    const host = { member: "web1", step: "preparing", failure: "", durationMs: 0, lastLine };
    screen.show({ results: [], running: [host], waiting: "" }, 0, 1);
  }
  equal(fake.stderr, "web1: preparing\nweb1> compiling\n");
});
