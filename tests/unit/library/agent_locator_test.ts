import { agentLocator } from "../../../lib/library/agent_locator.ts";
import { equal, throws } from "../../support/assert.ts";

/** A host with the running cluster `cache`, and the stopped cluster `sites`. */
function hostWith(env: Record<string, string> = {}) {
  const texts = new Map([["/run/serf@cache/address", "127.0.0.1:25001\n"]]);
  const files = {
    listDirectory: () => ["passwd", "serf", "serf@cache", "serf@sites"].map((name) => ({ name })),
    stat: (path: string) => texts.has(path) ? {} : undefined,
    readText: (path: string) => texts.get(path)!,
    absolutePath: (path: string) => path,
  };
  return { texts, files, env: (name: string) => env[name] };
}

Deno.test("a client finds the agent of a cluster and its tokens, even at a new address", () => {
  const host = hostWith();
  const locate = agentLocator({ cluster: "cache" }, host);
  equal(locate().address, "127.0.0.1:25001");
  equal(locate().host!.env("SERF_TOKEN_DIR"), "/run/serf@cache");
  host.texts.set("/run/serf@cache/address", "unix:/run/a.sock");
  equal(locate().address, "unix:/run/a.sock");
});

Deno.test("a client of a stopped or unknown cluster does not use the default address", () => {
  const code = "SERF_AGENT_UNREACHABLE";
  throws(agentLocator({ cluster: "sites" }, hostWith()), { code, message: /'sites' does not run/ });
  throws(agentLocator({ cluster: "x" }, hostWith()), { code, message: /are: default, cache, sites$/ });
  throws(agentLocator({ cluster: "" }, hostWith()), { code, message: /^The name of a cluster has/ });
  throws(() => agentLocator({ cluster: "cache", address: "a:1" }, hostWith()), TypeError);
});

Deno.test("a client in a handler uses the handler's cluster, unless an option names another agent", () => {
  const addressOf = (env: Record<string, string>, options = {}) =>
    agentLocator(options, hostWith(env))().address;
  const handler = { SERF_CLUSTER: "cache", SERF_RPC_ADDR: "127.0.0.1:25001" };
  equal(addressOf(handler), "127.0.0.1:25001");
  equal(addressOf(handler, { cluster: "default" }), "127.0.0.1:7373");
  equal(addressOf(handler, { address: "a:1" }), "a:1");
  equal(addressOf({ SERF_CLUSTER: "no-service", SERF_RPC_ADDR: "127.0.0.1:26000" }), "127.0.0.1:26000");
  equal(addressOf({ SERF_RPC_ADDR: "127.0.0.1:26000" }), "127.0.0.1:7373", "as in earlier versions");
  throws(() => addressOf({ ...handler, SERF_CLUSTER: "typo" }), /no cluster 'typo'/);
  throws(() => addressOf({ SERF_CLUSTER: "shop" }), /variable SERF_CLUSTER\. .* set SERF_RPC_ADDR/);
  throws(() => addressOf({ ...handler, SERF_RPC_ADDR: "127.0.0.1:7373" }), /name different agents/);
});

Deno.test("a client without an address uses the agent of SERF_TOKEN_DIR, and never another one", () => {
  const host = hostWith({ SERF_TOKEN_DIR: "/two/run" });
  // Like Node.js, and unlike the platform of the commands.
  host.files.stat = (path) => {
    if (!host.texts.has(path)) throw Object.assign(new Error("no such file"), { code: "ENOENT" });
    return {};
  };
  const locate = agentLocator({}, host);
  equal(locate().address, "127.0.0.1:7373");
  host.texts.set("/two/run", "");
  throws(locate, { code: "SERF_AGENT_UNREACHABLE", message: /in \/two\/run is not running/ });
  host.texts.set("/two/run/address", "127.0.0.1:7374\n");
  equal(locate().address, "127.0.0.1:7374");
  equal(agentLocator({ address: "a:1" }, host)().address, "a:1");
  host.files.stat = () => {
    throw new Error("permission denied");
  };
  throws(locate, { code: "SERF_AGENT_UNREACHABLE", message: /SERF_TOKEN_DIR: permission denied/ });
});

Deno.test("a client with the token directory of a stopped service fails, although that directory is gone", () => {
  throws(agentLocator({}, hostWith({ SERF_TOKEN_DIR: "/run/serf@sites" })), /'sites' does not run/);
});
