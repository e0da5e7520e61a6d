/**
 * Measures what deployment support must not make worse: agent memory, command startup time, and the cost of plain
 * events.
 */
import {
  commandAt,
  eventually,
  PATIENCE_MS,
  type RunningAgent,
  sleep,
  withAgents,
} from "../../../tests/lab/agents.ts";
import { createPlatform } from "../../../lib/platform/deno_platform.ts";
import { RpcClient } from "../../../lib/rpc/rpc_client.ts";
import { cpuMicros, memoryKib } from "../bench/measure.ts";
import { compare, type Comparison, secondsOf } from "./comparison.ts";

/** The events of one sample have different names, so that none of them replaces another. */
const NAMES = Array.from({ length: 100 }, (_, index) => `job${index}`);
const SETTLE_MS = 10_000;

/** @returns the agent's CPU time for one event in microseconds, without that of the handler. */
async function eventMicros(agent: RunningAgent, coalesce: boolean): Promise<number> {
  const path = `${agent.directory}/ran`;
  await Deno.writeTextFile(path, "");
  const client = await RpcClient.connect(createPlatform(), agent.rpc, "");
  const before = await cpuMicros(agent.pid);
  for (const name of NAMES) await client.event({ name, payload: new TextEncoder().encode("v1"), coalesce });
  await eventually("all runs", PATIENCE_MS, async () => (await Deno.stat(path)).size === NAMES.length);
  client.close();
  return (await cpuMicros(agent.pid) - before) / NAMES.length;
}

type AddRow = (
  what: string,
  unit: string,
  perRound: number,
  sample: (agent: RunningAgent) => Promise<number>,
) => Promise<void>;

/** Starts one agent of each version, with a handler for `filter`. */
function withPair(
  comparison: Comparison,
  filter: string,
  measure: (add: AddRow) => Promise<void>,
): Promise<void> {
  return withAgents(async (start) => {
    const args = ["-snapshot=snapshot", `-event-handler=${filter}=echo >> ran`];
    const agents = await Promise.all(
      [comparison.ours, comparison.released].map((binary, index) =>
        start({ binary, name: "web", host: `127.0.4.${index + 1}`, args })
      ),
    );
    await sleep(SETTLE_MS);
    await measure((what, unit, perRound, sample) => {
      const rounds = comparison.rounds * perRound;
      return compare({ ...comparison, rounds }, what, unit, agents.map((agent) => () => sample(agent)));
    });
  });
}

export async function measureCosts(comparison: Comparison): Promise<void> {
  await withPair(comparison, "user", async (add) => {
    for (const kind of ["resident", "anonymous"] as const) {
      await add(
        `${kind} memory of a new agent`,
        "MiB",
        1,
        async ({ pid }) => (await memoryKib(pid))[kind] / 1_024,
      );
    }
    await add(
      "`serf members`",
      "s",
      21,
      (agent) => secondsOf(() => commandAt(agent.spec.binary, agent, "members")),
    );
    await add("CPU for an event, with the filter `user`", "us", 3, (agent) => eventMicros(agent, true));
  });
  await withPair(comparison, NAMES.map((name) => `user:${name}`).join(), async (add) => {
    await add("with `user:NAME` and `-coalesce=false`", "us", 3, (agent) => eventMicros(agent, false));
    await add("with `user:NAME`, recorded", "us", 3, (agent) => eventMicros(agent, true));
  });
}
