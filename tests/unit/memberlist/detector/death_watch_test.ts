/** The checks after the end of a held stream, and the checks of reports by other members. */
import { deepEqual, equal, ok } from "../../../support/assert.ts";
import { Address } from "../../../../lib/base/address.ts";
import { TransportError, type TransportErrorKind } from "../../../../lib/base/errors.ts";
import { suspicionMinMs } from "../../../../lib/memberlist/formulas.ts";
import { NodeStatus } from "../../../../lib/memberlist/state/node_state.ts";
import type { MemberlistOptions } from "../../../../lib/memberlist/options.ts";
import {
  ack,
  alive,
  dead,
  FakeStream,
  type OpenedExchange,
  ping,
  suspect,
  World,
} from "../../../support/fakes/memberlist.ts";

const FROM = Address.fromHost("127.0.0.2", 5000);
/** There are no regular probes: their interval is an hour. */
const OPTIONS = { deathWatch: true, pushPullIntervalMs: 0, probeIntervalMs: 3_600_000, probeTimeoutMs: 500 };

/** Creates a memberlist in a cluster of `size` members, with empty queues. "other" has opened a held stream. */
function watching(size = 3, options: Partial<MemberlistOptions> = {}): { world: World; stream: FakeStream } {
  const world = new World({ options: { ...OPTIONS, ...options }, isAnswering: true });
  world.addNode("other", 2);
  for (let i = 3; i <= size; i++) world.addNode(`n${i}`, i);
  world.runFor(5_000);
  world.stopAnswering();
  return { world, stream: holdStream(world) };
}

/** "other" opens a held stream. */
function holdStream(world: World): FakeStream {
  const stream = new FakeStream();
  world.exchange(FROM, ping({ node: "me", sourceNode: "other", hold: true }), stream);
  ok(stream.isKeptOpen);
  return stream;
}

/** Lets an exchange fail, as the transport does. */
function fail({ sink }: OpenedExchange, kind: TransportErrorKind): void {
  if (kind === "closed") sink.newFrameReader();
  sink.onError(new TransportError(kind, `connect: ${kind}`));
}

/** The dead messages in the packets since the last call. */
function deaths(world: World) {
  return world.takeMessages().flatMap((message) => message.dead ?? []);
}

Deno.test("death watch: a member that refuses connections and fails a probe is declared dead 2.5 s after its stream closed", () => {
  for (const profile of [{}, { probeTimeoutMs: 3_000, suspicionMult: 6 }]) {
    const { world, stream } = watching(3, profile);
    world.receive(suspect("me", 1, "x"));
    const score = world.memberlist.healthScore;
    equal(score, 1, "which would double the deadline of a regular probe");
    stream.end(false);
    const { exchanges } = world.transport;
    equal(exchanges.length, 1);
    equal(exchanges[0]!.to, "127.0.0.2:7946");
    fail(exchanges[0]!, "refused");
    world.receive(ping({ seqNo: 1 }));
    world.transport.take();
    world.runFor(1499);
    equal(world.takeMessages().some(({ ping }) => ping !== undefined), false);
    world.runFor(1000);
    equal(world.node("other").status, NodeStatus.alive);
    world.runFor(1);
    fail(exchanges.at(-1)!, "refused");
    equal(world.node("other").status, NodeStatus.dead);
    equal(world.memberlist.healthScore, score);
    deepEqual(world.logger.matching("Marking"), [
      "INFO memberlist: Marking other as failed: its process has ended (connection refused)",
    ]);
    world.runFor(1000);
    deepEqual(deaths(world)[0], { incarnation: 1, node: "other", from: "me", refused: true });
  }
});

Deno.test("death watch: a member is not checked if it closed its stream deliberately, or has left", () => {
  const { world, stream } = watching();
  stream.end(true);
  equal(world.transport.exchanges.length, 0);
  const { world: other, stream: late } = watching();
  other.receive(dead("other", 1, "other"));
  late.end(false);
  equal(other.transport.exchanges.length, 0);
});

Deno.test("death watch: a member that answers over TCP stays alive", () => {
  const { world, stream } = watching();
  stream.end(false);
  world.transport.exchanges[0]!.sink.onReply(ack(0), new FakeStream());
  const probes = world.memberlist.counters.probes;
  world.runFor(10_000);
  equal(world.memberlist.counters.probes, probes);
  equal(world.transport.exchanges.length, 1);
});

