/** Runs library_api.js in a project with the installed package: with members and with clients, on Node.js and on Deno. */
import { THEIRS } from "../lab/binaries.ts";
import { PATIENCE_MS } from "../lab/waiting.ts";
import { ROOT } from "../../scripts/support/root.ts";
import { deepEqual, ok } from "../support/assert.ts";
import { codeBlocks, readDocument } from "../support/documents.ts";
import { RunningChild } from "../support/running_child.ts";
import { copyPrograms, run } from "./project.ts";

/** The deadline of a whole program. */
const LIMIT_MS = 5 * PATIENCE_MS;
/** The agents of the clients, on the hosts 1 to 4. HashiCorp's agent is alone on the host 5, also for members. */
const AGENTS = [
  { node_name: "a", user_event_size_limit: 9216 },
  { node_name: "b" },
  { node_name: "stranger", encrypt_key: "MDEyMzQ1Njc4OWFiY2RlZg==" },
  { node_name: "labelled", label: "other" },
];

/** More that must compile with the examples of the page. */
const TYPED = `
import type { Client, ExtendedCluster, UserMessage } from "serf-agent";
import process from "node:process";
export const forward = ({ payload }: UserMessage) => [new Response(payload), crypto.subtle.digest("SHA-256", payload)];
export const leaveAtEnd = () => process.once("SIGTERM", member.leave.bind(member));
export async function nameOf(client: Client): Promise<string> {
  await using cluster: ExtendedCluster = client;
  return cluster.name;
}
// @ts-expect-error: an array of any origin is no body. So this compiler would notice a wrong type of payloads.
export const refused = (payload: Uint8Array) => new Response(payload);
`;

function startAgents(folder: string, network: string): RunningChild[] {
  return AGENTS.map((options, index) => {
    const bind = `${network}.${index + 1}`;
    const path = `${folder}/${bind}.json`;
    const join = index === 0 ? {} : { retry_join: [`${network}.1`], retry_interval: "1s" };
    Deno.writeTextFileSync(path, JSON.stringify({ ...options, ...join, bind, rpc_addr: `${bind}:7373` }));
    return new RunningChild(Deno.execPath(), [
      "run",
      "-A",
      `${ROOT}/main.ts`,
      "agent",
      `-config-file=${path}`,
    ], ROOT);
  });
}

function startStandardAgent(folder: string, host: string): RunningChild {
  const options = [`-bind=${host}`, `-rpc-addr=${host}:7373`, "-event-handler=query:echo=cat"];
  return new RunningChild(THEIRS!, ["agent", "-node=standard", ...options], folder);
}

async function runProgram(
  folder: string,
  runtime: readonly string[],
  kind: string,
  network: string,
  part: string,
): Promise<void> {
  const agents = kind === "Client" ? startAgents(folder, network) : [];
  agents.push(startStandardAgent(folder, `${network}.5`));
  try {
    for (const agent of agents) ok(await agent.until("Log data will now stream in", LIMIT_MS), agent.stderr);
    const args = [...runtime.slice(1), "library_api.js", kind, network, `${agents[0]!.pid}`, part];
    const program = new RunningChild(runtime[0]!, args, folder);
    const code = await program.ended(LIMIT_MS);
    deepEqual([code, program.stderr], [0, ""], `${kind}, ${runtime[0]}:\n${program.stdout}${program.stderr}`);
  } finally {
    await Promise.all(agents.map((agent) => agent.kill()));
  }
}

/** The TypeScript blocks of the page have the right types, and run as one program. */
export async function testExamples(folder: string): Promise<void> {
  const blocks = codeBlocks(await readDocument("docs/library.md")).filter(({ language }) =>
    language === "ts"
  );
  ok(blocks.length > 0);
  const program = blocks.map(({ text }) => text).join("").replace("10.0.0.7", "127.20.80.1");
  await Deno.writeTextFile(`${folder}/examples.ts`, program + TYPED);
  const output = await run(
    folder,
    Deno.execPath(),
    "run",
    "--check",
    "--allow-net",
    "--allow-sys",
    "examples.ts",
  );
  deepEqual(output, "Hello api-1\n");
}

/** Most of the time is waiting, so all runs share it. */
export async function testApi(
  folder: string,
  part: "calls" | "bursts",
  runtimes: readonly string[][] = [["node"], [Deno.execPath(), "run", "--allow-all"]],
): Promise<void> {
  await copyPrograms(folder, "library_api.js");
  const runs = runtimes.flatMap((runtime, index) =>
    ["Member", "Client"].map((kind, i) =>
      runProgram(folder, runtime, kind, `127.20.${76 + 2 * index + i}`, part)
    )
  );
  for (const result of await Promise.allSettled(runs)) {
    if (result.status === "rejected") throw result.reason;
  }
}
