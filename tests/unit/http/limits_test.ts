/** Tests the limits for HTTP clients. */
import { equal, ok, rejects } from "../../support/assert.ts";
import { DenoHttpListener } from "../../../lib/platform/net/deno_http.ts";
import { BODY_BYTES_MAX } from "../../../lib/http/request_body.ts";
import { SimClock } from "../../../lib/sim/sim_clock.ts";
import { FakeClock } from "../../support/fakes/rpc_backend.ts";
import { eventsOf, HOST, send, withServer } from "../../support/http_client.ts";
import { eventually, PATIENCE_MS } from "../../lab/waiting.ts";

const JSON_TYPE = { "Content-Type": "application/json" };
const REQUEST = new TextEncoder().encode(`GET / HTTP/1.1\r\nHost: ${HOST}\r\n\r\n`);

/** Resolves when the server has closed the connection. */
async function closed(conn: Deno.Conn): Promise<void> {
  const buffer = new Uint8Array(65_536);
  while (await conn.read(buffer).catch(() => null) !== null);
  conn.close();
}

function listen(connectionsMax: number, answer: () => Promise<Response>, unreadBytesMax = Infinity) {
  const clock = new FakeClock();
  const listener = new DenoHttpListener(
    HOST,
    0,
    { connectionsMax, timeoutMs: 1_000, unreadBytesMax },
    answer,
    clock,
  );
  return { clock, listener, connect: () => Deno.connect({ hostname: HOST, port: listener.port }) };
}

/** Waits until the listener has that many connections. */
async function untilOpen(listener: DenoHttpListener, count: number): Promise<void> {
  await eventually(`${count} connections`, PATIENCE_MS, () => listener.connectionCount === count, 1);
}

Deno.test("HTTP limits: a body can be up to 64 KiB", async () => {
  await withServer({}, async ({ port }, source) => {
    const body = (length: number) => JSON.stringify({ name: "x".repeat(length - 11) });
    equal((await send(port, "POST /v1/events", JSON_TYPE, body(BODY_BYTES_MAX))).status, 204);
    equal((await send(port, "POST /v1/events", JSON_TYPE, body(BODY_BYTES_MAX + 1))).status, 413);
    equal(source.sentEvents.length, 1);
  });
});

Deno.test("HTTP limits: the 65th event stream replaces the first, and HEAD opens none", async () => {
  await withServer({}, async ({ port, url }, source) => {
    const first = eventsOf(await fetch(`${url}/v1/events`));
    const second = eventsOf(await fetch(`${url}/v1/events`));
    const others = await Promise.all(Array.from({ length: 62 }, () => fetch(`${url}/v1/events`)));
    for (let i = 0; i < 3; i++) equal((await send(port, "HEAD /v1/events")).status, 200);
    source.emit({ atMs: 1, event: "member-join", members: [] });
    equal((await first.next()).value?.event, "member-join");
    others.push(await fetch(`${url}/v1/events`));
    await rejects(first.next());
    source.emit({ atMs: 1, event: "member-join", members: [] });
    for (let i = 0; i < 2; i++) equal((await second.next()).value?.event, "member-join");
    await second.return(undefined);
    for (const { body } of others) await body!.cancel();
  });
});

Deno.test("HTTP limits: at most 16 connections can stay open for more than a second without sending a request", async () => {
  const clock = new SimClock();
  const limits = { connectionsMax: 64, timeoutMs: 30_000, unreadBytesMax: Infinity };
  const listener = new DenoHttpListener(HOST, 0, limits, () => Promise.resolve(new Response()), clock);
  const clients: Deno.TcpConn[] = [];
  for (let i = 0; i < 20; i++) clients.push(await Deno.connect({ hostname: HOST, port: listener.port }));
  await untilOpen(listener, 20);
  clock.runFor(1_001);
  await untilOpen(listener, 16);
  clock.runFor(28_000);
  equal(listener.connectionCount, 16);
  listener.close();
  for (const client of clients) client.close();
});

