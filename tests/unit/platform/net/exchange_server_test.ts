import { deepEqual, equal, match } from "../../../support/assert.ts";
import { tcpListener } from "../../../../lib/platform/net/deno_tcp.ts";
import { ExchangeServer } from "../../../../lib/platform/net/exchange_server.ts";
import type { TransportCounters } from "../../../../lib/base/transport_counters.ts";
import { StreamBudget, type StreamLimits } from "../../../../lib/base/transport_limits.ts";
import { closeAll, LARGE_WRITE_BYTES, message, readToEnd, UnreadConnection, until, World } from "../fakes.ts";
import { nextTurn } from "../../../lab/waiting.ts";

const LIMITS: StreamLimits = { openMax: 4, smallBytes: 16_384, largeBytesMax: 65_536, largeWritesMax: 8 };

/** A server with small limits, which uses the sink of a {@linkcode World}. */
class LimitedServer {
  readonly world = new World("127.0.0.1");
  readonly budget: StreamBudget;
  readonly counters: TransportCounters = { ...this.world.transport.counters };
  readonly listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  readonly server: ExchangeServer;

  constructor(timeoutMs = 2000, limits = LIMITS) {
    const { clock, faults } = this.world;
    this.budget = new StreamBudget(limits);
    this.server = new ExchangeServer(tcpListener(this.listener), {
      clock,
      timeoutMs,
      budget: this.budget,
      counters: this.counters,
      faults,
    });
    this.server.start(this.world.sink);
  }

  dial(): Promise<Deno.TcpConn> {
    return Deno.connect({ hostname: "127.0.0.1", port: this.listener.addr.port });
  }

  async close(): Promise<void> {
    this.server.close();
    await this.world.close();
  }
}

Deno.test("ExchangeServer: a stream that ends before its request is complete fails with EOF", async () => {
  const world = new World("127.0.0.1");
  try {
    closeAll(await world.dial());
    await until(() => world.sink.failures.length === 1, "the empty stream");
    const conn = await world.dial();
    await conn.write(message(3).subarray(0, 50));
    conn.close();
    await until(() => world.sink.failures.length === 2, "the cut stream");
    deepEqual(world.sink.failures.map(({ received }) => received), [0, 50]);
    for (const { error } of world.sink.failures) {
      equal(error.message, "EOF");
      equal(error.kind, "closed");
    }
    equal(world.transport.counters.streamsFailed, 2);
  } finally {
    await world.close();
  }
});

Deno.test("ExchangeServer pauses between long requests, so that timers and packets are handled", async () => {
  const world = new World("127.0.0.1");
  const conns = await Promise.all(Array.from({ length: 8 }, () => world.dial()));
  world.sink.answer = (request) => {
    world.clock.runFor(6); // The request takes so long.
    return request.slice();
  };
  try {
    await Promise.all(conns.map((conn) => conn.write(message(5))));
    for (let count = 1; count <= conns.length; count++) {
      await until(() => world.sink.requests.length >= count, "the next request");
      await nextTurn();
      equal(world.sink.requests.length, count);
      world.clock.runFor(5);
    }
    for (const conn of conns) equal((await readToEnd(conn)).count, 5000);
  } finally {
    closeAll(...conns);
    await world.close();
  }
});

Deno.test("ExchangeServer answers a request that arrives in small parts, if it is complete before the deadline", async () => {
  const world = new World("127.0.0.1", 250);
  const patient = await world.dial();
  const slow = await world.dial();
  try {
    await until(() => world.transport.counters.streamsAccepted === 2, "both streams");
    const request = message(1);
    for (let i = 0; i < 10; i++) {
      world.clock.runFor(24.9);
      await patient.write(request.subarray(100 * i, 100 * i + 100));
      await slow.write(request.subarray(i, i + 1));
      await nextTurn();
    }
    equal((await readToEnd(patient)).count, 1000);
    deepEqual(world.sink.failures.length, 0);
    world.clock.runFor(1.1);
    await until(() => world.sink.failures.length === 1, "the deadline");
    const { received, error } = world.sink.failures[0]!;
    equal(error.kind, "timeout");
    match(
      error.message,
      new RegExp(`^read tcp ${world.transport.bound}->127\\.0\\.0\\.1:\\d+: i/o timeout$`),
    );
    equal(received, 10);
  } finally {
    closeAll(patient, slow);
    await world.close();
  }
});

Deno.test("ExchangeServer: a reply reaches a peer that sent more than its request", async () => {
  const world = new World("127.0.0.1");
  const conn = await world.dial();
  try {
    const bytes = new Uint8Array(150_000);
    bytes.set(message(2));
    await conn.write(bytes);
    // If the server closed with unread bytes, the system would send a reset and destroy the reply.
    deepEqual(await readToEnd(conn), { count: 2000, reset: false });
    deepEqual(world.sink.requests, [2000]);
  } finally {
    closeAll(conn);
    await world.close();
  }
});

