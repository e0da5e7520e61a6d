import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { repair } from "../../../lib/base/schema.ts";
import { REPORT } from "../../../lib/report/report.ts";
import { runCli } from "../../../lib/cli/all_commands.ts";
import { type Answer, FakeAgent, type Request } from "./fake_agent.ts";
import { FakeFiles } from "../../lab/platform/fake_files.ts";
import { fakeReport } from "../../support/fakes/reports.ts";
import { FakePlatform } from "./fake_platform.ts";
import { runInTime } from "./run_in_time.ts";

interface Outcome {
  code: number;
  out: string;
  err: string;
}

async function run(agent: FakeAgent | FakePlatform, ...args: string[]): Promise<Outcome> {
  const fake = agent instanceof FakeAgent ? agent.fake : agent;
  fake.stdout = fake.stderr = "";
  const code = await runCli(args, fake.platform);
  return { code, out: fake.stdout, err: fake.stderr };
}

/** An agent that replies to `command` with `answer`. `stats` is empty, and other commands succeed without a body. */
function answering(command: string, answer: Answer | ((request: Request) => Answer)): FakeAgent {
  return new FakeAgent((request) => {
    if (request.command !== command) return request.command === "stats" ? { body: {} } : undefined;
    return typeof answer === "function" ? answer(request) : answer;
  });
}

async function helpOf(command: string): Promise<string> {
  return (await run(new FakePlatform(), command, "-h")).out;
}

const CLIENT_COMMANDS: [prefix: string, ...args: string[]][] = [
  ["Error retrieving members", "members"],
  ["Error querying agent", "info"],
  ["Error joining the cluster", "join", "x"],
  ["Error leaving", "leave"],
  ["Error force leaving", "force-leave", "x"],
  ["Error setting tags", "tags", "-set", "a=b"],
  ["Error querying agent", "rtt", "x"],
  ["Error getting coordinates", "rtt", "x", "y"],
  ["Error starting stream", "monitor"],
  ["Error sending event", "event", "x"],
  ["Error sending query", "query", "x"],
  ["Error getting members", "reachability"],
];

function member(name: string, more: Record<string, unknown> = {}): Record<string, unknown> {
  return {
    Name: name,
    Addr: Uint8Array.of(127, 0, 0, 1),
    Port: 7946,
    Tags: {},
    Status: "alive",
    ProtocolMin: 1,
    ProtocolMax: 5,
    ProtocolCur: 2,
    DelegateMin: 2,
    DelegateMax: 5,
    DelegateCur: 4,
    ...more,
  };
}

Deno.test("every client command reports a refused connection on standard output", async () => {
  const changing = ["event", "force-leave", "join", "keys", "leave", "tags"];
  for (const [, ...args] of CLIENT_COMMANDS) {
    const isChange = changing.includes(args[0]!) && !args.includes("-list");
    deepEqual(await runInTime(new FakePlatform(), args), {
      code: 1,
      out: "Error connecting to Serf agent: dial tcp 127.0.0.1:7373: connect: connection refused\n",
      err:
        "No agent is running at 127.0.0.1:7373. Start one with 'serf agent', or use -rpc-addr to connect to another address\n",
      ms: isChange ? 1_000 : 0,
    }, args.join(" "));
  }
});

