/** The answers to pings and indirect pings. protocol.md C.10. */
import { deepEqual, equal, ok } from "../../../support/assert.ts";
import { Address, toV4Mapped } from "../../../../lib/base/address.ts";
import { ack, dead, indirectPing, nack, ping, World } from "../../../support/fakes/memberlist.ts";
import { ObservedWorld } from "../worlds.ts";

/** Creates a memberlist with empty queues and without probes. */
function quiet(): World {
  const world = new World({ options: { probeIntervalMs: 1e9 } });
  world.addNode("peer", 9);
  while (world.memberlist.counters.packetsSent < 8) {
    world.receive(ping({ seqNo: 1, sourceNode: "peer" }));
  }
  world.transport.take();
  return world;
}

const ASK = {
  seqNo: 5,
  node: "target",
  target: Uint8Array.of(127, 0, 0, 7),
  port: 7001,
  nack: true,
  sourceAddr: Uint8Array.of(127, 0, 0, 9),
  sourcePort: 7009,
  sourceNode: "asker",
};

Deno.test("onPing() sends the delegate's payload to the sender of the packet", () => {
  const world = quiet();
  world.receive(ping({ node: "me", seqNo: 0xffffffff }), "127.0.0.9", 5555);
  const [message] = world.takeMessages();
  equal(message!.to, "127.0.0.9:5555");
  deepEqual(message!.ack, {
    seqNo: 0xffffffff,
    payload: world.delegate.ackPayload,
    hold: false,
    answer: null,
  });
});

Deno.test("onPing() does not use up queued broadcasts on acks to unknown hosts", () => {
  const world = quiet();
  const event = Uint8Array.of(8, 1);
  world.delegate.queue.push(event);
  world.addNode("new", 10);
  for (const from of [ping(), ping({ sourceNode: "peer" }), indirectPing({ ...ASK, sourceNode: "peer" })]) {
    for (let i = 0; i < 20; i++) world.receive(from, "127.0.0.66");
  }
  deepEqual(world.delegate.queue, [event]);
  equal(world.memberlist.sizes.broadcasts, 1);
  world.takeMessages();
  world.receive(ping({ sourceNode: "peer" }), "127.0.0.9");
  deepEqual(world.takeMessages().map(({ alive, user }) => alive?.node ?? user), [
    undefined,
    "new",
    event.slice(1),
  ]);
});

Deno.test("onPing() sends the ack to the source that the ping names, if it has an address and a port", () => {
  const world = quiet();
  const sourceAddr = Uint8Array.of(127, 0, 0, 50);
  world.receive(ping({ seqNo: 1, sourceAddr, sourcePort: 7050 }), "127.0.0.9", 5555);
  world.receive(ping({ seqNo: 2, sourceAddr }), "127.0.0.9", 5555);
  world.receive(ping({ seqNo: 3, sourcePort: 7050 }), "127.0.0.9", 5555);
  world.receive(
    ping({ seqNo: 4, sourceAddr: toV4Mapped(sourceAddr), sourcePort: 7050 }),
    "127.0.0.9",
    5555,
  );
  const ipv6 = Address.fromHost("fd00::5", 1).ip;
  world.receive(ping({ seqNo: 5, sourceAddr: ipv6, sourcePort: 7050 }), "127.0.0.9", 5555);
  deepEqual(world.takeMessages().map(({ to }) => to), [
    "127.0.0.50:7050",
    "127.0.0.9:5555",
    "127.0.0.9:5555",
    "127.0.0.50:7050",
    "[fd00::5]:7050",
  ]);
});

Deno.test("onPing() ignores a source address of invalid length", () => {
  const world = quiet();
  for (const length of [3, 5, 15, 17]) {
    world.receive(ping({ seqNo: 1, sourceAddr: new Uint8Array(length), sourcePort: 1 }));
  }
  deepEqual(world.takeMessages(), []);
  equal(world.memberlist.counters.malformed, 4);
});

Deno.test("onPing() logs a ping for another name, and does not answer", () => {
  const world = quiet();
  world.receive(ping({ node: "other", seqNo: 1 }));
  deepEqual(world.takeMessages(), []);
  equal(world.memberlist.counters.strayPings, 1);
  ok(
    world.logger.lines.includes(
      "WARN memberlist: Got ping for unexpected node 'other' from=127.0.0.9:7946",
    ),
  );
});

Deno.test("onPing() answers a ping without a name", () => {
  const world = quiet();
  world.receive(ping({ node: "", seqNo: 9 }));
  equal(world.takeMessages()[0]!.ack!.seqNo, 9);
});

Deno.test("onPing() ignores a ping meant for an address that this node does not advertise (C.15)", () => {
  const world = quiet();
  for (const at of ["127.0.0.2:7946", "127.0.0.1:7947"]) world.receive(ping({ node: "me", at }));
  deepEqual(world.takeMessages(), []);
  world.receive(ping({ node: "me", at: "127.0.0.1:7946" }));
  equal(world.takeMessages().length, 1);
});

Deno.test("onIndirectPing() pings the target with a new number, and forwards the ack without payload (C.10)", () => {
  const world = quiet();
  world.receive(indirectPing(ASK));
  const [sent] = world.takeMessages();
  equal(sent!.to, "127.0.0.7:7001");
  equal(sent!.ping!.node, "target");
  equal(sent!.ping!.at, "127.0.0.7:7001");
  equal(sent!.ping!.sourceNode, "me");
  deepEqual([...sent!.ping!.sourceAddr], [127, 0, 0, 1]);
  world.runFor(100);
  world.receive(ack(sent!.ping!.seqNo, Uint8Array.of(1, 2, 3)), "127.0.0.7", 7001);
  const [forwarded] = world.takeMessages();
  equal(forwarded!.to, "127.0.0.9:7009");
  deepEqual(forwarded!.ack, { seqNo: 5, payload: null, hold: false, answer: null });
  world.runFor(1000);
  deepEqual(world.takeMessages(), [], "no nack after an ack");
  equal(world.delegate.pings.length, 0);
});