Deno.test("death watch: a member that refuses connections, but answers the probe, stays alive", () => {
  const { world, stream } = watching();
  stream.end(false);
  fail(world.transport.exchanges[0]!, "refused");
  world.transport.onSent = (packet) => world.answer(packet);
  world.runFor(10_000);
  equal(world.node("other").status, NodeStatus.alive);
  equal(world.logger.matching("Suspect").length, 0);
});

Deno.test("death watch: a member that fails the probe is suspected, not declared dead, if it has announced a new incarnation", () => {
  const { world, stream } = watching();
  stream.end(false);
  fail(world.transport.exchanges[0]!, "refused");
  world.receive(alive({ node: "other", incarnation: 2, addr: Uint8Array.of(127, 0, 0, 2) }));
  world.runFor(2501);
  equal(world.node("other").status, NodeStatus.suspect);
});

Deno.test("death watch: a member that fails the probe is suspected, not declared dead, if it then accepts a connection", () => {
  const { world, stream } = watching();
  stream.end(false);
  fail(world.transport.exchanges[0]!, "refused");
  world.receive(ping({ seqNo: 1 }));
  world.runFor(2500);
  const { sink } = world.transport.exchanges.at(-1)!;
  sink.newFrameReader();
  sink.onReply(ack(0), new FakeStream());
  equal(world.node("other").status, NodeStatus.suspect);
});

Deno.test("death watch: the agent connects up to ten times to a member that accepts each connection and then closes it", () => {
  const { world, stream } = watching();
  const { exchanges } = world.transport;
  stream.end(false);
  for (let i = 1; i <= 10; i++) {
    equal(exchanges.length, i);
    if (i % 2 === 0) fail(exchanges.at(-1)!, "closed");
    else exchanges.at(-1)!.sink.onReply(null);
    world.runFor(4);
    equal(exchanges.length, i);
    world.runFor(1);
  }
  equal(exchanges.length, 10);
  world.runFor(2500);
  equal(world.node("other").status, NodeStatus.suspect, "never refused: a suspicion as after any probe");
  const { world: second, stream: another } = watching();
  another.end(false);
  fail(second.transport.exchanges[0]!, "closed");
  second.runFor(5);
  fail(second.transport.exchanges[1]!, "refused");
  second.receive(alive({ node: "n3", addr: Uint8Array.of(127, 0, 0, 3) }));
  second.runFor(2500);
  fail(second.transport.exchanges.at(-1)!, "refused");
  equal(second.node("other").status, NodeStatus.dead);
});

Deno.test("death watch: a member that fails the probe is suspected, not declared dead, if it has not refused a connection", () => {
  for (const kind of ["timeout", "unreachable", "local"] as const) {
    const { world, stream } = watching();
    stream.end(false);
    fail(world.transport.exchanges[0]!, kind);
    world.receive(ping({ seqNo: 1 }));
    world.runFor(1499);
    equal(world.transport.exchanges.length, 1, "the connection is not retried");
    world.runFor(1002);
    equal(world.node("other").status, NodeStatus.suspect, kind);
    equal(world.logger.matching("Suspect other has failed, no acks received").length, 1);
  }
});

Deno.test("death watch: an agent that is receiving no packets suspects the member instead of declaring it dead, except in a cluster of two", () => {
  for (const [size, status] of [[2, NodeStatus.dead], [3, NodeStatus.suspect]] as const) {
    const { world, stream } = watching(size);
    stream.end(false);
    fail(world.transport.exchanges[0]!, "refused");
    world.runFor(2501);
    fail(world.transport.exchanges.at(-1)!, "refused");
    equal(world.node("other").status, status, `${size} members`);
  }
});

Deno.test("death watch: a member is checked only once when two of its streams close", () => {
  const { world, stream } = watching();
  const second = new FakeStream();
  stream.end(false);
  world.exchange(FROM, ping({ node: "me", sourceNode: "other", hold: true }), second);
  second.end(false);
  equal(world.transport.exchanges.length, 1);
});

