/** Large push/pulls are merged in slices, and other messages are handled between them. */
import { nodesOf } from "../../../support/push_pull_nodes.ts";
import { deepEqual, equal, ok, throws } from "../../../support/assert.ts";
import { Address } from "../../../../lib/base/address.ts";
import { SeededRandom } from "../../../../lib/base/seeded_random.ts";
import { Keyring } from "../../../../lib/memberlist/network/keyring.ts";
import { NodeStatus } from "../../../../lib/memberlist/state/node_state.ts";
import { StreamFrames } from "../../../../lib/memberlist/network/stream_frames.ts";
import { Label } from "../../../../lib/wire/label.ts";
import { PushPullMessage, type PushPullNode } from "../../../../lib/memberlist/messages/messages.ts";
import { alive, dead, messagesOf, ping, pushPull, World } from "../../../support/fakes/memberlist.ts";

const FROM = Address.fromHost("127.0.0.9", 7946);
const COUNT = 2_000;

/** `count` alive members at loopback addresses. */
function members(count: number, prefix = "m"): Partial<PushPullNode>[] {
  return Array.from({ length: count }, (_, i) => ({
    name: `${prefix}${i}`,
    addr: Uint8Array.of(127, 1, i >> 8, i & 255),
  }));
}

/** Creates a memberlist with a clock that advances by 0.01 ms at each reading. */
function slowWorld(): World {
  const world = new World({ options: { probeIntervalMs: 1e9, gossipNodes: 0, pushPullIntervalMs: 0 } });
  const standing = world.clock.nowMs.bind(world.clock);
  let workedMs = 0;
  world.clock.nowMs = () => standing() + (workedMs += 0.01);
  return world;
}

Deno.test("a push/pull of 2 000 forged members: a ping is answered before the merge ends", () => {
  const world = slowWorld();
  ok(world.exchange(FROM, pushPull(members(COUNT))) !== null);
  const atOnce = world.memberlist.nodeCount;
  ok(atOnce > 1 && atOnce < COUNT / 2, `${atOnce} members after the first slice`);
  world.receive(ping({ seqNo: 7 }));
  equal(messagesOf(world.transport.take().at(-1)!.bytes)[0]!.ack?.seqNo, 7);
  while (world.memberlist.nodeCount <= COUNT) ok(world.clock.step(), "the merge goes on by itself");
  equal(world.memberlist.counters.pushPulls, 1);
});

Deno.test("push/pull: a running merge does not override newer messages about a member", () => {
  const world = slowWorld();
  world.exchange(FROM, pushPull(members(COUNT)));
  const [last, lastButOne] = [`m${COUNT - 1}`, `m${COUNT - 2}`];
  equal(world.memberlist.node(last), undefined);
  const addr = (i: number) => Uint8Array.of(127, 1, i >> 8, i & 255);
  world.receive(alive({ node: last, incarnation: 5, addr: addr(COUNT - 1), meta: Uint8Array.of(9) }));
  world.receive(alive({ node: lastButOne, incarnation: 3, addr: addr(COUNT - 2) }));
  world.receive(dead(lastButOne, 3, lastButOne));
  world.runFor(1);
  equal(world.memberlist.nodeCount, COUNT + 1);
  equal(world.node(last).incarnation, 5);
  deepEqual([...world.node(last).meta], [9]);
  equal(world.node(lastButOne).status, NodeStatus.left);
});

Deno.test("push/pull: two large states are merged in alternating slices, and a small state does not wait for them", () => {
  const world = slowWorld();
  world.exchange(FROM, pushPull(members(COUNT, "a")));
  world.exchange(FROM, pushPull(members(COUNT, "b")));
  world.exchange(FROM, pushPull([{ name: "small" }]));
  equal(world.node("small").status, NodeStatus.alive);
  for (let i = 0; i < 4; i++) world.clock.step();
  const counts = ["a", "b"].map((prefix) =>
    world.memberlist.nodes.filter(({ name }) => name.startsWith(prefix)).length
  );
  ok(counts[0]! < COUNT && counts[1]! < COUNT && Math.abs(counts[0]! - counts[1]!) < COUNT / 10, `${counts}`);
  world.runFor(1);
  equal(world.memberlist.nodeCount, 2 * COUNT + 2);
});

