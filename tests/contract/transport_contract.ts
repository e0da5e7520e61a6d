/** The tests that every Transport must pass. They run on the simulated network and on real sockets. */
import { Buffer } from "node:buffer";
import { deepEqual, equal, ok } from "../support/assert.ts";
import { type Capability, datagramsOf, needing } from "../support/capabilities.ts";
import { Address } from "../../lib/base/address.ts";
import type { Transport, TransportSink } from "../../lib/base/ports.ts";
import { idleStreamContract } from "./idle_stream_contract.ts";
import { framed, Outcome, start } from "./transport_fakes.ts";
import { nextTurn } from "../lab/waiting.ts";

const LARGE_DATAGRAM_BYTES = (await datagramsOf(60_000)).isPresent() ? 60_000 : 9_000;

/** A transport with the methods that both implementations share. */
export interface ContractTransport extends Transport {
  readonly bound: Address;
  start(sink: TransportSink): void;
  close(): void;
}

/** A network under test. */
export interface TransportWorld {
  /** Binds a new endpoint without starting it. */
  bind(): ContractTransport | Promise<ContractTransport>;
  /** An address of this machine where nothing listens. */
  deadAddress(): Address | Promise<Address>;
  /** Waits until `predicate` returns true. Throws if it does not, or only after a deadline of the transport. */
  until(predicate: () => boolean): Promise<void>;
  /** Advances the clock of the transports by `ms`, and waits for what follows from that. */
  pass(ms: number): Promise<void>;
  /** Closes all endpoints. */
  close(): void;
}

/**
 * Registers the tests.
 *
 * @param name the implementation's name, for the titles.
 * @param makeWorld called for each test.
 */
export function transportContract(
  name: string,
  makeWorld: () => TransportWorld,
  needs: readonly Capability[] = [],
): void {
  const test = (what: string, body: (world: TransportWorld) => Promise<void>) => {
    Deno.test(needing(needs, `Transport contract: ${name}: ${what}`), async () => {
      const world = makeWorld();
      try {
        await body(world);
      } finally {
        world.close();
        await nextTurn();
      }
    });
  };
  packetContract(test);
  exchangeContract(test);
  failureContract(test);
  idleStreamContract(test);
}

/** Registers one test with its own world. */
export type Register = (what: string, body: (world: TransportWorld) => Promise<void>) => void;

function packetContract(test: Register): void {
  test("a packet arrives complete, with its sender's address", async (world) => {
    const a = await start(world);
    const b = await start(world);
    equal(a.transport.sendPacket(b.address, Uint8Array.of(1, 2, 3)), true);
    await world.until(() => b.sink.packets.length === 1);
    deepEqual(b.sink.packets[0]!.bytes, Uint8Array.of(1, 2, 3));
    equal(b.sink.packets[0]!.from, a.address.toString());
  });

  test("a sender may reuse its buffer as soon as sendPacket() returns", async (world) => {
    const a = await start(world);
    const b = await start(world);
    const buffer = new Uint8Array(2);
    for (let i = 0; i < 20; i++) {
      buffer.fill(i);
      a.transport.sendPacket(b.address, buffer);
    }
    buffer.fill(99);
    await world.until(() => b.sink.packets.length === 20);
    const seen = b.sink.packets.map(({ bytes }) => bytes.join()).sort();
    deepEqual(seen, Array.from({ length: 20 }, (_, i) => `${i},${i}`).sort());
  });

  test("only the given view of a larger buffer is sent", async (world) => {
    const a = await start(world);
    const b = await start(world);
    a.transport.sendPacket(b.address, new Uint8Array(100).fill(7).subarray(10, 14));
    await world.until(() => b.sink.packets.length === 1);
    deepEqual(b.sink.packets[0]!.bytes, Uint8Array.of(7, 7, 7, 7));
  });

  test("a packet to the sender itself arrives after sendPacket() has returned", async (world) => {
    const a = await start(world);
    a.transport.sendPacket(a.address, Uint8Array.of(5));
    equal(a.sink.packets.length, 0);
    await world.until(() => a.sink.packets.length === 1);
  });

  test(`a datagram of ${LARGE_DATAGRAM_BYTES} bytes arrives, a datagram of 65508 bytes is refused at once`, async (world) => {
    const a = await start(world);
    const b = await start(world);
    const large = new Uint8Array(LARGE_DATAGRAM_BYTES).map((_, i) => i * 7);
    equal(a.transport.sendPacket(b.address, large), true);
    await world.until(() => b.sink.packets.length === 1);
    deepEqual(b.sink.packets[0]!.bytes, large);
    equal(a.transport.sendPacket(b.address, new Uint8Array(65_508)), false);
  });

  test("a packet to an unused address is lost silently, and later packets arrive", async (world) => {
    const a = await start(world);
    const b = await start(world);
    for (let i = 0; i < 5; i++) a.transport.sendPacket(await world.deadAddress(), Uint8Array.of(1));
    await world.pass(20);
    a.transport.sendPacket(b.address, Uint8Array.of(2));
    await world.until(() => b.sink.packets.length === 1);
  });

  test("after close() nothing is sent or delivered; close() is idempotent", async (world) => {
    const a = await start(world);
    const b = await start(world);
    b.transport.close();
    b.transport.close();
    a.transport.sendPacket(b.address, Uint8Array.of(1));
    equal(b.transport.sendPacket(a.address, Uint8Array.of(1)), false);
    await world.pass(50);
    equal(a.sink.packets.length + b.sink.packets.length, 0);
  });
}