Deno.test("ExchangeServer closes the connection as soon as it has sent a deferred reply that sets endsStream", async () => {
  const world = new World("127.0.0.1");
  const conn = await world.dial();
  try {
    let send;
    let ends = 0;
    world.sink.answer = () => ({
      timeoutMs: 2000,
      endsStream: true,
      create: (done) => send = done,
      onEnd: () => ends++,
    });
    await conn.write(message(1));
    await until(() => send !== undefined, "the request");
    send(message(3));
    deepEqual(await readToEnd(conn), { count: 3000, reset: false });
    conn.close();
    await until(() => ends === 1, "the end of the stream");
  } finally {
    closeAll(conn);
    await world.close();
  }
});

Deno.test("ExchangeServer writes a reply of many megabytes completely to a slow reader", async () => {
  const world = new World("127.0.0.1", 5000);
  const conn = await world.dial();
  try {
    world.sink.answer = () => new Uint8Array(12_000_000).fill(1);
    await conn.write(message(0));
    await until(() => world.sink.requests.length === 1, "the request");
    deepEqual(await readToEnd(conn), { count: 12_000_000, reset: false });
  } finally {
    closeAll(conn);
    await world.close();
  }
});

Deno.test("ExchangeServer closes the connection shortly after the reply", async () => {
  const limited = new LimitedServer(200);
  const { budget } = limited;
  const conn = await limited.dial();
  try {
    await conn.write(message(1));
    // The connection of the peer stays open, although it has read the end of the reply.
    equal((await readToEnd(conn)).count, 1000);
    await nextTurn();
    equal(budget.open, 1);
    limited.world.clock.runFor(200);
    await until(() => budget.open === 0, "the end");
    equal(budget.largeBuffers.total, 0);
  } finally {
    closeAll(conn);
    await limited.close();
  }
});

Deno.test("ExchangeServer: peers that never read their replies do not exclude other peers", async () => {
  const limited = new LimitedServer(1_000, { ...LIMITS, largeBytesMax: 130_000_000 });
  const { world, budget, counters } = limited;
  world.sink.answer = (request) => request[0] === 0 ? new Uint8Array(30_000_000) : request.slice();
  const conns: Deno.TcpConn[] = [];
  const dial = async (bytes: Uint8Array) => {
    const conn = await limited.dial();
    conns.push(conn);
    await conn.write(bytes);
    return conn;
  };
  try {
    for (let i = 0; i < 4; i++) await dial(message(0));
    await until(() => budget.largeBuffers.total === 120_000_000, "the replies");
    world.clock.runFor(1_000);
    // In Deno 2.4, closing does not end a write. The streams are then stranded, and no longer count as open.
    await until(() => budget.open === 0, "the deadline");
    await nextTurn();
    equal(budget.largeBuffers.total, 0);
    equal((await readToEnd(await dial(message(3)))).count, 3000);
    equal(counters.streamsRefused, 0);
    closeAll(...conns);
    await until(() => budget.largeWrites.total === 0 && budget.open === 0, "the end");
  } finally {
    closeAll(...conns);
    await limited.close();
  }
});

Deno.test("ExchangeServer refuses large replies to a host that holds half of the slots for large writes", async () => {
  const limited = new LimitedServer(2000, { ...LIMITS, largeWritesMax: 4 });
  const { world, budget, counters } = limited;
  const takeSlot = () => budget.largeWrites.begin("127.0.0.1", LARGE_WRITE_BYTES)!;
  const bytesReceivedOf = async (replyBytes: number) => {
    world.sink.answer = () => new Uint8Array(replyBytes);
    using conn = await limited.dial();
    await conn.write(message(0));
    return (await readToEnd(conn)).count;
  };
  try {
    takeSlot();
    equal(await bytesReceivedOf(LARGE_WRITE_BYTES), LARGE_WRITE_BYTES);
    const releaseSlot = takeSlot();
    equal(await bytesReceivedOf(LARGE_WRITE_BYTES), 0);
    deepEqual([counters.streamsRefused, budget.largeWrites.total], [1, 2]);
    equal(await bytesReceivedOf(LARGE_WRITE_BYTES - 1), LARGE_WRITE_BYTES - 1);
    releaseSlot();
    equal(await bytesReceivedOf(LARGE_WRITE_BYTES), LARGE_WRITE_BYTES);
    equal(counters.streamsRefused, 1);
  } finally {
    await limited.close();
  }
});

Deno.test("ExchangeServer: a large write that outlasts its stream keeps its slot until it ends", async () => {
  const world = new World("127.0.0.1");
  const { clock, faults, sink } = world;
  const conn = new UnreadConnection();
  const queue = [conn];
  const listener = { accept: () => Promise.resolve(queue.pop() ?? null), close() {} };
  const budget = new StreamBudget();
  const counters = { ...world.transport.counters };
  sink.answer = () => new Uint8Array(LARGE_WRITE_BYTES);
  new ExchangeServer(listener, { clock, timeoutMs: 1000, budget, counters, faults }).start(sink);
  try {
    await until(() => conn.isWriting, "the reply");
    clock.runFor(1000);
    await nextTurn();
    deepEqual([budget.open, budget.largeBuffers.total, budget.largeWrites.total], [0, 0, 1]);
    conn.reset();
    await nextTurn();
    equal(budget.largeWrites.total, 0);
  } finally {
    await world.close();
  }
});

