import { needingAddresses } from "../../../support/loopback.ts";
import { deepEqual, equal, ok, rejects } from "../../../support/assert.ts";
import { needing, PROC } from "../../../support/capabilities.ts";
import { TransportError } from "../../../../lib/base/errors.ts";
import { listenStream } from "../../../../lib/platform/net/deno_stream.ts";
import { connect } from "../../../../lib/platform/net/deno_tcp.ts";
import { dialFirst } from "../../../../lib/platform/net/dial.ts";
import { QueuedConnection } from "../../../../lib/platform/net/queued_connection.ts";
import type { StreamConnection } from "../../../../lib/platform/platform.ts";
import { BlockPool } from "../../../../lib/platform/net/send_queue.ts";
import { closeAll, fullListener } from "../fakes.ts";
import { nextTurn, PATIENCE_MS } from "../../../lab/waiting.ts";

const HOST = "127.0.0.1";

/** Both ends of a connection. */
async function pair(): Promise<{ near: StreamConnection; far: StreamConnection; close(): Promise<void> }> {
  const listener = listenStream(HOST, 0);
  const [far, near] = await Promise.all([
    listener.accept(),
    dialFirst(connect, [HOST], listener.port, PATIENCE_MS),
  ]);
  const close = async () => {
    closeAll(near, far!, listener);
    await nextTurn();
  };
  return { near, far: far!, close };
}

/** Reads `count` bytes, or fewer at the end of the stream. */
async function readBytes(conn: StreamConnection, count: number): Promise<Uint8Array> {
  const all = new Uint8Array(count);
  let length = 0;
  while (length < count) {
    const bytes = await conn.read();
    if (bytes === null) break;
    all.set(bytes, length);
    length += bytes.length;
  }
  return all.subarray(0, length);
}

/** A connection that records its writes and accepts at most `bytesPerWrite` bytes at a time. */
class FakeConn {
  readonly writes: number[][] = [];
  readonly remoteAddr = { transport: "tcp", hostname: "::ffff:10.0.0.1", port: 77 };
  readonly localAddr = { transport: "tcp", hostname: "::ffff:10.0.0.2", port: 7373 };
  failing = false;
  closed = false;
  constructor(readonly bytesPerWrite = Infinity) {}

  async write(bytes: Uint8Array): Promise<number> {
    await undefined;
    if (this.failing) throw new Error("Broken pipe (os error 32)");
    const taken = bytes.subarray(0, this.bytesPerWrite);
    this.writes.push([...taken]);
    return taken.length;
  }

  /** The maximum number of bytes for each read. */
  readonly inputs: number[] = [];
  /** The sizes of the buffers given to reads. */
  readonly offered: number[] = [];
  async read(buffer: Uint8Array): Promise<number | null> {
    await undefined;
    this.offered.push(buffer.length);
    const count = this.inputs.shift();
    return count === undefined ? null : Math.min(count, buffer.length);
  }

  setNoDelay(): void {}
  setKeepAlive(): void {}
  close(): void {
    this.closed = true;
  }

  get conn(): Deno.TcpConn {
    return this as unknown as Deno.TcpConn;
  }
}

Deno.test("StreamConnection transfers bytes both ways, in order, until the end", async () => {
  const { near, far, close } = await pair();
  try {
    const bytes = new Uint8Array(700_000).map((_, i) => i * 13);
    for (let i = 0; i < bytes.length; i += 7000) near.write(bytes.subarray(i, i + 7000));
    deepEqual(await readBytes(far, bytes.length), bytes);
    far.write(Uint8Array.of(1, 2, 3));
    deepEqual(await readBytes(near, 3), Uint8Array.of(1, 2, 3));
    await far.drained();
    far.close();
    equal(await near.read(), null);
    equal(await far.read(), null);
  } finally {
    await close();
  }
});

Deno.test("StreamConnection.remote is the peer's address; a v4-mapped one is plain IPv4", async () => {
  const { far, close } = await pair();
  ok(/^127\.0\.0\.1:\d+$/.test(far.remote), far.remote);
  equal(QueuedConnection.overTcp(new FakeConn().conn, new BlockPool()).remote, "10.0.0.1:77");
  await close();
});

Deno.test("StreamConnection.write() sends all writes of one turn with one system call", async () => {
  const fake = new FakeConn();
  const stream = QueuedConnection.overTcp(fake.conn, new BlockPool());
  const scratch = new Uint8Array(1);
  const lengths = [1, 2, 3].map((value) => {
    scratch[0] = value;
    return stream.write(scratch);
  });
  // The caller can reuse its buffer.
  scratch[0] = 99;
  deepEqual(lengths, [1, 2, 3]);
  await stream.drained();
  deepEqual(fake.writes, [[1, 2, 3]]);
  stream.write(Uint8Array.of(4));
  await stream.drained();
  deepEqual(fake.writes, [[1, 2, 3], [4]]);
});

Deno.test("StreamConnection keeps the order of bytes after partial writes", async () => {
  const fake = new FakeConn(2);
  const stream = QueuedConnection.overTcp(fake.conn, new BlockPool());
  stream.write(Uint8Array.of(1, 2, 3, 4, 5));
  await undefined;
  await undefined;
  stream.write(Uint8Array.of(6));
  stream.write(Uint8Array.of(7, 8));
  await stream.drained();
  deepEqual(fake.writes.flat(), [1, 2, 3, 4, 5, 6, 7, 8]);
});

