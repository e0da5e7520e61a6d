/** Tests that the HTTP server shows the same cluster inside an agent and over its RPC. */
import { AccessTokens } from "../../../lib/access/access_tokens.ts";
import { deepEqual, equal, rejects } from "../../support/assert.ts";
import type { Timer } from "../../../lib/base/timer_heap.ts";
import { createPlatform } from "../../../lib/platform/deno_platform.ts";
import { keyFingerprint } from "../../../lib/agent/diagnosis/key_fingerprint.ts";
import { emptyCoordinate } from "../../../lib/coordinate/coordinate.ts";
import { AgentSource } from "../../../lib/http/agent_source.ts";
import type { ClusterSource, QueryResult, SourceEvent } from "../../../lib/http/cluster_source.ts";
import { readinessOf } from "../../../lib/http/readiness.ts";
import { RpcSource } from "../../../lib/http/rpc_source.ts";
import { RpcClient } from "../../../lib/rpc/rpc_client.ts";
import { SERVED_COMMANDS } from "../../../lib/rpc/rpc_handlers.ts";
import { RpcServer } from "../../../lib/rpc/rpc_server.ts";
import type { ServedCommand } from "../../../lib/rpc/rpc_session.ts";
import { FakeBackend, fakeMember } from "../../support/fakes/rpc_backend.ts";
import { fakeReport } from "../../support/fakes/http_source.ts";
import { eventually, PATIENCE_MS } from "../../lab/waiting.ts";

const HOST = "127.0.0.1";
const CLOCK = { nowMs: () => 0, wallMs: () => 1_000, arm: (timer: Timer) => timer.onTimer() };
const NOT_FOREIGN = { report: fail, diagnose: fail };

function fail(): never {
  throw new Error("the agent is ours");
}

/** Starts an RPC server. @param token "" for none. */
function serve(backend: FakeBackend, token = ""): { server: RpcServer; address: string } {
  const { clock, listenStream } = createPlatform();
  const listener = listenStream(HOST, 0);
  const server = new RpcServer(backend, clock, listener, { access: AccessTokens.of(token), clientsMax: 10 });
  server.start();
  return { server, address: `${HOST}:${listener.port}` };
}

/** Runs a test with both sources of one agent. */
async function withSources(
  use: (source: ClusterSource, backend: FakeBackend, server: RpcServer) => Promise<void>,
): Promise<void> {
  const platform = createPlatform();
  for (const kind of ["agent", "rpc"]) {
    const backend = new FakeBackend();
    const { server, address } = serve(backend, "sekret");
    const connect = () => RpcClient.connect(platform, address, "sekret");
    const source = kind === "agent"
      ? new AgentSource(backend, CLOCK, () => false)
      : new RpcSource(connect, CLOCK, NOT_FOREIGN);
    try {
      await use(source, backend, server);
    } finally {
      if (source instanceof RpcSource) source.close();
      server.close();
    }
  }
}

Deno.test("HTTP sources: both give the agent's report, its diagnosis and coordinates", async () => {
  await withSources(async (source, backend) => {
    backend.coordinates.set("x", { ...emptyCoordinate(), height: 0.5 });
    deepEqual(await source.report(), await backend.report());
    deepEqual(await source.diagnose(false), await backend.diagnose(false));
    const { vec, ...rest } = emptyCoordinate();
    deepEqual(await source.coordinates(), [{ name: "x", ...rest, vec: [...vec], height: 0.5 }]);
  });
});

Deno.test("HTTP sources: both give the history of a period", async () => {
  await withSources(async (source, backend) => {
    const period = { beginAgeMs: 3_600_000, endAgeMs: 0, member: "x" };
    deepEqual(await source.history(period), await backend.findHistory(period));
    deepEqual(backend.calls, [["history", period], ["history", period]]);
  });
});

