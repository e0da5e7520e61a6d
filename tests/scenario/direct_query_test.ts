/** Queries for a few named members. protocol.md D.5. */
import { deepEqual, equal, ok } from "../support/assert.ts";
import { encodeText } from "../../lib/base/byte_text.ts";
import { ANY_HOST } from "../../lib/sim/faults.ts";
import { SerfCluster } from "../../lib/sim/serf_cluster.ts";
import { removeMark } from "../support/standard_member.ts";
import { ask, sendQuery } from "../support/simulated_queries.ts";

function formed(seed: number, size = 7): SerfCluster {
  const cluster = new SerfCluster({ seed, size, checked: false, traced: false }, ({ name }) => ({
    options: { queryBytesMax: 60 * 1024, tags: new Map([["id", name]]) },
    onQuery: (query) => query.respond(encodeText(name)),
  }));
  cluster.formAtOnce();
  cluster.runFor(3_000);
  return cluster;
}

const runs = (cluster: SerfCluster) => cluster.nodes.map((node) => node.countEvents("query"));
const queryTimes = (cluster: SerfCluster) => cluster.nodes.map(({ life }) => life.serf.lamportTimes.query);

Deno.test("direct query: only the named members get it, and no query clock advances", () => {
  const cluster = formed(1);
  const before = queryTimes(cluster);
  for (const filterNodes of [["n1"], ["n0"], ["n0", "n1", "n2", "n2"]]) {
    const { answers, acks, tookMs } = ask(cluster, cluster.node(0), { filterNodes });
    deepEqual(Object.keys(answers).sort(), [...new Set(filterNodes)]);
    deepEqual(acks, [], "a receipt is no ack");
    ok(tookMs < 20, `${tookMs} ms`);
  }
  const both = { filterNodes: ["n1", "n2"], filterTags: new Map([["id", "2"]]), requestAck: true };
  deepEqual(ask(cluster, cluster.node(0), both).acks, ["n2"]);
  cluster.runFor(5_000);
  deepEqual(runs(cluster), [2, 2, 2, 0, 0, 0, 0]);
  deepEqual(queryTimes(cluster), before);
  for (const node of cluster.nodes) equal(node.logger.count(/./), 0, node.name);
});

Deno.test("direct query: a member that received 2000 direct queries still answers a query from a third member", () => {
  const cluster = formed(2);
  for (let i = 0; i < 2_000; i++) {
    sendQuery(cluster, cluster.node(0), { filterNodes: ["n1"] });
    if (i % 100 === 99) cluster.runFor(5);
  }
  equal(Object.keys(ask(cluster, cluster.node(2)).answers).length, 7);
  equal(cluster.node(1).countEvents("query"), 2_001);
});

Deno.test("direct query: with 30 % of the packets lost and 30 % duplicated, each of 200 runs exactly once", () => {
  for (const bytes of [10, 20_000]) {
    const cluster = formed(3);
    const params = { filterNodes: ["n1"], timeoutMs: 20_000 };
    cluster.world.faults.setEverywhere({ lossRatio: 0.3, duplicateRatio: 0.3 });
    const count = bytes === 10 ? 200 : 20;
    for (let i = 0; i < count; i++) {
      sendQuery(cluster, cluster.node(0), params, `${i}`, new Uint8Array(bytes));
    }
    cluster.runFor(20_000);
    const names = cluster.node(1).life.queries.map(({ name }) => Number(name));
    deepEqual(names.sort((a, b) => a - b), Array.from({ length: count }, (_, i) => i));
  }
});

Deno.test("direct query: other members relay it if the link to its target is down, and its deadline stays the same", () => {
  const cluster = formed(4);
  const [asker, target] = [cluster.node(0), cluster.node(1)];
  const endMs = cluster.world.clock.nowMs() + 3_000;
  cluster.world.faults.cut(asker.host, target.host);
  deepEqual(ask(cluster, asker, { filterNodes: ["n1"], timeoutMs: 3_000 }).answers, { n1: "n1" });
  ok(Math.abs(target.life.queries[0]!.deadlineMs - endMs) < 20);
});