Deno.test("HTTP limits: a client that does not read its events is disconnected", async () => {
  await withServer({}, async ({ port }, source) => {
    const { promise: unwatched, resolve } = Promise.withResolvers<void>();
    const { promise: watched, resolve: onWatched } = Promise.withResolvers<void>();
    source.onWatchers = (count) => count === 0 ? resolve() : onWatched();
    const conn = await Deno.connect({ hostname: HOST, port });
    await conn.write(new TextEncoder().encode(`GET /v1/events HTTP/1.1\r\nHost: ${HOST}\r\n\r\n`));
    await watched;
    const payload = "x".repeat(100_000);
    let isOver = false;
    void unwatched.then(() => isOver = true);
    let sent = 0;
    for (; !isOver; sent++) {
      source.emit({ atMs: 1, event: "user", name: "large", payload, lTime: 1 });
      await new Promise((resolve) => setTimeout(resolve, 0));
    }
    ok(sent > 10, `after ${sent} events`);
    await closed(conn);
  });
});

Deno.test("HTTP limits: a connection without a complete request is closed in time", async () => {
  const { clock, listener, connect } = listen(10, () => Promise.resolve(new Response()));
  const [silent, slow] = [await connect(), await connect()];
  await slow.write(REQUEST.subarray(0, 20));
  await untilOpen(listener, 2);
  clock.expire();
  await Promise.all([silent, slow].map(closed));
  equal(listener.connectionCount, 0);
  equal(clock.timers.size, 0);
  listener.close();
});

Deno.test("HTTP limits: a client that does not read an answer is disconnected in time", async () => {
  const { promise: begun, resolve: onBegun } = Promise.withResolvers<void>();
  let pulls = 0;
  const endless = new ReadableStream({
    pull(controller) {
      controller.enqueue(new Uint8Array(65_536));
      if (++pulls === 10) onBegun();
    },
  });
  const { clock, listener, connect } = listen(10, () => Promise.resolve(new Response(endless)));
  const conn = await connect();
  await conn.write(REQUEST);
  await begun;
  clock.expire();
  await closed(conn);
  equal(listener.connectionCount, 0);
  listener.close();
});

Deno.test("HTTP limits: a full server closes an idle connection, not a busy one, to accept a new one", async () => {
  const { promise: answered, resolve: answer } = Promise.withResolvers<Response>();
  const { promise: asked, resolve: onAsked } = Promise.withResolvers<void>();
  const { listener, connect } = listen(2, () => {
    onAsked();
    return answered;
  });
  const busy = await connect();
  await busy.write(REQUEST);
  await asked;
  const idle = await connect();
  await untilOpen(listener, 2);
  const next = await connect();
  await closed(idle);
  await next.write(REQUEST);
  equal(listener.connectionCount, 2);
  answer(new Response("done"));
  const buffer = new Uint8Array(1_000);
  const length = await busy.read(buffer);
  ok(new TextDecoder().decode(buffer.subarray(0, length!)).endsWith("done"));
  listener.close();
  await Promise.all([closed(busy), closed(next)]);
});

Deno.test("HTTP limits: when unread responses exceed the total limit, the slowest client is disconnected", async () => {
  // More than the buffers of both sockets.
  const bytes = 32 * 1024 * 1024;
  const body = new Uint8Array(bytes);
  const headers = { "content-length": `${bytes}` };
  const { listener, connect } = listen(8, () => Promise.resolve(new Response(body, { headers })), 2 * bytes);
  const clients: Deno.Conn[] = [];
  for (let i = 0; i < 3; i++) {
    const client = await connect();
    await client.write(REQUEST);
    clients.push(client);
    // The answer has begun.
    await client.read(new Uint8Array(1));
  }
  await untilOpen(listener, 2);
  await closed(clients[0]!);
  listener.close();
  for (const client of clients.slice(1)) client.close();
});
