/** Push/pulls, inbound and outbound. protocol.md B, C.8, C.9, C.13. */
import { nodesOf } from "../../../support/push_pull_nodes.ts";
import { deepEqual, equal, ok } from "../../../support/assert.ts";
import { Address } from "../../../../lib/base/address.ts";
import { TransportError, WireError } from "../../../../lib/base/errors.ts";
import { encodeErr, PushPullMessage } from "../../../../lib/memberlist/messages/messages.ts";
import { type LocalNode, NodeStatus } from "../../../../lib/memberlist/state/node_state.ts";
import {
  ack,
  alive,
  dead,
  encode,
  pushPull,
  suspect,
  World,
  type WorldOptions,
} from "../../../support/fakes/memberlist.ts";

const FROM = Address.fromHost("127.0.0.9", 7946);
const QUIET: WorldOptions = { options: { refutableDeaths: false, probeIntervalMs: 1e9, gossipNodes: 0 } };

/** Decodes a push/pull message. */
function contentsOf(message: Uint8Array) {
  const state = new PushPullMessage(message);
  return { join: state.join, nodes: nodesOf(state), userState: state.userState };
}

Deno.test("onExchange() answers a push/pull with all nodes, dead and left ones too, and the user state", () => {
  const world = new World(QUIET);
  world.delegate.localState = Uint8Array.of(2, 7);
  world.addNode("alive", 2, 3);
  world.addNode("dead", 3);
  world.addNode("left", 4);
  world.receive(suspect("dead", 2, "x"));
  world.receive(dead("dead", 2, "x"));
  world.receive(dead("left", 5, "left"));
  const reply = world.exchange(FROM, pushPull([], true))!;
  const { join, nodes, userState } = contentsOf(reply);
  equal(join, true, "the reply copies the request's Join");
  deepEqual([...userState], [2, 7]);
  const states = Object.fromEntries(
    nodes.map(({ name, state, incarnation }) => [name, [state, incarnation]]),
  );
  deepEqual(states, { me: [0, 1], alive: [0, 3], dead: [2, 2], left: [3, 5] });
  const me = nodes.find(({ name }) => name === "me")!;
  deepEqual([...me.addr], [127, 0, 0, 1]);
  equal(me.port, 7946);
  deepEqual([...me.meta], [0xff, 0x80]);
  deepEqual([...me.vsn], [1, 5, 2, 2, 5, 5]);
});

Deno.test("a push/pull updates the metrics of state sizes and of nodes by status", () => {
  const world = new World(QUIET);
  world.addNode("alive", 2);
  for (const name of ["dead", "left"]) world.addNode(name, 3);
  world.receive(suspect("dead", 1, "x"));
  world.receive(dead("dead", 1, "x"));
  world.receive(dead("left", 1, "left"));
  world.metrics.entries.length = 0;
  const request = pushPull([], true);
  const reply = world.exchange(FROM, request)!;
  deepEqual(world.metrics.entries, [
    ["counter", "memberlist.tcp.accept", 1],
    ["sample", "memberlist.size.remote", request.length],
    ["gauge", "memberlist.size.local", reply.length],
    ["gauge", "memberlist.node.instances.alive", 2],
    ["gauge", "memberlist.node.instances.suspect", 0],
    ["gauge", "memberlist.node.instances.dead", 1],
    ["gauge", "memberlist.node.instances.left", 1],
    ["counter", "memberlist.tcp.sent", reply.length],
  ]);
});

Deno.test("onExchange() replies with the local state before it merges the received state (B)", () => {
  const world = new World(QUIET);
  const reply = world.exchange(FROM, pushPull([{ name: "new" }]))!;
  deepEqual(contentsOf(reply).nodes.map(({ name }) => name), ["me"]);
  equal(world.node("new").status, NodeStatus.alive);
});

Deno.test("onExchange() passes the user state and the join flag to the delegate, if the state is not empty", () => {
  const world = new World(QUIET);
  world.exchange(FROM, pushPull([], true, Uint8Array.of(2, 1)));
  world.exchange(FROM, pushPull([], false, Uint8Array.of(2, 2)));
  world.exchange(FROM, pushPull([], false));
  deepEqual(world.delegate.remoteStates, [
    { state: Uint8Array.of(2, 1), join: true },
    { state: Uint8Array.of(2, 2), join: false },
  ]);
});

