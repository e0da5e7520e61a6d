import { deepEqual, equal, ok, throws } from "../support/assert.ts";
import { encodeText } from "../../lib/base/byte_text.ts";
import { MessageType } from "../../lib/memberlist/messages/message_type.ts";
import { encodeUserEvent } from "../../lib/serf/events/event_messages.ts";
import { QUERY_DEFAULTS } from "../../lib/serf/queries/query_sender.ts";
import { SerfCluster } from "../../lib/sim/serf_cluster.ts";
import type { SerfLife } from "../../lib/sim/serf_life.ts";
import type { SimNode } from "../../lib/sim/sim_node.ts";
import { encodeCompound } from "../../lib/wire/compound.ts";
import { MsgpackWriter } from "../../lib/wire/msgpack_writer.ts";
import { answering, ask, formed, payloadText } from "../support/simulated_queries.ts";
import { sized } from "../support/size.ts";

const names = (node: SimNode<SerfLife>) => node.life.userEvents.map(({ name }) => name);

Deno.test("serf: five events and five queries in quick succession arrive in this order, with any lengths", () => {
  const sink = { onAck: () => {}, onResponse: () => {}, onDone: () => {} };
  for (const lengths of [[9, 9, 9, 9, 9], [60, 5, 90, 20, 40]]) {
    const cluster = formed(20, 10);
    const { serf } = cluster.node(3).life;
    lengths.forEach((length, i) => {
      serf.userEvent(`${i}`, new Uint8Array(length), false);
      serf.query(`${i}`, new Uint8Array(length), QUERY_DEFAULTS, sink);
    });
    cluster.runFor(5000);
    for (const node of cluster.nodes) {
      deepEqual(names(node), ["0", "1", "2", "3", "4"], node.name);
      deepEqual(node.life.queries.map(({ name }) => name), ["0", "1", "2", "3", "4"], node.name);
    }
  }
});

Deno.test("serf: a burst of events just before a leave reaches all members, once", () => {
  const bursts = [[3, 100, 400, 0], [10, 500, 460, 0], [40, 300, 40, 120_000]];
  for (const [size, count, bytes, limitMs] of sized(bursts.slice(0, 2), bursts)) {
    const cluster = formed(21, size!);
    const sender = cluster.node(0);
    for (let i = 0; i < count!; i++) sender.life.serf.userEvent(`${i}`, new Uint8Array(bytes!), false);
    const left = cluster.leave(sender);
    ok(cluster.runUntil(() => left.done, 3_000), "an agent waits for 3 s at most");
    sender.shutdown();
    cluster.runFor(limitMs!);
    for (const node of cluster.running) {
      deepEqual([names(node).length, new Set(names(node)).size], [count, count], `${node.name} of ${size}`);
    }
  }
});

Deno.test("serf: a leave needs no push/pull after two events, or after a burst that has been sent", () => {
  const cluster = formed(22, 10);
  const { serf } = cluster.node(0).life;
  for (let i = 0; i < 20; i++) serf.userEvent(`${i}`, null, false);
  cluster.runFor(5_000);
  for (const name of ["a", "b"]) serf.userEvent(name, new Uint8Array(460), false);
  let pushPulls = 0;
  serf.memberlist.pushPullWith = () => void pushPulls++;
  cluster.leave(cluster.node(0));
  cluster.runFor(3_000);
  equal(pushPulls, 0);
  for (const node of cluster.nodes) equal(names(node).length, 22, node.name);
});

Deno.test("serf: five queries in quick succession arrive in this order in a large cluster, where answers are delayed", () => {
  const received = new Map<string, string[]>();
  const cluster = new SerfCluster({ seed: 1, size: 150, checked: false, traced: false }, ({ name }) => {
    const queries: string[] = [];
    received.set(name, queries);
    return { onQuery: (query) => queries.push(query.name) };
  });
  cluster.formAtOnce();
  cluster.runFor(3_000);
  const sent = ["stop", "copy", "check", "start", "report"];
  const sink = { onAck: () => {}, onResponse: () => {}, onDone: () => {} };
  for (const name of sent) cluster.node(0).life.serf.query(name, null, QUERY_DEFAULTS, sink);
  cluster.runFor(10_000);
  const inOrder = [...received.values()].filter((names) => names.join() === sent.join());
  ok(inOrder.length >= 145, `${inOrder.length} of 150`);
});

Deno.test("serf: events that do not fit into one packet arrive in the order in which they were sent, between two agents", () => {
  const cluster = formed(20, 2);
  const sent = Array.from({ length: 20 }, (_, i) => `${i}`);
  for (const name of sent) cluster.node(0).life.serf.userEvent(name, new Uint8Array(400), false);
  cluster.runFor(5000);
  deepEqual(names(cluster.node(1)), sent);
});

