/** The commands `event`, `query`, `keys` and `reachability`, with a fake agent. */
import { deepEqual, equal, ok } from "../../support/assert.ts";
import { runCli } from "../../../lib/cli/all_commands.ts";
import { type Answer, FakeAgent } from "./fake_agent.ts";
import type { FakePlatform } from "./fake_platform.ts";
import { eventually, nextTurn, PATIENCE_MS } from "../../lab/waiting.ts";

interface Outcome {
  code: number;
  out: string;
  err: string;
}

async function run(agent: FakeAgent, ...args: string[]): Promise<Outcome> {
  agent.fake.stdout = agent.fake.stderr = "";
  const code = await runCli(args, agent.fake.platform);
  return { code, out: agent.fake.stdout, err: agent.fake.stderr };
}

function answering(command: string, answer: Answer): FakeAgent {
  return new FakeAgent((request) => request.command === command ? answer : undefined);
}

const bytes = (text: string) => new TextEncoder().encode(text);
const ack = (from: string) => ({ Type: "ack", From: from, Payload: null });
const response = (from: string, payload: string | Uint8Array) => ({
  Type: "response",
  From: from,
  Payload: typeof payload === "string" ? bytes(payload) : payload,
});
const DONE = { Type: "done", From: "", Payload: null };

Deno.test("serf event sends name and payload, and coalesces by default", async () => {
  const agent = new FakeAgent();
  deepEqual(await run(agent, "event", "deploy", "a=b"), {
    code: 0,
    out: "Event 'deploy' dispatched! Coalescing enabled: true\n",
    err: "",
  });
  deepEqual(agent.bodyOf("event"), { Coalesce: true, Name: "deploy", Payload: bytes("a=b") });
  const other = new FakeAgent();
  equal(
    (await run(other, "event", "-coalesce=false", "")).out,
    "Event '' dispatched! Coalescing enabled: false\n",
  );
  deepEqual(other.bodyOf("event"), { Coalesce: false, Name: "", Payload: bytes("") });
});

Deno.test("serf event sends the bytes of arguments that are not UTF-8", async () => {
  const agent = new FakeAgent();
  await run(agent, "event", "x", "a\udcff");
  deepEqual(agent.bodyOf("event")?.["Payload"], Uint8Array.of(0x61, 0xff));
});

Deno.test("serf event and serf query read a payload from a file or standard input", async () => {
  for (const command of ["event", "query"]) {
    const agent = command === "event" ? new FakeAgent() : answering("query", { records: [{ Type: "done" }] });
    agent.fake.fileTexts["/p"] = "a\0b";
    const { out } = await run(agent, command, "x", "-payload-file=/p");
    deepEqual(agent.bodyOf(command)?.["Payload"], Uint8Array.of(0x61, 0, 0x62), out);
    const missing = await run(agent, command, "x", "-payload-file=/none");
    equal(missing.out, "Error reading the payload: open /none: no such file or directory\n");
    equal((await run(agent, command, "x", "y", "-payload-file=/p")).code, 1);
  }
});

Deno.test("serf event and serf query require one name and at most one payload, before they connect", async () => {
  for (const [command, article] of [["event", "An"], ["query", "A"]] as const) {
    const agent = new FakeAgent();
    const help = (await run(agent, command, "-h")).out;
    deepEqual(await run(agent, command), {
      code: 1,
      out: `${article} ${command} name must be specified.\n\n${help}`,
      err: "",
    });
    deepEqual(await run(agent, command, "a", "b", "c"), {
      code: 1,
      out: `Too many command line arguments. Only a name and payload must be specified.\n\n${help}`,
      err: "",
    });
    deepEqual(agent.fake.dialled, []);
  }
});

Deno.test("serf event reports the agent's errors", async () => {
  deepEqual(await run(answering("event", { error: "too big" }), "event", "x"), {
    code: 1,
    out: "Error sending event: too big\n",
    err: "",
  });
});