Deno.test("under supervisord, join waits 10 s for the agent, and then makes up for supervisord's retries", async () => {
  const refused = "1 error occurred:\n\t* Failed to join 127.0.0.9:7946: connection refused";
  /** @returns the exit code, the time taken, and the number of joins that the agent was asked for. */
  const join = async (isSupervised: boolean, agentMs: number, seedMs: number, error = refused) => {
    let nowMs = 0;
    const agent = answering(
      "join",
      () => nowMs < seedMs ? { error, body: { Num: 0 } } : { body: { Num: 1 } },
    );
    const { fake, fake: { listener } } = agent;
    if (isSupervised) fake.environment["SUPERVISOR_ENABLED"] = "1";
    if (agentMs > 0) fake.listener = undefined;
    const { code, ms } = await runInTime(fake, ["join", "seed"], (ms) => {
      nowMs = ms + 50;
      if (nowMs >= agentMs) fake.listener = listener;
    });
    return [code, ms, agent.commands.filter((command) => command === "join").length];
  };
  deepEqual(await join(true, 1_500, 0), [0, 1_500, 1]);
  deepEqual(await join(true, Infinity, 0), [1, 10_000, 0]);
  deepEqual(await join(true, 1_500, 4_000), [0, 4_500, 4]);
  deepEqual(await join(true, 500, 1_000, "* Failed to resolve seed: no such host"), [0, 1_500, 2]);
  deepEqual(await join(true, 1_500, Infinity), [1, 10_000, 10]);
  deepEqual(await join(true, 1_500, Infinity, "Permission denied"), [1, 1_500, 1]);
  deepEqual(await join(true, 0, Infinity), [1, 0, 1], "supervisord retries an early failure itself");
  deepEqual(await join(true, 200, Infinity), [1, 200, 1], "a short wait leaves time for that");
  deepEqual(await join(false, 1_500, 0), [1, 1_000, 0]);
  deepEqual(await join(false, 500, Infinity), [1, 500, 1]);

  const fake = new FakePlatform();
  fake.environment["SUPERVISOR_ENABLED"] = "1";
  equal((await runInTime(fake, ["leave"])).ms, 1_000, "other commands keep their wait");
});

Deno.test("an unknown cluster in SERF_CLUSTER is refused with a remedy that fits the command and the host", async () => {
  const refusal = async (args: string[], env: Record<string, string>, paths: string[] = []) => {
    const fake = new FakePlatform();
    Object.assign(fake, {
      env: (name: string) => env[name],
      files: new FakeFiles(Object.fromEntries(paths.map((path) => [path, "127.0.0.1:7373"]))),
    });
    const { code, out } = await run(fake, ...args);
    deepEqual([code, fake.dialled], [1, []]);
    return out;
  };
  const shop = { SERF_CLUSTER: "shop" };
  const source = /The name comes from the environment variable SERF_CLUSTER\./;
  const setAddress = /This host has no cluster 'shop'\. .*SERF_CLUSTER.*, also set SERF_RPC_ADDR/;
  for (const command of ["members", "leave"]) match(await refusal([command], shop), setAddress);
  match(await refusal(["members"], { SERF_CLUSTER: "Shop.example" }), source);
  // SERF_RPC_ADDR does not help with a service, or with commands that only read files.
  const service = ["/run/serf/address"];
  match(await refusal(["members"], shop, service), /, rename it\n$/);
  match(await refusal(["members"], { ...shop, SERF_RPC_ADDR: "127.0.0.1:7373" }, service), /, rename it\n$/);
  match(await refusal(["validate"], shop), /, unset it for this command\n$/);
  match(await refusal(["handlers", "test", "member-join"], shop), /, unset it for this command\n$/);
  for (const command of ["members", "validate"]) {
    match(await refusal([command, "-cluster=shop"], shop), /'serf init -cluster=NAME' sets one up\n$/);
  }
});

Deno.test("on a host with the service, every client command points to systemd instead of 'serf agent'", async () => {
  const adviceWith = async (paths: readonly string[], args: readonly string[] = ["doctor"]) => {
    const fake = new FakePlatform();
    Object.assign(fake, {
      files: new FakeFiles(Object.fromEntries(paths.map((path) => [path, "127.0.0.1:25001"]))),
    });
    return (await runInTime(fake, args)).err.replace(/^No agent is running at \S+ /, "");
  };
  const booted = "/run/systemd/system/";
  const status = "Check the service with 'systemctl status serf'";
  const expected = `${status}, or use -rpc-addr to connect to another address\n`;
  const service = [booted, "/usr/lib/systemd/system/serf.service"];
  const others = [["doctor"], ["status"], ["ui"], ["rollout", "deploy", "v1"], [
    "members",
    "-rpc-addr=127.0.0.1:7374",
  ]];
  for (const args of [...CLIENT_COMMANDS.map(([, ...args]) => args), ...others]) {
    equal(await adviceWith(service, args), expected, args.join(" "));
  }
  equal(await adviceWith([booted, "/etc/systemd/system/serf.service"]), expected);
  equal(
    await adviceWith([...service, "/etc/serf@cache/cluster.json", "/run/serf@cache/address"]),
    `${status}. Use -cluster to select a cluster that is running on this host: cache\n`,
  );
  // A container can have the package without systemd.
  for (const path of service) match(await adviceWith([path]), /^Start one with 'serf agent'/);
});

