/** Losses that take minutes to show their effect: a very large one, and a small one. */
import { ok } from "../support/assert.ts";
import { Doctor } from "../support/doctor.ts";
import { survive } from "./survive_loss.ts";
import { NAMES, testFaults } from "../lab/faults/fault_cluster.ts";

testFaults(
  "faults: the doctor finds 8 % loss at one host, and 30 % between two others",
  29,
  async (cluster) => {
    await cluster.start();
    const host = cluster.hostOf("o02");
    const ends = ["o05", "o06"].map((name) => cluster.hostOf(name));
    cluster.lab.setAll({ lossRatio: 0.08 }, (from, to) => from === host || to === host);
    cluster.lab.setAll({ lossRatio: 0.3 }, (from, to) => ends.includes(from) && ends.includes(to));
    await new Doctor(cluster).comesToFind("o04", ["packet-loss o02", "packet-loss o05,o06"]);
  },
  true,
  ["o01", "o02", "o03", "o04", "o05", "o06", "h01"],
);

testFaults(
  "faults: 50 % loss on all links: false reports are few, and are corrected despite the loss",
  50,
  async (cluster) => {
    const wrong = await survive(cluster, 0.5);
    ok(wrong.length <= 2 * NAMES.length, `${wrong.length} false failure reports`);
    cluster.nothingCameTwice();
    // Each member must list all others as alive at some moment, although half of all packets are lost.
    await cluster.agree();
  },
);