Deno.test("serf query prints acks and responses as they arrive, and removes one line end at the end of a response", async () => {
  const records = [
    ack("a"),
    response("b", "two\n\n"),
    ack(""),
    response("", "from nobody"),
    response("a", Uint8Array.of(0xff)),
    DONE,
  ];
  const agent = answering("query", { records });
  const flags = ["-node=a", "-node=b", "-tag", "role=w.*", "-timeout=1m", "-relay-factor=3"];
  deepEqual(await run(agent, "query", ...flags, "load", "now"), {
    code: 0,
    out: "Query 'load' dispatched\nAck from 'a'\nResponse from 'b': two\n\nResponse from 'a': \udcff\n" +
      "Total Acks: 1\nTotal Responses: 2\n",
    err: "",
  });
  deepEqual(agent.bodyOf("query"), {
    FilterNodes: ["a", "b"],
    FilterTags: { role: "w.*" },
    Name: "load",
    Payload: bytes("now"),
    Progress: false,
    RelayFactor: 3,
    RequestAck: true,
    Timeout: 60_000_000_000,
  });
  equal(agent.closed, 1);
});

Deno.test("serf query sends nil without a payload and for _serf_ping, and otherwise keeps an empty payload", async () => {
  const cases = [
    [["load"], null],
    [["load", ""], 0],
    [["-payload-file=/empty", "load"], 0],
    [["_serf_ping"], null],
    [["_serf_ping", ""], null],
    [["-payload-file=/empty", "_serf_ping"], null],
    // The agent must still get the chance to refuse this one.
    [["_serf_ping", "x"], 1],
  ];
  for (const [args, length] of cases) {
    const agent = answering("query", { records: [DONE] });
    agent.fake.fileTexts["/empty"] = "";
    equal((await run(agent, "query", ...args)).code, 0);
    const { Payload } = agent.bodyOf("query");
    equal(Payload === null ? null : Payload.length, length, JSON.stringify(args));
  }
});

Deno.test("serf query: on a terminal, a response cannot send control characters or forge another response", async () => {
  const agent = answering("query", { records: [response("a", "x\nResponse from 'b': y\x1b[2K\n"), DONE] });
  agent.fake.isTerminal = true;
  equal(
    (await run(agent, "query", "-no-ack", "load")).out,
    "Query 'load' dispatched\nResponse from 'a': x\n\tResponse from 'b': y\\x1b[2K\nTotal Responses: 1\n",
  );
});

Deno.test("serf query names a member whose handler has failed, on standard error alone", async () => {
  const lost = { a: "its handler has failed: exit status 1", b: "it did not arrive" };
  deepEqual(
    await run(answering("query", { records: [{ ...DONE, Lost: lost }] }), "query", "-no-ack", "load"),
    {
      code: 0,
      out: "Query 'load' dispatched\nTotal Responses: 0\n",
      err: "No response from 'a': its handler has failed: exit status 1\n" +
        "The response from 'b' was lost: it did not arrive\n",
    },
  );
});

Deno.test("serf query -no-ack requests no acks, and does not count them", async () => {
  const agent = answering("query", { records: [response("a", "x"), DONE] });
  equal(
    (await run(agent, "query", "-no-ack", "-timeout=-1s", "load")).out,
    "Query 'load' dispatched\nResponse from 'a': x\nTotal Responses: 1\n",
  );
  equal(agent.bodyOf("query")!["RequestAck"], false);
  equal(agent.bodyOf("query")!["Timeout"], -1e9);
});

Deno.test("serf query -format=json prints all acks and responses at the end", async () => {
  const some = answering("query", { records: [ack("b"), ack("a"), response("b", "x\n"), DONE] });
  equal(
    (await run(some, "query", "-format=json", "load")).out,
    '{\n  "Acks": [\n    "b",\n    "a"\n  ],\n  "Responses": {\n    "b": "x\\n"\n  }\n}\n',
  );
  const none = answering("query", { records: [DONE] });
  equal(
    (await run(none, "query", "-format=json", "load")).out,
    '{\n  "Acks": null,\n  "Responses": {}\n}\n',
  );
});