Deno.test("if an RPC address contains quotes or spaces, the error names the flag or environment variable that set it", async () => {
  const faulty = [
    '"127.0.0.1:7373"',
    "\u201c127.0.0.1:7373\u201d",
    "'127.0.0.1':7373",
    "127.0.0.1:7373 ",
    "\u00a0127.0.0.1:7373",
  ];
  for (const address of faulty) {
    const fake = new FakePlatform();
    fake.environment["SERF_RPC_ADDR"] = address;
    const advice = "Remove the quotes and spaces in the value of";
    equal((await run(fake, "members")).err, `${advice} SERF_RPC_ADDR\n`, address);
    equal((await run(fake, "members", `-rpc-addr=${address}`)).err, `${advice} -rpc-addr\n`, address);
  }
  const { err } = await run(new FakeAgent(), "leave", "-rpc-addr=unix:/run/Bob's serf/socket");
  equal(err, "", "a path can contain them");
});

Deno.test("a command that is refused with an empty -rpc-auth suggests checking for an unset shell variable", async () => {
  const agent = new FakeAgent(({ command }) => {
    return command === "handshake" ? undefined : { error: "Authentication required" };
  });
  const { err } = await run(agent, "members", "-rpc-auth=");
  equal(err, "-rpc-auth has no value. Check for an unset shell variable\n");
});

Deno.test("join ignores empty addresses, as from empty variables", async () => {
  const agent = answering("join", { body: { Num: 1 } });
  const { code, err } = await run(agent, "join", "", "10.0.0.1", " ");
  deepEqual([code, err], [0, "Warning: ignoring an empty join address\n"]);
  deepEqual(agent.bodyOf("join")?.["Existing"], ["10.0.0.1"]);
  deepEqual(await run(new FakePlatform(), "join", ""), {
    code: 1,
    out: "Error joining the cluster: the address is empty. Check for an unset shell variable\n",
    err: "",
  });
});

Deno.test("commands that change something wait for an agent that was started at the same time", async () => {
  const agent = new FakeAgent();
  const { fake } = agent;
  const { listener } = fake;
  fake.listener = undefined;
  const { code, out, ms } = await runInTime(fake, ["tags", "-set", "a=b"], (ms) => {
    if (ms >= 300) fake.listener = listener;
  });
  deepEqual([code, out, ms], [0, "Successfully updated agent tags\n", 350]);
});

Deno.test("every client command reports the agent's error after its own prefix, and closes the connection", async () => {
  for (const [prefix, ...args] of CLIENT_COMMANDS) {
    const agent = new FakeAgent(({ command }) => {
      return command === "handshake" ? undefined : { error: "Authentication required" };
    });
    const { code, out, err } = await run(agent, ...args);
    deepEqual([code, out], [1, `${prefix}: Authentication required\n`], args.join(" "));
    match(
      err,
      /^The agent requires a token. .*SERF_RPC_AUTH, .*SERF_RPC_AUTH_FILE .*-rpc-auth\n$/,
      args.join(" "),
    );
    equal(agent.closed, 1, args.join(" "));
  }
});

Deno.test("every client command reports that the agent closed the connection", async () => {
  for (const [prefix, ...args] of CLIENT_COMMANDS) {
    const agent = new FakeAgent(({ command }) => command === "handshake" ? undefined : { close: true });
    deepEqual(
      await run(agent, ...args),
      { code: 1, out: `${prefix}: client closed\n`, err: "" },
      args.join(" "),
    );
  }
});

const CLOSED_AT_ONCE = "Error connecting to Serf agent: client closed\n";

