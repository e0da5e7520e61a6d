import { deepEqual, equal, match } from "../../../support/assert.ts";
import { needing, PROC } from "../../../support/capabilities.ts";
import { hasAddress } from "../../../support/loopback.ts";
import { Address } from "../../../../lib/base/address.ts";
import { connect } from "../../../../lib/platform/net/deno_tcp.ts";
import { ExchangeClient } from "../../../../lib/platform/net/exchange_client.ts";
import { FaultHook } from "../../../../lib/platform/faults.ts";
import { STREAM_LIMITS, StreamBudget, type StreamLimits } from "../../../../lib/base/transport_limits.ts";
import {
  closeAll,
  fullListener,
  LARGE_WRITE_BYTES,
  message,
  Outcome,
  UnreadConnection,
  until,
} from "../fakes.ts";
import { SimClock } from "../../../../lib/sim/sim_clock.ts";
import { nextTurn } from "../../../lab/waiting.ts";

/** With a second address, the errors also show whether the local and remote ends are in the right order. */
const HOST = hasAddress("127.0.10.70") ? "127.0.10.70" : "127.0.0.1";

/** A client, and a peer that reads the beginning of each request, and then calls `behaviour`. */
class Scene {
  readonly clock = new SimClock();
  readonly faults = new FaultHook();
  readonly reported: unknown[] = [];
  readonly budget: StreamBudget;
  readonly client: ExchangeClient;
  readonly #listener = Deno.listen({ hostname: HOST, port: 0 });
  readonly #conns: Deno.TcpConn[] = [];
  readonly peer: Address;
  /** The number of requests of which the peer has read the beginning. */
  begun = 0;

