/** Measures the memory of agents after many rollouts with files. The leader is a target too. */
import { randomBytes } from "node:crypto";
import { commandAt, sleep } from "../../../tests/lab/agents.ts";
import { BenchCluster } from "./cluster.ts";
import { memoryKib } from "./measure.ts";
import { withFilesHandler } from "./files_handler.ts";
import { figure, type Group } from "./meter.ts";

const ROLLOUTS = 200;
const FILE_BYTES = 2_000_000;
/** An agent collects its garbage when it has been idle for 4 s. */
const REST_MS = 15_000;
/** It prints 1.1 kB in short lines, as a build does. */
const COMMAND = "/usr/bin/seq 300";

export const ROLLOUT_MEMORY_GROUP: Group = {
  name: "memory-in-use",
  roles: ["ours", "peer"],
  figures: ["leader", "target"].map((role) =>
    figure(`anonymous memory of a ${role} after ${ROLLOUTS} roll-outs`, "MiB", { of: "limit", max: 45 })
  ),
  open: async (side, { scale }) => {
    const directory = await Deno.makeTempDir();
    await Deno.writeTextFile(`${directory}/config.json`, JSON.stringify(withFilesHandler(COMMAND)));
    const cluster = await BenchCluster.start(side, 2, [`-config-file=${directory}/config.json`]);
    try {
      for (let number = 0; number < ROLLOUTS * scale; number++) {
        await rollOut(cluster, `${directory}/app`, number);
      }
    } catch (error) {
      await cluster.stop();
      throw error;
    } finally {
      await Deno.remove(directory, { recursive: true });
    }
    await sleep(REST_MS);
    const meters = cluster.agents.map(({ pid }) => ({
      sample: async () => (await memoryKib(pid)).anonymous / 1024,
    }));
    return { meters, close: () => cluster.stop() };
  },
};

async function rollOut({ side, agents }: BenchCluster, path: string, number: number): Promise<void> {
  await Deno.writeFile(path, randomBytes(FILE_BYTES));
  await commandAt(
    side.binary,
    agents[0]!,
    "rollout",
    "-retain",
    "-observe=0",
    `-file=${path}`,
    "deploy",
    `v${number}`,
  );
}