Deno.test("every client command suspects the gossip port if the handshake gets no reply", async () => {
  const err = "127.0.0.1:7946 closed the connection without a reply, so it may be the gossip port. " +
    "Use the RPC port, which is 7373 by default\n";
  for (const [, command, ...args] of CLIENT_COMMANDS) {
    const agent = new FakeAgent(() => ({ close: true }));
    const expected = { code: 1, out: CLOSED_AT_ONCE, err };
    deepEqual(await run(agent, command!, "-rpc-addr=127.0.0.1:7946", ...args), expected, command);
    agent.fake.environment["SERF_RPC_ADDR"] = "127.0.0.1:7946";
    deepEqual(await run(agent, command!, ...args), expected, command);
  }
});

Deno.test("the gossip port is not suspected for port 7373, a Unix socket, or an agent that has replied", async () => {
  for (const flags of [[], ["-rpc-addr=[::1]:7373"], ["-rpc-addr=unix:/run/a:1"]]) {
    const agent = new FakeAgent(() => ({ close: true }));
    deepEqual(await run(agent, "members", ...flags), { code: 1, out: CLOSED_AT_ONCE, err: "" });
  }
  for (const [prefix, command, ...args] of CLIENT_COMMANDS) {
    const agent = new FakeAgent((request) => request.command === "handshake" ? undefined : { close: true });
    deepEqual(
      await run(agent, command!, "-rpc-addr=127.0.0.1:7374", ...args),
      { code: 1, out: `${prefix}: client closed\n`, err: "" },
    );
  }
  const refusing = answering("handshake", { error: "Unsupported IPC version", close: true });
  equal((await run(refusing, "members", "-rpc-addr=127.0.0.1:7374")).err, "");
});

Deno.test("the gossip port is not suspected for the address that a cluster's agent published", async () => {
  const agent = new FakeAgent(() => ({ close: true }));
  const files = { "/etc/serf@cache/cluster.json": "{}", "/run/serf@cache/address": "127.0.0.1:25001" };
  Object.assign(agent.fake, { files: new FakeFiles(files) });
  agent.fake.environment["SERF_CLUSTER"] = "cache";
  deepEqual(await run(agent, "members"), { code: 1, out: CLOSED_AT_ONCE, err: "" });
});

Deno.test("the agent's address and token come from the flag, else from the environment, else from the default", async () => {
  const agent = new FakeAgent();
  await run(agent, "leave");
  agent.fake.environment["SERF_RPC_ADDR"] = "10.0.0.1:1";
  agent.fake.environment["SERF_RPC_AUTH"] = "from-env";
  await run(agent, "leave");
  await run(agent, "leave", "-rpc-addr=10.0.0.2:2", "-rpc-auth", "from-flag");
  await run(agent, "leave", "-rpc-auth=");
  agent.fake.environment["SERF_RPC_ADDR"] = "";
  await run(agent, "leave");
  deepEqual(agent.fake.dialled, [
    "127.0.0.1:7373",
    "10.0.0.1:1",
    "10.0.0.2:2",
    "10.0.0.1:1",
    "127.0.0.1:7373",
  ]);
  const tokens = agent.requests.filter(({ command }) => command === "auth").map(({ body }) =>
    body!["AuthKey"]
  );
  deepEqual(tokens, ["from-env", "from-flag", "from-env"], "an empty token is not sent");
});

Deno.test("SERF_RPC_AUTH_FILE names a file with the token", async () => {
  const agent = new FakeAgent();
  agent.fake.fileTexts["/token"] = "from-file\n";
  agent.fake.environment["SERF_RPC_AUTH_FILE"] = "/token";
  await run(agent, "leave");
  agent.fake.environment["SERF_RPC_AUTH"] = "from-env";
  await run(agent, "leave");
  const tokens = agent.requests.flatMap(({ command, body }) => command === "auth" ? [body!["AuthKey"]] : []);
  deepEqual(tokens, ["from-file", "from-env"]);
  agent.fake.environment["SERF_RPC_AUTH"] = "";
  agent.fake.environment["SERF_RPC_AUTH_FILE"] = "/none";
  deepEqual(await run(agent, "leave"), {
    code: 1,
    out: "Error reading SERF_RPC_AUTH_FILE: open /none: no such file or directory\n",
    err: "",
  });
});