Deno.test("HTTP sources: repeated history requests to HashiCorp's agent fail, but cause only one reconnect", async () => {
  const commands = SERVED_COMMANDS as Map<string, ServedCommand>;
  const known = commands.get("history")!;
  commands.delete("history");
  try {
    const platform = createPlatform();
    const { server, address } = serve(new FakeBackend());
    let connections = 0;
    const connect = () => {
      connections++;
      return RpcClient.connect(platform, address, "");
    };
    const source = new RpcSource(connect, CLOCK, NOT_FOREIGN);
    for (let i = 0; i < 3; i++) {
      const asked = source.history({ beginAgeMs: 1, endAgeMs: 0, member: "" });
      await rejects(asked, /does not support the request. If it is HashiCorp's/);
    }
    equal(connections, 2);
    source.close();
    server.close();
  } finally {
    commands.set("history", known);
  }
});

Deno.test("HTTP sources: both show fingerprints of keys, and no key", async () => {
  await withSources(async (source, backend) => {
    backend.keyResult = { ...backend.keyResult, keys: new Map([["AAECAw==", 3]]), nodeCount: 4 };
    const fingerprint = keyFingerprint(Uint8Array.of(0, 1, 2, 3));
    backend.agentReport = { ...backend.agentReport, keys: [fingerprint] };
    deepEqual(await source.keys(), { keys: [{ fingerprint, members: 3, isPrimary: true }], members: 4 });
    backend.agentReport = { ...backend.agentReport, keys: [] };
    deepEqual(await source.keys(), { keys: [], members: 0 });
  });
});

Deno.test("HTTP sources: both deliver events until the subscription ends", async () => {
  await withSources(async (source, backend) => {
    const events: SourceEvent[] = [];
    const { promise: complete, resolve } = Promise.withResolvers<void>();
    const stop = await source.watch((event) => events.push(event) === 3 && resolve(), () => {});
    const payload = Uint8Array.of(1);
    backend.emit({
      type: "member-join",
      members: [fakeMember("y", { tags: new Map([["a", "b"]]), port: 7946 })],
    });
    backend.emit({ type: "user", name: "deploy", payload, lTime: 5n, coalesce: true });
    const query = { id: 1, sourceNode: "x", deadlineMs: 1e9, respond() {}, claim() {}, release() {} };
    backend.emit({ type: "query", name: "load", payload: null, lTime: 6n, ...query });
    await complete;
    deepEqual(events, [
      {
        atMs: 1_000,
        event: "member-join",
        members: [{ name: "y", address: "127.0.20.1:7946", tags: { a: "b" } }],
      },
      { atMs: 1_000, event: "user", name: "deploy", payload: "AQ==", lTime: 5 },
      { atMs: 1_000, event: "query", name: "load", payload: "", lTime: 6 },
    ]);
    stop();
    await eventually("the listener is gone", PATIENCE_MS, () => backend.listenerCount === 0, 1);
  });
});

Deno.test("HTTP sources: both send events and queries, and deliver the results", async () => {
  await withSources(async (source, backend) => {
    await source.sendEvent({ name: "deploy", payload: Uint8Array.of(1), coalesce: true });
    const results: QueryResult[] = [];
    const { promise: done, resolve } = Promise.withResolvers<void>();
    const query = {
      name: "load",
      payload: new Uint8Array(0),
      nodes: ["x"],
      tags: new Map(),
      timeoutMs: 1_500,
    };
    await source.sendQuery(query, (result) => {
      results.push({ ...result, payload: result.payload.slice() });
      if (result.type === "done") resolve();
    });
    const [sink] = backend.querySinks;
    sink!.onAck("x");
    sink!.onResponse("x", Uint8Array.of(2));
    sink!.onDone();
    await done;
    deepEqual(results.map(({ type, from, payload }) => [type, from, ...payload]), [
      ["ack", "x"],
      ["response", "x", 2],
      ["done", ""],
    ]);
    const params = {
      filterNodes: ["x"],
      filterTags: new Map(),
      requestAck: true,
      relayFactor: 0,
      timeoutMs: 1_500,
    };
    deepEqual(backend.calls, [
      ["userEvent", "deploy", Uint8Array.of(1), true],
      ["query", "load", null, params],
    ]);
  });
});

Deno.test("HTTP sources: over RPC, the next request connects again after the agent was gone", async () => {
  const platform = createPlatform();
  let { server, address } = serve(new FakeBackend());
  const connect = () => RpcClient.connect(platform, address, "");
  const source = new RpcSource(connect, CLOCK, NOT_FOREIGN);
  const { promise: ended, resolve: onEnd } = Promise.withResolvers<void>();
  await source.watch(() => {}, onEnd);
  server.close();
  await ended;
  ({ server, address } = serve(new FakeBackend()));
  equal((await source.report()).members.length, (await new FakeBackend().report()).members.length);
  source.close();
  server.close();
});

Deno.test("HTTP sources: reports and diagnoses use a fallback for HashiCorp's agent, which lacks those commands", async () => {
  const commands = SERVED_COMMANDS as Map<string, ServedCommand>;
  const known = [...commands];
  for (const name of ["report", "diagnose"]) commands.delete(name);
  try {
    const platform = createPlatform();
    const backend = new FakeBackend();
    const { server, address } = serve(backend);
    const diagnosis = { writtenAtMs: 1, findings: [], links: {} };
    const source = new RpcSource(() => RpcClient.connect(platform, address, ""), CLOCK, {
      report: async (client, writtenAtMs) => {
        return fakeReport({ name: (await client.members())[0]!.name, writtenAtMs });
      },
      diagnose: () => Promise.resolve(diagnosis),
    });
    const { name, writtenAtMs } = await source.report();
    deepEqual([name, writtenAtMs], ["x", 1_000]);
    deepEqual(await source.diagnose(true), diagnosis);
    source.close();
    server.close();
  } finally {
    for (const [name, command] of known) commands.set(name, command);
  }
});

Deno.test("readiness: only an agent that lost all other members is isolated", () => {
  const withOthers = (...statuses: ("alive" | "failed" | "left")[]) => {
    const count = (wanted: string) => `${statuses.filter((status) => status === wanted).length}`;
    return readinessOf({ members: `${1 + statuses.length}`, failed: count("failed"), left: count("left") });
  };
  equal(withOthers(), "");
  equal(withOthers("left"), "");
  equal(withOthers("failed", "alive"), "");
  equal(withOthers("failed", "failed", "left"), "The agent is isolated: all other members have failed.");
});

Deno.test("HTTP sources: both decide from the numbers of members whether the agent is ready", async () => {
  await withSources(async (source, backend) => {
    backend.members = fail;
    equal(await source.readiness(), "");
    backend.statistics = { serf: { members: "3", failed: "2", left: "0" } };
    equal(await source.readiness(), "The agent is isolated: all other members have failed.");
  });
});

Deno.test("HTTP sources: an invalid expression for tags is refused before the query is sent", async () => {
  const backend = new FakeBackend();
  const source = new AgentSource(backend, CLOCK, () => false);
  const query = {
    name: "load",
    payload: new Uint8Array(0),
    nodes: [],
    tags: new Map([["role", "("]]),
    timeoutMs: 0,
  };
  await rejects(source.sendQuery(query, () => {}), /missing closing \)/);
  deepEqual(backend.querySinks, []);
});

