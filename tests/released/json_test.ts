/** JSON output and HTTP answers have all fields of the released version. */
import { deepEqual, ok } from "../support/assert.ts";
import { eventually, PATIENCE_MS, runCommand, type RunningAgent, withAgents } from "../lab/agents.ts";
import { REMOVED_FIELDS } from "./corrections.ts";
import { lostFields } from "./fields.ts";
import { testReleased } from "./released.ts";
import type { Finding } from "../../lib/doctor/finding.ts";

Deno.test("released: a renamed, removed or changed field is found", () => {
  const before = { a: 1, list: [{ name: "x", b: "" }] };
  deepEqual(lostFields(before, { a: 2, c: 1, list: [{ name: "y" }, { name: "z", b: "1", d: null }] }), []);
  deepEqual(lostFields(before, { A: 1, list: [{ name: "x", c: "" }] }), [".a", ".list[0]"]);
  deepEqual(lostFields(before, { a: "1", list: {} }), [".a", ".list"]);
  deepEqual(lostFields({ type: "number" }, { type: "text" }, true), [".type"]);
});

/**
 * On a busy machine, an agent can pause, or answer late. The next answer then has no counterpart for these list entries.
 * So only the finding counts that the test has caused.
 */
function withoutChance(value: unknown): unknown {
  return JSON.parse(JSON.stringify(value), (key, part) => {
    if (key === "standstills") return [];
    return key === "findings" ? part.filter(({ code }: Finding) => code === "handler-failed") : part;
  });
}

const COMMANDS = [
  ["sim", "-nodes=5", "-duration=20s", "-seed=1"],
  ["status"],
  ["doctor"],
  ["history"],
  ["members"],
  ["info"],
  ["query", "-timeout=1m", "load"],
];

testReleased(
  "JSON output has the same fields, also with agents of the other version",
  (programs) =>
    withAgents(async (start) => {
      const args = [
        "-profile=local",
        "-event-handler=query:load=echo up",
        "-event-handler=member-join=false",
      ];
      const theirs = await start({ binary: programs.theirs, name: "a", host: "127.0.50.1", args });
      const ours = await start({
        binary: programs.ours,
        name: "b",
        host: "127.0.50.2",
        args: [...args, "-join=127.0.50.1"],
      });
      const hasFailed = ({ output }: RunningAgent) => output.includes("exit status 1");
      await eventually("the handlers fail", PATIENCE_MS, () => [theirs, ours].every(hasFailed));
      const lost: string[] = [];
      for (const command of COMMANDS) {
        const shown = (program: string, agent: RunningAgent) => json(program, command, agent);
        const before = withoutChance(await shown(programs.theirs, theirs));
        if (command[0] === "doctor") ok(before.findings.length > 0);
        for (
          const [who, after] of [
            ["our program, our agent", await shown(programs.ours, ours)],
            ["our program, their agent", await shown(programs.ours, theirs)],
            ["their program, our agent", await shown(programs.theirs, ours)],
          ] as const
        ) lost.push(...lostFields(before, after).map((path) => `${command[0]} (${who}): ${path}`));
      }
      deepEqual(lost.filter((field) => !REMOVED_FIELDS.some(([removed]) => removed.test(field))), []);
    }),
);

async function json(program: string, command: readonly string[], agent: RunningAgent): Promise<unknown> {
  const [name, ...args] = command;
  const env = { SERF_RPC_ADDR: agent.rpc };
  const { stdout, stderr } = await runCommand(program, [name!, "-format=json", ...args], { env });
  ok(stdout.startsWith("{"), `${command.join(" ")}: ${stdout}${stderr}`);
  return JSON.parse(stdout);
}

const PAGES = ["report", "members", "members/a", "findings", "history", "coordinates", "keys"].map((name) =>
  `/v1/${name}`
);

testReleased(
  "the HTTP API has the same routes, parameters and fields",
  ({ ours, theirs }) =>
    withAgents(async (start) => {
      const begin = async (binary: string, host: string) => {
        const args = ["-profile=local", `-http-addr=${host}:7380`];
        await start({ binary, name: "a", host, args });
        return async (path: string) => {
          const response = await fetch(`http://${host}:7380${path}`);
          const text = await response.text();
          ok(response.ok, `${path}: ${response.status} ${text}`);
          return JSON.parse(text);
        };
      };
      const before = await begin(theirs, "127.0.50.11");
      const after = await begin(ours, "127.0.50.12");
      const document = await before("/v1/openapi.json");
      // The parameter `service` can stand in for `port`.
      document.paths["/v1/targets"].get.parameters[0].required = false;
      deepEqual(lostFields(document, await after("/v1/openapi.json"), true), []);
      for (const page of PAGES) {
        deepEqual(lostFields(withoutChance(await before(page)), await after(page)), [], page);
      }
    }),
);