Deno.test("commands connect to a Unix socket", async () => {
  const agent = new FakeAgent();
  await run(agent, "leave", "-rpc-addr=unix:/run/serf/rpc.sock");
  agent.fake.environment["SERF_RPC_ADDR"] = "unix:rpc.sock";
  await run(agent, "leave");
  deepEqual(agent.fake.dialled, ["unix:/run/serf/rpc.sock", "unix:rpc.sock"]);
});

Deno.test("keys reads a key from standard input if the key is '-'", async () => {
  const agent = new FakeAgent(({ command }) => {
    if (command === "members") return { body: { Members: [] } };
    return command.endsWith("-key") ? { body: {} } : undefined;
  });
  agent.fake.inputLine = "a2V5 ";
  for (const flag of ["install", "use", "remove"]) {
    await run(agent, "keys", `-${flag}`, "-");
    deepEqual(agent.bodyOf(`${flag}-key`), { Key: "a2V5" });
  }
  agent.fake.inputLine = "";
  const connections = agent.fake.dialled.length;
  deepEqual(await run(agent, "keys", "-install=-"), {
    code: 1,
    out: "There is no key on standard input\n",
    err: "",
  });
  equal(agent.fake.dialled.length, connections);
});

Deno.test("a wrong token is reported as a connection error", async () => {
  const agent = answering("auth", { error: "Invalid authentication token" });
  const { code, out } = await run(agent, "members", "-rpc-auth=x");
  deepEqual([code, out], [1, "Error connecting to Serf agent: Invalid authentication token\n"]);
  agent.fake.environment["SERF_RPC_AUTH"] = "y";
  match((await run(agent, "members")).err, /^The agent does not know the token from SERF_RPC_AUTH\./);
  match(
    (await run(agent, "members", "-rpc-auth=x")).err,
    /^The agent does not know the token from -rpc-auth\./,
  );
});

Deno.test("an invalid flag prints its error on standard error and the help on standard output", async () => {
  const help = await helpOf("join");
  deepEqual(await run(new FakePlatform(), "join", "-x"), {
    code: 1,
    out: help,
    err: "flag provided but not defined: -x\n",
  });
  deepEqual(await run(new FakePlatform(), "join", "-h=1"), { code: 1, out: help, err: "" });
  const agentHelp = await helpOf("agent");
  deepEqual(await run(new FakePlatform(), "agent", "-protocol=x"), {
    code: 1,
    out: `==> ${agentHelp}`,
    err: 'invalid value "x" for flag -protocol: parse error\n',
  });
});

Deno.test("missing arguments are reported before the command connects", async () => {
  const cases: [string[], string][] = [
    [["join"], "At least one address to join must be specified.\n\n"],
    [["join", "-replay"], "At least one address to join must be specified.\n\n"],
    [["force-leave"], "A node name must be specified to force leave.\n\n"],
    [["force-leave", "a", "b"], "A node name must be specified to force leave.\n\n"],
    [["tags"], ""],
  ];
  for (const [args, message] of cases) {
    const agent = new FakeAgent();
    deepEqual(
      await run(agent, ...args),
      { code: 1, out: message + await helpOf(args[0]!), err: "" },
      args.join(" "),
    );
    deepEqual(agent.fake.dialled, []);
  }
});

Deno.test("join sends addresses and reports how many nodes it contacted", async () => {
  const agent = answering("join", { body: { Num: 2 } });
  deepEqual(await run(agent, "join", "-replay", "a", "b:1"), {
    code: 0,
    out: "Successfully joined cluster by contacting 2 nodes.\n",
    err: "",
  });
  deepEqual(agent.bodyOf("join"), { Existing: ["a", "b:1"], Replay: true });
  const plain = answering("join", { body: { Num: 1 } });
  await run(plain, "join", "a", "-replay", "b");
  deepEqual(plain.bodyOf("join"), { Existing: ["a", "b"], Replay: true });
});

Deno.test("join prints the complete error, with its blank lines", async () => {
  const error = "1 error occurred:\n\t* Failed to join 127.0.0.1:1: x\n\n";
  const { code, out } = await run(answering("join", { error, body: { Num: 0 } }), "join", "a");
  deepEqual([code, out], [1, `Error joining the cluster: ${error}\n`]);
});

