/** `serf app`, as far as it needs no systemd. */
import { runCli } from "../../../lib/cli/all_commands.ts";
import { readInvocation } from "../../../lib/cli/invocation.ts";
import { RPC_FLAGS } from "../../../lib/cli/rpc_options.ts";
import { deepEqual, equal, match } from "../../support/assert.ts";
import { FakeAgent } from "./fake_agent.ts";

async function run(agent: FakeAgent, ...args: string[]) {
  const platform = { ...agent.fake.platform, env: () => undefined, runScript: () => Promise.resolve({}) };
  const code = await runCli(["app", ...args], Object.setPrototypeOf(platform, agent.fake));
  return { code, out: agent.fake.stdout, err: agent.fake.stderr };
}

async function dryRun(...args: string[]): Promise<Record<string, string>> {
  const { code, out } = await run(new FakeAgent(), "add", "-dry-run", ...args);
  equal(code, 0, out);
  return Object.fromEntries(out.split(/^==> /m).slice(1).map((part) => part.split(" <==\n")));
}

Deno.test("serf app add explains invalid arguments in one line", async () => {
  const faults = [
    [["shop"], /^List the processes/],
    [["../shop", "web"], /^Invalid application name/],
    [["Shop", "web"], /^Invalid application name/],
    [["a".repeat(29), "web"], /^Invalid application name/],
    [["shop", "web=http"], /^Invalid process '.*': use NAME, NAME=PORT/],
    [["shop", "web:8080/health"], /^Invalid process '.*': use .*NAME=PORT\/PATH/],
    [["shop", "web/health"], /^Invalid process '.*': use .*NAME=PORT\/PATH/],
    [["shop", "web=0"], /^Invalid process '/],
    [["shop", "web=65536"], /^Invalid process '/],
    [["shop", "web=80/a\nb"], /^Invalid process '/],
    [["shop", "web=10.0.0.1:80"], /^Invalid process '/],
    [["shop", "web=80/", "-host=https://shop.example.com"], /^-host takes one domain/],
    [["shop", "web=80", "-host=shop.example.com"], /^-host requires an HTTP health check/],
    [["shop", "api-web"], /^Invalid process name/],
    [["shop", "web", "-signers="], /^-signers is empty/],
    [
      ["shop", "web", "-disposable=/var/cache.db"],
      /^Invalid path .* relative to the application's directory/,
    ],
    [["shop", "web", "-persist=/srv"], /^Invalid path /],
    [["shop", "web", "-persist="], /^-persist needs a directory\. .*\.serf-persisted/],
    [["shop", "web", "-disposable=a/../../b"], /^Invalid path /],
    [["shop", "web", "release"], /^Leave out release/],
    [["shop", "web", "web=80"], /^The process web is listed twice/],
    [["shop", "a=80", "b=80"], /^Two processes use port 80/],
    [["shop", "web", "-n=1"], /^-n cannot be used with 'serf app add'/],
    [["shop", "web", "-cluster=../x"], /^The name of a cluster/],
  ];
  for (const [args, fault] of faults) {
    const { code, out } = await run(new FakeAgent(), "add", "-dry-run", ...args);
    equal(code, 1);
    match(out, fault);
    match(out, /^.*\n$/);
  }
  for (const args of [[], ["restart"], ["logs"]]) {
    match((await run(new FakeAgent(), ...args)).out, /^Usage: serf app/);
  }
  match(
    (await run(new FakeAgent(), "remove", "shop", "-dry-run")).out,
    /^-dry-run cannot be used with 'serf app remove'/,
  );
});

Deno.test("an unknown subcommand, flag or argument gets one line with a hint", async () => {
  const cases = [
    ["list", /^Unknown subcommand 'list'\. Did you mean 'serf app status'\?/],
    ["log shop", /Did you mean 'serf app logs'/],
    ["deploy shop", /Did you mean 'serf rollout'/],
    ["server shop", /Use one of: add, env, logs, persist, remove, restart, run, status$/m],
    ["scale shop worker=2", /own Procfile line.*'Run several workers'/],
    ["releases shop", /'serf deployed -history NAME'/],
    ["stop shop", /'sudo systemctl stop NAME-PROCESS'.*'serf app remove'/],
    ["logs shop --folow", /^Unknown flag --folow .* Did you mean -follow\?/],
    ["logs shop -since=-1m", /^-since must be positive/],
    ["logs shop -since=-1d", /^-since must be positive/],
    ["logs shop -n 0", /requires -follow/],
    ["logs shop -f -n -1", /^-n must be from 0 to/],
    ["config:set shop A=1", /^Unknown subcommand 'config:set'\. Use 'serf app env NAME KEY=VALUE'/],
    ["env set shop A=1", /^'serf app env' has no subcommands\. Use 'serf app env NAME KEY=VALUE'/],
    ["env shop unset B", /^'serf app env' has no subcommands\. .*'serf app env NAME -unset=KEY'/],
    ["restart shop -nod=secret", /^Unknown flag -nod for 'serf app restart'\. Did you mean -node\?/],
    ["restart shop worker", /^Too many arguments .* on its host: sudo systemctl restart shop-worker$/m],
    ["restart shop web worker", /: sudo systemctl restart shop-web shop-worker$/m],
    ["restart shop a;b", /^Too many arguments for 'serf app restart'\. 'serf app -h' /],
    ["restart a;b web", /^Invalid application name/],
    ["remove shop web", /^Too many arguments for 'serf app remove'\. /],
    ["status shop web", /^Too many arguments for 'serf app status'\. /],
    ["run -it shop sh", /^Unknown flag -it /],
  ];
  for (const [line, message] of cases) {
    const { code, out, err } = await run(new FakeAgent(), ...line.split(" "));
    match(out, message);
    match(`${code} ${out}${err}`, /^1 .*\n$/);
  }
});

Deno.test("the handler of an application has no arguments, and only that application's services", async () => {
  const files = await dryRun("-cluster=eu", "shop", "web=8080/health?a=%20", "admin=127.0.0.1:81", "worker");
  const { checks, event_handlers: [handler] } = JSON.parse(files["/etc/serf@eu/app-shop.json"]);
  deepEqual(checks.map(({ tags, http, tcp, command }) => [tags, http ?? tcp ?? command]), [
    [{ "shop-web": "8080" }, "http://127.0.0.1:8080/health?a=%20"],
    [{ "shop-web": "8080" }, "/etc/serf-apps/shop/address web 8080"],
    [{ "shop-admin": "81" }, "127.0.0.1:81"],
    [{ "shop-admin": "81" }, "/etc/serf-apps/shop/address admin 81 -l"],
    [{ "shop-worker": "up" }, "/etc/serf-apps/shop/check worker"],
  ]);
  deepEqual(handler.services, ["shop-web", "shop-admin", "shop-worker"]);
  for (const command of [handler.prepare, handler.command]) match(files[command], /^#!\/bin\/sh\n/);
  match(files["/etc/systemd/system/shop-web.service"], /^Before=serf@eu\.service$/m);
});

Deno.test("serf app add prints a note if a port looks like a number of copies", async () => {
  const noteOn = async (process) => (await run(new FakeAgent(), "add", "-dry-run", "shop", process)).err;
  match(
    await noteOn("worker=2"),
    /^Note: in worker=2, 2 is a port\. To run two copies, .* worker and worker2.*\n$/,
  );
  for (const process of ["web=80", "web=8080", "web=2/health", "worker"]) equal(await noteOn(process), "");
});

Deno.test("serf app run stops parsing its own flags at the application's name", () => {
  for (const foreign of [["-v"], ["--help"], ["ls", "-n", "--version", "--", "-h"], []]) {
    const expected = {
      name: "app",
      args: ["run", "shop", "--", ...foreign],
      wantsHelp: false,
      hasLeadingFlags: false,
    };
    deepEqual(readInvocation(["app", "run", "shop", ...foreign]), expected);
    deepEqual(readInvocation(["app", "run", "shop", "--", ...foreign]), expected);
  }
  for (const flag of RPC_FLAGS.flatMap(({ name }) => [`-${name}`, `--${name}`])) {
    for (const own of [[flag, "x", "run", "shop"], ["run", flag, "x", flag, "run", "shop"]]) {
      deepEqual(readInvocation(["app", ...own, "cmd", "-v"]).args, [...own, "--", "cmd", "-v"]);
    }
  }
  equal(readInvocation(["app", "run", "-h", "shop"]).wantsHelp, true);
  equal(readInvocation(["app", "logs", "run", "-h"]).wantsHelp, true);
  equal(readInvocation(["event", "run", "shop", "-v"]).name, "version");
});

const response = (from: string, lines: [number, string, string][], isCut = false) => ({
  Type: "response",
  From: from,
  Payload: new TextEncoder().encode(JSON.stringify({
    processes: ["web", "worker"],
    lines: lines.map(([atS, process, text]) => ({ atUs: atS * 1e6, process, text })),
    isCut,
  })),
});

function answering(...records: object[]): FakeAgent {
  const all = [...records, { Type: "done" }];
  return new FakeAgent(({ command }) => command === "query" ? { records: all } : undefined);
}

Deno.test("serf app logs merges the lines of all hosts by time, and says which logs are missing or truncated", async () => {
  const agent = answering(
    { Type: "asked", Names: ["lb", "web1", "web2", "web3", "web4"] },
    { Type: "decline", From: "lb" },
    response("web1", [[1, "web", "dropped"], [2, "web", "\x1b[31mred\x1b[0m"], [4, "worker", "a\nforged"]]),
    response("web2", [[3, "web", "third"]], true),
    { Type: "response", From: "web4", Payload: new TextEncoder().encode("hello") },
  );
  const { code, out, err } = await run(agent, "logs", "shop", "-n=3");
  equal(code, 0);
  deepEqual(out.split("\n"), [
    "1970-01-01T00:00:02.000Z  web1 web     red",
    "1970-01-01T00:00:03.000Z  web2 web     third",
    "1970-01-01T00:00:04.000Z  web1 worker  a\\nforged",
    "",
  ]);
  deepEqual(err.split("\n"), [
    "No response from web3",
    "No log from web4: its response is not a log: hello",
    "Only the last 1 lines from web2 fit in its response. Use journalctl on that host",
    "",
  ]);
});

Deno.test("serf app logs sends -node and the process name with its query, and fails if no host matches", async () => {
  const agent = answering(response("web1", []));
  const { code, out } = await run(agent, "logs", "-node=web1", "shop", "wroker");
  deepEqual([code, out], [1, "None of the hosts that responded runs wroker. They run web and worker\n"]);
  const { Name, FilterNodes, Payload } = agent.bodyOf("query");
  deepEqual([Name, FilterNodes], ["shop-logs", ["web1"]]);
  deepEqual(JSON.parse(new TextDecoder().decode(Payload)), { process: "wroker", count: 50 });
  equal((await run(answering(), "logs", "shop")).out, "No host with the application shop responded\n");
  equal((await run(answering(), "logs", "shop", "-n=1001")).out, "-n must be from 1 to 1000\n");
});

Deno.test("serf app logs -exclude prints no lines from a host that ignored it", async () => {
  const agent = answering(
    response("web1", [[2, "web", "kept"], [5, "web", "last"]]),
    response("web2", [[3, "web", "ping"], [4, "web", "GET /health"]], true),
  );
  const { out, err } = await run(agent, "logs", "-n=2", "-exclude=/health", "-exclude=ping", "shop");
  deepEqual(out.match(/\w+$/gm), ["kept", "last"]);
  match(err, /^No log from web2: its agent ignored the request's options.*\n$/);
  deepEqual(JSON.parse(new TextDecoder().decode(agent.bodyOf("query").Payload)), {
    process: "",
    count: 1_000,
    search: { exclude: ["/health", "ping"], count: 2 },
  });
  match((await run(answering(), "logs", "-exclude=", "shop")).out, /^-exclude cannot be empty/);
});

Deno.test("serf app logs -since accepts days", async () => {
  const requestFor = async (since: string) => {
    const agent = answering(response("web1", []));
    equal((await run(agent, "logs", `-since=${since}`, "shop")).code, 0);
    return agent.bodyOf("query").Payload;
  };
  for (const [days, hours] of [["2d", "48h"], ["1.5d", "36h"], ["1d12h30m", "36.5h"]]) {
    deepEqual(await requestFor(days), await requestFor(hours));
  }
});