function exchangeContract(test: Register): void {
  test("a request of any length receives its reply", async (world) => {
    const a = await start(world);
    const b = await start(world);
    for (const length of [0, 1, 1000, 100_000, 3_000_000]) {
      const outcome = new Outcome();
      const payload = new Uint8Array(length).map((_, i) => i * 31);
      b.sink.answer = (request) => framed(request.map((byte) => byte ^ 0xff));
      a.transport.openExchange(b.address, framed(payload), 5000, outcome);
      equal(outcome.count, 0);
      await world.until(() => outcome.count === 1);
      // `deepEqual` would take half a minute on Deno 2.4.
      equal(
        Buffer.compare(outcome.reply!, framed(payload.map((byte) => byte ^ 0xff))),
        0,
        `length ${length}`,
      );
      equal(b.sink.exchangeFrom, a.address.host);
    }
  });

  test("the frame readers are called with a growing buffer", async (world) => {
    const a = await start(world);
    const b = await start(world);
    const outcome = new Outcome();
    b.sink.answer = () => framed(new Uint8Array(500_000));
    a.transport.openExchange(b.address, framed(new Uint8Array(500_000)), 5000, outcome);
    await world.until(() => outcome.count === 1);
    for (const lengths of [b.sink.scannedLengths, outcome.scannedLengths]) {
      ok(lengths.length > 1);
      ok(lengths.every((length, i) => i === 0 || length > lengths[i - 1]!), lengths.join());
    }
  });

  test("bytes after the reply are ignored", async (world) => {
    const a = await start(world);
    const b = await start(world);
    const outcome = new Outcome();
    b.sink.answer = () => Uint8Array.of(...framed(Uint8Array.of(1, 2)), 9, 9, 9);
    a.transport.openExchange(b.address, framed(Uint8Array.of(1)), 5000, outcome);
    await world.until(() => outcome.count === 1);
    deepEqual(outcome.reply, framed(Uint8Array.of(1, 2)));
  });

  test("a peer that closes without replying gives a null reply", async (world) => {
    const a = await start(world);
    const b = await start(world);
    const outcome = new Outcome();
    b.sink.answer = () => null;
    a.transport.openExchange(b.address, framed(Uint8Array.of(1)), 5000, outcome);
    await world.until(() => outcome.count === 1);
    equal(outcome.reply, null);
  });

  test("a request also arrives when no reply is expected", async (world) => {
    const a = await start(world);
    const b = await start(world);
    const outcome = new Outcome(false);
    a.transport.openExchange(b.address, framed(new Uint8Array(200_000).fill(3)), 5000, outcome);
    await world.until(() => outcome.count === 1 && b.sink.requests.length === 1);
    equal(outcome.reply, null);
    equal(b.sink.requests[0]!.length, 200_000);
  });

  test("each of many concurrent exchanges receives its own reply", async (world) => {
    const a = await start(world);
    const b = await start(world);
    b.sink.answer = (request) => framed(request);
    const outcomes = Array.from({ length: 30 }, (_, i) => {
      const outcome = new Outcome();
      const from = i % 2 === 0 ? a : b;
      from.sink.answer = b.sink.answer;
      from.transport.openExchange((i % 2 === 0 ? b : a).address, framed(Uint8Array.of(i, i)), 5000, outcome);
      return outcome;
    });
    await world.until(() => outcomes.every(({ count }) => count === 1));
    outcomes.forEach(({ reply }, i) => deepEqual(reply, framed(Uint8Array.of(i, i))));
  });
}