Deno.test("onIndirectPing() sends a nack after the probe timeout if requested (C.10)", () => {
  const world = quiet();
  world.receive(indirectPing(ASK));
  world.transport.take();
  world.runFor(499);
  deepEqual(world.takeMessages(), []);
  world.runFor(1);
  const [message] = world.takeMessages();
  equal(message!.nack, 5);
  equal(message!.to, "127.0.0.9:7009");
});

Deno.test("onIndirectPing() sends no nack if the request does not ask for one (C.10)", () => {
  const world = quiet();
  world.receive(indirectPing({ ...ASK, nack: false }));
  equal(world.takeMessages().length, 1);
  world.runFor(2000);
  deepEqual(world.takeMessages(), []);
});

Deno.test("onIndirectPing() does not forward a late ack", () => {
  const world = quiet();
  world.receive(indirectPing(ASK));
  const [sent] = world.takeMessages();
  world.runFor(600);
  world.transport.take();
  world.receive(ack(sent!.ping!.seqNo));
  deepEqual(world.takeMessages(), []);
});

Deno.test("onIndirectPing(): port 0 means the local bind port, and a v4-mapped target is an IPv4 host (C.10)", () => {
  const world = quiet();
  world.receive(indirectPing({ ...ASK, port: 0, target: toV4Mapped(ASK.target) }));
  equal(world.takeMessages()[0]!.to, "127.0.0.7:7946");
});

Deno.test("onIndirectPing() replies to the sender of the packet if the message has no source", () => {
  const world = quiet();
  world.receive(
    indirectPing({ ...ASK, sourceAddr: new Uint8Array(0), sourcePort: 0 }),
    "127.0.0.33",
    5033,
  );
  world.transport.take();
  world.runFor(500);
  equal(world.takeMessages()[0]!.to, "127.0.0.33:5033");
});

Deno.test("onIndirectPing() with a target or source of invalid length is malformed", () => {
  const world = quiet();
  world.receive(indirectPing({ ...ASK, target: new Uint8Array(5) }));
  world.receive(indirectPing({ ...ASK, target: new Uint8Array(0) }));
  world.receive(indirectPing({ ...ASK, sourceAddr: new Uint8Array(7) }));
  deepEqual(world.takeMessages(), []);
  equal(world.memberlist.counters.malformed, 3);
  deepEqual(world.logger.matching("Got ping"), [
    "ERR memberlist: Got ping with a target of 5 bytes from=127.0.0.9:7946",
    "ERR memberlist: Got ping with a target of 0 bytes from=127.0.0.9:7946",
    "ERR memberlist: Got ping with a source of 7 bytes from=127.0.0.9:7946",
  ]);
  world.runFor(1000);
  deepEqual(world.takeMessages(), []);
});

Deno.test("onIndirectPing() has a limit of 1024 pending pings; further requests are dropped and counted", () => {
  const world = quiet();
  for (let i = 0; i < 1100; i++) world.receive(indirectPing(ASK));
  equal(world.takeMessages().length, 1024);
  equal(world.memberlist.counters.overLimit, 76);
  world.runFor(500);
  equal(world.takeMessages().length, 1024, "a nack for each");
  world.receive(indirectPing(ASK));
  equal(world.takeMessages().length, 1, "and there is room again");
});

Deno.test("onIndirectPing() does not forward a nack", () => {
  const world = quiet();
  world.receive(indirectPing(ASK));
  const [sent] = world.takeMessages();
  world.receive(nack(sent!.ping!.seqNo));
  deepEqual(world.takeMessages(), []);
});

Deno.test("stop() drops pending indirect pings", () => {
  const world = quiet();
  world.receive(indirectPing(ASK));
  world.transport.take();
  world.memberlist.stop();
  world.runFor(5000);
  deepEqual(world.takeMessages(), []);
});

Deno.test("onPing() records whether the ping came from the address that its sender advertises", () => {
  const world = new ObservedWorld();
  const message = ping({ sourceNode: "peer", sourceAddr: Uint8Array.of(127, 0, 0, 9), sourcePort: 7946 });
  world.receive(message, "127.0.0.9", 7946);
  world.receive(message, "127.0.0.9", 5555);
  world.receive(message, "127.0.0.8", 7946);
  deepEqual(world.observations, [
    "onPing peer 127.0.0.9:7946 true",
    "onPing peer 127.0.0.9:5555 false",
    "onPing peer 127.0.0.8:7946 false",
  ]);
});

Deno.test("onIndirectPing() adds gossip to the ping only if the target is a live member at its known address", () => {
  for (
    const [port, hasLeft, hasGossip] of [[7946, false, true], [7001, false, false], [
      7946,
      true,
      false,
    ]] as const
  ) {
    const world = quiet();
    world.addNode("target", 7);
    if (hasLeft) world.receive(dead("target", 1, "target"));
    world.receive(indirectPing({ ...ASK, port }));
    const [first, ...gossip] = world.takeMessages();
    deepEqual([first!.ping!.node, gossip.length > 0], ["target", hasGossip]);
  }
});