  constructor(behaviour: (conn: Deno.TcpConn) => Promise<unknown>, limits?: StreamLimits) {
    this.faults.listen((error) => this.reported.push(error));
    this.budget = new StreamBudget(limits);
    this.client = new ExchangeClient({
      connect,
      clock: this.clock,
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

  /** Opens an exchange, waits until the peer has received its first bytes, and checks that it fails at its deadline. */
  async timeOut(request: Uint8Array): Promise<Outcome> {
    const { begun } = this;
    const outcome = this.open(request, 100);
    await until(() => this.begun > begun, "the request");
    this.clock.runFor(99);
    await nextTurn();
    equal(outcome.count, 0);
    this.clock.runFor(1);
    await outcome.settled;
    equal(outcome.error?.kind, "timeout");
    return outcome;
  }

  async close(): Promise<void> {
    this.client.close();
    closeAll(this.#listener, ...this.#conns);
    await nextTurn();
  }

  async #accept(behaviour: (conn: Deno.TcpConn) => Promise<unknown>): Promise<void> {
    try {
      for (;;) {
        const conn = await this.#listener.accept();
        this.#conns.push(conn);
        void conn.read(new Uint8Array(10_000)).then(() => {
          this.begun++;
          return behaviour(conn);
        }).catch(() => {});
      }
    } catch {
      // The listener was closed at the end of the test.
    }
  }
}

const never = () => new Promise(() => {});
const PATH = `127\\.0\\.0\\.1:\\d+->${HOST}:\\d+`;

Deno.test(needing([PROC], "ExchangeClient: a connection attempt without an answer times out"), async () => {
  using listener = await fullListener(HOST);
  const scene = new Scene(never);
  const peer = Address.fromHost(HOST, listener.port);
  const outcome = new Outcome();
  try {
    scene.client.open(peer, message(1), 100, outcome);
    scene.clock.runFor(99);
    await nextTurn();
    equal(outcome.count, 0);
    scene.clock.runFor(1);
    await outcome.settled;
    equal(outcome.error?.message, `dial tcp ${peer}: i/o timeout`);
    equal(outcome.error?.kind, "timeout");
  } finally {
    await scene.close();
  }
});

Deno.test("ExchangeClient: an exchange with a peer that does not reply or read times out", async () => {
  const scene = new Scene(never);
  try {
    const silent = await scene.timeOut(message(1));
    match(silent.error!.message, new RegExp(`^read tcp ${PATH}: i/o timeout$`));

    const unread = await scene.timeOut(new Uint8Array(30_000_000));
    match(unread.error!.message, new RegExp(`^write tcp ${PATH}: i/o timeout$`));
    const late = scene.open(message(1), 0);
    scene.clock.runFor(0);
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
    for (let i = 0; i < 2; i++) await scene.timeOut(new Uint8Array(30_000_000));
    await until(() => scene.budget.open === 0, "the end of both");
    const small = scene.open(message(1), 100, new Outcome(false));
    await small.settled;
    equal(small.error, undefined);
  } finally {
    await scene.close();
  }
  await until(() => scene.budget.largeWrites.total === 0, "the end of the stranded streams");
});

Deno.test("ExchangeClient refuses large requests to a host that holds half of the slots for large writes", async () => {
  const scene = new Scene(never, { ...STREAM_LIMITS, largeWritesMax: 4 });
  const { budget } = scene;
  const takeSlot = () => budget.largeWrites.begin(HOST, LARGE_WRITE_BYTES)!;
  const errorOfSending = async (bytes: number) => {
    const outcome = scene.open(new Uint8Array(bytes), 100, new Outcome(false));
    await outcome.settled;
    return outcome.error;
  };
  try {
    takeSlot();
    equal(await errorOfSending(LARGE_WRITE_BYTES), undefined);
    const releaseSlot = takeSlot();
    const refusal = await errorOfSending(LARGE_WRITE_BYTES);
    equal(refusal?.message, `dial tcp ${scene.peer}: too many open exchanges`);
    equal(refusal?.kind, "local");
    deepEqual([budget.open, budget.largeWrites.total], [0, 2]);
    equal(await errorOfSending(LARGE_WRITE_BYTES - 1), undefined);
    releaseSlot();
    equal(await errorOfSending(LARGE_WRITE_BYTES), undefined);
  } finally {
    await scene.close();
  }
});

Deno.test("ExchangeClient: a large write that outlasts its exchange keeps its slot until it ends", async () => {
  const conn = new UnreadConnection();
  const clock = new SimClock();
  const budget = new StreamBudget();
  const client = new ExchangeClient({
    connect: () => Promise.resolve(conn),
    clock,
    budget,
    faults: new FaultHook(),
  });
  const outcome = new Outcome();
  client.open(Address.fromHost(HOST, conn.remoteAddr.port), new Uint8Array(LARGE_WRITE_BYTES), 100, outcome);
  await until(() => conn.isWriting, "the write");
  clock.runFor(100);
  await nextTurn();
  equal(outcome.error?.kind, "timeout");
  deepEqual([budget.open, budget.largeWrites.total], [0, 1]);
  conn.reset();
  await nextTurn();
  equal(budget.largeWrites.total, 0);
});

Deno.test("ExchangeClient: an exchange with a slow reply fails at the deadline of the whole exchange", async () => {
  const accepted = Promise.withResolvers<Deno.TcpConn>();
  const scene = new Scene((conn) => Promise.resolve(accepted.resolve(conn)));
  try {
    const outcome = scene.open(message(1), 120);
    const conn = await accepted.promise;
    for (let i = 0; i < 12; i++) {
      await conn.write(message(1).subarray(i, i + 1));
      await nextTurn();
      equal(outcome.count, 0);
      scene.clock.runFor(10);
    }
    await outcome.settled;
    equal(outcome.error?.kind, "timeout");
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
    scene.open(message(1), 2000);
    await until(() => scene.begun === 1, "the later request");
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
    await conn.write(message(60));
  }, limits);
  try {
    const first = scene.open(message(1), 2000);
    const second = scene.open(message(1), 2000);
    const third = scene.open(message(1), 2000);
    await first.settled;
    equal(first.error?.message, `dial tcp ${scene.peer}: too many open exchanges`);
    equal(first.error?.remote, false);
    await second.settled;
    await third.settled;
    match(third.error!.message, new RegExp(`^read tcp ${PATH}: too many buffered bytes$`));
    equal(third.error!.remote, false);
    await nextTurn();
    deepEqual([scene.budget.open, scene.budget.largeBuffers.total], [0, 0]);
  } finally {
    await scene.close();
  }
});

Deno.test("ExchangeClient: if no reply is expected, the exchange ends when the request was sent", async () => {
  let received = 0;
  let hasEnded = false;
  const scene = new Scene(async (conn) => {
    const buffer = new Uint8Array(65_536);
    for (let count; (count = await conn.read(buffer)) !== null;) received += count;
    hasEnded = true;
  });
  try {
    const outcome = scene.open(message(200), 2000, new Outcome(false));
    await outcome.settled;
    equal(outcome.reply, null);
    await until(() => hasEnded, "the end of the request");
    equal(received, 190_000, "all after the beginning");
  } finally {
    await scene.close();
  }
});

Deno.test("ExchangeClient reports an error of a sink, and closes the connection", async () => {
  const scene = new Scene(async (conn) => {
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
    await nextTurn();
    deepEqual(scene.reported, [bug]);
    equal(scene.budget.open, 0);
  } finally {
    await scene.close();
  }
});

Deno.test("ExchangeClient.close() ends open exchanges silently, and later ones fail", async () => {
  const scene = new Scene(never);
  const open = scene.open(message(1), 50);
  await until(() => scene.begun === 1, "the request");
  scene.client.close();
  const late = scene.open(message(1), 50);
  await late.settled;
  equal(late.error?.message, `dial tcp ${scene.peer}: use of closed network connection`);
  scene.clock.runFor(80);
  await until(() => scene.budget.open === 0, "the end");
  equal(open.count, 0);
  await scene.close();
});