function failureContract(test: Register): void {
  test("a connection to an unused address is refused", async (world) => {
    const a = await start(world);
    const outcome = new Outcome();
    const dead = await world.deadAddress();
    a.transport.openExchange(dead, framed(Uint8Array.of(1)), 5000, outcome);
    equal(outcome.count, 0);
    await world.until(() => outcome.count === 1);
    equal(outcome.error?.kind, "refused");
    equal(outcome.error?.message, `dial tcp ${dead}: connect: connection refused`);
    equal(outcome.error?.remote, true);
  });

  test("a stream that the peer refuses is closed at once, without a request", async (world) => {
    const a = await start(world);
    const b = await start(world);
    b.sink.refusesStreams = true;
    const outcome = new Outcome();
    a.transport.openExchange(b.address, framed(Uint8Array.of(1)), 60_000, outcome);
    await world.until(() => outcome.count === 1);
    ok(outcome.error?.kind === "closed" || outcome.reply === null, outcome.error?.message);
    deepEqual([b.sink.requests, b.sink.failures], [[], []]);
  });

  test("an incomplete request times out at the opener and fails at the peer, once each", async (world) => {
    const a = await start(world);
    const b = await start(world);
    const outcome = new Outcome();
    const request = framed(new Uint8Array(10)).subarray(0, 8);
    a.transport.openExchange(b.address, request.slice(), 800, outcome);
    await world.pass(799);
    deepEqual([outcome.count, b.sink.failures], [0, []]);
    await world.pass(1);
    await world.until(() => outcome.count === 1 && b.sink.failures.length === 1);
    equal(outcome.error?.kind, "timeout");
    match(outcome.error?.message, /i\/o timeout$/);
    deepEqual(b.sink.failures, [8]);
    await world.pass(5_000);
    equal(outcome.count + b.sink.failures.length, 2);
  });

  test("an incomplete reply is an error", async (world) => {
    const a = await start(world);
    const b = await start(world);
    const outcome = new Outcome();
    b.sink.answer = () => framed(new Uint8Array(100)).slice(0, 50);
    a.transport.openExchange(b.address, framed(Uint8Array.of(1)), 5000, outcome);
    await world.until(() => outcome.count === 1);
    equal(outcome.error?.kind, "closed");
  });

  test("after close(), the outcome of an exchange is not reported", async (world) => {
    const a = await start(world);
    const b = await start(world);
    const outcome = new Outcome();
    a.transport.openExchange(b.address, framed(Uint8Array.of(1)), 200, outcome);
    a.transport.close();
    await world.pass(300);
    equal(outcome.count, 0);
  });

  test("an address of the other IP version causes an error", async (world) => {
    const a = await start(world);
    const outcome = new Outcome();
    const other = Address.fromHost(a.address.isIpv6 ? "127.0.0.1" : "::1", (await world.deadAddress()).port);
    a.transport.sendPacket(other, Uint8Array.of(1));
    a.transport.openExchange(other, framed(Uint8Array.of(1)), 300, outcome);
    await world.until(() => outcome.count === 1);
    ok(outcome.error !== undefined);
  });
}

function match(text: string | undefined, pattern: RegExp): void {
  ok(text !== undefined && pattern.test(text), `${text} does not match ${pattern}`);
}
