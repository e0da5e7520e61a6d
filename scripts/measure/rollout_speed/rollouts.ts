/** Times rollouts to ten hosts with a snapshot, a handler that does nothing, one check and no drain. */
import { ok } from "node:assert/strict";
import {
  type AgentSpec,
  commandAt,
  eventually,
  membersOf,
  PATIENCE_MS,
  type RunningAgent,
  withAgents,
} from "../../../tests/lab/agents.ts";
import { prepareAnsible } from "./ansible.ts";
import { compare, type Comparison, secondsOf } from "./comparison.ts";

const HOSTS = 10;

type RollOut = (batch: number) => Promise<void>;
type Start = (spec: AgentSpec) => Promise<RunningAgent>;

function hostsIn(network: string): string[] {
  return Array.from({ length: HOSTS }, (_, index) => `${network}.${index + 1}`);
}

async function startCluster(
  start: Start,
  { ours, directory }: Comparison,
  binary: string,
  threshold: number,
): Promise<RollOut> {
  const hosts = hostsIn(`127.${threshold}.${binary === ours ? 1 : 2}`);
  const config = {
    checks: [{ tags: { web: "80" }, command: "true", threshold }],
    event_handlers: ["user:deploy=true"],
  };
  await Deno.writeTextFile(`${directory}/serf.json`, JSON.stringify(config));
  const agents = await Promise.all(hosts.map((host, index) => {
    const args = [`-config-file=${directory}/serf.json`, `-snapshot=${directory}/${host}`];
    return start({ binary, name: `web${index}`, host, args });
  }));
  const leader = agents[0]!;
  await commandAt(binary, leader, "join", ...hosts.slice(1));
  const allServe = async () =>
    (await membersOf(binary, leader.rpc)).filter(({ tags }) => "web" in tags).length === HOSTS;
  await eventually("all hosts serve", PATIENCE_MS, allServe);
  let version = 0;
  return async (batch) => {
    const output = await commandAt(
      binary,
      leader,
      "rollout",
      "-observe=0",
      `-batch=${batch}`,
      "deploy",
      // Use a new version each time. Repeating one would be a repair, which the members need not record as a release.
      `v${++version}`,
    );
    ok(output.includes(`Done: ${HOSTS} ok`), output);
  };
}

function measure(comparison: Comparison, threshold: number, others: readonly RollOut[]): Promise<void> {
  return withAgents(async (start) => {
    const sides = [
      await startCluster(start, comparison, comparison.ours, threshold),
      await startCluster(start, comparison, comparison.released, threshold),
      ...others,
    ];
    // The first run does not count. It opens Ansible's connections.
    for (const rollOut of sides) await rollOut(HOSTS);
    for (const [pace, batch] of [["one at a time", 1], ["all at once", HOSTS]] as const) {
      const samples = sides.map((rollOut) => () => secondsOf(() => rollOut(batch)));
      await compare(comparison, `\`threshold\` ${threshold}, ${pace}`, "s", samples);
    }
  });
}

export function measureAgainstReleased(comparison: Comparison): Promise<void> {
  return measure(comparison, 2, []);
}

export function measureWithoutWaits(comparison: Comparison): Promise<void> {
  return measure(comparison, 1, []);
}

export async function measureAgainstAnsible(comparison: Comparison): Promise<void> {
  await measure(comparison, 1, [await prepareAnsible(comparison.directory, hostsIn("127.0.3"))]);
}
