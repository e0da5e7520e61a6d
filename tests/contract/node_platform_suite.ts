/** Tests of what only the ports for Node.js have. They also run on Node.js itself. */
import { createSocket } from "node:dgram";
import { createServer, type Server } from "node:net";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { deepEqual, equal, ok, rejects } from "../support/assert.ts";
import { IPV6, needing } from "../support/capabilities.ts";
import { Address } from "../../lib/base/address.ts";
import type { LibraryPlatform } from "../../lib/library/library_platform.ts";
import { createNodePlatform } from "../../lib/platform/node/node_platform.ts";
import { resolveService } from "../../lib/platform/node/node_host.ts";
import { realWorld } from "./real_world.ts";
import { start } from "./transport_fakes.ts";
import { nextTurn, PATIENCE_MS } from "../lab/waiting.ts";

const OPTIONS = { tcpTimeoutMs: 1000 };
const platform: LibraryPlatform = createNodePlatform();

Deno.test(
  needing([IPV6], "Node.js: a wildcard address serves IPv4 and IPv6 peers, with plain addresses"),
  async () => {
    const hosts = ["0.0.0.0", "127.0.0.1", "::1"];
    const world = realWorld(() => platform.bindGossip(hosts.shift()!, 0, OPTIONS));
    try {
      const wild = await start(world);
      const v4 = await start(world);
      const v6 = await start(world);
      const { port } = wild.address;
      equal(wild.address.host, "0.0.0.0");
      v4.transport.sendPacket(Address.fromHost("127.0.0.1", port), Uint8Array.of(4));
      v6.transport.sendPacket(Address.fromHost("::1", port), Uint8Array.of(6));
      await world.until(() => wild.sink.packets.length === 2);
      const senders = wild.sink.packets.map(({ from }) => from).sort();
      deepEqual(senders, [`${v4.address}`, `${v6.address}`].sort());
      for (const { address } of [v4, v6]) wild.transport.sendPacket(address, Uint8Array.of(1));
      await world.until(() => v4.sink.packets.length === 1 && v6.sink.packets.length === 1);
    } finally {
      world.close();
      // Deno 2.4 closes a server with a timer, which would count as a leak.
      await nextTurn();
    }
  },
);

Deno.test("Node.js: error messages have the same wording as in Go", async () => {
  const taken = await platform.bindGossip("127.0.0.1", 0, OPTIONS);
  const { port } = taken.bound;
  await rejects(platform.bindGossip("127.0.0.1", port, OPTIONS), {
    message: `listen tcp 127.0.0.1:${port}: bind: address already in use`,
  });
  taken.close();
  await rejects(platform.dialStream("127.0.0.1", port, PATIENCE_MS), {
    message: `dial tcp 127.0.0.1:${port}: connect: connection refused`,
  });
  await rejects(platform.dialUnix("/missing/socket"), {
    message: "dial unix /missing/socket: connect: no such file or directory",
  });
  await rejects(platform.openStorage("/missing/file"), {
    name: "StorageError",
    message: "open /missing/file: no such file or directory",
  });
});

function canListen(host: string): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer().on("error", () => resolve(false));
    server.listen(0, host, () => server.close(() => resolve(true)));
  });
}

Deno.test("Node.js: if only the UDP port is in use, no socket stays open", async () => {
  // On 127.0.0.1, a connection of another test can have the same TCP port. macOS has no other loopback address.
  const host = await canListen("127.0.74.1") ? "127.0.74.1" : "127.0.0.1";
  const taken = createSocket("udp4");
  await new Promise<void>((resolve) => taken.bind(0, host, resolve));
  const { port } = taken.address();
  const countFiles = () => readdirSync("/dev/fd").length;
  const before = countFiles();
  for (let i = 0; i < 10; i++) {
    await rejects(platform.bindGossip(host, port, OPTIONS), {
      message: `listen udp ${host}:${port}: bind: address already in use`,
    });
    // Up to Deno 2.6, a closed TCP port is in use until the end of this turn of the event loop.
    await nextTurn();
  }
  const after = countFiles();
  taken.close();
  ok(after < before + 10, `${before} open files, then ${after}`);
});

Deno.test("Node.js: streams over TCP and Unix sockets transfer bytes both ways, until they are closed", async () => {
  const directory = mkdtempSync(`${tmpdir()}/serf-node-`);
  const servers = [await echo({ host: "127.0.0.1", port: 0 }), await echo({ path: `${directory}/socket` })];
  try {
    const { port } = servers[0]!.address() as { port: number };
    for (
      const stream of [
        await platform.dialStream("127.0.0.1", port, PATIENCE_MS),
        await platform.dialUnix(`${directory}/socket`),
      ]
    ) {
      stream.write(new Uint8Array(200_000).fill(7));
      for (let left = 200_000; left > 0;) left -= (await stream.read())!.length;
      await stream.drained();
      stream.close();
      equal(await stream.read(), null);
      await stream.released();
    }
  } finally {
    for (const server of servers) server.close();
    await nextTurn();
    rmSync(directory, { recursive: true });
  }
});

function echo(address: { host: string; port: number } | { path: string }): Promise<Server> {
  const server = createServer((socket) => void socket.pipe(socket));
  return new Promise((resolve) => server.listen(address, () => resolve(server)));
}

Deno.test("Node.js: SRV records are sorted by priority, and a missing service is an error", async () => {
  const answering = (...records: readonly (readonly [priority: number, name: string])[]) => ({
    resolveSrv: () =>
      Promise.resolve(records.map(([priority, name]) => ({ priority, weight: 0, port: 7946, name }))),
  });
  deepEqual(await resolveService("_serf._tcp.x", answering([20, "b"], [10, "a"], [0, "."])), [
    { host: "a", port: 7946 },
    { host: "b", port: 7946 },
  ]);
  const missing = { message: "lookup _serf._tcp.x: no SRV records" };
  await rejects(resolveService("_serf._tcp.x", answering([0, "."])), missing);
  const fail = (code: string) => ({
    resolveSrv: () => Promise.reject(Object.assign(new Error(code), { code })),
  });
  await rejects(resolveService("_serf._tcp.x", fail("ENOTFOUND")), missing);
  await rejects(resolveService("_serf._tcp.x", fail("ETIMEOUT")), {
    message: "lookup _serf._tcp.x: ETIMEOUT",
  });
});
