/** The HTTP API in a cluster with HashiCorp's agents: inside our agent, and as a client of HashiCorp's RPC. */
import { AccessTokens } from "../../lib/access/access_tokens.ts";
import { HttpServer } from "../../lib/http/http_server.ts";
import { RpcSource } from "../../lib/http/rpc_source.ts";
import { createPlatform } from "../../lib/platform/deno_platform.ts";
import { hashicorpReport } from "../../lib/cli/diagnostics/agent_reports.ts";
import { foreignDiagnosis } from "../../lib/cli/diagnostics/foreign_diagnosis.ts";
import { RpcClient } from "../../lib/rpc/rpc_client.ts";
import { commandAt, eventually, PATIENCE_MS, type RunningAgent, withPeers } from "../lab/agents.ts";
import { deepEqual, equal, ok } from "../support/assert.ts";
import { testBoth } from "../lab/binaries.ts";
import { eventsOf } from "../support/http_client.ts";

const NET = "127.0.72";
const KEY = "-encrypt=AAECAwQFBgcICQoLDA0ODw==";

testBoth("HTTP: the API lists and reaches HashiCorp's agents", (ours, theirs) =>
  withPeers(async (start) => {
    const args = [KEY, `-join=${NET}.61`, "-event-handler=query:load=echo fine"];
    const ann = await start({
      binary: ours,
      name: "ann",
      host: `${NET}.61`,
      args: [KEY, `-http-addr=${NET}.61:7380`],
    });
    await start({ binary: ours, name: "ben", host: `${NET}.62`, args });
    const cat = await start({
      binary: theirs,
      name: "cat",
      host: `${NET}.63`,
      args: [...args, "-tag=role=db"],
    });
    const url = `http://${NET}.61:7380`;
    await eventually("all are members", PATIENCE_MS, async () => (await membersAt(url)).length === 3);
    equal(await (await fetch(`${url}/readyz`)).text(), "ok\n");
    deepEqual((await jsonAt(`${url}/v1/members/cat`)).tags, { role: "db" });
    // Whether it finds something depends on the machine: health_long_test.ts.
    ok(Array.isArray((await jsonAt(`${url}/v1/findings`)).findings));

    const { keys, members } = await jsonAt(`${url}/v1/keys`);
    deepEqual([members, keys.length, keys[0].members, keys[0].isPrimary], [3, 1, 3, true]);
    await eventually("all coordinates are known", PATIENCE_MS, async () => {
      return (await jsonAt(`${url}/v1/coordinates`)).coordinates.length === 3;
    });
    await answersAndEvents(url, theirs, cat);
    await overRpc(cat, await membersAt(url));

    await cat.kill();
    await eventually("a failed member is shown", PATIENCE_MS, async () => {
      return (await jsonAt(`${url}/v1/members?status=failed`)).members[0]?.name === "cat";
    });
    equal(ann.endReport, undefined);
  }));

/** Sends a query from our agent, and an event from HashiCorp's agent. */
async function answersAndEvents(url: string, theirs: string, cat: RunningAgent): Promise<void> {
  const events = eventsOf(await fetch(`${url}/v1/events`));
  const post = (path: string, body: unknown) =>
    fetch(url + path, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify(body),
    });
  const answers = await Array.fromAsync(
    eventsOf(await post("/v1/queries", { name: "load", timeoutMs: PATIENCE_MS })),
  );
  const responses = answers.filter(({ event }) => event === "response").map(({ data }) => data);
  deepEqual(responses.sort((a, b) => JSON.stringify(a) < JSON.stringify(b) ? -1 : 1), [
    { from: "ben", payload: btoa("fine\n") },
    { from: "cat", payload: btoa("fine\n") },
  ]);
  equal((await events.next()).value?.event, "query");
  await commandAt(theirs, cat, "event", "-coalesce=false", "from-cat", "hello");
  const { event, data } = (await events.next()).value!;
  const { name, payload } = data as { name: string; payload: string };
  deepEqual([event, name, payload], ["user", "from-cat", btoa("hello")]);
  await events.return(undefined);
}

/** `serf ui` beside a HashiCorp agent shows the same members. */
async function overRpc(cat: RunningAgent, wanted: readonly string[]): Promise<void> {
  const platform = createPlatform();
  const source = new RpcSource(() => RpcClient.connect(platform, cat.rpc, ""), platform.clock, {
    report: hashicorpReport,
    diagnose: foreignDiagnosis,
  });
  const options = { host: `${NET}.64`, port: 0, access: AccessTokens.of(""), names: [] };
  const server = await HttpServer.start(source, platform, options);
  try {
    deepEqual(await membersAt(server.url), wanted);
    equal((await jsonAt(`${server.url}/v1/coordinates`)).coordinates.length, 3);
    equal((await jsonAt(`${server.url}/v1/keys`)).keys[0].members, 3);
    equal(
      (await fetch(`${server.url}/metrics`).then((response) => response.text())).includes("serf_members"),
      true,
    );
  } finally {
    server.close();
    source.close();
  }
}

// deno-lint-ignore no-explicit-any
async function jsonAt(url: string): Promise<any> {
  const response = await fetch(url);
  equal(response.status, 200, url);
  return await response.json();
}

/** Each member with its address and status, sorted. */
async function membersAt(url: string): Promise<string[]> {
  const { members } = await jsonAt(`${url}/v1/members`);
  return (members as { name: string; address: string; status: string }[])
    .map(({ name, address, status }) => `${name} ${address} ${status}`).sort();
}
