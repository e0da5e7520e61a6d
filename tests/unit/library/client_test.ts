import { deepEqual, equal, match, ok, rejects, throws } from "../../support/assert.ts";
import { AccessTokens } from "../../../lib/access/access_tokens.ts";
import { TransportError } from "../../../lib/base/errors.ts";
import type { ClusterEvent } from "../../../lib/library/cluster.ts";
import { connectClient } from "../../../lib/library/client.ts";
import type { ClientOptions } from "../../../lib/library/client.ts";
import type { QueryEvent } from "../../../lib/serf/events.ts";
import { RpcServer } from "../../../lib/rpc/rpc_server.ts";
import { FakePlatform, inTime, pass } from "../../support/fakes/platform.ts";
import { settle } from "../../support/rpc_conversation.ts";
import { FakeBackend, fakeMember } from "../../support/fakes/rpc_backend.ts";
import { connectionPair, type FakeConnection, FakeListener } from "../../support/fakes/rpc_stream.ts";

/** An agent that the client reaches, and that a test can stop and start. */
class Agent {
  readonly platform = new FakePlatform();
  readonly dialedAtMs: number[] = [];
  backend!: FakeBackend;
  #listener: FakeListener | undefined;
  #connections: FakeConnection[] = [];

  constructor(readonly authKey = "") {
    this.start();
    this.platform.dialStream = () => {
      this.dialedAtMs.push(this.platform.clock.nowMs());
      if (this.#listener === undefined) {
        return Promise.reject(
          new TransportError("refused", "dial tcp 127.0.0.1:7373: connect: connection refused"),
        );
      }
      const [client, server] = connectionPair();
      this.#connections.push(this.#listener.connect(server));
      return Promise.resolve(client);
    };
  }