const asked = (...Names: string[]) => ({ Type: "asked", From: "", Payload: null, Names });
const decline = (From: string) => ({ Type: "decline", From, Payload: null });

Deno.test("serf query -first and -min stop after the requested number of responses, and disconnect", async () => {
  const records = [ack("a"), response("a", "1"), response("b", "2"), ack("c"), response("c", "3")];
  const cases = [["-first", "Ack from 'a'\nResponse from 'a': 1\n", 1], [
    "-min=2",
    "Ack from 'a'\nResponse from 'a': 1\nResponse from 'b': 2\n",
    2,
  ]] as const;
  for (const [flag, lines, responses] of cases) {
    const agent = answering("query", { records });
    deepEqual(await run(agent, "query", flag, "load"), {
      code: 0,
      out: `Query 'load' dispatched\n${lines}Total Acks: 1\nTotal Responses: ${responses}\n`,
      err: "",
    });
    equal(agent.closed, 1);
  }
});

Deno.test("serf query -all fails, and names the members without a response", async () => {
  const cases = [
    [[asked("a", "b"), response("b", "x"), response("a", "x"), DONE], ""],
    [[asked("a", "b", "c"), response("b", "x"), decline("a"), DONE], "No response from a, c\n"],
    [[asked(), DONE], "No member matches the query\n"],
    [[response("a", "x"), DONE], "The agent did not report which members it asked\n"],
  ] as const;
  for (const [records, err] of cases) {
    const agent = answering("query", { records });
    const outcome = await run(agent, "query", "-all", "-format=json", "load");
    deepEqual([outcome.code, outcome.err], [err === "" ? 0 : 1, err]);
    ok(outcome.out.endsWith("}\n"));
    equal(agent.bodyOf("query")!["Progress"], true);
  }
  const named = answering("query", { records: [asked("a"), response("a", "x"), DONE] });
  equal((await run(named, "query", "-all", "-node=a", "-node=typo", "load")).err, "No response from typo\n");
});

Deno.test("serf query accepts only one of -first, -min and -all, and at least one response", async () => {
  const agent = new FakeAgent();
  for (const flags of [["-first", "-min=2"], ["-min=2", "-all"], ["-first", "-all"]]) {
    deepEqual(await run(agent, "query", ...flags, "load"), {
      code: 1,
      out: "Only one of -first, -min, or -all allowed\n",
      err: "",
    });
  }
  equal((await run(agent, "query", "-min=0", "load")).out, "-min must be at least 1\n");
  deepEqual(agent.fake.dialled, []);
});

Deno.test("serf query: on a terminal, the last line says which members it waits for", async () => {
  const names = Array.from({ length: 9 }, (_, i) => `database\x1b${i}`);
  const agent = answering("query", { records: [asked("web", ...names), response("web", "x")] });
  agent.fake.isTerminal = true;
  agent.fake.columns = 100;
  const outcome = run(agent, "query", "-no-ack", "load");
  const head = "Query 'load' dispatched\nResponse from 'web': x\n";
  const shown = [0, 1, 2, 3].map((i) => `database\\x1b${i}`).join(", ");
  const status = `1 of 10, waiting for ${shown}, 5 more`;
  await until(() => agent.fake.stdout.startsWith(head));
  agent.fake.clock.runFor(999);
  equal(agent.fake.stdout, head);
  agent.fake.clock.runFor(1);
  equal(agent.fake.stdout, head + status);
  agent.hangUp();
  equal((await outcome).out, `${head}${status}\r\x1b[K\x1b[A\nTotal Responses: 1\n`);
});

