/** Checks with real agents that members know who is extended, through a standard agent, a rollback and an upgrade. */
import { deepEqual, equal } from "./assert.ts";
import { type AgentSpec, eventually, membersOf, runCommand, type RunningAgent } from "../lab/agents.ts";
import { SPREAD_MS } from "./mixed_cluster.ts";

/** The tags of each target. Those of `full` have exactly 512 bytes when they are encoded. */
const TAGS = { bare: {}, full: { k: "v".repeat(505) } } as const;
type Target = keyof typeof TAGS;
const TARGETS = ["bare", "full"] as const;
const HOSTS = { hub: "127.0.83.1", asker: "127.0.83.2", bare: "127.0.83.3", full: "127.0.83.4" } as const;

/** All agents join through one that runs `standard`. A query that is sent directly does not advance the query clock. */
export async function checkMarkBesideStandard(
  ours: string,
  standard: string,
  start: (spec: AgentSpec) => Promise<RunningAgent>,
): Promise<void> {
  const hub = await start({ binary: standard, name: "hub", host: HOSTS.hub });
  const join = `-join=${HOSTS.hub}`;
  const startTargets = (binary: string) =>
    Promise.all(TARGETS.map((name) => {
      const tags = Object.entries(TAGS[name]).map(([key, value]) => `-tag=${key}=${value}`);
      return start({ binary, name, host: HOSTS[name], args: [join, ...tags] });
    }));
  let targets = await startTargets(ours);
  const asker = await start({ binary: ours, name: "asker", host: HOSTS.asker, args: [join] });
  const run = async (command: string, ...args: string[]) =>
    JSON.parse((await runCommand(ours, [command, `-rpc-addr=${asker.rpc}`, "-format=json", ...args])).stdout);
  const queryTime = async () => (await run("info")).serf.query_time;
  const wayTo = async (name: Target) => {
    const before = await queryTime();
    const { Acks } = await run("query", `-node=${name}`, "-timeout=500ms", "load");
    return Acks === null ? "none" : await queryTime() === before ? "direct" : "gossip";
  };
  const expectWay = async (way: "direct" | "gossip") => {
    for (const name of TARGETS) {
      await eventually(`${way} to ${name}`, SPREAD_MS, async () => await wayTo(name) === way);
    }
  };
  const standardAgents = [hub];
  await expectWay("direct");
  for (const [binary, way] of [[standard, "gossip"], [ours, "direct"]] as const) {
    await Promise.all(targets.map((target) => target.kill()));
    targets = await startTargets(binary);
    if (binary === standard) standardAgents.push(...targets);
    await expectWay(way);
  }
  const listed = new Map((await membersOf(standard, hub.rpc)).map(({ name, tags }) => [name, tags]));
  for (const name of TARGETS) deepEqual(listed.get(name), TAGS[name]);
  for (const { output } of standardAgents) equal(output.match(/\[(WARN|ERR)\] serf:.*/)?.[0], undefined);
}