Deno.test("direct query: in a burst, a query is relayed if a few members are unreachable, but not if many are", () => {
  for (const [silent, answering] of [[2, 12], [6, 6]] as const) {
    const cluster = formed(6, 12);
    const asker = cluster.node(0);
    for (let i = 1; i <= silent; i++) cluster.world.faults.cut(asker.host, cluster.node(i).host);
    const { answers } = ask(cluster, asker, { isBurst: true, timeoutMs: 3_000 });
    equal(Object.keys(answers).length, answering);
  }
});

Deno.test("direct query: it does not run again after a restart of its target, if the receipt was lost", () => {
  const cluster = formed(5);
  const [asker, target] = [cluster.node(0), cluster.node(1)];
  cluster.world.faults.cut(target.host, ANY_HOST);
  sendQuery(cluster, asker, { filterNodes: ["n1"] }, "reboot");
  cluster.runFor(50);
  target.crashAndRestart(50);
  cluster.runFor(1_000);
  equal(target.countEvents("query", "reboot"), 1);
  ok(target.logger.count(/dropped query reboot .* may have run here already/) > 0);
});

Deno.test("direct query: once the target confirms receipt, retries omit the payload, even if the handler is slow", () => {
  const cluster = new SerfCluster({ seed: 6, size: 2 }, () => ({ onQuery: (query) => query.claim() }));
  cluster.formAtOnce();
  cluster.runFor(5_000);
  const { counters } = cluster.world.network;
  const bytesBefore = counters.packetBytesSent;
  const payload = Uint8Array.from({ length: 800 }, (_, i) => (i * i * 2654435761) >>> 13);
  sendQuery(cluster, cluster.node(0), { filterNodes: ["n1"] }, "slow", payload);
  cluster.runFor(900);
  // Three copies were due. The other bytes are receipts and probes.
  const bytes = counters.packetBytesSent - bytesBefore;
  ok(bytes < 3 * payload.length, `${bytes} bytes`);
});

Deno.test("direct query: it is gossiped instead if a target is standard or unknown, or if there are more than eight", () => {
  const cluster = formed(7, 10);
  const asker = cluster.node(0);
  removeMark(cluster.node(9));
  ok(cluster.settles());
  const nine = cluster.nodes.slice(0, 9).map(({ name }) => name);
  for (const [filterNodes, count] of [[["n1", "n9"], 2], [["n1", "nobody"], 1], [nine, 9]] as const) {
    const before = asker.life.serf.lamportTimes.query;
    equal(Object.keys(ask(cluster, asker, { filterNodes }).answers).length, count);
    cluster.runFor(2_000);
    deepEqual(new Set(queryTimes(cluster)), new Set([before + 1n]));
  }
});

for (const target of ["an extended member", "a standard member"]) {
  Deno.test(`gossip: 50 queries a second for ${target} do not delay events`, () => {
    // Two of these queries fill a packet.
    const cluster = formed(8);
    const payload = new Uint8Array(450);
    if (target === "a standard member") removeMark(cluster.node(1));
    ok(cluster.settles());
    for (let i = 0; i < 250; i++) {
      sendQuery(cluster, cluster.node(0), { filterNodes: ["n1"] }, "load", payload);
      if (i === 175) cluster.node(0).life.serf.userEvent("deploy", payload, false);
      cluster.runFor(20);
    }
    equal(cluster.countEvents("user", "deploy"), 7);
  });
}

Deno.test("gossip: a member that changes its long tags all the time does not starve its queries", () => {
  const cluster = formed(9, 3);
  const node = cluster.node(0);
  const change = (i: number) => node.life.setTags({ state: `${i}`.padEnd(480, "x") });
  change(0);
  const result = sendQuery(cluster, node, {}, "load", new Uint8Array(900));
  for (let i = 1; i <= 200; i++) {
    change(i);
    cluster.runFor(10);
  }
  equal(Object.keys(result.answers).length, 3);
});
