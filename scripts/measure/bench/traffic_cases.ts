/** Measures the traffic and the CPU use of ten idle agents, after each of them has sent a user event. */
import { sleep } from "../../../tests/lab/agents.ts";
import { LabCluster } from "./lab_cluster.ts";
import { cpuMicros } from "./measure.ts";
import { figure, type Group } from "./meter.ts";

/** How long to wait after the events for the agents' CPU use to stabilize. */
const WARM_MS = 60_000;
/** The length of the measurement: three intervals of push/pull. */
const REST_MS = 90_000;

/** The mean resource usage per agent. */
interface Use {
  /** The size of the IP packets that the agent's host sent, including headers. */
  readonly bytes: number;
  readonly micros: number;
}

/** The goals assume a comparison with an earlier version, whose executable you can pass to `--against`. */
export const TRAFFIC_GROUP: Group = {
  name: "traffic",
  roles: ["ours", "peer"],
  figures: [
    figure("sent per agent at rest after events, 10 agents", "B/s", { of: "peer", ratioMax: 1.2 }),
    figure("CPU per agent at rest after events, 10 agents", "%", { of: "peer", ratioMax: 1.2 }),
  ],
  open: async (side, { scale }) => {
    const cluster = await LabCluster.start(side);
    // Start now, so that both sides are measured at the same time.
    const use = usePerSecond(cluster, scale);
    use.catch(() => {});
    return {
      meters: [{ sample: async () => (await use).bytes }, {
        sample: async () => (await use).micros / 10_000,
      }],
      close: () => cluster.stop(),
    };
  },
};

async function usePerSecond(cluster: LabCluster, scale: number): Promise<Use> {
  await Promise.all(cluster.agents.map((_, index) => cluster.send(index)));
  await sleep(WARM_MS * scale);
  const before = await useOf(cluster);
  const startMs = performance.now();
  await sleep(REST_MS * scale);
  const after = await useOf(cluster);
  const seconds = (performance.now() - startMs) / 1_000;
  return { bytes: (after.bytes - before.bytes) / seconds, micros: (after.micros - before.micros) / seconds };
}

async function useOf({ agents }: LabCluster): Promise<Use> {
  let bytes = 0;
  let micros = 0;
  for (const { pid } of agents) {
    // The ninth number on an interface's line is the number of bytes sent.
    const [, sent] = /^ *lab\w+: *(?:\d+ +){8}(\d+)/m.exec(await Deno.readTextFile(`/proc/${pid}/net/dev`))!;
    bytes += Number(sent);
    micros += await cpuMicros(pid);
  }
  return { bytes: bytes / agents.length, micros: micros / agents.length };
}