Deno.test("serf query: on a terminal, a quick query and a slow one in JSON show no progress", async () => {
  for (const [format, lastsMs] of [["text", 999], ["json", 5_000]]) {
    const outputs = [];
    for (const isTerminal of [false, true]) {
      const agent = answering("query", { records: [asked("a", "b"), ack("a"), response("a", "x")] });
      agent.fake.isTerminal = isTerminal;
      const outcome = run(agent, "query", `-format=${format}`, "load");
      await until(() => agent.commands.includes("query"));
      await nextTurn();
      agent.fake.clock.runFor(lastsMs);
      agent.hangUp();
      await outcome;
      agent.fake.clock.runFor(5_000);
      outputs.push(agent.fake.stdout);
    }
    equal(outputs[1], outputs[0]);
  }
});

Deno.test("serf query: the progress line is not longer than a line of the terminal", async () => {
  // A longer text would take two lines, and only the second one would be cleared.
  const names = Array.from({ length: 100 }, (_, i) => `n${i}`);
  // The list of asked members can arrive after the first responses, if the filters need regular expressions.
  const agent = answering("query", { records: [response("n0", "x"), decline("n2"), asked(...names)] });
  agent.fake.isTerminal = true;
  agent.fake.columns = 60;
  const outcome = run(agent, "query", "-no-ack", "load");
  await until(() => agent.fake.stdout.includes("Response"));
  agent.fake.clock.runFor(1_000);
  agent.hangUp();
  const status = "2 of 100, waiting for n1, n3, n4, n5, n6, n7, n8, n9, n10...";
  equal(status.length, 60);
  equal((await outcome).out.split("\n")[2], `${status}\r\x1b[K\x1b[A`);
});

Deno.test("serf query rejects invalid filters and relay factors before it connects, and an invalid format afterwards", async () => {
  const agent = new FakeAgent();
  equal((await run(agent, "query", "-tag=x", "-relay-factor=-1")).out, "Error: Invalid tag: 'x'\n");
  for (const factor of ["256", "-1"]) {
    const outcome = await run(agent, "query", `-relay-factor=${factor}`, "-format=xml", "x");
    deepEqual(outcome, { code: 1, out: "Relay factor must be between 0 and 255\n", err: "" });
  }
  deepEqual(agent.fake.dialled, []);
  deepEqual(await run(agent, "query", "-format=xml", "x"), {
    code: 1,
    out: "Invalid format: xml\n",
    err: "",
  });
  deepEqual(agent.commands, []);
});

Deno.test("serf query succeeds if the agent closes the connection, and reports the agent's errors", async () => {
  const gone = answering("query", { records: [ack("a")], close: true });
  deepEqual(await run(gone, "query", "load"), {
    code: 0,
    out: "Query 'load' dispatched\nAck from 'a'\nTotal Acks: 1\nTotal Responses: 0\n",
    err: "",
  });
  const refusing = answering("query", { error: "no" });
  deepEqual(await run(refusing, "query", "load"), { code: 1, out: "Error sending query: no\n", err: "" });
});

Deno.test("serf query and serf reachability end at an interrupt", async () => {
  for (
    const [command, out] of [
      ["query", "Query 'x' dispatched\n"],
      [
        "reachability",
        "Total members: 0, live members: 0\nStarting reachability test...\nTest interrupted\n",
      ],
    ] as const
  ) {
    const agent = new FakeAgent(({ command }) =>
      command === "members" ? { body: { Members: [] } } : undefined
    );
    const outcome = run(agent, command, ...command === "query" ? ["x"] : []);
    await until(() => agent.fake.stdout.endsWith("dispatched\n") || agent.fake.stdout.endsWith("...\n"));
    agent.fake.signal("SIGINT");
    deepEqual(await outcome, { code: 1, out, err: "" });
    ok(noListeners(agent.fake));
  }
});

async function until(condition: () => boolean): Promise<void> {
  await eventually(`${condition}`, PATIENCE_MS, condition, 1);
}

