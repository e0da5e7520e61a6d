import { AccessTokens } from "../../../lib/access/access_tokens.ts";
import { deepEqual, equal, match } from "../../support/assert.ts";
import { decodeMulti } from "@msgpack/msgpack";
import { RpcServer } from "../../../lib/rpc/rpc_server.ts";
import { command, HANDSHAKE, request, settle } from "../../support/rpc_conversation.ts";
import { FakeBackend, FakeClock } from "../../support/fakes/rpc_backend.ts";
import { FakeConnection, FakeListener } from "../../support/fakes/rpc_stream.ts";

function started(clientsMax = 100, authKey = "") {
  const backend = new FakeBackend();
  const listener = new FakeListener();
  const access = AccessTokens.of(authKey);
  const server = new RpcServer(backend, new FakeClock(), listener, { access, clientsMax });
  server.start();
  return { access, backend, listener, server };
}

Deno.test("RpcServer serves several clients, and logs them", async () => {
  const { backend, listener, server } = started();
  const clients = ["127.0.0.1:1", "[::1]:2"].map((remote) => listener.connect(new FakeConnection(remote)));
  for (const client of clients) client.send(HANDSHAKE, request("stats", 2));
  await settle();
  for (const client of clients) equal([...decodeMulti(client.fetched())].length, 3);
  deepEqual(backend.lines.map((line) => line.slice(20)), [
    "[INFO] agent.ipc: Accepted client: 127.0.0.1:1",
    "[INFO] agent.ipc: Accepted client: [::1]:2",
  ]);
  equal(server.clientCount, 2);
  equal(server.counters.clientsAccepted, 2);
  equal(server.counters.commands, 4);
  clients[0]!.end();
  await settle();
  equal(server.clientCount, 1);
  server.close();
});

Deno.test("RpcServer: when it is full, the idle client with the oldest request is evicted", async () => {
  const { backend, listener, server } = started(3);
  const connect = (port: number) => listener.connect(new FakeConnection(`127.0.0.1:${port}`));
  const clients = [connect(1), connect(2), connect(3)];
  for (const client of clients) client.send(HANDSHAKE);
  await settle();
  clients[0]!.send(request("stats", 2));
  await settle();
  const operator = connect(4);
  operator.send(HANDSHAKE, request("stats", 2));
  await settle();
  deepEqual(clients.map((client) => client.isClosed), [false, true, false]);
  equal([...decodeMulti(operator.fetched())].length, 3);
  match(
    backend.lines.at(-2)!,
    /\[WARN\] agent\.ipc: Closing idle client: 127\.0\.0\.1:2: 3 clients are connected, which is the limit$/,
  );
  equal(server.counters.clientsRefused, 1);
  equal(server.clientCount, 3);
  server.close();
});

Deno.test("RpcServer: authenticated clients with a stream are evicted last", async () => {
  const { listener, server } = started(4, "secret");
  const connect = (port: number) => listener.connect(new FakeConnection(`127.0.0.1:${port}`));
  const login = [HANDSHAKE, command("auth", 2, "secret")];
  const [streaming, idle, silent, slow] = [connect(1), connect(2), connect(3), connect(4)];
  streaming!.send(...login, command("monitor", 3, "INFO"));
  idle!.send(...login);
  slow!.isFetching = false;
  slow!.send(HANDSHAKE);
  await settle();
  const closed: boolean[][] = [];
  for (let port = 5; port < 8; port++) {
    const added = connect(port);
    added.send(...login);
    await settle();
    equal(added.isClosed, false);
    closed.push([streaming, idle, silent, slow].map((client) => client!.isClosed));
  }
  deepEqual(closed, [
    [false, false, true, false],
    [false, false, true, true],
    [false, true, true, true],
  ]);
  server.close();
});

Deno.test("RpcServer logs wrong tokens with the client's address, at a bounded rate", async () => {
  const { backend, listener, server } = started(10, "secret");
  const client = listener.connect(new FakeConnection("10.0.0.9:999"));
  client.send(HANDSHAKE);
  for (let i = 0; i < 2000; i++) client.send(command("auth", i + 2, "guess"));
  await settle();
  const lines = backend.lines.filter((line) => line.includes("token"));
  match(lines[0]!, /\[WARN\] agent\.audit: Refused 10\.0\.0\.9:999: wrong token$/);
  equal(lines.length, 10);
  server.close();
});

Deno.test("RpcServer refuses clients while too many closed connections are still allocated", async () => {
  const { backend, listener, server } = started(1);
  const stranded = listener.connect(new FakeConnection());
  stranded.isStranded = true;
  stranded.send(Uint8Array.of(0xc1));
  await settle();
  equal(stranded.isClosed, true);
  equal(server.clientCount, 1);
  const refused = listener.connect(new FakeConnection("127.0.0.1:3"));
  await settle();
  equal(refused.isClosed, true);
  match(backend.lines.at(-1)!, /Refusing client: 127\.0\.0\.1:3: 1 closed connections have data/);
  stranded.release();
  await settle();
  equal(server.clientCount, 0);
  server.close();
});

Deno.test("RpcServer.close() closes all connections, and is idempotent", async () => {
  const { listener, server } = started();
  const client = listener.connect(new FakeConnection());
  client.send(HANDSHAKE);
  await settle();
  server.close();
  server.close();
  await settle();
  equal(client.isClosed, true);
  equal(server.clientCount, 0);
});

Deno.test("RpcServer: clients and closed connections that are still allocated share one limit", async () => {
  const { listener, server } = started(4);
  const connect = (port: number) => listener.connect(new FakeConnection(`127.0.0.1:${port}`));
  const clients = [1, 2, 3, 4].map(connect);
  for (const client of clients) {
    client.isStranded = true;
    client.send(HANDSHAKE);
  }
  await settle();
  const counts: number[] = [];
  for (let port = 5; port < 12; port++) {
    connect(port).send(HANDSHAKE);
    await settle();
    counts.push(server.clientCount);
  }
  // Whether an evicted connection is still allocated is known only later. So the limit is exceeded for a short time.
  deepEqual(counts, [5, 6, 5, 4, 4, 4, 4]);
  clients.forEach((client) => client.release());
  await settle();
  const added = connect(12);
  added.send(HANDSHAKE);
  await settle();
  equal(added.isClosed, false);
  server.close();
});