  start(...names: string[]): void {
    this.backend = new FakeBackend();
    this.backend.list = ["x", ...names].map((name) => fakeMember(name, { tags: new Map([["old", "1"]]) }));
    this.#listener = new FakeListener();
    const access = AccessTokens.of(this.authKey);
    new RpcServer(this.backend, this.platform.clock, this.#listener, { access, clientsMax: 10 }).start();
  }

  stop(): void {
    this.#listener = undefined;
    for (const connection of this.#connections.splice(0)) connection.close();
  }

  /** Reads nothing more from the present connections. */
  freeze(): void {
    for (const connection of this.#connections) connection.read = () => new Promise(() => {});
  }

  connect(options: ClientOptions = {}) {
    return inTime(this.platform, connectClient(options, this.platform));
  }
}

/** A query that records what happens to it. */
function fakeQuery(name: string): { query: QueryEvent; calls: string[] } {
  const calls: string[] = [];
  const query: QueryEvent = {
    type: "query",
    lTime: 1n,
    id: 7,
    name,
    payload: new TextEncoder().encode("x"),
    sourceNode: "y",
    deadlineMs: Infinity,
    claim: () => void calls.push("claim"),
    release: () => void calls.push("release"),
    respond: (payload) => void calls.push(new TextDecoder().decode(payload)),
  };
  return { query, calls };
}

Deno.test("Client: a stream shows each member of a coalesced event, and messages", async () => {
  const agent = new Agent();
  const client = await agent.connect();
  const events = client.events();
  const first = await events.next();
  equal(first.value?.type === "members" && first.value.members[0]!.host, "127.0.20.1");
  agent.backend.emit({ type: "member-join", members: [fakeMember("a"), fakeMember("b")] });
  agent.backend.emit({ type: "user", lTime: 1n, name: "clear", payload: null, coalesce: false });
  const names = [await events.next(), await events.next()].map(({ value }) =>
    value?.type === "member-join" && value.member.name
  );
  deepEqual(names, ["a", "b"]);
  deepEqual((await events.next()).value, {
    type: "user",
    name: "clear",
    payload: new Uint8Array(),
    text: "",
  });
  await events.return!();
  await settle();
  equal(agent.backend.listenerCount, 0);
  client.close();
});

Deno.test("Client: after a restart of the agent, streams and answers continue", async () => {
  const agent = new Agent();
  const lines: string[] = [];
  const client = await agent.connect({ log: (level, text) => lines.push(`${level} ${text}`) });
  const events = client.events();
  await events.next();
  const end = client.answer("load", ({ text }) => `${text}!`);
  agent.stop();
  const next = events.next();
  await pass(agent.platform, 60_000);
  const pauses = agent.dialedAtMs.slice(2).map((atMs, i) => atMs - agent.dialedAtMs[i + 1]!);
  ok(pauses[0]! <= 200 && pauses.at(-1)! >= 2_000, `${pauses}`);
  agent.start("new");
  const value: ClusterEvent = (await inTime(agent.platform, next)).value;
  deepEqual(value.type === "members" && [value.afterGap, value.members.map(({ name }) => name)], [true, [
    "x",
    "new",
  ]]);
  deepEqual(lines.map((line) => line.replace(/ \(.*/, "")), [
    "warn library: The connection to the agent at 127.0.0.1:7373 has ended",
    "warn library: No agent answers at 127.0.0.1:7373",
    "info library: Reconnected to the agent",
  ]);
  const { query, calls } = fakeQuery("load");
  const other = fakeQuery("other");
  agent.backend.emit(query);
  agent.backend.emit(other.query);
  await settle();
  deepEqual(calls, ["claim", "x!"]);
  deepEqual(other.calls, []);
  end();
  await settle();
  agent.backend.emit(query);
  await settle();
  deepEqual(calls.length, 2);
  client.close();
  equal((await events.next()).done, true);
});

Deno.test("Client: on a host with the service, the error points to systemd", async () => {
  const agent = new Agent();
  for (const path of ["/run/systemd/system/", "/lib/systemd/system/serf.service"]) {
    agent.platform.files.set(path, "");
  }
  Object.assign(agent.platform, { tokenHost: agent.platform });
  agent.stop();
  await rejects(agent.connect(), { message: /\)\. Run "systemctl status serf" there, or set "address"/ });
});

Deno.test("Client: a request waits up to 5 s for a stopped agent to return", async () => {
  const agent = new Agent();
  const client = await agent.connect();
  agent.stop();
  await settle();
  const early = client.members();
  await pass(agent.platform, 1_000);
  agent.start();
  equal((await inTime(agent.platform, early)).length, 1);
  agent.stop();
  await settle();
  const startMs = agent.platform.clock.nowMs();
  await rejects(inTime(agent.platform, client.emit("x")), {
    message: "No agent answers at 127.0.0.1:7373 (dial tcp 127.0.0.1:7373: connect: connection refused). " +
      'Start "serf agent" there, or set "address" to host:port or unix:PATH',
  });
  ok(agent.platform.clock.nowMs() - startMs <= 5_100);
  client.close();
  await rejects(client.emit("x"), { message: "The client is closed" });
});

Deno.test("Client: a request succeeds if the agent is back, however long it was away", async () => {
  const agent = new Agent();
  const client = await agent.connect();
  for (const awayMs of [7_000, 13_000, 60_000]) {
    agent.stop();
    await pass(agent.platform, awayMs);
    agent.start();
    equal((await inTime(agent.platform, client.members())).length, 1);
  }
  client.close();
});

Deno.test("Client: invalid arguments fail only their own call, and the connection stays open", async () => {
  const agent = new Agent();
  await rejects(
    agent.connect("web1:7373" as ClientOptions),
    /options must be an object with the fields address/,
  );
  const client = await agent.connect();
  await rejects(client.emit("x", "y".repeat(1_100_000)), /A payload of 1100000 bytes is too long/);
  await rejects(client.query("x", "", { tags: { role: "(" } }).next(), /error parsing regexp/);
  equal((await client.query("x", "", { nodes: [] }).next()).done, true);
  const patient = client.query("x", "", { timeoutMs: Number.MAX_SAFE_INTEGER }).next();
  await settle();
  client.close();
  equal((await patient).done, true);
  equal(agent.dialedAtMs.length, 1);
});

Deno.test("Client: a silent agent counts as gone, even without a request", async () => {
  const agent = new Agent();
  const client = await agent.connect();
  const events = client.events();
  await events.next();
  agent.backend.gate = new Promise(() => {});
  await rejects(inTime(agent.platform, client.setTags({})), /has ended before the answer$/);
  equal((await inTime(agent.platform, events.next())).value.afterGap, true);
  agent.freeze();
  equal((await inTime(agent.platform, events.next(), 60_000)).value.afterGap, true);
  client.close();
});

Deno.test("Client: close() also ends a login that the agent does not answer", async () => {
  const agent = new Agent();
  const client = await agent.connect();
  agent.stop();
  const [connection] = connectionPair();
  let isClosed = false;
  connection.close = () => isClosed = true;
  agent.platform.dialStream = () => Promise.resolve(connection);
  await pass(agent.platform, 1_000);
  equal(isClosed, false);
  client.close();
  equal(isClosed, true);
});

Deno.test("Client: close() also ends a connection that a silent host does not accept", async () => {
  const agent = new Agent();
  const client = await agent.connect();
  agent.stop();
  let signal: AbortSignal | undefined;
  agent.platform.dialStream = (...dial: unknown[]) => {
    signal = dial[3] as AbortSignal;
    return new Promise(() => {});
  };
  await pass(agent.platform, 1_000);
  equal(signal?.aborted, false);
  client.close();
  equal(signal?.aborted, true);
});

Deno.test("Client: connecting to a server that is not an agent fails with an error that says so", async () => {
  const agent = new Agent();
  agent.platform.dialStream = () => {
    const [client, server] = connectionPair();
    server.close();
    return Promise.resolve(client);
  };
  await rejects(agent.connect({ address: "127.0.0.1:7946" }), {
    message: "127.0.0.1:7946 has ended the connection during the login. Is it the RPC address of an agent?",
  });
});

Deno.test("Client: a query yields the answers that arrived, and throws when the connection is lost", async () => {
  const agent = new Agent();
  const client = await agent.connect();
  const answers = client.query("load", "x");
  await settle();
  agent.backend.querySinks[0]!.onResponse("a", new TextEncoder().encode("1"));
  agent.backend.querySinks[0]!.onResponse("b", new TextEncoder().encode("2"));
  await settle();
  deepEqual([(await answers.next()).value?.text, (await answers.next()).value?.from], ["1", "b"]);
  agent.stop();
  await rejects(
    answers.next(),
    /^Error: The connection to the agent at 127.0.0.1:7373 has ended before the answer$/,
  );
  equal((await answers.next()).done, true);
  client.close();
});

Deno.test("Client: setTags() replaces the tags of the agent", async () => {
  const agent = new Agent();
  const client = await agent.connect();
  await client.setTags({ role: "web" });
  deepEqual(agent.backend.calls.at(-1), ["setTags", new Map([["role", "web"]]), ["old"]]);
  client.close();
});

Deno.test("Client: setTags() does not try to remove the tags of the agent's checks", async () => {
  const agent = new Agent();
  const stats = { ...agent.backend.stats(), check_tags: { old: "1" } };
  agent.backend.stats = () => stats;
  const client = await agent.connect();
  await client.setTags({});
  deepEqual(agent.backend.calls.at(-1), ["setTags", new Map(), []]);
  client.close();
});

Deno.test("Client: of two calls of setTags() at the same time, the last one counts", async () => {
  const agent = new Agent();
  const tags = new Map<string, string>();
  agent.backend.setTags = (set, remove) => {
    for (const key of remove) tags.delete(key);
    for (const [key, value] of set) tags.set(key, value);
    agent.backend.list = [fakeMember("x", { tags: new Map(tags) })];
    return Promise.resolve();
  };
  const client = await agent.connect();
  await Promise.all([client.setTags({ ready: "1" }), client.setTags({ draining: "1" })]);
  deepEqual([...tags.keys()], ["draining"]);
  client.close();
});

Deno.test("Client: a wrong or missing key is an error that says so", async () => {
  const agent = new Agent("secret");
  const message = 'The agent at 127.0.0.1:7373 refuses the login: set "authKey" to one of its tokens';
  await rejects(agent.connect(), { message });
  await rejects(agent.connect({ authKey: "wrong" }), { message });
  await rejects(
    agent.connect({ authkey: "secret" } as ClientOptions),
    /no option "authkey"\. The options are address/,
  );
  const client = await agent.connect({ authKey: "secret" });
  throws(() => client.answer("a,b", () => ""), /comma/);
  client.close();
  agent.stop();
  await rejects(agent.connect(), (error: Error) => {
    match(error.message, /^No agent answers at 127.0.0.1:7373 \(.*connection refused\)/);
    return true;
  });
});