function noListeners(fake: FakePlatform): boolean {
  return [...fake.signalListeners.values()].every((listeners) => listeners.size === 0);
}

const KEY_REPLY = { Keys: null, Messages: {}, NumErr: 0, NumNodes: 2, NumResp: 2 };

Deno.test("serf keys requires exactly one operation, before it connects", async () => {
  const agent = new FakeAgent();
  const help = (await run(agent, "keys", "-h")).out;
  for (const args of [[], ["-list=false"], ["-install="]]) {
    deepEqual(await run(agent, "keys", ...args), { code: 1, out: help, err: "" });
  }
  for (const args of [["-list", "-use=x"], ["-install=x", "-remove=y"]]) {
    deepEqual(await run(agent, "keys", ...args), {
      code: 1,
      out: "Only one of -install, -use, -remove, or -list allowed\n",
      err: "",
    });
  }
  deepEqual(agent.fake.dialled, []);
});

Deno.test("serf keys changes the keys of all members, and prints its success", async () => {
  const cases = [
    ["-install=k", "install-key", "==> Installing key on all members...\n==> Successfully installed key!\n"],
    [
      "-use=k",
      "use-key",
      "==> Changing primary key on all members...\n==> Successfully changed primary key!\n",
    ],
    ["-remove=k", "remove-key", "==> Removing key on all members...\n==> Successfully removed key!\n"],
  ] as const;
  for (const [flag, verb, out] of cases) {
    const agent = new FakeAgent(({ command }) => {
      if (command === "members") return { body: { Members } };
      return command === verb ? { body: KEY_REPLY } : undefined;
    });
    const Members = [{ Name: "a", Status: "alive" }];
    deepEqual(await run(agent, "keys", flag), { code: 0, out, err: "" });
    deepEqual(agent.commands, [verb, "members"]);
    deepEqual(agent.bodyOf(verb), { Key: "k" });
    Members.push({ Name: "b\n", Status: "failed" }, { Name: "c", Status: "left" });
    deepEqual(await run(agent, "keys", flag), {
      code: 0,
      out,
      err:
        "Warning: these members are not running, so they still have their old keys: b\\n (failed), c (left). " +
        "Copy another member's keyring file to them before starting their agents\n",
    });
  }
});

Deno.test("serf keys -list prints how many members have each key", async () => {
  const agent = answering("list-keys", { body: { ...KEY_REPLY, Keys: { long: 2, k: 1 } } });
  deepEqual(await run(agent, "keys", "-list"), {
    code: 0,
    out: "==> Asking all members for installed keys...\n==> Keys gathered, listing cluster keys...\n\n" +
      "long  [2/2]\nk     [1/2]\n",
    err: "",
  });
});

Deno.test("serf keys -list warns on standard error if members could not list all their keys", async () => {
  const truncated = "truncated key list response, showing first 17 of 24 keys";
  const body = { ...KEY_REPLY, Keys: { k: 2 } };
  const complete = await run(answering("list-keys", { body }), "keys", "-list");
  const agent = answering("list-keys", { body: { ...body, Messages: { b: truncated, a: truncated } } });
  deepEqual(await run(agent, "keys", "-list"), {
    ...complete,
    err: `Warning: a, b: ${truncated}. Remove old keys with 'serf keys -remove'\n`,
  });
});

Deno.test("serf keys prints the errors of members", async () => {
  const Messages = { bb: "no keyring", c: "no key" };
  const error = "2/2 nodes reported failure";
  const agent = answering("remove-key", { error, body: { ...KEY_REPLY, Messages } });
  deepEqual(await run(agent, "keys", "-remove=k"), {
    code: 1,
    out: "==> Removing key on all members...\nfailed:  bb  no keyring\nfailed:  c   no key\n\n" +
      `Error removing key: ${error}\n`,
    err: "",
  });
  const silent = answering("list-keys", { error: "1/2 nodes reported success", body: KEY_REPLY });
  equal(
    (await run(silent, "keys", "-list")).out,
    "==> Asking all members for installed keys...\n\nFailed to gather member keys: 1/2 nodes reported success\n",
  );
  const locked = answering("use-key", { error: "Authentication required" });
  equal(
    (await run(locked, "keys", "-use=k")).out,
    "==> Changing primary key on all members...\n\nError changing primary key: Authentication required\n",
  );
});

