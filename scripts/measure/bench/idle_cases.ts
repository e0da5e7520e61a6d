/** Measures the CPU and memory use of the agents in an idle cluster of ten. */
import { sleep } from "../../../tests/lab/agents.ts";
import { BenchCluster } from "./cluster.ts";
import { type Effort, figure, type Group, sharedMeters, type Side } from "./meter.ts";
import { LIKE_PEER } from "./table.ts";

/** The duration of a CPU measurement. It equals the push/pull interval, so each agent starts one push/pull. */
const WINDOW_MS = 30_000;
const ROUNDS = [3, 1] as const;

const FIGURES = {
  earlyPercent: figure("idle CPU per agent among 10, in the first 30 s", "%", LIKE_PEER, ROUNDS),
  laterPercent: figure("idle CPU per agent among 10, after a minute", "%", {
    of: "peer",
    ratioMax: 0.2 / 0.285,
    enough: 0.2,
  }, ROUNDS),
  residentMib: figure("resident memory of an idle agent among 10", "MiB", { of: "limit", max: 70 }, ROUNDS),
  anonymousMib: figure("anonymous memory of an idle agent among 10", "MiB", { of: "limit", max: 28 }, ROUNDS),
};
type Key = keyof typeof FIGURES;

/** Each round starts a new cluster, because our agents use more CPU time in their first minute. */
export const IDLE_GROUP: Group = {
  name: "idle",
  roles: ["ours", "peer"],
  figures: Object.values(FIGURES),
  open: (side, effort) =>
    Promise.resolve({
      meters: sharedMeters(() => runCluster(side, effort), Object.keys(FIGURES) as Key[]),
      close: () => Promise.resolve(),
    }),
};

async function runCluster(side: Side, { scale }: Effort): Promise<Record<Key, number>> {
  const cluster = await BenchCluster.start(side);
  const windowMs = WINDOW_MS * scale;
  try {
    const earlyPercent = await cpuPercent(cluster, windowMs);
    await sleep(windowMs);
    return {
      earlyPercent,
      laterPercent: await cpuPercent(cluster, windowMs),
      residentMib: await cluster.memoryMib("resident"),
      anonymousMib: await cluster.memoryMib("anonymous"),
    };
  } finally {
    await cluster.stop();
  }
}

/** @returns the mean CPU use of an agent during the next `ms` milliseconds, in percent of one core. */
async function cpuPercent(cluster: BenchCluster, ms: number): Promise<number> {
  const before = await cluster.cpuMicros();
  const fromMs = performance.now();
  await sleep(ms);
  return (await cluster.cpuMicros() - before) / (performance.now() - fromMs) / 10;
}
