/** Measures the memory of agents that have run for a while, with what most hosts have: a key, a snapshot and checks. */
import { sleep } from "../../../tests/lab/agents.ts";
import { BenchCluster } from "./cluster.ts";
import { figure, type Group } from "./meter.ts";

const SIZE = 3;
const RUN_MS = 20 * 60_000;
/** Memory use rises and falls with garbage collection, so it is sampled repeatedly over the last few minutes. */
const SAMPLES = 24;
const SAMPLE_GAP_MS = 5_000;

export const IN_USE_GROUP: Group = {
  name: "memory-in-use",
  roles: ["ours", "peer"],
  figures: [
    figure("anonymous memory after 20 minutes", "MiB", { of: "limit", max: 28 }, [SAMPLES, 1]),
    figure("resident memory after 20 minutes", "MiB", { of: "limit", max: 70 }),
    figure("CPU in these 20 minutes", "%", { of: "limit", max: 1 }),
  ],
  open: async (side, { scale }) => {
    const config = await Deno.makeTempFile({ suffix: ".json" });
    await Deno.writeTextFile(config, JSON.stringify(configuration(`${side.network}.11:7373`)));
    const cluster = await BenchCluster.start(side, SIZE, [`-config-file=${config}`]);
    await Deno.remove(config);
    const runMs = () => performance.now() - cluster.startedMs;
    const meanMib = async (kind: "anonymous" | "resident") => {
      await sleep(Math.max(SAMPLE_GAP_MS / 2, RUN_MS * scale - runMs()));
      return await cluster.memoryMib(kind);
    };
    const cpuPercent = async () => await cluster.cpuMicros() / runMs() / 10;
    const samples = [() => meanMib("anonymous"), () => meanMib("resident"), cpuPercent];
    return { meters: samples.map((sample) => ({ sample })), close: () => cluster.stop() };
  },
};

/** HashiCorp's agent has no checks, so the peer must be another version of this program. */
function configuration(listening: string): object {
  return {
    encrypt_key: btoa(String.fromCharCode(...crypto.getRandomValues(new Uint8Array(32)))),
    snapshot_path: "snapshot",
    checks: [
      { tags: { web: "8080" }, tcp: listening, interval: "1s" },
      { name: "disk", tags: { db: "5432" }, command: "true", interval: "2s" },
    ],
  };
}
