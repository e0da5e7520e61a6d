/** Cuts the network between real agents. `serf history` must tell the incident as a whole. */
import { deepEqual, match } from "../support/assert.ts";
import { Doctor } from "../support/doctor.ts";
import { type FaultCluster, type Step, testFaults } from "../lab/faults/fault_cluster.ts";
import type { ClusterHistory } from "../../lib/history/schema.ts";

const LEFT = ["o01", "o03", "o05"];
const RIGHT = ["o02", "o04", "o06"];
const MEMBERS = [...LEFT, ...RIGHT].sort();

testFaults("faults: serf history describes a network partition", 31, runSteps, true, MEMBERS);

async function runSteps(cluster: FaultCluster, step: Step): Promise<void> {
  const { lab } = cluster;
  const doctor = new Doctor(cluster);
  const seeds = ["o01", "o02"].map((name) => lab.addressOf(cluster.hostOf(name)));
  await cluster.start(MEMBERS, {
    config: { retry_join: seeds, retry_interval: "1s", reconnect_interval: "2s" },
  });
  await cluster.agree();

  await step(
    "a healed partition is shown as a single split, with the three members of each side",
    async () => {
      const isLeft = (host: number) => LEFT.includes(MEMBERS[host - 1]!);
      lab.setAll({ lossRatio: 1 }, (from, to) => isLeft(from) !== isLeft(to));
      for (const side of [LEFT, RIGHT]) {
        await cluster.agree(undefined, side, (name) => side.includes(name) ? "alive" : "failed");
      }
      match(await doctor.ask("o01", "history"), / failed, or a network partition cut them off\./);
      lab.setAll({});
      await cluster.agree();
      for (const asker of ["o03", "o06"]) {
        const text = await doctor.ask(asker, "history");
        const { splits }: ClusterHistory = JSON.parse(await doctor.ask(asker, "history", "-format=json"));
        deepEqual(splits?.map(({ sides }) => sides), [[LEFT, RIGHT]], text);
        match(text, /was split for .*: o01, o03 and o05 were on one side, o02, o04 and o06 on the other\./);
        deepEqual(text.match(/failed|returned/g), null, text);
      }
    },
  );
}
