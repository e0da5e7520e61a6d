import { deepEqual, equal, ok } from "../support/assert.ts";
import { Keyring } from "../../lib/memberlist/network/keyring.ts";
import type { KeyManager, KeyResult } from "../../lib/serf/keys/key_manager.ts";
import { SerfCluster } from "../../lib/sim/serf_cluster.ts";
import type { SerfLife } from "../../lib/sim/serf_life.ts";
import type { SimNode } from "../../lib/sim/sim_node.ts";

const key = (fill: number, length = 32) => new Uint8Array(length).fill(fill);
const RED = key(1);
const BLUE = key(2, 16);
const base64 = (bytes: Uint8Array) => btoa(String.fromCharCode(...bytes));

/** An encrypted cluster, and the keyring file of each node. */
function encrypted(seed: number, size: number) {
  const saved = new Map<string, string[]>();
  const cluster = new SerfCluster({ seed, size }, ({ name }) => ({
    keyring: new Keyring([RED]),
    saveKeys: (keys, done) => {
      saved.set(name, keys.map(base64));
      done();
    },
  }));
  cluster.form();
  cluster.runFor(3000);
  return { cluster, saved };
}

function ask(
  cluster: SerfCluster,
  node: SimNode<SerfLife>,
  start: (keys: KeyManager, done: (result: KeyResult) => void) => void,
): KeyResult {
  let outcome: KeyResult | undefined;
  start(node.life.serf.keys, (result) => {
    equal(outcome, undefined, "delivered once");
    outcome = result;
  });
  ok(cluster.runUntil(() => outcome !== undefined, 60_000));
  return outcome!;
}

/** Repeats a request, as an operator does, until all nodes have applied it. @returns the number of requests. */
function insist(
  cluster: SerfCluster,
  node: SimNode<SerfLife>,
  start: (keys: KeyManager, done: (result: KeyResult) => void) => void,
): number {
  for (let times = 1; times <= 40; times++) {
    const { error, errorCount } = ask(cluster, node, start);
    equal(errorCount, 0);
    if (error === "") return times;
  }
  throw new Error("not all nodes answered, however often they were asked");
}

Deno.test("serf: keys: a rotation changes all keyrings and their files, and causes no failure", () => {
  const { cluster, saved } = encrypted(31, 7);
  const [a, b] = [cluster.node(0), cluster.node(5)];
  const startMs = cluster.world.clock.nowMs();
  equal(ask(cluster, a, (keys, done) => keys.install(BLUE, done)).error, "");
  ok(cluster.world.clock.nowMs() - startMs < 3200, "ends when all have answered");
  deepEqual([...ask(cluster, b, (keys, done) => keys.list(done)).keys], [[base64(RED), 7], [
    base64(BLUE),
    7,
  ]]);
  equal(ask(cluster, b, (keys, done) => keys.use(BLUE, done)).error, "");
  equal(ask(cluster, a, (keys, done) => keys.remove(RED, done)).error, "");
  for (const { name, life } of cluster.nodes) {
    deepEqual(life.memberlist.keyring!.list(), [BLUE]);
    deepEqual(saved.get(name), [base64(BLUE)]);
  }
  cluster.runFor(60_000);
  ok(cluster.membersConverged(), cluster.describeMembers());
  equal(cluster.countEvents("member-failed"), 0);
});

Deno.test("serf: keys: a rotation from either side works with 20 % packet loss", () => {
  const { cluster } = encrypted(32, 6);
  cluster.world.network.faults.setEverywhere({ lossRatio: 0.2 });
  const [a, b] = [cluster.node(1), cluster.node(4)];
  insist(cluster, a, (keys, done) => keys.install(BLUE, done));
  insist(cluster, b, (keys, done) => keys.use(BLUE, done));
  insist(cluster, a, (keys, done) => keys.remove(RED, done));
  for (const { life } of cluster.nodes) deepEqual(life.memberlist.keyring!.list(), [BLUE]);
  cluster.world.network.faults.setEverywhere({ lossRatio: 0 });
  ok(cluster.settles(() => cluster.membersConverged()), cluster.describeMembers());
});

Deno.test("serf: keys: errors are counted, and reported by node name", () => {
  const { cluster } = encrypted(33, 3);
  const node = cluster.node(0);
  const { error, messages, errorCount, responseCount, nodeCount } = ask(
    cluster,
    node,
    (keys, done) => keys.remove(RED, done),
  );
  equal(error, "3/3 nodes reported failure");
  deepEqual([errorCount, responseCount, nodeCount], [3, 3, 3]);
  equal(messages.get("n2"), "Removing the primary key is not allowed");
  const short = ask(cluster, node, (keys, done) => keys.install(key(1, 5), done));
  equal(short.messages.get("n1"), "key size must be 16, 24 or 32 bytes");
  equal(ask(cluster, node, (keys, done) => keys.remove(BLUE, done)).error, "", "it was not there");
});