Deno.test("join says on standard error what to check after EOF, and only then", async () => {
  for (const [cause, advice] of [["EOF", /^EOF means .*'label'.*\n$/], ["i/o timeout", /^$/]] as const) {
    const error = `2 errors occurred:\n\t* Failed to join [::1]:1: ${cause}\n\t* Failed to join b:1: x\n\n`;
    const { code, out, err } = await run(answering("join", { error, body: { Num: 0 } }), "join", "a");
    deepEqual([code, out], [1, `Error joining the cluster: ${error}\n`]);
    match(err, advice);
  }
});

Deno.test("leave prints its success, and force-leave prints nothing", async () => {
  deepEqual(await run(new FakeAgent(), "leave"), { code: 0, out: "Graceful leave complete\n", err: "" });
  const members = { body: { Members: [member("x")] } };
  const cases = [[["x"], false], [["-prune", "x"], true], [["x", "-prune"], true]] as const;
  for (const [args, prune] of cases) {
    const agent = answering("members", members);
    deepEqual(await run(agent, "force-leave", ...args), { code: 0, out: "", err: "" });
    deepEqual(agent.bodyOf("force-leave"), { Node: "x", Prune: prune });
  }
});

Deno.test("force-leave warns of an unknown name, unless the agent is searching for that member", async () => {
  const rejoinFault = { members: ["lost"], count: 1, error: "" };
  for (
    const [version, name, warns] of [["deno2", "nobody", true], ["deno2", "lost", false], [
      "deno2",
      "partner",
      false,
    ], [
      "go1.19",
      "lost",
      true,
    ]]
  ) {
    const answers = {
      members: { body: { Members: [member("x")] } },
      stats: { body: { runtime: { version } } },
      report: {
        body: {
          Report: JSON.stringify({ ...repair(REPORT, {}), rejoinFault, unlistedPartners: ["partner"] }),
        },
      },
    };
    const { code, err } = await run(new FakeAgent(({ command }) => answers[command]), "force-leave", name);
    deepEqual([code, err], [0, warns ? `Warning: there is no member named '${name}'\n` : ""]);
  }
});

Deno.test("tags sends the tags to set and to delete, and validates them only after it has connected", async () => {
  const agent = new FakeAgent();
  deepEqual(await run(agent, "tags", "-set", "a=b=c", "-set=d=", "-delete", "x", "-delete=y"), {
    code: 0,
    out: "Successfully updated agent tags\n",
    err: "",
  });
  deepEqual(agent.bodyOf("tags"), { Tags: { a: "b=c", d: "" }, DeleteTags: ["x", "y"] });
  const invalid = new FakeAgent();
  deepEqual(await run(invalid, "tags", "-set", "x"), { code: 1, out: "Error: Invalid tag: 'x'\n", err: "" });
  deepEqual(invalid.commands, []);
  equal(invalid.closed, 1);
});

Deno.test("members prints a table, sorted by name", async () => {
  const agent = answering("members-filtered", {
    body: {
      Members: [
        member("a", { Tags: { role: "web", dc: "x" } }),
        member("long name", { Addr: new Uint8Array(16).fill(1, 15), Status: "failed" }),
        member("c|d", { Addr: Uint8Array.of(0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 255, 255, 10, 0, 0, 1), Port: 1 }),
        member("none", { Addr: null }),
        member(" e  1.2.3.4:1  alive ", {}),
      ],
    },
  });
  const { code, out } = await run(agent, "members");
  equal(code, 0);
  equal(
    out,
    `\\x20e\\x20 1.2.3.4:1\\x20 alive\\x20  127.0.0.1:7946  alive   
a                                  127.0.0.1:7946  alive   role=web,dc=x
c\\x7cd                             10.0.0.1:1      alive   
long name                          [::1]:7946      failed  
none                               :7946           alive
`,
  );
});

