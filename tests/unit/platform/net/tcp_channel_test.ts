/** A channel and the server of the gossip port, on real sockets. */
import { Address } from "../../../../lib/base/address.ts";
import { readU32, writeU32 } from "../../../../lib/base/bytes.ts";
import { createPlatform } from "../../../../lib/platform/deno_platform.ts";
import { eventually, PATIENCE_MS } from "../../../lab/waiting.ts";
import { deepEqual, equal, ok, rejects } from "../../../support/assert.ts";

const NO_WINDOW = { windowBytes: 0, onBytes: () => Infinity };

/** A reply begins with its length. */
function newReplyReader() {
  return {
    announcedBytes: 0,
    scan(bytes, length) {
      if (length >= 4) this.announcedBytes = readU32(bytes, 0);
      return length >= 4 && length >= this.announcedBytes ? this.announcedBytes : 0;
    },
  };
}

/** A request has the length of its reply, and a window. */
function requestFor(replyBytes: number, windowBytes = 0): Uint8Array {
  const request = new Uint8Array(8);
  writeU32(request, 0, replyBytes);
  writeU32(request, 4, windowBytes);
  return request;
}

function replyTo(request: Uint8Array): Uint8Array {
  const reply = new Uint8Array(readU32(request, 0)).map((_, at) => at % 251);
  writeU32(reply, 0, reply.length);
  return reply;
}

function test(name: string, run) {
  Deno.test(`channel: ${name}`, { sanitizeOps: false, sanitizeResources: false }, async () => {
    const transport = await createPlatform().bindGossip("127.0.0.1", 0, { tcpTimeoutMs: PATIENCE_MS });
    const server = { ended: 0, failures: 0, answer: undefined };
    server.answer = (request) => ({
      timeoutMs: PATIENCE_MS,
      create: (done) => done(replyTo(request), readU32(request, 4)),
      onEnd: () => server.ended++,
    });
    transport.start({
      newFrameReader: () => ({ scan: (_, length) => length >= 8 ? 8 : 0 }),
      onExchange: (_, request) => server.answer(request),
      onExchangeFailed: () => server.failures++,
    });
    const channel = transport.openChannel(transport.bound, newReplyReader);
    await run({ transport, server, channel }).finally(() => (channel.close(), transport.close()));
  });
}

test("many exchanges share one connection, with and without a window", async ({ transport, server, channel }) => {
  const cases = [[4, 0], [600_000, 0], [600_000, 8_192], [8_192, 8_192], [8_193, 8_192], [100, 8_192], [
    50_000,
    5,
  ]];
  for (const [index, [replyBytes, windowBytes]] of cases.entries()) {
    const request = requestFor(replyBytes, windowBytes);
    let windowNow = windowBytes;
    const onBytes = () => windowNow = windowNow * 7 % 30_011 + 1;
    deepEqual(await channel.exchange(request, { windowBytes, onBytes }), replyTo(request));
    await eventually("the server has the receipt", PATIENCE_MS, () => server.ended === index + 1, 1);
  }
  deepEqual([transport.counters.streamsAccepted, server.failures], [1, 0]);
});

test("no more than one window of data arrives at a time", async ({ channel }) => {
  const counts = [];
  const onBytes = (count) => (counts.push(count), 1_000);
  await channel.exchange(requestFor(100_000, 1_000), { windowBytes: 1_000, onBytes });
  ok(Math.max(...counts) <= 1_000, `${counts}`);
});

test("each exchange reconnects if the server closes the connection after every reply", async ({ transport, server, channel }) => {
  server.answer = replyTo;
  for (const bytes of [10, 600_000, 10]) {
    equal((await channel.exchange(requestFor(bytes), NO_WINDOW)).length, bytes);
  }
  equal(transport.counters.streamsAccepted, 3);
});

test("errors include the peer's address", async ({ transport, server, channel }) => {
  server.answer = () => null;
  await rejects(channel.exchange(requestFor(4), NO_WINDOW), { message: `read tcp ${transport.bound}: EOF` });
  server.answer = () => ({ timeoutMs: PATIENCE_MS, create: () => channel.close(), onEnd() {} });
  await rejects(channel.exchange(requestFor(4), NO_WINDOW), {
    message: `read tcp ${transport.bound}: i/o timeout`,
  });
  const listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const closed = Address.fromHost("127.0.0.1", listener.addr.port);
  listener.close();
  await rejects(transport.openChannel(closed, newReplyReader).exchange(requestFor(4), NO_WINDOW), {
    message: `dial tcp ${closed}: connect: connection refused`,
  });
});
