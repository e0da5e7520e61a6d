/** Tests a cluster of both programs on slow, partitioned and asymmetric networks. */
import { deepEqual, ok } from "../support/assert.ts";
import { sleep } from "../lab/agents.ts";
import { AGREE_MS, NAMES, noFailureReports, others, testFaults } from "../lab/faults/fault_cluster.ts";
import { eventually } from "../lab/waiting.ts";

const OBSERVE_MS = 10_000;
/**
 * The smaller side of a partition: ten agents of ours and two of HashiCorp's. It has all members that others contact
 * when they join.
 */
const LEFT = NAMES.filter((name) => /^o(0\d|10)$|^h0[12]$/.test(name));
const RIGHT = others(LEFT);
/** This member receives all packets, but the packets that it sends are lost. */
const MUTE = "o07";
/** The packets from one member to four others are lost. The packets in the other direction arrive. */
const BLOCKED = "o03";
const OUT_OF_REACH = ["o04", "o05", "h03", "h04"];

testFaults("faults: only unreachable members are declared failed", 2, async (cluster, step) => {
  const { lab } = cluster;
  const name = (host: number) => NAMES[host - 1]!;
  await cluster.start();
  await cluster.agree();

  await step("100 ms of jitter and duplicate packets: no member is declared failed", async () => {
    const before = lab.counters();
    const failureReports = await cluster.watch();
    lab.setAll({ delayMs: 5, jitterMs: 100, duplicateRatio: 0.1 });
    await cluster.spread(["o01", "h01", "o20"], NAMES);
    await sleep(OBSERVE_MS);
    noFailureReports(await failureReports(), NAMES);
    const { overtaken, duplicated, delayed, lost } = lab.counters();
    ok(delayed - before.delayed > 500, `${delayed} packets delayed`);
    ok(overtaken - before.overtaken > 10, `${overtaken} packets overtaken`);
    ok(duplicated - before.duplicated > 20, `${duplicated} packets duplicated`);
    deepEqual(lost, 0);
    cluster.nothingCameTwice();
  });

  await step("one direction of a few links is cut: no member is declared failed", async () => {
    const isCut = (from: number, to: number) => name(from) === BLOCKED && OUT_OF_REACH.includes(name(to));
    const failureReports = await cluster.watch();
    lab.setAll({ lossRatio: 1 }, isCut);
    await cluster.spread([BLOCKED, OUT_OF_REACH[0]!], NAMES);
    // Members choose their targets at random, so it can take a while until the links have been used in both directions.
    await eventually(
      "packets on the cut links",
      AGREE_MS,
      () => lab.counters(isCut).lost > 0 && lab.counters((from, to) => isCut(to, from)).forwarded > 0,
    );
    await sleep(OBSERVE_MS);
    noFailureReports(await failureReports(), NAMES);
  });

  await step(
    "all packets of one member are lost: only this member is declared failed, and it rejoins",
    async () => {
      const hearing = others([MUTE]);
      const isCut = (from: number) => name(from) === MUTE;
      const failureReports = await cluster.watch();
      lab.setAll({ lossRatio: 1 }, isCut);
      await cluster.agree(AGREE_MS, hearing, (member) => member === MUTE ? "failed" : "alive");
      await cluster.spread(["o01", "h05"], hearing);
      noFailureReports(await failureReports(), hearing);
      const { lost } = lab.counters(isCut);
      const { forwarded } = lab.counters((_, to) => name(to) === MUTE);
      ok(lost > 0 && forwarded > 0, `${lost} lost, ${forwarded} the other way`);
      lab.setAll({});
      await cluster.agree();
    },
  );

  await step("a partition: both sides declare each other failed, and merge again", async () => {
    const isCut = (from: number, to: number) => LEFT.includes(name(from)) !== LEFT.includes(name(to));
    const failureReports = await cluster.watch();
    lab.setAll({ lossRatio: 1 }, isCut);
    const before = lab.counters(isCut);
    await cluster.agree(AGREE_MS, LEFT, (member) => LEFT.includes(member) ? "alive" : "failed");
    await cluster.agree(AGREE_MS, RIGHT, (member) => RIGHT.includes(member) ? "alive" : "failed");
    await cluster.spread(["o01", "h01"], LEFT);
    await cluster.spread(["o20", "h05"], RIGHT);
    const cut = lab.counters(isCut);
    // One packet can have been in flight.
    ok(cut.forwarded - before.forwarded <= 1, `${cut.forwarded - before.forwarded} forwarded`);
    ok(cut.lost - before.lost > 1000, `${cut.lost} lost`);
    lab.setAll({});
    await cluster.agree();
    await cluster.spread(["o01", "h05"], NAMES);
    const all = await failureReports();
    noFailureReports(all, LEFT);
    noFailureReports(all, RIGHT);
    cluster.nothingCameTwice();
  });
});
