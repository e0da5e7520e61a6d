/** `serf reload` against a whole agent, in virtual time. */
// Agent and command line load these modules on demand. Here they are loaded before, because time is virtual.
import "../../../lib/agent/history/cluster_history.ts";
import "../../../lib/daemon/validate/config_faults.ts";
import reloadCommand from "../../../lib/cli/commands/reload.ts";
import { runAgent } from "../../../lib/daemon/run_agent.ts";
import { SignalWatch } from "../../../lib/daemon/signals.ts";
import { RpcClient } from "../../../lib/rpc/rpc_client.ts";
import { deepEqual, equal, match, ok, rejects } from "../../support/assert.ts";
import { FakePlatform, inTime, pass } from "../../support/fakes/platform.ts";
import { connectionPair, FakeListener } from "../../support/fakes/rpc_stream.ts";

const SOCKET = "/run/serf/reload-77.sock";

/** An agent with the file `/d/a.json`, and clients on the same host. */
class Host implements AsyncDisposable {
  readonly platform = new FakePlatform();
  readonly #rpc = new FakeListener();
  readonly #socket = new FakeListener();
  readonly #exit: Promise<number>;

  constructor(config: object, env: Record<string, string> = {}) {
    const { platform } = this;
    Object.assign(platform.environment, env);
    platform.datagrams.set("/notify", []);
    platform.listenStream = () => this.#rpc;
    platform.listenUnix = (path, mode) => {
      platform.unixSockets.set(path, mode);
      return Promise.resolve(this.#socket);
    };
    this.write(config);
    const commandLine = { nodeName: "a", bind: "10.1.0.1", configPaths: ["/d"] };
    this.#exit = runAgent(commandLine, platform, new SignalWatch(platform));
  }

  write(config: object): void {
    this.platform.files.set("/d/a.json", JSON.stringify(config));
  }

  async reload(...args: string[]): Promise<{ code: number; out: string; err: string }> {
    const client = this.#client();
    const code = await inTime(this.platform, reloadCommand.run(args, client));
    return { code, out: client.output, err: client.errors };
  }

  connect(token: string, address = "127.0.0.1:7373"): Promise<RpcClient> {
    return RpcClient.connect(this.#client(), address, token);
  }

  #client(): FakePlatform {
    const client = new FakePlatform({ network: this.platform.network });
    const dial = (listener: FakeListener) => () => {
      const [near, far] = connectionPair();
      listener.connect(far);
      return Promise.resolve(near);
    };
    return Object.assign(client, { dialStream: dial(this.#rpc), dialUnix: dial(this.#socket) });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.platform.signal("SIGTERM");
    await inTime(this.platform, this.#exit);
  }
}

Deno.test("serf reload applies the files, and names the options that need a restart", async () => {
  await using host = new Host({});
  await pass(host.platform, 100);
  host.write({ tags: { x: "1" }, profile: "wan" });
  const err = "A restart is needed to change: profile\n";
  deepEqual(await host.reload(), { code: 0, out: "Configuration reloaded\n", err });
  const [member] = await inTime(host.platform, (await host.connect("")).members());
  deepEqual([...member!.tags], [["x", "1"]]);
});

Deno.test("serf reload fails, and prints every reason why the agent refused the reload", async () => {
  await using host = new Host({ rpc_auth: "t" });
  await pass(host.platform, 100);
  const cases: [object, RegExp][] = [
    [
      { rpc_auth: "t", retry_jion: [], tags: 1 },
      /^\/d\/a.json:1: tags: .*\n\/d\/a.json:1: retry_jion: unknown key/m,
    ],
    [{ rpc_auth: "t", log_level: "loud" }, /^\/d\/a.json:1: log_level: Invalid log level/m],
    [{}, /^The reload would remove the last token/m],
  ];
  for (const [config, reason] of cases) {
    host.write(config);
    const { code, out } = await host.reload("-rpc-auth=t");
    equal(code, 1);
    match(out, /^Error reloading: the agent keeps its old configuration\n/);
    match(out, reason);
  }
});

Deno.test("the history entry for a failed reload does not reveal a handler's command to the read role", async () => {
  const tokens = { rpc_auth: "t", read_tokens: { screen: "r" } };
  await using host = new Host(tokens);
  await pass(host.platform, 100);
  const command = "notify --token=SECRET";
  for (
    const handler of [`usr:x=${command}`, command.replace("=", " SECRET a="), { command, timeuot: "1s" }]
  ) {
    host.write({ ...tokens, event_handlers: [handler] });
    match((await host.reload("-rpc-auth=t")).out, /SECRET/);
  }
  const period = { beginAgeMs: 60_000, endAgeMs: 0, member: "" };
  const { incidents } = await inTime(host.platform, (await host.connect("r")).history(period));
  deepEqual(incidents.filter(({ kind }) => kind === "reload-failed").map(({ detail }) => detail), [
    "/d/a.json:1: event_handlers[0]: Invalid event script",
    "/d/a.json:1: event_handlers[0]: Invalid event handler",
  ]);
});

Deno.test("a reload that fails because of the host is recorded, and the agent keeps running", async () => {
  await using host = new Host({}, { NOTIFY_SOCKET: "/notify" });
  const { platform } = host;
  await pass(platform, 100);
  const { hasInterface, interfaces } = platform;
  platform.hasInterface = platform.interfaces = () => {
    throw new Error("Too many open files");
  };
  host.write({ interface: "eth0", tags: { x: "1" } });
  platform.signal("SIGHUP");
  await pass(platform, 100);
  deepEqual(platform.datagrams.get("/notify")!.slice(-2).map((text) => text.split("\n")[0]), [
    "RELOADING=1",
    "READY=1",
  ]);
  const fault = "Too many open files. Fix the cause, and reload again";
  deepEqual(await host.reload(), {
    code: 1,
    out: `Error reloading: the agent keeps its old configuration\n${fault}\n`,
    err: "",
  });
  // Explaining an ordinary mistake needs descriptors too.
  host.write({ interface: "eth0", unknown: 1 });
  match((await host.reload()).out, /^Error reloading: the agent keeps its old configuration\n.*unknown/s);

  Object.assign(platform, { hasInterface, interfaces });
  const client = await host.connect("");
  const { incidents } = await inTime(
    platform,
    client.history({ beginAgeMs: 60_000, endAgeMs: 0, member: "" }),
  );
  equal(incidents.find(({ kind }) => kind === "reload-failed")!.detail, fault);
  ok((await inTime(platform, client.report())).reloadFailedAtMs !== undefined);
  equal((await inTime(platform, client.members()))[0]!.tags.size, 0);
});

const TAGS_NOTE =
  /^The tags file '\/tags' differs from the agent's tags\. Restart the agent to apply it.*\n$/;

Deno.test("a reload says that an edited tags file needs a restart, and changes neither the file nor the tags", async () => {
  await using host = new Host({ tags_file: "/tags" });
  const { platform, platform: { files } } = host;
  await pass(platform, 100);
  const client = await host.connect("");
  await inTime(platform, client.setTags(new Map([["role", "web"]]), []));
  for (const text of ['{"role": "db"}', '{"role": "web", "zone": "a"}', "{}"]) {
    files.set("/tags", text);
    const { code, out, err } = await host.reload();
    deepEqual([code, out], [0, "Configuration reloaded\n"]);
    match(err, TAGS_NOTE);
    equal(files.readText("/tags"), text);
    deepEqual([...(await inTime(platform, client.members()))[0]!.tags], [["role", "web"]]);
  }
  host.write({ tags_file: "/other" });
  equal((await host.reload()).err, "A restart is needed to change: tags_file\n");
});

Deno.test("a reload doesn't mention a tags file that nobody has edited", async () => {
  await using host = new Host({ tags_file: "/tags" });
  const { platform, platform: { files } } = host;
  const staysSilent = async (why: string) => deepEqual((await host.reload()).err, "", why);
  await pass(platform, 100);
  await staysSilent("the file is missing");
  const client = await host.connect("");
  await inTime(platform, client.setTags(new Map([["b", "<\udcff>"], ["a", ""]]), []));
  await staysSilent("serf tags has stored bytes that aren't UTF-8");

  const synced = Promise.withResolvers<void>();
  files.stall = synced.promise;
  const update = client.setTags(new Map([["b", "2"]]), []);
  await pass(platform, 100);
  files.set("/tags", '{"b":"2","a":""}');
  await staysSilent("serf tags is still waiting for the disk");
  synced.resolve();
  await inTime(platform, update);

  files.set("/tags", '{"b":"2","a":""}');
  await staysSilent("only the layout differs");
  files.delete("/tags");
  await staysSilent("the file was deleted");
});

Deno.test("serf reload needs the admin role", async () => {
  await using host = new Host({ write_tokens: { ci: "w" } });
  for (
    const [token, reason] of [["w", /Permission denied: reload needs/], [
      "",
      /Authentication required/,
    ]] as const
  ) {
    const { code, out } = await host.reload(`-rpc-auth=${token}`);
    equal(code, 1);
    match(out, reason);
  }
  ok(!host.platform.output.includes("Reloading"));
});

Deno.test("a client whose reload revokes its own token gets the reply to the reload, and is then disconnected", async () => {
  for (const [config, token] of [[{ rpc_auth: "old" }, "old"], [{}, ""]] as const) {
    await using host = new Host(config);
    const { platform } = host;
    const client = await host.connect(token);
    const bystander = await host.connect(token);
    await pass(platform, 100);
    host.write({ rpc_auth: "new" });
    const reload = client.reload();
    const keys = rejects(client.listKeys(), /client closed/);
    deepEqual(await inTime(platform, reload), { faults: [], notes: [] });
    await inTime(platform, Promise.all([keys, client.closed, bystander.closed]));
    equal((await host.reload("-rpc-auth=new")).code, 0);
  }
});

Deno.test("reloads run one at a time, and waiting requests are combined into a single reload", async () => {
  await using host = new Host({});
  const { platform } = host;
  const lookup = Promise.withResolvers<string[]>();
  await pass(platform, 100);
  platform.resolveHost = () => lookup.promise;
  host.write({ advertise: "slow", tags: { x: "1" } });
  platform.signal("SIGHUP");
  await pass(platform, 100);
  host.write({ tags: { x: "2" } });
  const clients = await Promise.all([host.connect(""), host.connect(""), host.connect("")]);
  const reloads = Promise.all(clients.map((client) => client.reload()));
  await pass(platform, 100);
  lookup.resolve(["10.1.0.1"]);
  await inTime(platform, reloads);
  equal(platform.output.match(/Reloading configuration/g)!.length, 2);
  equal((await inTime(platform, clients[0].members()))[0]!.tags.get("x"), "2");
});

Deno.test("under systemd, the agent's user can reload without a token through a private socket that rejects other commands", async () => {
  await using host = new Host({ rpc_auth: "t" }, {
    NOTIFY_SOCKET: "/notify",
    RUNTIME_DIRECTORY: "/run/serf",
  });
  await pass(host.platform, 100);
  deepEqual([...host.platform.unixSockets], [[SOCKET, 0o600]]);
  equal((await host.reload(`-rpc-addr=unix:${SOCKET}`)).code, 0);
  host.write({});
  equal((await host.reload(`-rpc-addr=unix:${SOCKET}`)).code, 1);
  const client = await host.connect("", `unix:${SOCKET}`);
  await rejects(inTime(host.platform, client.listKeys()), /Unsupported command/);
});