Deno.test("ExchangeServer: idle streams up to the limit do not exclude a new one", async () => {
  const limited = new LimitedServer();
  const { world, counters, budget } = limited;
  const conns: Deno.TcpConn[] = [];
  try {
    for (let i = 0; i < 4; i++) conns.push(await limited.dial());
    await until(() => budget.open === 4, "four streams");
    const fifth = await limited.dial();
    conns.push(fifth);
    await fifth.write(message(1));
    equal((await readToEnd(fifth)).count, 1000);
    // The first stream was closed. This is counted, but not logged.
    equal((await readToEnd(conns[0]!)).count, 0);
    deepEqual([counters.streamsRefused, counters.streamsAccepted], [1, 5]);
    equal(world.sink.failures.length, 0);
  } finally {
    closeAll(...conns);
    await limited.close();
  }
});

Deno.test("ExchangeServer: large unfinished requests do not exclude other requests", async () => {
  const limited = new LimitedServer();
  const { world, counters, budget } = limited;
  const conns: Deno.TcpConn[] = [];
  const dial = async () => {
    conns.push(await limited.dial());
    return conns.at(-1)!;
  };
  try {
    for (const total of [32_768, 65_536]) {
      await (await dial()).write(message(30).subarray(0, 29_000));
      await until(() => budget.largeBuffers.total === total, "an unfinished request");
    }
    for (const size of [1, 30]) {
      const conn = await dial();
      await conn.write(message(size));
      equal((await readToEnd(conn)).count, size * 1000);
      equal(counters.streamsRefused, size === 1 ? 0 : 1);
    }
    const huge = await dial();
    await huge.write(message(250)).catch(() => {});
    await readToEnd(huge);
    deepEqual(world.sink.requests, [1_000, 30_000]);
    equal(world.sink.failures.length, 0);
    closeAll(...conns);
    await until(() => budget.open === 0, "the end of all");
    equal(budget.largeBuffers.total, 0);
  } finally {
    closeAll(...conns);
    await limited.close();
  }
});

Deno.test("ExchangeServer refuses to send a reply that exceeds the limits", async () => {
  const limited = new LimitedServer();
  const { world, counters } = limited;
  world.sink.answer = () => new Uint8Array(200_001);
  const conn = await limited.dial();
  try {
    await conn.write(message(0));
    equal((await readToEnd(conn)).count, 0);
    equal(counters.streamsRefused, 1);
  } finally {
    closeAll(conn);
    await limited.close();
  }
});

Deno.test("ExchangeServer reports an error of the sink, closes that stream and serves the next", async () => {
  const world = new World("127.0.0.1");
  const conn = await world.dial();
  const next = await world.dial();
  try {
    const bug = new Error("bug");
    world.sink.answer = () => {
      throw bug;
    };
    await conn.write(message(1));
    equal((await readToEnd(conn)).count, 0);
    deepEqual(world.reported, [bug]);
    world.sink.answer = (request) => request.slice();
    await next.write(message(1));
    equal((await readToEnd(next)).count, 1000);
  } finally {
    closeAll(conn, next);
    await world.close();
  }
});

Deno.test("ExchangeServer.close() ends all streams without calling the sink", async () => {
  const world = new World("127.0.0.1");
  const idle = await world.dial();
  const reading = await world.dial();
  try {
    await reading.write(message(5).subarray(0, 100));
    await until(() => world.transport.counters.streamsAccepted === 2, "both streams");
    world.transport.close();
    await readToEnd(idle);
    await readToEnd(reading);
    equal(world.sink.failures.length, 0);
    equal(world.sink.requests.length, 0);
  } finally {
    closeAll(idle, reading);
    await world.close();
  }
});

Deno.test("ExchangeServer repeats a failed accept after a pause", async () => {
  const world = new World("127.0.0.1");
  let calls = 0;
  const listener = {
    accept: () => ++calls <= 2 ? Promise.reject(new Error("Too many open files")) : new Promise(() => {}),
    close() {},
  } as unknown as Deno.TcpListener;
  const { clock, faults, sink } = world;
  const counters = { ...world.transport.counters };
  const server = new ExchangeServer(tcpListener(listener), {
    clock,
    timeoutMs: 1000,
    budget: new StreamBudget(),
    counters,
    faults,
  });
  server.start(sink);
  await nextTurn();
  equal(calls, 1);
  await until(() => calls === 3, "two more attempts");
  server.close();
  await world.close();
});