Deno.test("push/pull: a join succeeds once its reply is merged, without waiting for the merge of an inbound state", () => {
  const world = slowWorld();
  world.exchange(FROM, pushPull(members(COUNT, "forged")));
  let known = 0;
  world.memberlist.join([FROM], ({ contacted }) => {
    equal(contacted, 1);
    known = world.memberlist.nodes.filter(({ name }) => name.startsWith("m")).length;
    equal(world.memberlist.node(`forged${COUNT - 1}`), undefined);
  });
  world.transport.exchanges[0]!.sink.onReply(pushPull(members(COUNT), true, Uint8Array.of(2)));
  equal(known, 0);
  world.runFor(1);
  // The name "me" also begins with "m".
  equal(known, COUNT + 1);
  equal(world.delegate.remoteStates.length, 1);
});

Deno.test("push/pull: stop() ends a running merge", () => {
  const world = slowWorld();
  world.exchange(FROM, pushPull(members(COUNT)));
  const { nodeCount } = world.memberlist;
  world.memberlist.stop();
  world.runFor(1_000);
  equal(world.memberlist.nodeCount, nodeCount);
});

Deno.test("push/pull: if the merge backlog would exceed 64 MiB, a request is answered and logged, but not merged", () => {
  const world = slowWorld();
  const state = pushPull(members(COUNT), false, new Uint8Array(19 * 1024 * 1024));
  for (let i = 0; i < 4; i++) ok(world.exchange(FROM, state) !== null);
  equal(world.memberlist.counters.pushPullsFailed, 1);
  equal(world.logger.matching("of other states are being merged").length, 1);
  world.runFor(1);
  world.exchange(FROM, state);
  equal(world.memberlist.counters.pushPullsFailed, 1);
});

Deno.test("push/pull: after an exception, a merge no longer counts towards the limit of 64 MiB", () => {
  const world = slowWorld();
  world.delegate.remoteStateError = new Error("a fault of the layer above");
  const state = pushPull([], false, new Uint8Array(19 * 1024 * 1024));
  for (let i = 0; i < 5; i++) {
    throws(() => world.exchange(FROM, state), /a fault of the layer above/);
  }
  equal(world.memberlist.counters.pushPullsFailed, 0);
});

Deno.test("push/pull: requests in quick succession share a reply that took 50 ms to encode", () => {
  const world = slowWorld();
  let encodings = 0;
  world.delegate.encode = () => {
    encodings++;
    world.clock.runFor(50);
    return new Uint8Array(100_000);
  };
  const ask = (join: boolean) => world.exchange(FROM, pushPull([], join))!;
  const first = ask(false);
  for (let i = 0; i < 10; i++) deepEqual(ask(false), first);
  equal(encodings, 1);
  ok(ask(true) !== first, "the reply copies the request's Join");
  for (const join of [false, true, false, true]) ask(join);
  equal(encodings, 2);
  world.runFor(1_100);
  ask(true);
  equal(encodings, 3);
});

Deno.test("push/pull: if members join an overloaded agent in quick succession, each reply has all members that joined before", () => {
  const world = slowWorld();
  // The encoding takes 50 ms, because the process waits for the processor.
  world.delegate.encode = () => {
    world.clock.runFor(50);
    return new Uint8Array(0);
  };
  const join = (name: string) => {
    const reply = new PushPullMessage(world.exchange(FROM, pushPull([{ name }], true))!);
    return nodesOf(reply).map((node) => node.name).sort();
  };
  deepEqual(join("a"), ["me"]);
  deepEqual(join("b"), ["a", "me"]);
  deepEqual(join("c"), ["a", "b", "me"]);
});

Deno.test("push/pull: after a change of the primary key, no older reply is reused", () => {
  const [before, after] = [new Uint8Array(16).fill(1), new Uint8Array(16).fill(2)];
  const keyring = new Keyring([before, after]);
  const world = new World({ keyring, options: { probeIntervalMs: 1e9, pushPullIntervalMs: 0 } });
  world.delegate.encode = () => {
    world.clock.runFor(50);
    return new Uint8Array(100_000);
  };
  const random = new SeededRandom(1);
  const framesOf = (ring: Keyring) =>
    new StreamFrames({ label: new Label(""), compression: false, keyring: ring, random });
  const ask = () => world.exchange(FROM, framesOf(keyring).encode(pushPull([]), "request"))!;
  ask();
  keyring.use(after);
  keyring.remove(before);
  const reply = framesOf(new Keyring([after])).decode(ask(), "reply");
  equal(new PushPullMessage(reply).userState.length, 100_000);
});
