/** Held streams: which members are asked to hold one, and for how long a stream is held. */
import { deepEqual, equal, ok } from "../../../support/assert.ts";
import { Address } from "../../../../lib/base/address.ts";
import { TransportError } from "../../../../lib/base/errors.ts";
import { Timer } from "../../../../lib/base/timer_heap.ts";
import {
  ack,
  dead,
  encode,
  FakeStream,
  messagesOf,
  type OpenedExchange,
  ping,
  suspect,
  World,
} from "../../../support/fakes/memberlist.ts";
import { encodeAck, MessageType } from "../../../../lib/memberlist/messages/messages.ts";
import { overload } from "../worlds.ts";

const FROM = Address.fromHost("127.0.0.9", 5000);
const OPTIONS = { deathWatch: true, pushPullIntervalMs: 0 };
const MINUTE_MS = 60_000;

/** Creates a memberlist in a cluster of `size` members, which all answer UDP pings. */
function worldOf(size: number): World {
  const world = new World({ options: OPTIONS, isAnswering: true });
  world.transport.onOpened = undefined;
  for (let i = 2; i <= size; i++) world.addNode(`n${i}`, i);
  return world;
}

/** @returns the member that an exchange asks to hold its stream. */
function askedBy({ request }: OpenedExchange): string {
  const [message] = messagesOf(request);
  equal(message!.ping!.hold, true);
  equal(message!.ping!.sourceNode, "me");
  return message!.ping!.node;
}

/** Answers like a member that holds the stream. */
function keepOpen({ sink }: OpenedExchange): FakeStream {
  const stream = new FakeStream();
  sink.onReply(encode((writer) => encodeAck(writer, 0, null, true)), stream);
  ok(stream.isKeptOpen);
  return stream;
}

/** Holds all streams that are opened from now on. */
function holdAll(world: World): { names: string[]; streams: FakeStream[] } {
  const names: string[] = [];
  const streams: FakeStream[] = [];
  world.transport.onOpened = (exchange) => {
    names.push(askedBy(exchange));
    world.clock.arm(new Timer(() => streams.push(keepOpen(exchange))), 1);
    return true;
  };
  return { names, streams };
}

/** Another member asks to hold its stream. @returns the stream, and the field Hold of the ack. */
function ask(world: World, sourceNode: string): { stream: FakeStream; isKeptOpen: boolean } {
  const stream = new FakeStream();
  const reply = world.exchange(FROM, ping({ node: "me", seqNo: 7, sourceNode, hold: true }), stream);
  const { hold: isKeptOpen } = messagesOf(reply!)[0]!.ack!;
  equal(stream.isKeptOpen, isKeptOpen);
  return { stream, isKeptOpen };
}

Deno.test("idle streams: an agent asks three members to hold a stream, one member per probe interval", () => {
  const world = worldOf(10);
  const { names } = holdAll(world);
  world.runFor(1000);
  equal(names.length, 1);
  world.runFor(1000);
  equal(names.length, 2);
  world.runFor(30_000);
  equal(names.length, 3);
  equal(new Set(names).size, 3);
});

Deno.test("idle streams: in a cluster of fewer than four members, an agent asks every other member", () => {
  for (const size of [1, 2, 3]) {
    const world = worldOf(size);
    const { names } = holdAll(world);
    world.runFor(30_000);
    equal(names.length, size - 1);
  }
});

Deno.test("idle streams: if a member does not keep the stream open, the agent tries another, and pauses for ten minutes after ten failures", () => {
  const world = worldOf(30);
  const { exchanges } = world.transport;
  for (let i = 1; i <= 10; i++) {
    world.runFor(1000);
    equal(exchanges.length, i);
    // HashiCorp's agents answer the ping and close the stream.
    if (i % 2 === 0) exchanges.at(-1)!.sink.onReply(ack(0), new FakeStream());
    else exchanges.at(-1)!.sink.onError(new TransportError("refused", "connection refused"));
  }
  world.runFor(9 * MINUTE_MS);
  equal(exchanges.length, 10);
  world.runFor(2 * MINUTE_MS);
  equal(exchanges.length, 11);
  keepOpen(exchanges.at(-1)!);
  world.runFor(1000);
  equal(exchanges.length, 12, "as before after one that holds");
});

Deno.test("idle streams: an agent that paused after ten failures resumes when another member opens a stream to it", () => {
  const world = worldOf(30);
  const { exchanges } = world.transport;
  for (let i = 1; i <= 10; i++) {
    world.runFor(1000);
    exchanges.at(-1)!.sink.onReply(ack(0), new FakeStream());
  }
  ask(world, "n2");
  world.runFor(1000);
  equal(exchanges.length, 11);
});

