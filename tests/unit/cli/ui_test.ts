/** `serf ui`, up to its server. tests/ui has the page. */
import { equal, match } from "../../support/assert.ts";
import { runCli } from "../../../lib/cli/all_commands.ts";
import { shareFiles } from "../../../lib/platform/process/open_files.ts";
import type { HttpHandler } from "../../../lib/platform/platform.ts";
import { fakeReport } from "../../support/fakes/reports.ts";
import { FakeAgent } from "./fake_agent.ts";
import { FakePlatform } from "./fake_platform.ts";

Deno.test("ui: the command fails if no agent is running", async () => {
  const fake = new FakePlatform();
  equal(await runCli(["ui"], fake.platform), 1);
  match(fake.stdout, /^Error connecting to Serf agent: dial tcp 127\.0\.0\.1:7373: .*\n$/);
});

function reportingAgent(): FakeAgent {
  return new FakeAgent(({ command }) =>
    command === "report" ? { body: { Report: JSON.stringify(fakeReport("a")) } } : undefined
  );
}

Deno.test("ui: the command fails if -http-addr is invalid", async () => {
  const agent = reportingAgent();
  equal(await runCli(["ui", "-http-addr=8080"], agent.fake.platform), 1);
  equal(
    agent.fake.stdout,
    "Error starting the dashboard: listen tcp: address 8080: missing port in address\n",
  );
});

/** @returns the function that answers requests, when the command has started its server. */
function serverOf(agent: FakeAgent): Promise<HttpHandler> {
  const { promise: served, resolve: onServed } = Promise.withResolvers<HttpHandler>();
  Object.assign(agent.fake, {
    socketLimits: () => Promise.resolve(shareFiles(1024)),
    serveHttp(_host: string, port: number, _limits: unknown, handler: HttpHandler) {
      onServed(handler);
      return Promise.resolve({ port, close() {} });
    },
  });
  return served;
}

Deno.test("ui: the page can be opened with the host name in -http-addr, and with no other name", async () => {
  const agent = reportingAgent();
  const served = serverOf(agent);
  const code = runCli(["ui", "-http-addr=Tower:8080"], agent.fake.platform);
  const answer = await served;
  for (const [host, status] of [["tower:8080", 200], ["evil.example:8080", 403]] as const) {
    const request = new Request("http://x/v1/report", { headers: { host } });
    equal((await answer(request, () => {}, "127.0.0.1:5000")).status, status);
  }
  agent.fake.signal("SIGINT");
  equal(await code, 0);
});

Deno.test("ui: a visitor with another of the agent's tokens has read-only access until that token is revoked", async () => {
  const tokens = new Set(["own", "other"]);
  const agent = new FakeAgent(({ command, body }) => {
    if (command === "auth" && !tokens.has(body!["AuthKey"] as string)) {
      return { error: "Invalid authentication token" };
    }
    return command === "report" ? { body: { Report: JSON.stringify(fakeReport("a")) } } : undefined;
  });
  const served = serverOf(agent);
  const code = runCli(["ui", "-rpc-auth=own"], agent.fake.platform);
  const answer = await served;
  const statusOf = async (token: string, path = "report", body?: string) => {
    const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
    const request = new Request(`http://x/v1/${path}`, { headers, ...(body && { method: "POST", body }) });
    return (await answer(request, () => {}, "127.0.0.1:5000")).status;
  };
  equal(await statusOf(""), 401);
  equal(await statusOf("wrong"), 401);
  equal(await statusOf("other"), 200);
  for (const path of ["events", "queries"]) equal(await statusOf("other", path, '{"name":"x"}'), 403);
  equal(await statusOf("own", "events", '{"name":"x"}'), 204);
  // After a reload, an agent closes the connections of a token that it no longer has.
  tokens.delete("other");
  agent.hangUp();
  await new Promise((resolve) => setTimeout(resolve));
  equal(await statusOf("other"), 401);
  agent.fake.listener = undefined;
  equal(await statusOf("new"), 503, "without the agent, no token is called wrong");
  agent.fake.signal("SIGINT");
  equal(await code, 0);
});