Deno.test("HTTP sources: the commands that HashiCorp's agent lacks are tried again after a new agent replaces it", async () => {
  const commands = SERVED_COMMANDS as Map<string, ServedCommand>;
  const known = [...commands];
  const restore = () => known.forEach(([name, command]) => commands.set(name, command));
  const period = { beginAgeMs: 1, endAgeMs: 0, member: "" };
  const platform = createPlatform();
  let { server, address } = serve(new FakeBackend());
  const source = new RpcSource(() => RpcClient.connect(platform, address, ""), CLOCK, {
    ...NOT_FOREIGN,
    report: () => Promise.resolve(fakeReport({ name: "foreign" })),
  });
  try {
    for (const name of ["report", "diagnose", "history"]) commands.delete(name);
    equal((await source.report()).name, "foreign");
    await rejects(source.history(period), /does not support the request. If it is HashiCorp's/);
    const { promise: ended, resolve: onEnd } = Promise.withResolvers<void>();
    await source.watch(() => {}, onEnd);
    server.close();
    await ended;
    restore();
    const backend = new FakeBackend();
    ({ server, address } = serve(backend));
    deepEqual(await source.history(period), await backend.findHistory(period));
    equal((await source.report()).name, "x");
  } finally {
    restore();
    source.close();
    server.close();
  }
});

Deno.test("HTTP sources: both have the agent hide output in a guest's diagnosis, even with an admin's connection", async () => {
  await withSources(async (source, backend) => {
    const diagnosis = await backend.diagnose(false);
    let version = "3.0.0";
    backend.diagnose = (_all, { forGuest }) =>
      Promise.resolve({ ...diagnosis, version, unchecked: forGuest ? "hidden" : "output" });
    equal((await source.diagnose(false, { forGuest: true })).unchecked, "hidden");
    version = "2.0.0";
    equal((await source.diagnose(false, { forGuest: false })).unchecked, "output");
    if (source instanceof RpcSource) {
      await rejects(source.diagnose(false, { forGuest: true }), { status: 501 });
    }
  });
});