Deno.test("onExchange() replies even if no node is compatible, and then merges nothing (B, C.9)", () => {
  const world = new World(QUIET);
  const strange = { name: "strange", vsn: Uint8Array.of(7, 9, 8, 2, 5, 5) };
  const reply = world.exchange(FROM, pushPull([strange], false, Uint8Array.of(2)));
  ok(reply !== null);
  equal(world.memberlist.nodeCount, 1);
  deepEqual(world.delegate.remoteStates, []);
  equal(world.memberlist.counters.pushPullsFailed, 1);
  deepEqual(world.logger.matching("Failed push/pull merge"), [
    "ERR memberlist: Failed push/pull merge: Node 'strange' has incompatible protocol versions (7 9 8 2 5 5) from=127.0.0.9:7946",
  ]);
});

Deno.test("one member with forged versions does not stop push/pulls, in either direction (C.9)", () => {
  const world = new World(QUIET);
  for (const [i, vsn] of [[5, 5, 5, 2, 5, 5], [1, 2, 2, 2, 5, 5], [1, 5, 5, 2, 5, 5]].entries()) {
    const forged = { vsn: Uint8Array.from(vsn), incarnation: 1000 + i };
    world.addNode("victim", 3);
    world.receive(alive({ node: "victim", addr: Uint8Array.of(127, 0, 0, 3), ...forged }));
    world.exchange(FROM, pushPull([{ name: `a${i}` }]));
    world.exchange(FROM, pushPull([{ name: "other victim", ...forged }, { name: `b${i}` }]));
    equal(world.node(`a${i}`).status, NodeStatus.alive);
    equal(world.node(`b${i}`).status, NodeStatus.alive);
  }
  equal(world.node("victim").versions.pMin, 1);
  equal(world.memberlist.counters.pushPullsFailed, 0);
});

Deno.test("onExchange(): a node of version 0 is ignored, and the others are merged (C.9)", () => {
  const world = new World(QUIET);
  const zero = { name: "zero", vsn: new Uint8Array(6) };
  const none = { name: "none", vsn: new Uint8Array(0) };
  world.exchange(FROM, pushPull([zero, none, { name: "good" }]));
  deepEqual(world.memberlist.nodes.map(({ name }) => name).sort(), ["good", "me"]);
  world.exchange(FROM, pushPull([{ name: "good2" }]));
  equal(world.node("good2").status, NodeStatus.alive);
});

Deno.test("onExchange(): a malformed user state does not prevent the merge of the nodes", () => {
  const world = new World(QUIET);
  world.delegate.remoteStateError = new WireError("no such state");
  const reply = world.exchange(FROM, pushPull([{ name: "good" }], false, Uint8Array.of(9)));
  ok(reply !== null);
  equal(world.node("good").status, NodeStatus.alive);
  equal(world.logger.matching("Failed push/pull merge: no such state").length, 1);
});

Deno.test("onExchange(): a truncated state is not merged, and the stream is closed without a reply (B)", () => {
  const world = new World(QUIET);
  const whole = pushPull([{ name: "a" }, { name: "b" }], false, Uint8Array.of(1, 2, 3));
  for (let length = 1; length < whole.length; length++) {
    equal(world.exchange(FROM, whole.subarray(0, length)), null);
  }
  equal(world.memberlist.nodeCount, 1);
  equal(world.memberlist.counters.streamsFailed, whole.length - 1);
});

Deno.test("onExchange(): port 0 in a node means the local bind port (B)", () => {
  const world = new World({ ...QUIET, local: { address: Address.fromHost("127.0.0.1", 1), bindPort: 7222 } });
  world.exchange(FROM, pushPull([{ name: "a", port: 0 }]));
  equal(world.node("a").port, 7222);
});

Deno.test("PushPull: the agent exchanges state with a live node once per interval, starting within the first interval (C.13)", () => {
  const world = new World(QUIET);
  world.addNode("alive", 2);
  world.addNode("dead", 3);
  world.receive(dead("dead", 1, "x"));
  world.delegate.localState = Uint8Array.of(2);
  world.runFor(30_000);
  equal(world.transport.exchanges.length, 1);
  const { to, request, timeoutMs, sink } = world.transport.exchanges[0]!;
  equal(to, "127.0.0.2:7946");
  equal(timeoutMs, 10_000);
  equal(contentsOf(request).join, false);
  const line = "DEBUG memberlist: Initiating push/pull sync with: alive 127.0.0.2:7946";
  equal(world.logger.lines.includes(line), false, "it is no error");
  sink.newFrameReader();
  ok(world.logger.lines.includes(line));
  sink.onReply(pushPull([{ name: "new" }], true, Uint8Array.of(2, 9)));
  equal(world.node("new").status, NodeStatus.alive);
  equal(world.delegate.remoteStates[0]!.join, false, "whether it is a join, the dialer knows");
  world.runFor(30_000);
  equal(world.transport.exchanges.length, 2);
});