Deno.test("death watch: at most 32 checks run at the same time", () => {
  const { world } = watching(40);
  for (let i = 3; i <= 40; i++) {
    const stream = new FakeStream();
    world.exchange(FROM, ping({ node: "me", sourceNode: `n${i}`, hold: true }), stream);
    stream.end(false);
  }
  equal(world.transport.exchanges.length, 32);
});

Deno.test("death watch: leave() and stop() cancel a running check", () => {
  for (const end of ["leave", "stop"] as const) {
    const { world, stream } = watching();
    stream.end(false);
    if (end === "leave") world.memberlist.leave(1000, () => {});
    else world.memberlist.stop();
    fail(world.transport.exchanges[0]!, "refused");
    world.runFor(10_000);
    equal(world.node("other").status, NodeStatus.alive);
  }
});

/** The duration of the suspicion after a dead message without `Refused`, in a cluster of three. */
const REPORTED_DEATH_SUSPICION_MS = suspicionMinMs(4, 3, OPTIONS.probeIntervalMs) - 500;

Deno.test("death watch: a member that a peer reports as crashed is declared dead after one failed connection attempt", () => {
  for (const kind of ["refused", "unreachable", "timeout"] as const) {
    const { world } = watching();
    world.receive(dead("other", 1, "n3", true));
    world.receive(dead("other", 1, "n3", true));
    const { exchanges } = world.transport;
    equal(exchanges.length, 1, "one for both");
    equal(exchanges[0]!.to, "127.0.0.2:7946");
    equal(world.node("other").status, NodeStatus.alive);
    fail(exchanges[0]!, kind);
    equal(world.node("other").status, NodeStatus.dead, kind);
    equal(
      world.logger.matching(
        "Marking other as failed: its process has ended (connection refused, reported by n3)",
      ).length,
      1,
    );
    world.runFor(1000);
    deepEqual(
      deaths(world)[0],
      { incarnation: 1, node: "other", from: "n3", refused: true },
      "passed on as it is",
    );
  }
});

Deno.test("death watch: a member that a peer reports as crashed is only suspected, as long as it accepts a connection", () => {
  const answers: Record<string, (exchange: OpenedExchange) => void> = {
    "answered": ({ sink }) => sink.onReply(ack(0), new FakeStream()),
    "closed": (exchange) => fail(exchange, "closed"),
    "accepted, but busy": ({ sink }) => {
      sink.newFrameReader();
      sink.onError(new TransportError("timeout", "i/o timeout"));
    },
    "no connection, by our own fault": (exchange) => fail(exchange, "local"),
  };
  for (const [what, answer] of Object.entries(answers)) {
    const { world } = watching();
    world.receive(dead("other", 1, "n3", true));
    answer(world.transport.exchanges[0]!);
    const node = world.node("other");
    equal(node.status, NodeStatus.suspect, what);
    equal(node.suspicion!.deadlineMs - world.clock.nowMs(), REPORTED_DEATH_SUSPICION_MS);
  }
});

Deno.test("death watch: in a flood of crash reports, the first 32 members are checked, and the rest are suspected", () => {
  const { world } = watching(100);
  for (let i = 3; i <= 100; i++) world.receive(dead(`n${i}`, 1, "other", true));
  equal(world.transport.exchanges.length, 32);
  equal(world.node("n34").status, NodeStatus.alive);
  equal(world.node("n35").status, NodeStatus.suspect);
});

Deno.test("death watch: a crash report about an old incarnation has no effect", () => {
  const { world } = watching();
  world.receive(dead("other", 1, "n3", true));
  world.receive(alive({ incarnation: 2 }));
  fail(world.transport.exchanges[0]!, "refused");
  equal(world.node("other").status, NodeStatus.alive);
  world.receive(dead("me", 1, "n3", true));
  equal(world.transport.exchanges.length, 1);
  equal(world.memberlist.counters.refutes, 1, "one about the local node is refuted");
});

Deno.test("death watch: with deathWatch off, a member that a peer reports as crashed is only suspected", () => {
  const world = new World({ isAnswering: true });
  world.addNode("other", 2);
  world.addNode("n3", 3);
  world.receive(dead("other", 1, "n3", true));
  equal(world.node("other").status, NodeStatus.suspect);
});

