/** `serf validate` warns where a configuration of HashiCorp's agent works differently with this one. */
import { deepEqual, equal, match } from "../../../support/assert.ts";
import { runCli } from "../../../../lib/cli/all_commands.ts";
import { FakePlatform } from "../../../support/fakes/platform.ts";

/** The warnings about these files in `/d` that name HashiCorp's agent. The files must be valid. */
async function warnings(files: Record<string, object>, args = ["/d"]): Promise<string[]> {
  const texts = Object.entries(files).map(([name, config]) => [`/d/${name}`, JSON.stringify(config)]);
  const platform = new FakePlatform({ files: Object.fromEntries(texts) });
  platform.shellFault = new Error("no shell");
  equal(await runCli(["validate", ...args], platform), 0, platform.output);
  return platform.output.split("\n").filter((line) => line.includes("HashiCorp"));
}

const placesOf = async (config: object) =>
  (await warnings({ "a.json": config })).map((line) => line.split(": ")[2]);

const ALL = {
  bind: "127.0.0.1:7000",
  advertise: "127.0.0.1",
  statsd_addr: "127.0.0.1:8125",
  query_response_size_limit: 10_000,
  event_handlers: ["user:deploy=a", "query=b"],
};

Deno.test("validate warns once of commands that can overlap, and names both", async () => {
  const files = {
    "a.json": { event_handlers: ["member-join=add", "member-leave=remove"] },
    "b.json": { event_handlers: ["user:deploy=deploy", "query=load"] },
  };
  deepEqual(await warnings(files), [
    "/d/b.json:1: warning: event_handlers[0]: this handler and event_handlers[0] in /d/a.json can run at the same time " +
    "for user events and queries. HashiCorp's agent runs one handler at a time. If they change the " +
    "same files, serialize them with flock",
  ]);
  deepEqual(await placesOf({ event_handlers: ["all", "member-join=add"] }), ["event_handlers[1]"]);
});

Deno.test("validate does not warn of handlers that run one at a time here too", async () => {
  for (
    const event_handlers of [["member-join=a", "member-leave,member-failed=b"], ["user=a", "query=a", "a"], [
      "a",
      "",
    ]]
  ) {
    deepEqual(await placesOf({ event_handlers }), []);
  }
});

Deno.test("validate warns of 'advertise' without a port only if 'bind' has a port other than 7946", async () => {
  const [warning] = await warnings({ "a.json": { bind: "[::1]:7000" }, "b.json": { advertise: "[::1]" } });
  match(warning, /^\/d\/b.json:1: warning: advertise: has no port\..* 7000 .* 7946\. Add the port/);
  for (const bind of ["", "127.0.0.1", "127.0.0.1:7946", "127.0.0.1:0"]) {
    deepEqual(await placesOf({ bind, advertise: "127.0.0.1" }), [], bind);
  }
  const overridden = {
    "a.json": { bind: ":7000", advertise: "127.0.0.1" },
    "b.json": { advertise: "127.0.0.1:1" },
  };
  deepEqual(await warnings(overridden), []);
});

Deno.test("validate warns about statsd, statsite and large query responses, where HashiCorp's agent behaves differently", async () => {
  deepEqual(await placesOf({ statsd_addr: "127.0.0.1:8125" }), ["statsd_addr"]);
  deepEqual(await placesOf({ statsite_addr: "127.0.0.1:8125", statsd_addr: "" }), ["statsite_addr"]);
  const responding = (limit: number, handler: string) =>
    placesOf({ query_response_size_limit: limit, event_handlers: [handler] });
  deepEqual(await responding(8_193, "query:log=a"), ["query_response_size_limit"]);
  deepEqual(await responding(8_192, "query:log=a"), []);
  deepEqual(await responding(8_193, "user=a"), []);
});

Deno.test("validate warns of a .serf file with only HashiCorp's options, unless its path is given explicitly", async () => {
  const files = { "old.serf": { node_name: "old", log_level: "warn" } };
  deepEqual((await warnings(files)).map((line) => line.split(": ")[0]), ["/d/old.serf"]);
  deepEqual(await warnings(files, ["/d/old.serf"]), []);
});

Deno.test("validate omits the warnings about differences from HashiCorp's agent with -rollback, or if our own options are in use", async () => {
  equal((await warnings({ "a.json": ALL })).length, 4);
  deepEqual(await warnings({ "a.json": ALL }, ["-rollback", "/d"]), []);
  deepEqual(await warnings({ "a.json": ALL, "cluster.json": { history_path: "/history" } }), []);
  deepEqual(await warnings({ "a.json": ALL, "b.serf": { event_handlers: [{ command: "c" }] } }), []);
});