Deno.test("PushPull: the periodic exchange prefers a node that has answered a ping over 200 forged ones", () => {
  const world = new World(QUIET);
  for (let i = 1; i <= 200; i++) {
    world.receive(alive({ node: `forged${i}`, addr: Uint8Array.of(127, 0, 1, i) }));
  }
  world.addNode("real", 2);
  (world.memberlist.node("real") as LocalNode).hasAnswered = true;
  world.runFor(300_000);
  equal(world.transport.exchanges[0]!.to, "127.0.0.2:7946");
});

Deno.test("PushPull: no periodic exchange starts while the previous one is running", () => {
  const world = new World(QUIET);
  world.addNode("other", 2);
  world.runFor(120_000);
  equal(world.transport.exchanges.length, 1);
  world.transport.exchanges[0]!.sink.onError(new TransportError("timeout", "i/o timeout"));
  deepEqual(world.logger.matching("Push/Pull with"), [
    "ERR memberlist: Push/Pull with other failed: i/o timeout",
  ]);
  world.runFor(30_000);
  equal(world.transport.exchanges.length, 2);
});

Deno.test("PushPull: there is no periodic exchange if the interval is 0, or if the node is alone", () => {
  const off = new World({ options: { ...QUIET.options, pushPullIntervalMs: 0 } });
  off.addNode("other", 2);
  off.runFor(600_000);
  equal(off.transport.exchanges.length, 0);
  const alone = new World(QUIET);
  alone.runFor(600_000);
  equal(alone.transport.exchanges.length, 0);
});

Deno.test("PushPull: above 32 nodes the interval doubles (C.13)", () => {
  const world = new World(QUIET);
  for (let i = 2; i <= 33; i++) world.addNode(`n${i}`, i);
  world.runFor(30_000);
  const [first, ...others] = world.transport.exchanges.splice(0);
  equal(others.length, 0);
  first!.sink.onReply(null);
  let times = 0;
  for (let i = 0; i < 4; i++) {
    world.runFor(30_000);
    for (const { sink } of world.transport.exchanges.splice(0)) {
      times++;
      sink.onReply(pushPull([]));
    }
  }
  equal(times, 2);
});

Deno.test("pushPullWith() reports success, refusal, end of stream, err replies, malformed and incompatible states", () => {
  const refusal = new TransportError("refused", "dial tcp 127.0.0.2:7946: connect: connection refused");
  const outcomes: [
    string | undefined,
    (sink: { onReply(r: Uint8Array | null): void; onError(e: TransportError): void }) => void,
  ][] = [
    [refusal.message, (sink) => sink.onError(refusal)],
    ["EOF", (sink) => sink.onReply(null)],
    ["remote error: go away", (sink) => sink.onReply(encode((writer) => encodeErr(writer, "go away")))],
    [
      "received invalid msgType (2), expected pushPullMsg (6) from=127.0.0.2:7946",
      (sink) => sink.onReply(ack(1)),
    ],
    ["unexpected end of input", (sink) => sink.onReply(Uint8Array.of(6, 0x83))],
    [
      "Node 'x' has incompatible protocol versions (1 5 2 2 9 9)",
      (sink) => sink.onReply(pushPull([{ name: "x", vsn: Uint8Array.of(1, 5, 2, 2, 9, 9) }])),
    ],
    [undefined, (sink) => sink.onReply(pushPull([]))],
  ];
  for (const [expected, settle] of outcomes) {
    const world = new World(QUIET);
    const results: (Error | undefined)[] = [];
    world.memberlist.pushPullWith(Address.fromHost("127.0.0.2", 7946), true, (error) => results.push(error));
    equal(results.length, 0);
    equal(contentsOf(world.transport.exchanges[0]!.request).join, true);
    settle(world.transport.exchanges[0]!.sink);
    deepEqual(results.map((error) => error?.message), [expected]);
    equal(world.memberlist.counters.pushPullsFailed > 0, expected !== undefined);
  }
});

Deno.test("pushPullWith() fails before start() and after stop(), and a late reply is not merged", () => {
  const world = new World({ ...QUIET, isNew: true });
  const errors: string[] = [];
  const tell = (error?: Error) => errors.push(error?.name ?? "fine");
  const address = Address.fromHost("127.0.0.2", 7946);
  world.memberlist.pushPullWith(address, false, tell);
  deepEqual(errors, ["StateError"]);
  world.start();
  world.memberlist.pushPullWith(address, false, tell);
  world.memberlist.stop();
  world.transport.exchanges[0]!.sink.onReply(pushPull([{ name: "late" }]));
  equal(world.memberlist.node("late"), undefined);
  world.memberlist.pushPullWith(address, false, tell);
  deepEqual(errors, ["StateError", "WireError", "StateError"]);
});