Deno.test("idle streams: an expired stream is replaced even if the only other candidate is one of HashiCorp's agents", () => {
  const world = worldOf(3);
  let stream = new FakeStream();
  world.transport.onOpened = (exchange) => {
    const answer = () => {
      if (askedBy(exchange) === "n2") stream = keepOpen(exchange);
      else exchange.sink.onReply(ack(0), new FakeStream());
    };
    world.clock.arm(new Timer(answer), 1);
    return true;
  };
  world.runFor(10_000);
  let heldSeconds = 0;
  for (let i = 0; i < 3600; i++) {
    world.runFor(1000);
    if (stream.isKeptOpen) heldSeconds++;
  }
  ok(heldSeconds > 0.9 * 3600, `${heldSeconds} s of an hour`);
});

Deno.test("idle streams: the member that opened a stream replaces it after two to three minutes", () => {
  const world = worldOf(10);
  const { names, streams } = holdAll(world);
  world.runFor(2 * MINUTE_MS);
  equal(names.length, 3);
  world.runFor(10_000);
  ok(names.length < 6, "the streams are not all replaced at once");
  world.runFor(MINUTE_MS);
  equal(names.length, 6);
  deepEqual(streams.map(({ isKeptOpen }) => isKeptOpen), [false, false, false, true, true, true]);
});

Deno.test("idle streams: an agent closes an inbound stream after five minutes", () => {
  const world = worldOf(3);
  holdAll(world);
  const { stream, isKeptOpen } = ask(world, "n2");
  ok(isKeptOpen);
  world.runFor(5 * MINUTE_MS - 1);
  ok(stream.isKeptOpen);
  world.runFor(1001);
  ok(!stream.isKeptOpen);
});

Deno.test("idle streams: an agent accepts at most one stream from each live member, and 29 in total", () => {
  const world = worldOf(40);
  const { stream } = ask(world, "n2");
  ok(ask(world, "n2").isKeptOpen);
  ok(!stream.isKeptOpen, "the newer one replaces the older one");
  for (const name of ["nobody", "me", ""]) equal(ask(world, name).isKeptOpen, false);
  for (let i = 3; i <= 30; i++) ok(ask(world, `n${i}`).isKeptOpen);
  equal(ask(world, "n31").isKeptOpen, false);
  ok(ask(world, "n30").isKeptOpen);
});

Deno.test("idle streams: a TCP ping without the Hold field is answered, but its stream is not kept open", () => {
  const world = worldOf(3);
  const stream = new FakeStream();
  const reply = world.exchange(FROM, ping({ node: "me", seqNo: 7, sourceNode: "n2" }), stream);
  deepEqual(messagesOf(reply!)[0]!.ack, { seqNo: 7, payload: null, hold: false, answer: null });
  equal(stream.isKeptOpen, false);
});

Deno.test("idle streams: leave() and stop() close all idle streams, and no more are opened", () => {
  for (const end of ["leave", "stop"] as const) {
    const world = worldOf(10);
    const { exchanges } = world.transport;
    world.runFor(1000);
    const opened = keepOpen(exchanges[0]!);
    const { stream } = ask(world, "n2");
    world.runFor(1000);
    if (end === "leave") world.memberlist.leave(1000, () => {});
    else world.memberlist.stop();
    deepEqual([opened.isKeptOpen, stream.isKeptOpen], [false, false]);
    if (end === "stop") continue;
    equal(ask(world, "n3").isKeptOpen, false);
    const late = new FakeStream();
    exchanges[1]!.sink.onReply(encode((writer) => encodeAck(writer, 0, null, true)), late);
    ok(late.isClosed, "one that was under way gets its goodbye too");
    world.runFor(10_000);
    equal(exchanges.length, 2);
  }
});

Deno.test("idle streams: while the cluster grows, a member opens only one", () => {
  const world = worldOf(5);
  const { names } = holdAll(world);
  for (let host = 6; host < 26; host++) {
    world.addNode(`n${host}`, host);
    world.runFor(500);
  }
  equal(names.length, 1);
  world.runFor(3_000);
  equal(names.length, 3);
});

Deno.test("idle streams: suspected members and members that left are not asked", () => {
  const world = worldOf(4);
  const { names } = holdAll(world);
  world.receive(suspect("n2", 1, "x"));
  world.receive(dead("n3", 1, "n3"));
  world.runFor(2_000);
  deepEqual(names, ["n4"]);
});

Deno.test("idle streams: no other member is asked while a request is unanswered", () => {
  const world = worldOf(10);
  world.runFor(4_000);
  equal(world.transport.exchanges.length, 1);
});

Deno.test("idle streams: an overloaded agent opens only one stream, and waits longer for it", () => {
  const world = new World({ options: OPTIONS, isAnswering: true, canPause: true });
  overload(world);
  const requests: OpenedExchange[] = [];
  world.transport.onOpened = (exchange) => {
    if (exchange.request[0] === MessageType.ping && messagesOf(exchange.request)[0]!.ping!.hold) {
      requests.push(exchange);
    }
    return true;
  };
  for (let i = 2; i <= 5; i++) world.addNode(`n${i}`, i);
  overload(world, 1);
  ok(requests[0]!.timeoutMs > 5_000);
  keepOpen(requests[0]!);
  overload(world);
  equal(requests.length, 1);
});