Deno.test("death watch: a member that refuses connections is suspected, not declared dead, if it sends a ping 0.5 s after its stream closed", () => {
  // An earlier ping may have been sent just before the process exited.
  for (const [afterMs, status] of [[499, NodeStatus.dead], [500, NodeStatus.suspect]] as const) {
    const { world, stream } = watching();
    stream.end(false);
    fail(world.transport.exchanges[0]!, "refused");
    world.runFor(afterMs);
    world.receive(ping({ sourceNode: "other" }));
    world.runFor(2500 - afterMs);
    fail(world.transport.exchanges.at(-1)!, "refused");
    equal(world.node("other").status, status, `${afterMs} ms`);
  }
});

Deno.test("death watch: a member that answers over TCP gets three pings, which show that this agent is running too", () => {
  const { world, stream } = watching();
  stream.end(false);
  world.transport.exchanges[0]!.sink.onReply(ack(0), new FakeStream());
  world.runFor(10_000);
  deepEqual(world.takeMessages().flatMap(({ ping }) => ping?.node ?? []), ["other", "other", "other"]);
});

Deno.test("death watch: a member is checked again if it loses another stream after a failed probe, or after it left and returned", () => {
  for (const hasLeft of [false, true]) {
    const { world, stream } = watching();
    stream.end(false);
    if (hasLeft) world.receive(dead("other", 1, "other"));
    world.runFor(2501);
    equal(world.memberlist.counters.probesFailed, hasLeft ? 0 : 1);
    world.receive(alive({ incarnation: 2 }));
    world.transport.exchanges.length = 0;
    holdStream(world).end(false);
    equal(world.transport.exchanges.length, 1);
  }
});

Deno.test("death watch: a member that returns at another address during the probe stays alive", () => {
  const { world, stream } = watching();
  stream.end(false);
  fail(world.transport.exchanges[0]!, "refused");
  world.runFor(1600);
  world.receive(dead("other", 1, "other"));
  world.receive(alive({ incarnation: 2, addr: Uint8Array.of(127, 0, 0, 8) }));
  world.runFor(1000);
  equal(world.node("other").status, NodeStatus.alive);
});

Deno.test("death watch: a member that is forgotten before or during its check is not reported as failed", () => {
  const options = { probeIntervalMs: 100, probeTimeoutMs: 50, gossipToTheDeadMs: 1, leftMemoryMs: 1 };
  for (const when of ["before the stream ends", "before the probe", "during the probe"]) {
    const { world, stream } = watching(2, options);
    const forget = () => {
      world.receive(dead("other", 1, "other"));
      world.runFor(900);
      equal(world.memberlist.node("other"), undefined, when);
    };
    world.transport.onSent = (packet) => world.answer(packet);
    if (when === "before the stream ends") forget();
    stream.end(false);
    for (const exchange of world.transport.exchanges.splice(0)) fail(exchange, "refused");
    if (when === "before the probe") forget();
    world.runFor(1498);
    world.stopAnswering();
    world.runFor(1);
    if (when === "during the probe") forget();
    world.runFor(2000);
    deepEqual(world.delegate.take(), ["join me", "join other", "leave other"], when);
    deepEqual(world.logger.matching("Marking"), [], when);
  }
});

Deno.test("death watch: a crash that this agent detects itself is reported even during a flood of other reports", () => {
  const { world, stream } = watching(40);
  stream.end(false);
  fail(world.transport.exchanges[0]!, "refused");
  world.runFor(2499);
  for (let i = 3; i <= 40; i++) world.receive(dead(`n${i}`, 1, "x", true));
  world.runFor(1);
  equal(world.node("other").status, NodeStatus.dead);
  deepEqual(world.gossipAbout("other")[0]!.dead, {
    incarnation: 1,
    node: "other",
    from: "me",
    refused: true,
  });
});

Deno.test("death watch: after stop(), a running probe and the results of open connections have no effect", () => {
  for (const afterMs of [0, 1600]) {
    const { world, stream } = watching();
    stream.end(false);
    world.receive(dead("n3", 1, "other", true));
    world.runFor(afterMs);
    world.memberlist.stop();
    const [check, report] = world.transport.exchanges.splice(0);
    fail(check!, "closed");
    fail(report!, "refused");
    world.runFor(10_000);
    deepEqual(world.transport.exchanges, []);
    deepEqual([world.node("other").status, world.node("n3").status], [NodeStatus.alive, NodeStatus.alive]);
  }
});
