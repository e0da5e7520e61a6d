/** Starts agents of both programs with the same flags and files (parity/starts.ts), and compares their output. */
import { deepEqual, ok } from "../support/assert.ts";
import { runCommand, withAgents } from "../lab/agents.ts";
import { testBoth } from "../lab/binaries.ts";
import { AGENTS, compareStarts } from "./parity/comparisons.ts";
import { type AgentCase, runAgentCase, runBoth } from "./parity/start_runner.ts";
import * as starts from "./parity/starts.ts";
import { testParity } from "./parity/register.ts";

for (const [what, firstHost, cases] of AGENTS) {
  testParity(
    `parity: agents print the same as HashiCorp's: ${what}`,
    (programs) => compareStarts(programs, firstHost, cases),
  );
}

testParity(
  "parity: both agents refuse the same configuration files, and ours names the file",
  async (programs) => {
    for (const [index, agentCase] of starts.BAD_CONFIGS.entries()) {
      const outcome = await runBoth(programs, `127.0.40.${60 + index}`, agentCase);
      deepEqual([outcome.theirs.code, outcome.ours.code], [1, 1], JSON.stringify(agentCase));
      ok(/^==> (?:Error \w+ ')?(?:c\.json|d\/|f\/x)/m.test(outcome.ours.output), outcome.ours.output);
    }
  },
);

testParity("parity: agents print the same as HashiCorp's: ports in use", async (programs) => {
  const tcp = Deno.listen({ hostname: "127.0.40.200", port: 0 });
  const udp = Deno.listenDatagram({ transport: "udp", hostname: "127.0.40.201", port: 0 });
  try {
    await compareStarts(programs, 200, [
      starts.flags(`-bind=HOST:${tcp.addr.port}`),
      starts.flags(`-bind=HOST:${(udp.addr as Deno.NetAddr).port}`),
    ]);
    await compareStarts(programs, 200, [starts.flags(`-rpc-addr=HOST:${tcp.addr.port}`)]);
  } finally {
    tcp.close();
    udp.close();
  }
});

testParity(
  "parity: where errors intentionally differ from HashiCorp's, agents print the documented ones",
  async (programs) => {
    for (const [index, [why, agentCase, output]] of starts.ON_PURPOSE.entries()) {
      const outcome = await runAgentCase("ours", programs, `127.0.40.${210 + index}`, agentCase);
      deepEqual(outcome, { code: 1, output: `==> ${output}\n` }, why);
    }
  },
);

testParity(
  "parity: a reload keeps the tags of a tags file, unlike in HashiCorp's agent",
  async (programs) => {
    // The configuration has no tags. So HashiCorp's agent deletes the tags in the file.
    const agentCase: AgentCase = {
      args: [...starts.PLACE, "-tags-file=t"],
      files: { t: '{"q":"1"}' },
      steps: [starts.HUP, "idle"],
      compare: ["t"],
    };
    const outcome = await runBoth(programs, "127.0.40.220", agentCase);
    deepEqual(
      [outcome.theirs, outcome.ours].map(({ output }) => output.slice(output.indexOf("--- t"))),
      ["--- t\n{}\n", '--- t\n{"q":"1"}\n'],
    );
  },
);

testBoth("parity: both agents ignore SERF_RPC_ADDR and SERF_RPC_AUTH", async (ours, theirs) => {
  const env = { SERF_RPC_ADDR: "nohost", SERF_RPC_AUTH: "secret" };
  for (const binary of [theirs, ours]) {
    await withAgents(async (start) => {
      // An empty address means the default address.
      const args = ["-rpc-addr=", "-profile=local"];
      const agent = await start({ binary, name: "a", host: "127.0.40.230", args, env });
      ok(agent.output.includes("RPC addr: '127.0.0.1:7373'"), agent.output);
      const result = await runCommand(theirs, ["members"]);
      ok(result.code === 0, result.stdout);
    });
  }
});
