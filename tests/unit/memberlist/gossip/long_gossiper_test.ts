/** Gossip of long messages. protocol.md C.12. */
import { deepEqual, equal, ok } from "../../../support/assert.ts";
import { TransportError } from "../../../../lib/base/errors.ts";
import { decodeUserStream } from "../../../../lib/memberlist/messages/messages.ts";
import { dead, type OpenedExchange, World } from "../../../support/fakes/memberlist.ts";

/** Creates a memberlist with `others` other members. Nothing else opens connections. */
function alone(others: number): World {
  const world = new World({ options: { probeIntervalMs: 1e9, pushPullIntervalMs: 0 } });
  for (let i = 2; i < others + 2; i++) world.addNode(`n${i}`, i);
  return world;
}

const message = (id: number, bytes = 2_000) => new Uint8Array(bytes).fill(id);
const idOf = ({ request }: OpenedExchange) => decodeUserStream(request)[0];
/** Ends all open connections, and those that follow, without an error. @returns the connections. */
function finish(world: World): OpenedExchange[] {
  const finished: OpenedExchange[] = [];
  for (let next = world.transport.exchanges.shift(); next; next = world.transport.exchanges.shift()) {
    finished.push(next);
    next.sink.onReply(null);
  }
  return finished;
}

Deno.test("LongGossiper sends its own messages to every live member, and forwards other messages up to the transmit limit", () => {
  const world = alone(20);
  world.memberlist.gossipLong(message(1), true);
  equal(new Set(finish(world).map(({ to }) => to)).size, 20);
  world.memberlist.gossipLong(message(2), false);
  equal(world.transport.exchanges.length, 0, "it waits up to a gossip interval");
  world.runFor(200);
  const passedOn = finish(world).map(({ to }) => to);
  // transmitLimit(4, 21)
  equal(passedOn.length, 10);
  equal(new Set(passedOn).size, 10);
});

Deno.test("LongGossiper sends each member one message at a time, and drops that member's queue if a send fails", () => {
  const world = alone(2);
  for (const id of [1, 2, 3]) world.memberlist.gossipLong(message(id), true);
  const [first, second] = world.transport.exchanges.splice(0);
  deepEqual([first, second].map((exchange) => idOf(exchange!)), [1, 1]);
  second!.sink.onError(new TransportError("timeout", "i/o timeout"));
  equal(world.transport.exchanges.length, 0);
  first!.sink.onReply(null);
  deepEqual(finish(world).map((exchange) => [exchange.to, idOf(exchange)]), [[first!.to, 2], [first!.to, 3]]);
  world.memberlist.gossipLong(message(4), true);
  equal(finish(world).length, 2, "both get the next message");
});

Deno.test("LongGossiper limits its open connections, queue length and bandwidth", () => {
  const world = alone(100);
  for (let i = 0; i < 300; i++) world.memberlist.gossipLong(message(i, 9_000), true);
  equal(world.transport.exchanges.length, 64);
  equal(world.memberlist.counters.overLimit, 300 - 256);
  ok(world.logger.take().some((line) => line.includes("Too many large user events and queries")));
  const sentBytes = () => finish(world).reduce((bytes, { request }) => bytes + request.length, 0);
  const burst = sentBytes();
  ok(burst >= 16 * 2 ** 20 && burst < 16.1 * 2 ** 20, `${burst} bytes`);
  let bytes = 0;
  for (let ms = 0; ms < 1_000; ms += 10) {
    world.runFor(10);
    bytes += sentBytes();
  }
  ok(Math.abs(bytes / 2 ** 20 - 4) < 0.1, `${bytes} bytes in a second`);
});

Deno.test("LongGossiper sends nothing after a stop", () => {
  const world = alone(2);
  for (const id of [1, 2]) world.memberlist.gossipLong(message(id), true);
  world.memberlist.gossipLong(message(3), false);
  world.memberlist.stop();
  equal(finish(world).length, 2, "the open connections end");
  world.runFor(1_000);
  equal(world.transport.exchanges.length, 0);
  equal(world.clock.armedCount, 0);
});

Deno.test("LongGossiper drops queued messages for a member that has left", () => {
  const world = alone(1);
  for (const id of [1, 2]) world.memberlist.gossipLong(message(id), true);
  world.receive(dead("n2", 1, "n2"));
  deepEqual(finish(world).map(idOf), [1]);
});
