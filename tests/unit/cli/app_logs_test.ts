/** `serf app logs -since` and `-follow`, against hosts that run the real `logs` step on a simulated journal. */
import { parseApp } from "../../../lib/app/app.ts";
import { serveLogs } from "../../../lib/app/journal.ts";
import { LogFollower } from "../../../lib/cli/app/log_follower.ts";
import { Answers, askForHistory, pageRequest } from "../../../lib/cli/app/log_query.ts";
import { sleep } from "../../../lib/support/timing.ts";
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { FakePlatform } from "./fake_platform.ts";

class Host {
  entries = [];
  requests = 0;
  state = "passing";
  mayWait = true;
  ignoresPage = false;
  #count = 0;

  constructor(readonly clock) {}

  log(texts: string[], atUs = this.clock.wallMs() * 1_000) {
    const common = { _SYSTEMD_UNIT: "shop-web.service", __REALTIME_TIMESTAMP: `${atUs}` };
    for (const MESSAGE of texts) this.entries.push({ ...common, MESSAGE, __CURSOR: `${++this.#count}` });
  }

  #journalctl = async (command, { onOutput, abort }) => {
    const print = (entry) =>
      abort.aborted || onOutput(new TextEncoder().encode(`${JSON.stringify(entry)}\n`));
    let cursor = Number(/--cursor='(\d+)'/.exec(command)?.[1]);
    if (command.includes("--reverse")) {
      this.entries.filter((entry) => !(entry.__CURSOR > cursor)).reverse().forEach(print);
      return {};
    }
    do {
      this.entries.filter((entry) => !(entry.__CURSOR < cursor)).forEach(print);
      cursor = this.#count + 1;
      await sleep(this.clock, 100);
    } while (command.includes("--follow") && !abort.aborted);
    return {};
  };

  async respond({ page, ...request }): Promise<string> {
    let response;
    const caller = {
      request: () => this.ignoresPage ? request : { ...request, page, mayWait: this.mayWait },
      say: (line) => response = line,
    };
    await serveLogs(parseApp("shop", ["web=80"]), caller, { runScript: this.#journalctl, clock: this.clock });
    return response;
  }
}

function cluster() {
  const fake = new FakePlatform();
  const hosts = new Map<string, Host>();
  const add = (name) => hosts.set(name, new Host(fake.clock)).get(name);
  const client = {
    closed: new Promise(() => {}),
    services: () => ({
      services: [{ name: "shop-web", copies: [...hosts].map(([member, { state }]) => ({ member, state })) }],
    }),
    async query({ filterNodes, payload }, _timeout, onRecord) {
      for (const from of filterNodes.length > 0 ? filterNodes : hosts.keys()) {
        const host = hosts.get(from);
        host.requests++;
        const response = await host.respond(JSON.parse(new TextDecoder().decode(payload)));
        if (host.state !== "down") {
          onRecord({ type: "response", from, payload: new TextEncoder().encode(response) });
        }
      }
      onRecord({ type: "done" });
    },
  };
  const history = (count, sinceUs = 0, nodes = []) =>
    askForHistory(client, "shop", pageRequest("", { exclude: [], count }, { sinceUs }), nodes);
  const follow = async (nodes = [], process = "") => {
    const selection = {
      app: "shop",
      process,
      nodes,
      exclude: ["/health"],
      sinceUs: fake.clock.wallMs() * 1_000,
    };
    void new LogFollower({ platform: fake }, client, selection).run((await history(50, 0, nodes)).byMember);
  };
  /** @returns the lines and warnings that were printed in this time. */
  const pass = async (seconds) => {
    fake.stdout = fake.stderr = "";
    for (let step = 0; step < seconds * 10; step++) {
      fake.clock.runFor(100);
      for (let turn = 0; turn < 50; turn++) await undefined;
    }
    return [fake.stdout.match(/\S+$/gm) ?? [], fake.stderr];
  };
  return { web1: add("web1"), add, history, follow, pass };
}

const numbered = (count: number, length = 100) =>
  Array.from({ length: count }, (_, index) => `${index}`.padStart(length, "x"));

Deno.test("-since fetches a period that needs several responses, and nothing from before it", async () => {
  const { web1, history } = cluster();
  web1.log(["early"], 1);
  web1.log(numbered(1_200), 2);
  for (const count of [5_000, 700]) {
    const { byMember, warnings } = await history(count, 2);
    deepEqual([byMember.get("web1").lines.map(({ text }) => text), warnings], [
      numbered(1_200).slice(-count),
      [],
    ]);
  }
});

Deno.test("-since prints no lines from a host that ignored it", async () => {
  const { web1, history } = cluster();
  web1.ignoresPage = true;
  web1.log(["too early"], 1);
  const { byMember, warnings } = await history(5_000, 2);
  deepEqual([byMember.size, warnings], [0, [
    "No log from web1: its agent ignored the request's options. Upgrade that agent",
  ]]);
});

Deno.test("following prints each line once, even in a burst with a single timestamp", async () => {
  const { web1, follow, pass } = cluster();
  web1.log(["shown"]);
  await follow();
  const burst = ["same", "same", ...numbered(1_200)];
  web1.log(burst);
  deepEqual(await pass(3), [burst, ""]);
  deepEqual(await pass(20), [[], ""]);
});

Deno.test("excluded lines do not end a host's wait", async () => {
  const { web1, follow, pass } = cluster();
  await follow();
  for (let second = 0; second < 20; second++) {
    web1.log(["GET /health"]);
    deepEqual(await pass(1), [[], ""]);
  }
  equal(web1.requests, 4);
});

Deno.test("a host that is down is reported once, is left alone, and continues where it stopped", async () => {
  const { web1, follow, pass } = cluster();
  await follow();
  web1.state = "down";
  web1.log(["meanwhile"]);
  deepEqual([...await pass(60), web1.requests], [[], "No response from web1. Retrying\n", 2]);
  web1.state = "failing";
  deepEqual(await pass(3), [["meanwhile"], "Now following web1\n"]);
});

Deno.test("following picks up a new host, unless -node leaves it out", async () => {
  for (const [nodes, expected] of [[[], ["first"]], [["web1"], []]]) {
    const { add, follow, pass } = cluster();
    await follow(nodes);
    const web2 = add("web2");
    web2.log(["ancient"], -1);
    web2.log(["first"]);
    deepEqual(await pass(20), [expected, ""]);
  }
});

Deno.test("a gap is reported once if the journal has dropped the last line that was read", async () => {
  const { web1, follow, pass } = cluster();
  web1.log(["shown"]);
  await follow();
  web1.log(["dropped", "kept"]);
  web1.entries.splice(0, 2);
  const [lines, warnings] = await pass(20);
  deepEqual(lines, ["kept"]);
  match(warnings, /^Lines from web1 may be missing.*\n$/);
});

Deno.test("following skips ahead in a flood, and says so", async () => {
  const { web1, follow, pass } = cluster();
  await follow();
  const flood = numbered(700, 3_900);
  flood.forEach((text, index) => web1.log([text], index + 1));
  const [lines, warnings] = await pass(30);
  match(warnings, /^Skipped lines from web1 .*\n$/);
  ok(lines.length < flood.length);
  deepEqual([new Set(lines).size, lines.at(-1)], [lines.length, flood.at(-1)]);
});

Deno.test("a host with an outdated script is polled until 'serf app add' is repeated", async () => {
  const { web1, follow, pass } = cluster();
  Object.assign(web1, { mayWait: false }).log(["shown"]);
  await follow();
  web1.log(["meanwhile"]);
  const [lines, warnings] = await pass(30);
  deepEqual(lines, ["meanwhile"]);
  match(warnings, /^Lines from web1 arrive only every 5 s.* serf app add shop\n$/);
  ok(web1.requests < 10);
});

Deno.test("a cursor reaches the shell only as one quoted word", async () => {
  let command;
  const request = pageRequest("", { exclude: [], count: 1 }, { cursor: "x' + _PID=1 $(id)" });
  const runScript = (text) => (command = text, {});
  const platform = { runScript, clock: new FakePlatform().clock };
  await serveLogs(parseApp("shop", ["web=80"]), { request: () => request, say() {} }, platform);
  ok(command.endsWith(String.raw` --cursor='x'\'' + _PID=1 $(id)' _SYSTEMD_UNIT=shop-web.service`), command);
});

Deno.test("app logs reads a response that follows a warning from the host's shell", async () => {
  const { web1, history } = cluster();
  const respond = web1.respond.bind(web1);
  web1.respond = async (request) => `sh: warning: setlocale: LC_ALL\n${await respond(request)}\n`;
  web1.log(["one"]);
  deepEqual((await history(50)).byMember.get("web1").lines.map(({ text }) => text), ["one"]);
});

Deno.test("app logs -follow starts over if a new host restarts while it is sending its earlier lines", async () => {
  const { add, follow, pass } = cluster();
  const started = follow();
  await pass(1);
  await started;
  const web2 = add("web2");
  const respond = web2.respond.bind(web2);
  const lines = Array.from({ length: 3_000 }, (_, index) => `line${index}`);
  web2.respond = (request) => web2.requests === 2 ? "" : respond(request);
  web2.log(lines);
  deepEqual(await pass(20), [
    lines,
    "No log from web2: it did not send its earlier lines. Retrying\nNow following web2\n",
  ]);
});

Deno.test("app logs -follow warns once when a host's list of processes changes", async () => {
  const { web1, follow, pass } = cluster();
  await follow();
  const respond = web1.respond.bind(web1);
  web1.respond = async (request) => (await respond(request)).replace('["web"]', '["web","worker"]');
  match((await pass(30))[1], /^Lines from web1 may be missing, because its list of processes changed\..*\n$/);
});

Deno.test("app logs -follow does not warn about a changed list of processes if no line can be missing", async () => {
  for (
    const { selected = "", changed } of [
      { changed: '["worker","web"]' },
      { changed: '["web"]', selected: "web" },
    ]
  ) {
    const { web1, follow, pass } = cluster();
    const respond = web1.respond.bind(web1);
    let processes = '["web","worker"]';
    web1.respond = async (request) => (await respond(request)).replace('["web"]', processes);
    await follow([], selected);
    processes = changed;
    equal((await pass(40))[1], "");
    ok(web1.requests > 1);
  }
});

Deno.test("app logs -follow names a new host that does not respond", async () => {
  const { add, follow, pass } = cluster();
  await follow();
  const web2 = add("web2");
  web2.respond = () => web2.state = "down";
  equal((await pass(30))[1], "No log from web2: it did not respond. Retrying\n");
});

Deno.test("-exclude does not apply to the dots that end a shortened line", () => {
  const answers = new Answers([], { process: "", count: 10, search: { exclude: ["..."], count: 10 } });
  const lines = [{ atUs: 1, process: "web", text: `${"x".repeat(4_000)}...` }];
  const payload = new TextEncoder().encode(JSON.stringify({ processes: ["web"], lines, isCut: false }));
  answers.onRecord({ type: "response", from: "web1", payload });
  deepEqual([...answers.failures], []);
  deepEqual(answers.byMember.get("web1").lines.length, 1);
});
