import { AccessTokens } from "../../../lib/access/access_tokens.ts";
import { deepEqual, equal, ok, rejects } from "../../support/assert.ts";
import { LogLevel } from "../../../lib/base/ports.ts";
import { encodeResponseHeader } from "../../../lib/rpc/headers.ts";
import { type EventRecord, RpcClient } from "../../../lib/rpc/rpc_client.ts";
import { RpcContext } from "../../../lib/rpc/rpc_context.ts";
import { SERVED_COMMANDS } from "../../../lib/rpc/rpc_handlers.ts";
import { RpcSession } from "../../../lib/rpc/rpc_session.ts";
import { encoded, settle } from "../../support/rpc_conversation.ts";
import { FakeBackend, FakeClock, fakeMember } from "../../support/fakes/rpc_backend.ts";
import { connectionPair, FakeConnection } from "../../support/fakes/rpc_stream.ts";

/** A client that is connected to a server session in memory. */
async function connected(authKey = "", token = authKey) {
  const backend = new FakeBackend();
  const [near, far] = connectionPair();
  const session = new RpcSession(
    new RpcContext(backend, new FakeClock(), AccessTokens.of(authKey)),
    SERVED_COMMANDS,
    far,
  );
  const ended = session.run();
  const dialled: unknown[] = [];
  const platform = {
    clock: new FakeClock(),
    dialStream: (...dial: unknown[]) => {
      dialled.push(dial);
      return Promise.resolve(near);
    },
    dialUnix: noUnix,
  };
  const client = await RpcClient.connect(platform, "[::1]:7373", token);
  await client.accepted;
  return { backend, client, session, ended, far, dialled, clock: platform.clock };
}

function platformOf(connection: FakeConnection) {
  return { clock: new FakeClock(), dialStream: () => Promise.resolve(connection), dialUnix: noUnix };
}

function noUnix(): Promise<never> {
  return Promise.reject(new Error("no Unix sockets"));
}

/** A client whose peer replies to each write with the bytes that `answer` returns. */
async function connectedTo(answer: (writes: number) => Uint8Array | null): Promise<RpcClient> {
  const connection = new FakeConnection();
  let writes = 0;
  connection.write = () => {
    const bytes = answer(writes++);
    if (bytes === null) connection.end();
    else connection.send(bytes);
    return 0;
  };
  const client = await RpcClient.connect(platformOf(connection), "h:1", "");
  await client.accepted;
  return client;
}

Deno.test("RpcClient.connect() connects with a timeout, and completes the handshake", async () => {
  const { client, session, dialled } = await connected();
  deepEqual(dialled, [["::1", 7373, 10_000, undefined]]);
  ok(session.isHandshakeDone);
  client.close();
});

Deno.test("RpcClient: the login times out, and leaves no timer after a success", async () => {
  const connection = new FakeConnection();
  const platform = platformOf(connection);
  const stuck = await RpcClient.connect(platform, "h:1", "");
  const asked = stuck.members();
  equal(platform.clock.timers.size, 1);
  platform.clock.expire();
  const timeout = { name: "RpcError", message: `read tcp ${connection.remote}: i/o timeout` };
  await rejects(stuck.accepted, timeout);
  await rejects(asked, timeout);
  const { client, clock } = await connected();
  equal(clock.timers.size, 0);
  client.close();
});

Deno.test("RpcClient.connect() reports invalid addresses with Go's texts", async () => {
  const dialStream = () => Promise.reject(new Error("not reached"));
  const platform = { clock: new FakeClock(), dialStream, dialUnix: noUnix };
  const errors: Record<string, string> = {
    "": "dial tcp: missing address",
    "nohost": "dial tcp: address nohost: missing port in address",
    "::1": "dial tcp: address ::1: too many colons in address",
    "[::1": "dial tcp: address [::1: missing ']' in address",
    "h:99999": "dial tcp: address 99999: invalid port",
    "h:abc": "dial tcp: address tcp/abc: unknown port",
  };
  for (const [address, message] of Object.entries(errors)) {
    await rejects(RpcClient.connect(platform, address, ""), { name: "RpcError", message });
  }
  await rejects(RpcClient.connect(platform, "h:1", ""), { message: "not reached" });
});

Deno.test("RpcClient.connect() authenticates, and reports a wrong key", async () => {
  const { client, backend } = await connected("sekret");
  equal((await client.members()).length, backend.list.length);
  client.close();
  await rejects(connected("sekret", "zork"), { message: "Invalid authentication token" });
  const { client: keyless } = await connected("sekret", "");
  // These errors have no body, so the client must not wait for one.
  await rejects(keyless.members(), { message: "Authentication required" });
  await rejects(keyless.join(["a"], false), { message: "Authentication required" });
  keyless.close();
});

