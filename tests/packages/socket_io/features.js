/** Three servers with the adapter of docs/socket-io.md, and real clients: what a program can do across servers. */
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { once } from "node:events";
import { createServer } from "node:http";
import { after, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { Member } from "serf-agent";
import { Server } from "socket.io";
import { io as connect } from "socket.io-client";
import { createAdapter } from "./adapter.js";

const LIMIT_MS = 60_000;
const HOST = "127.20.77.9";
const errors = [];
const clients = [];

async function until(condition) {
  for (const endMs = Date.now() + LIMIT_MS; !await condition(); await sleep(20)) {
    assert.ok(Date.now() < endMs, `not true: ${condition}`);
  }
}

async function startServer(name, join) {
  const options = { name, bind: `${HOST}:0`, join, tags: { "socket.io": "yes" }, messageBytesMax: 9216 };
  const member = await Member.start(options);
  const http = createServer().listen(0, HOST);
  const io = new Server(http, { adapter: createAdapter(member, (error) => errors.push(error)) });
  io.of("/admin");
  await once(http, "listening");
  return { member, io, url: `http://${HOST}:${http.address().port}` };
}

/** @returns a client, whose `heard` has the arguments of its events `news`. */
async function startClient(url) {
  const client = Object.assign(connect(url, { transports: ["websocket"], forceNew: true }), { heard: [] });
  clients.push(client.on("news", (news) => client.heard.push(news)).on("who", (reply) => reply(client.id)));
  await once(client, "connect");
  return client;
}

const a = await startServer("a", []);
const join = [`${HOST}:${a.member.port}`];
const b = await startServer("b", join);
const c = await startServer("c", join);
const servers = [a, b, c];
const bystander = await Member.start({ name: "bystander", bind: `${HOST}:0`, join });
for (const { member } of servers) await until(async () => (await member.members()).length === 4);
const [atA, atB, atC] = await Promise.all(servers.map(({ url }) => startClient(url)));

/** Waits until all earlier packets of `a` have arrived. @returns what the three clients have heard since the last call. */
async function heard() {
  a.io.emit("news", "end");
  await until(() => [atA, atB, atC].every((client) => client.heard.at(-1) === "end"));
  return [atA, atB, atC].map((client) => client.heard.splice(0).slice(0, -1));
}

after(async () => {
  for (const client of clients) client.close();
  await Promise.all(servers.map(({ io }) => io.close()));
  for (const member of [bystander, ...servers.map(({ member }) => member)]) member.close();
});

test("rooms and exceptions", async () => {
  a.io.in(atB.id).socketsJoin("room");
  a.io.to("room").emit("news", "in");
  a.io.except("room").emit("news", "out");
  assert.deepEqual(await heard(), [["out"], ["in"], ["out"]]);
});

test("binary data and toJSON arrive as at the own server", async () => {
  a.io.emit("news", { bytes: Buffer.from([0, 255]) });
  a.io.emit("news", { id: { toJSON: () => "x" }, missing: undefined });
  const news = [{ bytes: Buffer.from([0, 255]) }, { id: "x" }];
  assert.deepEqual(await heard(), [news, news, news]);
});

test("namespaces are apart", async () => {
  const admin = await startClient(`${c.url}/admin`);
  a.io.of("/admin").emit("news", "secret");
  assert.deepEqual(await heard(), [[], [], []]);
  await until(() => admin.heard.join() === "secret");
});

test("acknowledgements of clients and servers do not wait for a member that is no server", async () => {
  const ids = await b.io.timeout(LIMIT_MS).emitWithAck("who");
  assert.deepEqual(ids.sort(), [atA.id, atB.id, atC.id].sort());
  for (const { io, member } of servers) io.on("name", (reply) => reply(member.name));
  assert.deepEqual((await c.io.serverSideEmitWithAck("name")).sort(), ["a", "b"]);
});

test("fetchSockets gets a response above 9 KB", async () => {
  b.io.sockets.sockets.get(atB.id).data.text = "x".repeat(50_000);
  const sockets = await a.io.timeout(LIMIT_MS).fetchSockets();
  assert.deepEqual(sockets.map(({ data }) => data.text?.length ?? 0).sort(), [0, 0, 50_000]);
  assert.deepEqual(errors, []);
});

test("a packet above 9 KB is reported, and later ones arrive", async () => {
  const [fits, long] = ["x".repeat(9_000), "x".repeat(9_300)];
  a.io.emit("news", long);
  a.io.emit("news", fits);
  assert.deepEqual(await heard(), [[long, fits], [fits], [fits]]);
  assert.deepEqual(errors.splice(0).map(({ code }) => code), ["SERF_TOO_LARGE"]);
});

test("a message that is no packet is reported, and later ones arrive", async () => {
  await bystander.emit("socket.io", "nonsense");
  await until(() => errors.length === servers.length);
  errors.length = 0;
  assert.deepEqual(await heard(), [[], [], []]);
});

test("a gap is reported", async () => {
  const events = () => [{ type: "members", afterGap: true }];
  const error = await new Promise((resolve) => createAdapter({ events, answer() {} }, resolve));
  assert.match(error.message, /missing/);
});