Deno.test("StreamConnection does nothing after an error, and drained() resolves", async () => {
  const fake = new FakeConn();
  const stream = QueuedConnection.overTcp(fake.conn, new BlockPool());
  fake.failing = true;
  equal(stream.write(new Uint8Array(10)), 10);
  await stream.drained();
  equal(fake.closed, true);
  equal(stream.write(new Uint8Array(10)), 0);
  equal(await stream.read(), null);
  await stream.drained();
  deepEqual(fake.writes, []);
});

Deno.test("StreamConnection.write() returns the number of queued bytes", async () => {
  const { near, far, close } = await pair();
  try {
    let waiting = 0;
    for (let i = 0; i < 20; i++) {
      waiting = near.write(new Uint8Array(1_000_000));
      await nextTurn();
    }
    ok(waiting > 1_000_000, `${waiting}`);
    let isDrained = false;
    const drained = near.drained().then(() => isDrained = true);
    await nextTurn();
    equal(isDrained, false);
    // Closing the connection resolves drained().
    near.close();
    await drained;
    equal(near.write(new Uint8Array(1)), 0);
    far.close();
    await nextTurn();
  } finally {
    await close();
  }
});

Deno.test("StreamConnection.read() enlarges its buffer for a burst, and shrinks it afterwards", async () => {
  const fake = new FakeConn();
  const stream = QueuedConnection.overTcp(fake.conn, new BlockPool());
  fake.inputs.push(10, 4096, 99_999, 99_999, 99_999, 99_999, 99_999, 100, 30_000, 100, 100, 10);
  for (let i = 0; i < 12; i++) await stream.read();
  const k = 1024;
  deepEqual(fake.offered, [4, 4, 8, 16, 32, 64, 64, 64, 64, 64, 64, 4].map((size) => size * k));
  equal(await stream.read(), null);
});

Deno.test("StreamConnection.released() resolves when it is closed and no write is in progress", async () => {
  const fake = new FakeConn();
  const { promise: peerReads, resolve: read } = Promise.withResolvers<void>();
  fake.write = async (bytes) => {
    await peerReads;
    return bytes.length;
  };
  const idle = QueuedConnection.overTcp(new FakeConn().conn, new BlockPool());
  let idleReleased = false;
  const released = idle.released().then(() => idleReleased = true);
  await nextTurn();
  equal(idleReleased, false);
  idle.close();
  await released;

  const stream = QueuedConnection.overTcp(fake.conn, new BlockPool());
  equal(stream.write(new Uint8Array(9)), stream.queuedBytes);
  await nextTurn();
  stream.close();
  equal(stream.queuedBytes, 0);
  await stream.drained();
  let isReleased = false;
  void stream.released().then(() => isReleased = true);
  await nextTurn();
  equal(isReleased, false);
  read();
  await stream.released();
  equal(isReleased, true);
});

Deno.test("StreamListener accepts connections until it is closed", async () => {
  const listener = listenStream(HOST, 0);
  const waiting = listener.accept();
  const near = await dialFirst(connect, [HOST], listener.port, PATIENCE_MS);
  const far = await waiting;
  ok(far !== null);
  const last = listener.accept();
  listener.close();
  equal(await last, null);
  equal(await listener.accept(), null);
  closeAll(near, far);
});

Deno.test("StreamListener names a port that is in use", () => {
  const listener = listenStream(HOST, 0);
  try {
    listenStream(HOST, listener.port);
    ok(false);
  } catch (error) {
    ok(error instanceof TransportError);
    equal(error.message, `listen tcp ${HOST}:${listener.port}: bind: address already in use`);
  } finally {
    listener.close();
  }
});

Deno.test(
  needingAddresses(
    ["127.0.10.91", "127.0.10.92"],
    "dialFirst() throws Go's texts, or connects to the first address that accepts",
  ),
  async () => {
    const listener = listenStream(HOST, 0);
    const { port } = listener;
    await rejects(dialFirst(connect, ["127.0.10.91", "127.0.10.92"], port, PATIENCE_MS), {
      name: "TransportError",
      kind: "refused",
      message: `dial tcp 127.0.10.91:${port}: connect: connection refused`,
    });
    const found = await dialFirst(connect, ["127.0.10.91", HOST], port, PATIENCE_MS);
    closeAll(found, listener);
    await nextTurn();
  },
);

Deno.test(needing([PROC], "dialFirst() throws at its deadline, and when it is canceled"), async () => {
  using listener = await fullListener(HOST);
  await rejects(dialFirst(connect, [HOST], listener.port, 80), {
    kind: "timeout",
    message: `dial tcp ${HOST}:${listener.port}: i/o timeout`,
  });
  const canceled = new AbortController();
  const dial = () => dialFirst(connect, [HOST], listener.port, 3_600_000, canceled.signal);
  const running = dial();
  canceled.abort();
  await rejects(running, { kind: "timeout" });
  await rejects(dial(), { kind: "timeout" });
});