Deno.test("RpcClient sends requests together with the login", async () => {
  const connection = new FakeConnection();
  const client = await RpcClient.connect(platformOf(connection), "h:1", "sekret");
  const order: string[] = [];
  const members = client.members().then(() => order.push("members"));
  void client.accepted.then(() => order.push("accepted"));
  equal(connection.writes, 3); // handshake, auth, members: before a byte came back
  const empty = encoded((writer) => writer.mapHeader(1).string("Members").arrayHeader(0));
  for (const seq of [1, 2, 3]) connection.send(encoded((writer) => encodeResponseHeader(writer, seq, "")));
  connection.send(empty);
  await members;
  deepEqual(order, ["accepted", "members"]);
  client.close();
});

Deno.test("RpcClient: a refused login closes the connection, and fails other requests", async () => {
  const connection = new FakeConnection();
  const client = await RpcClient.connect(platformOf(connection), "h:1", "zork");
  const members = client.members();
  connection.send(encoded((writer) => encodeResponseHeader(writer, 1, "")));
  connection.send(encoded((writer) => encodeResponseHeader(writer, 2, "Invalid authentication token")));
  await rejects(client.accepted, { message: "Invalid authentication token" });
  await rejects(members, { message: "client closed" });
});

Deno.test("RpcClient ignores replies after a refused login, even in the same chunk", async () => {
  // An agent without a key refuses one, but continues to reply.
  const connection = new FakeConnection();
  const client = await RpcClient.connect(platformOf(connection), "h:1", "zork");
  const members = client.members();
  const answers = encoded((writer) => {
    encodeResponseHeader(writer, 1, "");
    encodeResponseHeader(writer, 2, "Invalid authentication token");
    encodeResponseHeader(writer, 3, "");
    writer.mapHeader(1).string("Members").arrayHeader(0);
  });
  connection.send(answers);
  await rejects(members, { message: "client closed" });
  await rejects(client.accepted, { message: "Invalid authentication token" });
});

Deno.test("RpcClient: each command reaches the agent and returns its reply", async () => {
  const { client, backend } = await connected();
  const coordinate = { vec: [1, 2, 3], error: 1.5, adjustment: 0, height: 1e-5 };
  backend.coordinates.set("x", coordinate);
  deepEqual((await client.members()).map((member) => member.name), ["x"]);
  equal(
    (await client.membersFiltered({ tags: new Map([["role", "w.*"]]), status: "alive", name: "" })).length,
    1,
  );
  equal((await client.membersFiltered({ tags: new Map(), status: "", name: "y" })).length, 0);
  equal(await client.join(["a", "b"], true), 2);
  await client.forceLeave("n", true);
  await client.setTags(new Map([["k", "v"]]), ["q"]);
  deepEqual(
    await client.stats(),
    new Map([["agent", new Map([["name", "x"]])], ["event_handlers", new Map()]]),
  );
  deepEqual(await client.coordinate("x"), coordinate);
  equal(await client.coordinate("y"), undefined);
  await client.leave();
  await client.closed;
  deepEqual(backend.calls, [
    ["join", ["a", "b"], true],
    ["forceLeave", "n", true],
    ["setTags", new Map([["k", "v"]]), ["q"]],
    ["leave"],
    ["shutdown"],
  ]);
});

Deno.test("RpcClient: errors have the agent's text, and the connection stays open", async () => {
  const { client, backend } = await connected();
  await rejects(client.join(["nowhere"], false), {
    name: "RpcError",
    message: "1 error occurred:\n\t* Failed to join nowhere: no\n\n",
  });
  await rejects(
    client.membersFiltered({ tags: new Map(), status: "", name: "(" }),
    /Failed to compile regex/,
  );
  await rejects(client.monitor("zork", () => {}), { message: "Unknown log level: ZORK" });
  await rejects(client.stream("zork", () => {}), { message: "Invalid event filter" });
  backend.failure = new Error("no");
  await rejects(client.setTags(new Map(), []), { message: "no" });
  equal((await client.members()).length, 1);
  client.close();
});

Deno.test("RpcClient can send a request while another request is in progress", async () => {
  const { client } = await connected();
  const answers = await Promise.all([
    client.members(),
    client.stats(),
    client.join(["a"], false),
    client.members(),
  ]);
  deepEqual(answers.map((answer) => typeof answer), ["object", "object", "number", "object"]);
  client.close();
});