Deno.test("serf: most of 2000 events that are sent at once arrive, not only the last 512", () => {
  const cluster = formed(5, 20);
  for (let i = 0; i < 2000; i++) cluster.node(0).life.serf.userEvent(`${i}`, new Uint8Array(10), false);
  cluster.runFor(30_000);
  for (const node of cluster.nodes) ok(names(node).length > 1000, `${node.name}: ${names(node).length}`);
});

Deno.test("serf: events that are packed longest first, as by HashiCorp's agents, are delivered in order, even from a truncated packet", () => {
  const packet = new MsgpackWriter();
  encodeCompound(
    packet,
    [[7, 50], [5, 30], [8, 9], [6, 9]].map(([lTime, length]) => {
      const event = { name: `${lTime}`, payload: new Uint8Array(length!), coalesce: false };
      const writer = new MsgpackWriter().byte(MessageType.user);
      encodeUserEvent(writer, { ...event, lTime: BigInt(lTime!) });
      return writer.copy();
    }),
  );
  const cluster = formed(20, 2);
  const [a, b] = cluster.nodes;
  a!.memberlist.onPacket(b!.address, packet.view());
  b!.memberlist.onPacket(a!.address, packet.view().subarray(0, packet.length - 1));
  cluster.runFor(0);
  deepEqual(names(a!), ["5", "6", "7", "8"]);
  deepEqual(names(b!), ["5", "7", "8"]);
});

Deno.test("serf: user events reach all nodes once, with and without packet loss", () => {
  for (const lossRatio of [0, 0.2]) {
    const cluster = formed(21, 20);
    cluster.world.network.faults.setEverywhere({ lossRatio, duplicateRatio: lossRatio });
    for (let i = 0; i < 10; i++) {
      cluster.node(i).life.serf.userEvent(`e${i}`, encodeText("x"), i % 2 === 0);
      equal(names(cluster.node(i)).includes(`e${i}`), true);
      cluster.runFor(50);
    }
    const everything = Array.from({ length: 10 }, (_, i) => `e${i}`);
    ok(cluster.settles(() => cluster.nodes.every((node) => node.life.userEvents.length >= 10)));
    cluster.runFor(60_000);
    for (const node of cluster.nodes) deepEqual(names(node).sort(), everything);
  }
});

Deno.test("serf: user events: a new node receives old events in the order of their Lamport times, if it does not ignore them", () => {
  const cluster = new SerfCluster({ seed: 22, size: 4 });
  cluster.startAll();
  cluster.join(cluster.node(1), cluster.node(0));
  cluster.runFor(2000);
  for (let i = 0; i < 5; i++) cluster.node(0).life.serf.userEvent(`old${i}`, new Uint8Array(0), true);
  cluster.runFor(2000);
  const [curious, fresh] = [cluster.node(2), cluster.node(3)];
  for (const [node, ignoreOld] of [[curious, false], [fresh, true]] as const) {
    node.life.serf.join([cluster.node(0).address], ignoreOld, () => {});
  }
  cluster.runFor(3000);
  deepEqual(names(curious), ["old0", "old1", "old2", "old3", "old4"]);
  ok(curious.life.userEvents.every(({ coalesce }) => !coalesce), "push/pull does not have this flag");
  deepEqual(names(fresh), []);
  // All nodes receive new events. Ignored events do not come back with a later push/pull.
  cluster.node(1).life.serf.userEvent("new", encodeText("p"), true);
  cluster.runFor(120_000);
  deepEqual(names(fresh), ["new"]);
  deepEqual(names(curious).at(-1), "new");
  equal(payloadText(fresh.life.userEvents[0]!.payload), "p");
});

Deno.test("serf: user events: all nodes receive each of a thousand events once", () => {
  const cluster = formed(23, 5);
  for (let i = 0; i < 1000; i++) {
    cluster.node(i % 5).life.serf.userEvent(`e${i}`, encodeText("payload"), true);
    if (i % 10 === 0) cluster.runFor(100);
  }
  cluster.runFor(30_000);
  for (const node of cluster.nodes) {
    const heard = names(node);
    equal(new Set(heard).size, heard.length);
    ok(heard.length >= 990, `${node.name} heard ${heard.length}`);
  }
});

Deno.test("serf: query: all nodes, the local one included, send acks and responses, once", () => {
  const cluster = formed(27, 9, answering);
  const { acks, answers } = ask(cluster, cluster.node(4), { requestAck: true });
  deepEqual(acks, cluster.nodes.map(({ name }) => name));
  deepEqual(Object.keys(answers).sort(), acks);
  equal(answers["n7"], "n7: how much");
  for (const node of cluster.nodes) equal(node.life.queries.length, 1);
});