Deno.test("serf: keys: a node that does not respond is reported as missing after the timeout", () => {
  const { cluster } = encrypted(34, 4);
  const [asker, mute] = [cluster.node(0), cluster.node(3)];
  cluster.world.network.faults.cut(`${mute.address}`, `${asker.address}`);
  const result = ask(cluster, asker, (keys, done) => keys.install(BLUE, done));
  equal(result.error, "3/4 nodes reported success");
  deepEqual([...result.messages], [[mute.name, "no answer; run the command again"]]);
  equal(mute.life.memberlist.keyring!.has(BLUE), true);
});

Deno.test("serf: keys: a member that gossip does not reach receives the repeated query, and responds in time", () => {
  const { cluster } = encrypted(36, 4);
  const [asker, missed] = [cluster.node(0), cluster.node(3)];
  const { faults } = cluster.world.network;
  const startMs = cluster.world.clock.nowMs();
  let result: KeyResult | undefined;
  for (const node of cluster.nodes) if (node !== missed) faults.cut(`${node.address}`, `${missed.address}`);
  asker.life.serf.keys.install(BLUE, (outcome) => result = outcome);
  // In this time the gossip ends, but no member is reported as failed.
  cluster.runFor(1500);
  faults.heal();
  ok(cluster.runUntil(() => result !== undefined, 5000));
  deepEqual([result!.error, result!.responseCount], ["", 4]);
  ok(cluster.world.clock.nowMs() - startMs < 3200, "within the time of one query");
  equal(missed.life.memberlist.keyring!.has(BLUE), true);
});

Deno.test("serf: keys: without encryption all nodes report an error", () => {
  const cluster = new SerfCluster({ seed: 35, size: 3 });
  cluster.form();
  cluster.runFor(2000);
  const listed = ask(cluster, cluster.node(1), (keys, done) => keys.list(done));
  equal(listed.error, "3/3 nodes reported failure");
  equal(listed.messages.get("n0"), "Keyring is empty (encryption not enabled)");
  const installed = ask(cluster, cluster.node(1), (keys, done) => keys.install(RED, done));
  equal(installed.messages.get("n2"), "No keyring to modify (encryption not enabled)");
});

function primaryKeysOf(cluster: SerfCluster): string[] {
  return [...new Set(cluster.nodes.map(({ life }) => base64(life.memberlist.keyring!.primary)))];
}

Deno.test("serf: keys: use changes nothing if the asked member lacks the key", () => {
  const { cluster } = encrypted(37, 3);
  for (const { life } of cluster.nodes.slice(1)) life.memberlist.keyring!.install(BLUE);
  const { error, messages } = ask(cluster, cluster.node(0), (keys, done) => keys.use(BLUE, done));
  deepEqual([error, [...messages]], ["1/3 nodes reported failure", [[
    "n0",
    "Requested key is not in the keyring",
  ]]]);
  cluster.runFor(5_000);
  deepEqual(primaryKeysOf(cluster), [base64(RED)]);
});

Deno.test("serf: keys: use installs the key on a member that lacks it, however many keys it has", () => {
  const { cluster } = encrypted(38, 3);
  for (const { life } of cluster.nodes) {
    for (let i = 10; i < 40; i++) life.memberlist.keyring!.install(key(i));
  }
  for (const { life } of cluster.nodes.slice(0, 2)) life.memberlist.keyring!.install(BLUE);
  equal(ask(cluster, cluster.node(0), (keys, done) => keys.use(BLUE, done)).error, "");
  deepEqual(primaryKeysOf(cluster), [base64(BLUE)]);
});

Deno.test("serf: keys: use changes nothing while a live member is silent, but a failed member doesn't block it", () => {
  const { cluster } = encrypted(39, 3);
  const [asker, other, silent] = cluster.nodes;
  for (const { life } of [asker, other]) {
    life.memberlist.keyring!.install(BLUE);
    cluster.world.network.faults.cut(`${life.memberlist.local.address}`, `${silent.address}`);
    cluster.world.network.faults.cut(`${silent.address}`, `${life.memberlist.local.address}`);
  }
  const refused = ask(cluster, asker, (keys, done) => keys.use(BLUE, done));
  deepEqual([refused.error, [...refused.messages.keys()], primaryKeysOf(cluster)], [
    "2/3 nodes reported success; the primary key was not changed",
    [silent.name],
    [base64(RED)],
  ]);
  cluster.runFor(30_000);
  equal(ask(cluster, asker, (keys, done) => keys.use(BLUE, done)).error, "");
  deepEqual(other.life.memberlist.keyring!.primary, BLUE);
});

Deno.test("serf: keys: a member that cannot save its keys reports that, but doesn't block use", () => {
  const cluster = new SerfCluster({ seed: 40, size: 2 }, ({ name }) => ({
    keyring: new Keyring([RED, BLUE]),
    saveKeys: (_, done) =>
      done(name === "n1" ? new Error("Failed to write keyring file: read-only") : undefined),
  }));
  cluster.form();
  cluster.runFor(3000);
  equal(
    ask(cluster, cluster.node(0), (keys, done) => keys.use(BLUE, done)).error,
    "1/2 nodes reported failure",
  );
  deepEqual(primaryKeysOf(cluster), [base64(BLUE)]);
});