Deno.test("RpcClient: streams and the monitor deliver records until they are stopped", async () => {
  const { client, backend } = await connected();
  const records: EventRecord[] = [];
  const lines: string[] = [];
  backend.log(LogLevel.info, "agent: before");
  const streamSeq = await client.stream("member-join", (record) => records.push(record));
  const monitorSeq = await client.monitor("info", (line) => lines.push(line));
  backend.emit({ type: "member-join", members: [fakeMember("n")] });
  backend.emit({ type: "member-leave", members: [] });
  backend.log(LogLevel.warn, "agent: after");
  await settle();
  deepEqual(lines.map((line) => line.slice(20)), ["[INFO] agent: before", "[WARN] agent: after"]);
  equal(records.length, 1);
  equal(records[0]!.get("Event"), "member-join");
  const [member] = records[0]!.get("Members") as EventRecord[];
  deepEqual(member!.get("Addr"), Uint8Array.of(127, 0, 20, 1));
  // Records that arrive between the request to stop and its reply are ignored.
  const stopping = Promise.all([client.stop(streamSeq), client.stop(monitorSeq)]);
  backend.emit({ type: "member-join", members: [] });
  backend.log(LogLevel.warn, "agent: too late");
  await stopping;
  equal(records.length, 1);
  equal(lines.length, 2);
  client.close();
});

Deno.test("RpcClient: requests fail with 'client closed' when the agent disconnects", async () => {
  const { client, backend, session } = await connected();
  backend.gate = new Promise(() => {});
  const waiting = [client.join(["a"], false), client.members()];
  const failures = waiting.map((each) => rejects(each as Promise<unknown>, { message: "client closed" }));
  await settle();
  session.close();
  await Promise.all(failures);
  await client.closed;
  await rejects(client.members(), { message: "client closed" });
});

Deno.test("RpcClient closes the connection after invalid data", async () => {
  await rejects(connectedTo(() => new TextEncoder().encode("HTTP/1.1 400")), { message: "client closed" });
  await rejects(connectedTo(() => null), { message: "client closed" });
  // A reply without a request.
  const reply = (seq: number) => encoded((w) => encodeResponseHeader(w, seq, ""));
  const client = await connectedTo((writes) => writes === 0 ? reply(1) : Uint8Array.of(...reply(99), 0xc0));
  await rejects(client.members(), { message: "client closed" });
});

Deno.test("RpcClient.close() is idempotent, and ends the server's session", async () => {
  const { client, ended, far } = await connected();
  equal(far.isClosed, false);
  client.close();
  client.close();
  await client.closed;
  await ended;
  equal(far.isClosed, true);
});

Deno.test("RpcClient: events, queries and keys reach the agent, and results are returned", async () => {
  const { client, backend } = await connected();
  const payload = Uint8Array.of(1);
  await client.event({ name: "deploy", payload, coalesce: true });
  const records: unknown[] = [];
  const params = { filterNodes: [], filterTags: new Map(), requestAck: true, relayFactor: 0 };
  await client.query({ name: "load", payload, ...params }, 0n, (record) => {
    records.push({ ...record, payload: [...record.payload] });
  });
  backend.querySinks[0]!.onAck("a");
  backend.querySinks[0]!.onResponse("a", payload);
  backend.querySinks[0]!.onDone();
  await settle();
  deepEqual(records, [
    { type: "ack", from: "a", payload: [] },
    { type: "response", from: "a", payload: [1] },
    { type: "done", from: "", payload: [] },
  ]);
  await rejects(client.respond(1, payload), { message: "No pending queries matching ID" });
  for (const answer of [client.installKey("AAEC"), client.useKey("AAEC"), client.removeKey("AAEC")]) {
    const { error, keys, nodeCount } = await answer;
    deepEqual([error, keys.size, nodeCount], ["", 0, 1]);
  }
  backend.keyResult = { ...backend.keyResult, keys: new Map([["AAEC", 2]]), error: "no" };
  const listed = await client.listKeys();
  deepEqual([listed.error, [...listed.keys]], ["no", [["AAEC", 2]]]);
  deepEqual(backend.calls.map(([what]) => what), ["userEvent", "query", "install", "use", "remove", "list"]);
  client.close();
  await rejects(client.listKeys(), { message: "client closed" });
});

Deno.test("RpcClient: the reply to a request about keys has no body if authentication is missing", async () => {
  const { client } = await connected("sekret", "");
  await rejects(client.listKeys(), { message: "Authentication required" });
  client.close();
});