Deno.test("serf: query: filters select nodes by name and by tag, and acks are only sent on request", () => {
  const cluster = formed(25, 6, answering);
  const node = cluster.node(0);
  const byName = ask(cluster, node, { filterNodes: ["n1", "n5", "unknown"] });
  deepEqual(byName.acks, []);
  deepEqual(Object.keys(byName.answers).sort(), ["n1", "n5"]);
  const byTag = ask(cluster, node, { filterTags: new Map([["role", "^data"]]), requestAck: true });
  deepEqual(byTag.acks, ["n0", "n1", "n2"]);
  const both = ask(cluster, node, {
    filterNodes: ["n2", "n4"],
    filterTags: new Map([["role", "b"], ["none", "^$"]]),
  });
  deepEqual(Object.keys(both.answers).sort(), ["n2", "n4"]);
  deepEqual(ask(cluster, node, { filterTags: new Map([["role", "("]]), requestAck: true }).acks, []);
  equal(cluster.node(5).life.queries.length, 1);
});

Deno.test("serf: query: relays deliver responses when the direct link is interrupted", () => {
  const cluster = formed(26, 10, answering);
  const [asker, mute] = [cluster.node(0), cluster.node(7)];
  const { faults } = cluster.world.network;
  faults.cut(`${mute.address}`, `${asker.address}`);
  equal(ask(cluster, asker, { requestAck: true }).acks.includes("n7"), false);
  const relayed = ask(cluster, asker, { requestAck: true, relayFactor: 3 });
  ok(relayed.acks.includes("n7"));
  equal(relayed.answers["n7"], "n7: how much");
  equal(new Set(relayed.acks).size, relayed.acks.length);
});

Deno.test("serf: query: with 50 % packet loss, relays still deliver eight of ten responses on average", () => {
  let count = 0;
  for (let seed = 27; seed < 37; seed++) {
    const cluster = formed(seed, 10, answering);
    cluster.world.network.faults.setEverywhere({ lossRatio: 0.5 });
    const { answers } = ask(cluster, cluster.node(0), { relayFactor: 5, timeoutMs: 5000 });
    count += Object.keys(answers).length;
  }
  ok(count >= 80, `${count} of 100`);
});

Deno.test("serf: query: a node can respond once, before the deadline, up to the size limit", () => {
  const cluster = formed(28, 3, () => ({ onQuery: (query) => query.claim() }));
  const { answers } = ask(cluster, cluster.node(0), { timeoutMs: 1000, filterNodes: ["n1"] });
  deepEqual(answers, {});
  // The timeout starts when the query arrives.
  cluster.runFor(1000);
  const late = cluster.node(1).life.queries[0]!;
  throws(() => late.respond(encodeText("x")), { message: "response is past the deadline" });
  let done = false;
  const heard: string[] = [];
  cluster.node(0).life.serf.query("again", new Uint8Array(0), QUERY_DEFAULTS, {
    onAck: () => {},
    onResponse: (from, payload) => heard.push(`${from} ${payloadText(payload)}`),
    onDone: () => done = true,
  });
  cluster.runFor(1000);
  const query = cluster.node(2).life.queries.at(-1)!;
  equal(query.sourceNode, "n0");
  throws(() => query.respond(new Uint8Array(61_440)), { message: "response exceeds limit of 61440 bytes" });
  query.respond(encodeText("first"));
  throws(() => query.respond(encodeText("second")), { message: "response already sent" });
  cluster.runFor(5000);
  equal(done, true);
  deepEqual(heard, ["n2 first"]);
});

Deno.test("serf: query: a shutdown ends a running query", () => {
  const cluster = formed(29, 3);
  let done = 0;
  const node = cluster.node(0);
  const { serf } = node.life;
  serf.query("q", new Uint8Array(0), QUERY_DEFAULTS, { onAck() {}, onResponse() {}, onDone: () => done++ });
  node.shutdown();
  equal(done, 1);
  cluster.runFor(10_000);
  equal(done, 1);
  const sink = { onAck() {}, onResponse() {}, onDone() {} };
  throws(() => serf.query("q", new Uint8Array(0), QUERY_DEFAULTS, sink), { name: "StateError" });
  throws(() => serf.userEvent("e", new Uint8Array(0), true), { name: "StateError" });
});

Deno.test("serf: event: a new member's event does not wait behind its gossip about the other members", () => {
  const cluster = new SerfCluster({ seed: 1, size: 101 });
  const newcomer = cluster.node(100);
  cluster.formAtOnce(cluster.nodes.slice(0, 100));
  cluster.runFor(5_000);
  newcomer.start();
  cluster.join(newcomer, cluster.node(0));
  cluster.runFor(500);
  const payload = Uint8Array.from({ length: 300 }, (_, i) => i * i);
  newcomer.life.serf.userEvent("hello", payload, false);
  cluster.runFor(1_000);
  const reached = cluster.nodes.filter(({ life }) => life.userEvents.some(({ name }) => name === "hello"));
  ok(reached.length >= 99, `${reached.length} of 101`);
});