Deno.test("members -detailed adds Serf's protocol versions", async () => {
  const agent = answering("members-filtered", { body: { Members: [member("a")] } });
  const { out } = await run(agent, "members", "-detailed");
  equal(out, "a  127.0.0.1:7946  alive    Protocol Version: 4  Available Protocol Range: [2, 5]\n");
});

Deno.test("members -format=json prints all fields in order, tags sorted", async () => {
  const body = { Members: [member("<a>", { Tags: { role: "web", dc: "x" } })] };
  const { out } = await run(
    answering("members-filtered", { body }),
    "members",
    "-format",
    "json",
    "-detailed",
  );
  equal(
    out,
    `{
  "members": [
    {
      "name": "\\u003ca\\u003e",
      "addr": "127.0.0.1:7946",
      "port": 7946,
      "tags": {
        "dc": "x",
        "role": "web"
      },
      "status": "alive",
      "protocol": {
        "max": 5,
        "min": 2,
        "version": 4
      }
    }
  ]
}
`,
  );
});

Deno.test("members prints an empty line, or null in JSON, if no member matches", async () => {
  const agent = answering("members-filtered", { body: { Members: [] } });
  deepEqual(await run(agent, "members"), { code: 0, out: "\n", err: "" });
  equal((await run(agent, "members", "-format=json")).out, '{\n  "members": null\n}\n');
});

Deno.test("members sends its filters; -role prints a warning and filters by the role tag", async () => {
  const agent = answering("members-filtered", { body: { Members: [] } });
  const { out } = await run(
    agent,
    "members",
    "-name=n",
    "-status",
    "s",
    "-tag",
    "a=b=c",
    "-tag=d=",
    "-role",
    "r.*",
  );
  equal(out, "Deprecation warning: 'Role' has been replaced with 'Tags'\n\n");
  deepEqual(agent.bodyOf("members-filtered"), {
    Tags: { a: "b=c", d: "", role: "r.*" },
    Status: "s",
    Name: "n",
  });
  equal((await run(agent, "members", "-role=")).out, "\n", "an empty role is none");
});

Deno.test("members rejects an invalid tag before it connects, and an invalid format afterwards", async () => {
  const agent = answering("members-filtered", { body: { Members: [] } });
  deepEqual(await run(agent, "members", "-role=x", "-tag", "x"), {
    code: 1,
    out: "Deprecation warning: 'Role' has been replaced with 'Tags'\nError: Invalid tag: 'x'\n",
    err: "",
  });
  deepEqual(agent.fake.dialled, []);
  const { code, out } = await run(agent, "members", "-format=xml");
  deepEqual([code, out], [1, 'Encoding error: Invalid output format "xml"\n']);
  deepEqual(agent.commands, ["members-filtered"]);
});

const STATS = {
  serf: { members: "1", failed: "0" },
  agent: { name: "a<" },
  tags: {},
};

Deno.test("info prints sections and their values sorted", async () => {
  const agent = answering("stats", { body: STATS });
  deepEqual(await run(agent, "info"), {
    code: 0,
    out: "agent:\n\tname = a<\nserf:\n\tfailed = 0\n\tmembers = 1\ntags:\n",
    err: "",
  });
  equal(
    (await run(agent, "info", "-format=json")).out,
    `{
  "agent": {
    "name": "a\\u003c"
  },
  "serf": {
    "failed": "0",
    "members": "1"
  },
  "tags": {}
}
`,
  );
  const { code, out } = await run(agent, "info", "-format=");
  deepEqual([code, out], [1, 'Encoding error: Invalid output format ""\n']);
});

function coordinate(x: number, more: Record<string, unknown> = {}): Record<string, unknown> {
  return { Coord: { Vec: [x, 0, 0], Height: 0.001, Adjustment: 0, Error: 0.5, ...more }, Ok: true };
}

function coordinates(known: Record<string, unknown>): FakeAgent {
  return new FakeAgent(({ command, body }) => {
    if (command === "stats") return { body: STATS };
    if (command !== "get-coordinate") return undefined;
    const missing = { Coord: { Vec: null, Height: 0, Adjustment: 0, Error: 0 }, Ok: false };
    return { body: known[body!["Node"] as string] ?? missing };
  });
}

