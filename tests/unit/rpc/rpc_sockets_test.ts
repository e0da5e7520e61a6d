/** Tests the client and the server over real sockets. */
import { AccessTokens } from "../../../lib/access/access_tokens.ts";
import { deepEqual, equal, rejects } from "../../support/assert.ts";
import { createPlatform } from "../../../lib/platform/deno_platform.ts";
import { RpcClient } from "../../../lib/rpc/rpc_client.ts";
import { RpcServer } from "../../../lib/rpc/rpc_server.ts";
import { HANDSHAKE, request, settle } from "../../support/rpc_conversation.ts";
import { FakeBackend, fakeMember } from "../../support/fakes/rpc_backend.ts";
import { concat } from "../../support/fakes/rpc_stream.ts";

const HOST = "127.0.0.1";

function started(members: number) {
  const backend = new FakeBackend();
  backend.list = Array.from({ length: members }, (_, i) => fakeMember(`node-${i}`));
  const platform = createPlatform();
  const listener = platform.listenStream(HOST, 0);
  const server = new RpcServer(backend, platform.clock, listener, {
    access: AccessTokens.of("sekret"),
    clientsMax: 10,
  });
  server.start();
  return { backend, platform, server, port: listener.port, address: `${HOST}:${listener.port}` };
}

Deno.test("RPC over sockets: a hundred overlapping requests for a thousand members", async () => {
  const { platform, server, address } = started(1000);
  const client = await RpcClient.connect(platform, address, "sekret");
  const answers = await Promise.all(Array.from({ length: 100 }, () => client.members()));
  for (const members of answers) equal(members.length, 1000);
  equal(answers[99]![999]!.name, "node-999");
  server.close();
  await client.closed;
  await rejects(client.members(), { message: "client closed" });
});

Deno.test("RPC over sockets: the last reply arrives before the connection is closed", async () => {
  const { server, port } = started(1);
  const conn = await Deno.connect({ hostname: HOST, port });
  await conn.write(concat([HANDSHAKE, request("stats", 2)]));
  await conn.write(Uint8Array.of(0xc1));
  const received: Uint8Array[] = [];
  const buffer = new Uint8Array(4096);
  for (let size = await conn.read(buffer); size !== null; size = await conn.read(buffer)) {
    received.push(buffer.slice(0, size));
  }
  conn.close();
  const text = new TextDecoder().decode(concat(received));
  deepEqual(text.includes("Authentication required"), true);
  server.close();
});

Deno.test("RPC over sockets: the server removes clients that disconnect", async () => {
  const { platform, server, address } = started(1);
  const clients = await Promise.all([1, 2, 3].map(() => RpcClient.connect(platform, address, "sekret")));
  for (const client of clients) await client.accepted;
  equal(server.clientCount, 3);
  for (const client of clients) client.close();
  while (server.clientCount > 0) await settle();
  server.close();
});
