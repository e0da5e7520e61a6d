/** What `serf join` says if the join added no member. tests/e2e/misread_test.ts has real agents. */
import { runCli } from "../../../lib/cli/all_commands.ts";
import { deepEqual, equal, match } from "../../support/assert.ts";
import { fakeReport, NOW_MS } from "../../support/fakes/reports.ts";
import { type Answer, FakeAgent } from "./fake_agent.ts";
import { runInTime } from "./run_in_time.ts";

interface Setup {
  readonly members?: number;
  readonly runtime?: string;
  /** When the agent records a conflict, counted from the start of the command. */
  readonly conflictMs?: number;
  readonly conflictName?: string;
  readonly env?: Record<string, string>;
  /** Replaces the answers to these commands. */
  readonly answers?: Record<string, Answer>;
}

async function join(
  { members = 1, runtime = "deno 2.9.6", conflictMs, conflictName = "a", env, answers }: Setup,
) {
  const agent = new FakeAgent(({ command }) => {
    const ms = fake.clock.nowMs() - startMs;
    const addresses = ["10.0.0.1:7946", "10.0.0.2:7946"];
    const nameConflicts = conflictMs! <= ms
      ? [{ name: conflictName, addresses, atMs: NOW_MS + conflictMs! }]
      : [];
    return {
      join: { body: { Num: 1 } },
      stats: { body: { serf: { members: `${members}` }, runtime: { version: runtime } } },
      report: {
        body: { Report: JSON.stringify(fakeReport("a", { writtenAtMs: NOW_MS + ms, nameConflicts })) },
      },
      ...answers,
    }[command];
  });
  const { fake } = agent;
  const startMs = fake.clock.nowMs();
  Object.assign(fake.environment, env);
  const { code, out, err, ms } = await runInTime(fake, ["join", "seed"]);
  deepEqual([code, out], [0, "Successfully joined cluster by contacting 1 nodes.\n"]);
  return { err, ms, commands: agent.commands };
}

Deno.test("join warns as soon as the agent reports that the other host has its name", async () => {
  for (const conflictMs of [0, 100, 400]) {
    const { err, ms } = await join({ conflictMs });
    match(err, /^Warning: the host at 10\.0\.0\.2:7946 is also named 'a'.* -node or 'node_name'.*\n$/);
    equal(ms, conflictMs);
  }
});

Deno.test("join does not wait or ask for a report if the agent knows another member, or is HashiCorp's", async () => {
  for (const setup of [{ members: 2 }, { runtime: "go1.19" }]) {
    deepEqual(await join({ ...setup, conflictMs: 0 }), { err: "", ms: 0, commands: ["join", "stats"] });
  }
});

Deno.test("under supervisord, join exits at once after joining the agent itself, so that it is repeated", async () => {
  deepEqual(await join({ env: { SUPERVISOR_ENABLED: "1" } }), { err: "", ms: 0, commands: ["join"] });
});

Deno.test("join stays silent after joining the agent itself, even if an earlier join met a conflict", async () => {
  for (const setup of [{}, { conflictMs: -1_000 }, { conflictMs: 0, conflictName: "b" }]) {
    const { err, ms } = await join(setup);
    deepEqual([err, ms], ["", 450]);
  }
});

Deno.test("join succeeds silently if the agent refuses a later request, hangs up, or stops answering", async () => {
  for (const command of ["stats", "report"]) {
    for (
      const answer of [{ error: "Unsupported command", close: true }, { close: true }, { isMissing: true }]
    ) {
      const { err, ms } = await join({ conflictMs: 0, answers: { [command]: answer } });
      deepEqual([err, ms], ["", answer.isMissing ? 500 : 0]);
    }
  }
});

Deno.test("join advises against a URL only if it got one", async () => {
  const advice = async (address: string) => {
    const error = `1 error occurred:\n\t* Failed to resolve ${address}: lookup x: no such host\n\n`;
    const { fake } = new FakeAgent(({ command }) =>
      command === "join" ? { error, body: { Num: 0 } } : undefined
    );
    equal(await runCli(["join", address], fake.platform), 1);
    return fake.stderr;
  };
  for (const url of ["http://web1:7946", "HTTPS://web1", "tcp://10.0.0.1:7946"]) {
    equal(await advice(url), "Use HOST:PORT, not a URL\n");
  }
  for (const address of ["web1:7946", "name/web1"]) equal(await advice(address), "");
});