Deno.test("rtt adds distance, heights and adjustments", async () => {
  const agent = coordinates({ x: coordinate(0.003), y: coordinate(0.001, { Adjustment: 0.0005 }) });
  deepEqual(await run(agent, "rtt", "x", "y"), {
    code: 0,
    out: "Estimated x <-> y rtt: 4.500 ms\n",
    err: "",
  });
});

Deno.test("rtt ignores adjustments that would make the time negative", async () => {
  const agent = coordinates({ x: coordinate(0.003, { Adjustment: -1 }), y: coordinate(0.001) });
  equal((await run(agent, "rtt", "x", "y")).out, "Estimated x <-> y rtt: 4.000 ms\n");
});

Deno.test("rtt with one name uses the agent's own node as the second node", async () => {
  const agent = coordinates({ x: coordinate(0), "a<": coordinate(0) });
  equal((await run(agent, "rtt", "x")).out, "Estimated x <-> a< rtt: 2.000 ms\n");
});

Deno.test("rtt reports the node without a coordinate, in quotes", async () => {
  const agent = coordinates({ x: coordinate(0) });
  deepEqual(await run(agent, "rtt", "x", 'z"\t'), {
    code: 1,
    out: 'Could not find a coordinate for node "z\\"\\t"\n',
    err: "",
  });
});

Deno.test("rtt rejects coordinates of different dimensions", async () => {
  const agent = coordinates({ x: coordinate(0), y: coordinate(0, { Vec: [1] }) });
  const { code, out } = await run(agent, "rtt", "x", "y");
  deepEqual([code, out], [1, "Error getting coordinates: coordinate dimensionality does not match\n"]);
});

Deno.test("rtt connects before it counts its arguments", async () => {
  for (const args of [[], ["a", "b", "c"]]) {
    const agent = new FakeAgent();
    const { code, out } = await run(agent, "rtt", ...args);
    deepEqual([code, out], [1, "One or two node names must be specified\n\n" + await helpOf("rtt")]);
    equal(agent.closed, 1);
  }
});

Deno.test("keygen prints 32 random bytes, different each time, and ignores its arguments", async () => {
  const fake = new FakePlatform();
  const first = (await run(fake, "keygen")).out;
  const second = (await run(fake, "keygen", "-x", "y")).out;
  match(first, /^[A-Za-z0-9+/]{43}=\n$/);
  equal(atob(first.trim()).length, 32);
  ok(first !== second && second.length === first.length);
});

Deno.test("serf drain refuses 'serf drain off', and names an agent that cannot drain", async () => {
  const agent = () => answering("drain-services", { error: "Unsupported command" });
  deepEqual(await run(agent(), "drain", "off").then(({ code, out }) => [code, out]), [
    1,
    "To stop draining, use -off (with a hyphen)\n",
  ]);
  match(
    (await run(agent(), "drain", "web", "-off")).out,
    /^Error ending the drain: this agent does not support health checks/,
  );
});

Deno.test("serf drain -off uses the agent's report, not the wording of its notes, to say what is still drained", async () => {
  const ended = async (state) => {
    const report = { body: { Report: JSON.stringify(fakeReport("a", state)) } };
    const agent = new FakeAgent(({ command }) =>
      command === "report"
        ? report
        : command === "drain-services"
        ? { body: { Notes: ["Other words"] } }
        : undefined
    );
    return (await run(agent, "drain", "-off", "web=80", "db")).out;
  };
  equal(await ended({}), "The drain has ended: web=80, db\n");
  equal(await ended({ drainedAtMs: 1 }), "Still drained: web=80, db\n");
  equal(
    await ended({ drains: [{ target: "web", sinceMs: 1 }] }),
    "Still drained: web=80\nThe drain has ended: db\n",
  );
  equal(await ended({ drains: [{ target: "web=81", sinceMs: 1 }] }), "The drain has ended: web=80, db\n");
});

Deno.test("serf reload says what to do if the agent does not have the command", async () => {
  const { code, out } = await run(answering("reload", { error: "Unsupported command" }), "reload");
  equal(code, 1);
  match(out, /^Error reloading: .* Send SIGHUP to its process instead\n$/);
});
