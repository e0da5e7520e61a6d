/** Sends every RPC command and every HTTP request with each role. roles_test.ts fixes the roles of the table. */
import { decodeMulti } from "@msgpack/msgpack";
import { AccessTokens } from "../../../lib/access/access_tokens.ts";
import { type Role, ROLES } from "../../../lib/access/roles.ts";
import { ROUTES } from "../../../lib/http/routes.ts";
import { type CommandSpec, RPC_COMMANDS } from "../../../lib/rpc/commands.ts";
import { RpcContext } from "../../../lib/rpc/rpc_context.ts";
import { SERVED_COMMANDS } from "../../../lib/rpc/rpc_handlers.ts";
import { RpcServer } from "../../../lib/rpc/rpc_server.ts";
import { RpcSession } from "../../../lib/rpc/rpc_session.ts";
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { eventsOf, HOST, send, withServer } from "../../support/http_client.ts";
import { authRequest, command, HANDSHAKE, request, settle } from "../../support/rpc_conversation.ts";
import { FakeBackend, FakeClock } from "../../support/fakes/rpc_backend.ts";
import { FakeConnection, FakeListener } from "../../support/fakes/rpc_stream.ts";

/** The tokens of an agent with `token_dir`. Each is the name of its role. */
function issued(access = new AccessTokens([])): AccessTokens {
  access.issue(ROLES.slice(1).map((role) => ({ name: role, role, token: role })));
  return access;
}

/** @returns `handled` if the handler of the command was called, else the error. */
function outcome(role: Role, name: string, bytes: Uint8Array): string {
  const connection = new FakeConnection();
  const commands = new Map(SERVED_COMMANDS);
  const session = new RpcSession(
    new RpcContext(new FakeBackend(), new FakeClock(), issued()),
    commands,
    connection,
  );
  session.onBytes(HANDSHAKE);
  if (role !== "guest") session.onBytes(authRequest(2, role));
  connection.fetched();
  commands.set(name, { ...commands.get(name)!, handle: (_, seq) => void session.reply(seq, "handled") });
  session.onBytes(bytes);
  const replies = [...decodeMulti(connection.fetched())] as { Error?: string }[];
  session.close();
  return replies.map((reply) => reply.Error ?? "").join("");
}

Deno.test("every RPC command reaches its handler only with its role or a higher one", () => {
  for (const [name, spec] of Object.entries<CommandSpec>(RPC_COMMANDS)) {
    const bytes = request(name, 3, (writer) => spec.request?.write(writer, spec.request.none()));
    for (const [rank, role] of ROLES.entries()) {
      const expected = rank >= ROLES.indexOf(spec.role) ? /^handled$/ : /^Permission denied: (?!.*handled)/;
      match(outcome(role, name, bytes), expected, `${name} as ${role}`);
    }
  }
});

Deno.test("a request that stops a rollout needs the write role, and the refusal says how to get it", () => {
  const stop = request("rollout-progress", 3, (writer) => void writer.mapHeader(1).string("Stop").bool(true));
  match(
    outcome("guest", "rollout-progress", stop),
    /role write\. Use sudo, or run 'sudo usermod -aG serf USER'/,
  );
  match(outcome("read", "rollout-progress", stop), /^Permission denied/);
  equal(outcome("write", "rollout-progress", stop), "handled");
});

Deno.test("when the RPC server is full, guests evict neither a client with a token nor one that has just connected", async () => {
  const listener = new FakeListener();
  const server = new RpcServer(new FakeBackend(), new FakeClock(), listener, {
    access: issued(),
    clientsMax: 16,
  });
  server.start();
  const connect = async (...requests: Uint8Array[]) => {
    const connection = listener.connect(new FakeConnection());
    connection.send(HANDSHAKE, ...requests);
    await settle();
    return connection;
  };
  const stream = command("stream", 2, { types: "*" });
  const deploying = await connect(authRequest(2, "write"));
  const firstGuest = await connect(stream);
  for (let count = 0; count < 20; count++) await connect(stream);
  const newcomer = await connect();
  await connect(stream);
  deepEqual([deploying.isClosed, firstGuest.isClosed, newcomer.isClosed], [false, true, false]);
  server.close();
});

Deno.test("every HTTP route lets all roles read, and only write and admin send", async () => {
  await withServer({ access: issued() }, async ({ port }) => {
    for (const { method, path, isPublic } of ROUTES) {
      const refusals: number[] = [];
      for (const role of [...ROLES, "wrong"]) {
        const headers: Record<string, string> = role === "guest" ? {} : { authorization: `Bearer ${role}` };
        const url = `http://${HOST}:${port}${path.replace(/\{\w+\}/g, "a")}`;
        const { status, body } = await fetch(url, { method, headers });
        await body?.cancel();
        ok(status < 500, `${method} ${path} as ${role}: ${status}`);
        refusals.push(status === 401 || status === 403 ? status : 0);
      }
      const expected = method === "GET" ? [0, 0, 0, 0, isPublic ? 0 : 401] : [401, 403, 0, 0, 401];
      deepEqual(refusals, expected, `${method} ${path}`);
    }
  });
});

Deno.test("the Host header is checked for guests, but not for clients with a token", async () => {
  await withServer({ access: issued() }, async ({ port }) => {
    equal((await send(port, "GET /v1/members", { Host: "other.example" })).status, 403);
    equal(
      (await send(port, "GET /v1/members", { Host: "other.example", Authorization: "Bearer write" })).status,
      200,
    );
  });
});

Deno.test("a reload that configures a token keeps the issued tokens valid, and ends guest access", () => {
  const access = issued();
  access.replace(AccessTokens.of("configured"));
  deepEqual(["", "configured", "write"].map((sent) => access.find(sent)?.role), [
    undefined,
    "admin",
    "write",
  ]);
});

Deno.test("guests that open too many HTTP streams do not evict the stream of a client with a token", async () => {
  await withServer({ access: issued() }, async ({ url }, source) => {
    const open = (headers = {}) => fetch(`${url}/v1/events`, { headers });
    const events = eventsOf(await open({ authorization: "Bearer read" }));
    const guests: Response[] = [];
    // The server has room for at most 64 streams.
    while (guests.length < 65) guests.push(await open());
    await guests.shift()!.text().catch(() => {});
    source.emit({ atMs: 1, event: "user", name: "x", payload: "", lTime: 1 });
    equal((await events.next()).value?.event, "user");
    await events.return(undefined);
    await Promise.allSettled(guests.map(({ body }) => body?.cancel()));
  });
});