function member(Name: string, Status = "alive"): Record<string, unknown> {
  const versions = {
    ProtocolMin: 1,
    ProtocolMax: 5,
    ProtocolCur: 2,
    DelegateMin: 2,
    DelegateMax: 5,
    DelegateCur: 5,
  };
  return { Name, Addr: Uint8Array.of(127, 0, 0, 1), Port: 7946, Tags: {}, Status, ...versions };
}

function pinged(names: readonly string[]): FakeAgent {
  return new FakeAgent(({ command }) => {
    if (command === "members") {
      return { body: { Members: [member("a"), member("b"), member("c", "failed")] } };
    }
    return command === "query" ? { records: [...names.map(ack), DONE] } : undefined;
  });
}

const HEAD = "Total members: 3, live members: 2\nStarting reachability test...\n";

Deno.test("serf reachability succeeds if as many members respond as are alive", async () => {
  const agent = pinged(["b", "a"]);
  deepEqual(await run(agent, "reachability"), {
    code: 0,
    out: HEAD + "Successfully contacted all live nodes\n",
    err: "",
  });
  deepEqual(agent.bodyOf("query"), {
    FilterNodes: [],
    FilterTags: {},
    Name: "_serf_ping",
    Payload: null,
    Progress: false,
    RelayFactor: 0,
    RequestAck: true,
    Timeout: 0,
  });
  equal(
    (await run(pinged(["a", "b"]), "reachability", "-verbose")).out,
    HEAD + "\tAck from 'a'\n\tAck from 'b'\n" +
      "Query time: 0.00 sec, time to last response: 0.00 sec\nSuccessfully contacted all live nodes\n",
  );
});

Deno.test("serf reachability lists missing, unexpected and duplicate acks", async () => {
  const tips = /^\nTroubleshooting tips:\n(\* .+\n){5}$/;
  const less = await run(pinged(["b"]), "reachability");
  equal(less.code, 1);
  const [about, hints] = halves(less.out);
  equal(
    about,
    HEAD + "Received less acks than live nodes! Missing acks from:\n\ta\n" +
      "This could mean Serf gossip packets are being lost due to a misconfiguration or network issue.\n",
  );
  ok(tips.test(hints), hints);
  const more = await run(pinged(["a", "b", "c"]), "reachability");
  equal(more.code, 1);
  equal(
    halves(more.out)[0],
    HEAD + "Received more acks than live nodes! Acks from non-live nodes:\n\tc\n" +
      "This could mean Serf is detecting false-failures due to a misconfiguration or network issue.\n",
  );
  deepEqual(await run(pinged(["a", "a"]), "reachability"), {
    code: 1,
    out: HEAD + "Duplicate response from 'a'\nDuplicate responses means there is a misconfiguration. " +
      "Verify that node names are unique.\nSuccessfully contacted all live nodes\n",
    err: "",
  });
});

function halves(text: string): [string, string] {
  const at = text.indexOf("\nTroubleshooting");
  return [text.slice(0, at), text.slice(at)];
}

Deno.test("serf reachability reports the agent's errors", async () => {
  const deaf = answering("members", { error: "no", body: { Members: null } });
  equal((await run(deaf, "reachability")).out, "Error getting members: no\n");
  const mute = new FakeAgent(({ command }) => {
    if (command === "members") return { body: { Members: [] } };
    return command === "query" ? { error: "no" } : undefined;
  });
  deepEqual(await run(mute, "reachability"), {
    code: 1,
    out: "Total members: 0, live members: 0\nError sending query: no\n",
    err: "",
  });
});
