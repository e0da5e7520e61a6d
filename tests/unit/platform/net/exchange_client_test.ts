import { deepEqual, equal, match, ok } from "../../../support/assert.ts";
import { Address } from "../../../../lib/base/address.ts";
import { SystemClock } from "../../../../lib/platform/system_clock.ts";
import { connect } from "../../../../lib/platform/net/deno_tcp.ts";
import { ExchangeClient } from "../../../../lib/platform/net/exchange_client.ts";
import { FaultHook } from "../../../../lib/platform/faults.ts";
import { STREAM_LIMITS, StreamBudget, type StreamLimits } from "../../../../lib/base/transport_limits.ts";
import { closeAll, message, Outcome, pass, until } from "../fakes.ts";

const HOST = "127.0.10.70";

/** A client, and a peer that calls `behaviour` for each connection. */
class Scene {
  readonly faults = new FaultHook();
  readonly reported: unknown[] = [];
  readonly budget: StreamBudget;
  readonly client: ExchangeClient;
  readonly #listener = Deno.listen({ hostname: HOST, port: 0 });
  readonly #conns: Deno.TcpConn[] = [];
  readonly peer: Address;

  constructor(behaviour: (conn: Deno.TcpConn) => Promise<unknown>, limits?: StreamLimits) {
    this.faults.listen((error) => this.reported.push(error));
    this.budget = new StreamBudget(limits);
    this.client = new ExchangeClient({
      connect,
      clock: new SystemClock(this.faults),
      budget: this.budget,
      faults: this.faults,
    });
    this.peer = Address.fromHost(HOST, this.#listener.addr.port);
    void this.#accept(behaviour);
  }

  open(request: Uint8Array, timeoutMs: number, outcome = new Outcome()): Outcome {
    this.client.open(this.peer, request, timeoutMs, outcome);
    equal(outcome.count, 0);
    return outcome;
  }

  async close(): Promise<void> {
    this.client.close();
    closeAll(this.#listener, ...this.#conns);
    await pass(5);
  }

  async #accept(behaviour: (conn: Deno.TcpConn) => Promise<unknown>): Promise<void> {
    try {
      for (;;) {
        const conn = await this.#listener.accept();
        this.#conns.push(conn);
        void behaviour(conn).catch(() => {});
      }
    } catch {
      // The listener was closed at the end of the test.
    }
  }
}

const never = () => new Promise(() => {});
const PATH = `127\\.0\\.0\\.1:\\d+->127\\.0\\.10\\.70:\\d+`;

Deno.test("ExchangeClient: a connection attempt without an answer times out", async () => {
  // The listener never accepts. Once its queue is full, the system ignores further connections.
  const listener = Deno.listen({ hostname: HOST, port: 0, ...{ tcpBacklog: 1 } });
  const peer = Address.fromHost(HOST, listener.addr.port);
  const queued: Deno.TcpConn[] = [];
  const faults = new FaultHook();
  const client = new ExchangeClient({
    connect,
    clock: new SystemClock(faults),
    budget: new StreamBudget(),
    faults,
  });
  try {
    for (let full = false; !full;) {
      const signal = AbortSignal.timeout(150);
      await Deno.connect({ hostname: HOST, port: peer.port, signal })
        .then((conn) => queued.push(conn), () => full = true);
    }
    const outcome = new Outcome();
    const startMs = performance.now();
    client.open(peer, message(1), 100, outcome);
    await outcome.settled;
    equal(outcome.error?.message, `dial tcp ${peer}: i/o timeout`);
    equal(outcome.error?.kind, "timeout");
    ok(performance.now() - startMs >= 99);
  } finally {
    client.close();
    closeAll(listener, ...queued);
    await pass(5);
  }
});

Deno.test("ExchangeClient: an exchange with a peer that does not reply or read times out", async () => {
  const scene = new Scene(never);
  try {
    const silent = scene.open(message(1), 80);
    await silent.settled;
    match(silent.error!.message, new RegExp(`^read tcp ${PATH}: i/o timeout$`));
    equal(silent.error!.kind, "timeout");
    const unread = scene.open(new Uint8Array(30_000_000), 150);
    await unread.settled;
    match(unread.error!.message, new RegExp(`^write tcp ${PATH}: i/o timeout$`));
    const late = scene.open(message(1), 0);
    await late.settled;
    equal(late.error!.kind, "timeout");
  } finally {
    await scene.close();
  }
  equal(scene.budget.open, 0);
});

Deno.test("ExchangeClient: an exchange also ends if the system refuses a socket option, as on macOS", async () => {
  const scene = new Scene((conn) => Promise.resolve(conn.close()));
  const conn = await Deno.connect({ hostname: HOST, port: scene.peer.port });
  const prototype = Object.getPrototypeOf(conn) as Deno.TcpConn;
  conn.close();
  const { setNoDelay } = prototype;
  prototype.setNoDelay = () => {
    throw new Error("Invalid argument (os error 22)");
  };
  try {
    const outcome = scene.open(message(1), 1000);
    await until(() => outcome.count === 1, "the outcome");
    deepEqual(scene.reported, []);
  } finally {
    prototype.setNoDelay = setNoDelay;
    await scene.close();
  }
});

Deno.test("ExchangeClient: peers that never read do not use up the limit of open exchanges", async () => {
  const scene = new Scene(never, { ...STREAM_LIMITS, openMax: 2, largeWritesMax: 4 });
  try {
    for (let i = 0; i < 2; i++) {
      const outcome = scene.open(new Uint8Array(30_000_000), 100);
      await outcome.settled;
      equal(outcome.error?.kind, "timeout");
    }
    await pass(20);
    equal(scene.budget.open, 0);
    // In Deno 2.4, closing does not end a write. Then large requests to that host are refused.
    const stranded = scene.budget.largeWrites.total;
    const large = scene.open(new Uint8Array(30_000_000), 100);
    await large.settled;
    if (stranded > 0) equal(large.error!.message, `dial tcp ${scene.peer}: too many open exchanges`);
    else equal(large.error!.kind, "timeout");
    const small = scene.open(message(1), 100, new Outcome(false));
    await small.settled;
    equal(small.error, undefined);
  } finally {
    await scene.close();
  }
  await until(() => scene.budget.largeWrites.total === 0, "the end of the stranded streams");
});

Deno.test("ExchangeClient: an exchange with a slow reply fails at the deadline of the whole exchange", async () => {
  const scene = new Scene(async (conn) => {
    const reply = message(1);
    for (let i = 0;; i++) {
      await conn.write(reply.subarray(i, i + 1));
      await pass(10);
    }
  });
  try {
    const startMs = performance.now();
    const outcome = scene.open(message(1), 120);
    await outcome.settled;
    equal(outcome.error?.kind, "timeout");
    ok(performance.now() - startMs < 1000);
    // In this time, the peer's next write fails, because its connection is closed.
    await pass(30);
  } finally {
    await scene.close();
  }
});

Deno.test("ExchangeClient reports a reset connection with Go's text", async () => {
  const scene = new Scene(never);
  const listener = Deno.listen({ hostname: HOST, port: 0 });
  const outcome = new Outcome();
  try {
    scene.client.open(Address.fromHost(HOST, listener.addr.port), message(1), 2000, outcome);
    await pass(50);
    // The system resets connections that were not accepted before their listener closed.
    listener.close();
    await outcome.settled;
    match(outcome.error!.message, new RegExp(`^read tcp ${PATH}: read: connection reset by peer$`));
    equal(outcome.error!.kind, "closed");
  } finally {
    await scene.close();
  }
});

Deno.test("ExchangeClient: a partial reply is EOF, no reply is null, and any content is valid", async () => {
  const replies = [message(3).subarray(0, 2999), new Uint8Array(0), Uint8Array.of(0, 255, 254)];
  let index = 0;
  const scene = new Scene(async (conn) => {
    const reply = replies[index++]!;
    await conn.read(new Uint8Array(10_000));
    await conn.write(reply);
    conn.close();
  });
  try {
    const partial = scene.open(message(1), 2000);
    await partial.settled;
    equal(partial.error?.message, "EOF");
    equal(partial.error?.kind, "closed");
    const none = scene.open(message(1), 2000);
    await none.settled;
    equal(none.reply, null);
    const garbage = scene.open(message(1), 2000);
    await garbage.settled;
    equal(garbage.reply, 1);
  } finally {
    await scene.close();
  }
});

Deno.test("ExchangeClient: exchanges beyond the limits fail with a local error", async () => {
  const limits = { ...STREAM_LIMITS, openMax: 2, largeBytesMax: 50_000 };
  const scene = new Scene(async (conn) => {
    await conn.read(new Uint8Array(10_000));
    await conn.write(message(60));
  }, limits);
  try {
    const first = scene.open(message(1), 2000), second = scene.open(message(1), 2000);
    const third = scene.open(message(1), 2000);
    await first.settled;
    equal(first.error?.message, `dial tcp ${scene.peer}: too many open exchanges`);
    equal(first.error?.remote, false);
    await second.settled;
    await third.settled;
    match(third.error!.message, new RegExp(`^read tcp ${PATH}: too many buffered bytes$`));
    equal(third.error!.remote, false);
    await pass(1);
    deepEqual([scene.budget.open, scene.budget.largeBuffers.total], [0, 0]);
  } finally {
    await scene.close();
  }
});

Deno.test("ExchangeClient: if no reply is expected, the exchange ends when the request was sent", async () => {
  let received = 0;
  const scene = new Scene(async (conn) => {
    const buffer = new Uint8Array(65_536);
    for (let count; (count = await conn.read(buffer)) !== null;) received += count;
    received += 0.5;
  });
  try {
    const outcome = scene.open(message(200), 2000, new Outcome(false));
    await outcome.settled;
    equal(outcome.reply, null);
    const endMs = performance.now() + 2000;
    while (received < 200_000.5 && performance.now() < endMs) await pass(2);
    equal(received, 200_000.5);
  } finally {
    await scene.close();
  }
});

Deno.test("ExchangeClient reports an error of a sink, and closes the connection", async () => {
  const scene = new Scene(async (conn) => {
    await conn.read(new Uint8Array(10_000));
    await conn.write(message(1));
  });
  try {
    const bug = new Error("bug");
    class Faulty extends Outcome {
      override onReply(): void {
        super.onReply(null);
        throw bug;
      }
    }
    await scene.open(message(1), 2000, new Faulty()).settled;
    await pass(5);
    deepEqual(scene.reported, [bug]);
    equal(scene.budget.open, 0);
  } finally {
    await scene.close();
  }
});

Deno.test("ExchangeClient.close() ends open exchanges silently, and later ones fail", async () => {
  const scene = new Scene(never);
  const open = scene.open(message(1), 50);
  await pass(10);
  scene.client.close();
  const late = scene.open(message(1), 50);
  await late.settled;
  equal(late.error?.message, `dial tcp ${scene.peer}: use of closed network connection`);
  await pass(80);
  equal(open.count, 0);
  equal(scene.budget.open, 0);
  await scene.close();
});
