import { deepEqual, equal } from "../../../support/assert.ts";
import { Address } from "../../../../lib/base/address.ts";
import type { ExchangeStream, IdleStream, IdleStreamSink } from "../../../../lib/base/ports.ts";
import { closeAll, EchoSink, message, Outcome, readToEnd, until, World } from "../fakes.ts";
import { nextTurn, PATIENCE_MS } from "../../../lab/waiting.ts";

/** Answers like {@linkcode EchoSink}, and holds every stream. */
class HoldingSink extends EchoSink implements IdleStreamSink {
  readonly streams: IdleStream[] = [];
  readonly ends: boolean[] = [];
  onEndHook: () => void = () => {};

  override onExchange(...[from, request, stream]: Parameters<EchoSink["onExchange"]>): Uint8Array | null {
    this.streams.push(stream.keepOpen(this));
    return super.onExchange(from, request, stream);
  }

  onEnd(isGoodbye: boolean): void {
    this.ends.push(isGoodbye);
    this.onEndHook();
  }
}

/** Holds the stream of its exchange. */
class HoldingOutcome extends Outcome implements IdleStreamSink {
  readonly ends: boolean[] = [];

  override onReply(reply: Uint8Array | null, stream?: ExchangeStream): void {
    stream?.keepOpen(this);
    super.onReply(reply);
  }

  onEnd(isGoodbye: boolean): void {
    this.ends.push(isGoodbye);
  }
}

/** Runs `body` with a transport that holds every stream it accepts. */
async function withHolder(
  body: (holder: { world: World; sink: HoldingSink }) => Promise<void>,
  streamsMax = Infinity,
): Promise<void> {
  const sink = new HoldingSink();
  const world = new World("127.0.0.1", 300, sink, streamsMax);
  try {
    await body({ world, sink });
    deepEqual(world.reported, []);
  } finally {
    await world.close();
  }
}

async function readReply(conn: Deno.Conn, length: number): Promise<void> {
  const buffer = new Uint8Array(length);
  for (let count = 0; count < length;) count += (await conn.read(buffer))!;
}

Deno.test("IdleStream: any data from the peer counts as a single goodbye, and ends the stream", async () => {
  await withHolder(async ({ world, sink }) => {
    const conn = await world.dial();
    await conn.write(message(1));
    await readReply(conn, 1000);
    await nextTurn();
    // This is longer than the deadline of the exchange.
    world.clock.runFor(400);
    await nextTurn();
    deepEqual(sink.ends, []);
    await conn.write(new Uint8Array(100_000).fill(9));
    const { count } = await readToEnd(conn);
    deepEqual([sink.ends, count], [[true], 0]);
    conn.close();
  });
});

Deno.test("IdleStream: a goodbye together with the request is recognized", async () => {
  await withHolder(async ({ world, sink }) => {
    const conn = await world.dial();
    await conn.write(Uint8Array.of(...message(1), 0));
    await until(() => sink.ends.length > 0, "the end");
    deepEqual(sink.ends, [true]);
    conn.close();
  });
});

Deno.test("IdleStream: a goodbye together with the reply is recognized; a reset is not a goodbye", async () => {
  const world = new World("127.0.0.1");
  const listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const address = Address.fromHost("127.0.0.1", listener.addr.port);
  try {
    for (const isGoodbye of [true, false]) {
      const outcome = new HoldingOutcome();
      world.transport.openExchange(address, message(1), 2000, outcome);
      const conn = await listener.accept();
      // If the peer closes with unread bytes, the system resets the connection.
      if (isGoodbye) await readReply(conn, 1000);
      await conn.write(isGoodbye ? Uint8Array.of(...message(1), 0) : message(1));
      await outcome.settled;
      conn.close();
      await until(() => outcome.ends.length > 0, "the end");
      deepEqual([outcome.reply, outcome.ends], [1000, [isGoodbye]]);
    }
  } finally {
    listener.close();
    await world.close();
  }
});

Deno.test("IdleStream: idle streams do not count towards the limit of open streams, and are never evicted", async () => {
  // With this limit, at most two streams can be open that are not idle.
  await withHolder(async ({ world, sink }) => {
    const conns: Deno.Conn[] = [];
    for (let i = 0; i < 6; i++) {
      const conn = await world.dial();
      await conn.write(message(1));
      await readReply(conn, 1000);
      conns.push(conn);
    }
    equal(world.transport.counters.streamsRefused, 0);
    deepEqual(sink.ends, []);
    for (const stream of sink.streams) stream.close();
    for (const conn of conns) deepEqual(await readToEnd(conn), { count: 1, reset: false });
    closeAll(...conns);
    deepEqual(sink.ends, []);
  }, 3);
});

Deno.test("IdleStream: an error of a sink is reported, and ends its stream", async () => {
  const sink = new HoldingSink();
  const world = new World("127.0.0.1", 300, sink);
  sink.answer = () => {
    throw new Error("no answer");
  };
  sink.onEndHook = () => {
    throw new Error("no end");
  };
  const conn = await world.dial();
  try {
    await conn.write(message(1));
    deepEqual(await readToEnd(conn), { count: 0, reset: false });
    await until(() => world.reported.length === 2, "the faults");
    deepEqual(world.reported.map((error) => (error as Error).message), ["no answer", "no end"]);
    deepEqual(sink.ends, [false]);
  } finally {
    conn.close();
    await world.close();
  }
});

/** A program that opens an exchange, holds its stream, and then runs `ENDING`. */
const CHILD = `
import { Address } from "ROOT/lib/base/address.ts";
import { SystemClock } from "ROOT/lib/platform/system_clock.ts";
import { DenoTransport } from "ROOT/lib/platform/net/deno_transport.ts";
import { FaultHook } from "ROOT/lib/platform/faults.ts";
import { message, Outcome } from "ROOT/tests/unit/platform/fakes.ts";
const faults = new FaultHook();
const transport = new DenoTransport("127.0.0.1", 0, { tcpTimeoutMs: 1000 }, new SystemClock(faults), faults);
class Holder extends Outcome {
  onReply(reply, stream) {
    const idle = stream.keepOpen({ onEnd() {} });
    setTimeout(() => { ENDING }, 20);
  }
}
transport.openExchange(Address.fromHost("127.0.0.1", PORT), message(1), ${PATIENCE_MS}, new Holder());
`;

Deno.test("IdleStream: the exit of the peer's process is reported, along with whether it sent a goodbye", async () => {
  await withHolder(async ({ world, sink }) => {
    const cases: [string, boolean][] = [
      ["idle.close(); Deno.exit(0);", true],
      ["idle.close(); transport.close(); Deno.exit(0);", true],
      ["Deno.exit(0);", false],
      ['Deno.kill(Deno.pid, "SIGKILL");', false],
    ];
    for (const [ending, isGoodbye] of cases) {
      const script = CHILD.replaceAll("ROOT/", new URL("../../../../", import.meta.url).href)
        .replace("PORT", `${world.transport.bound.port}`).replace("ENDING", ending);
      const args = ["eval", "--unstable-net", "--no-lock", script];
      const { stderr } = await new Deno.Command(Deno.execPath(), { args, stderr: "piped" }).output();
      await until(() => sink.ends.length > 0, `${ending}: ${new TextDecoder().decode(stderr)}`);
      deepEqual(sink.ends.splice(0), [isGoodbye], ending);
    }
  });
});
