/** Most log lines and error messages are those of HashiCorp's agent 0.9.4. */
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { parseEventHandler } from "../../../lib/agent/config/handler_spec.ts";
import { StateError } from "../../../lib/base/errors.ts";
import { pass, settle } from "../../support/fakes/platform.ts";
import { Fixture } from "./fixture.ts";
import { member, memberEvent, queryEvent, userEvent } from "./handler_events.ts";

const JOIN = memberEvent("member-join", member("a"));
const LEAVE = memberEvent("member-leave", member("a"));

Deno.test("EventHandlers.onEvent() runs the scripts with filters that match the event", () => {
  const cases: readonly (readonly [spec: string, join: number, deploy: number, load: number])[] = [
    ["x", 1, 1, 1],
    ["member-join=x", 1, 0, 0],
    ["member-leave,member-failed=x", 0, 0, 0],
    ["user=x", 0, 1, 0],
    ["user:deploy=x", 0, 1, 0],
    ["user:deplo=x", 0, 0, 0],
    ["user:=x", 0, 1, 0],
    ["query:load=x", 0, 0, 1],
    ["query:deploy=x", 0, 0, 0],
  ];
  for (const [spec, ...counts] of cases) {
    [JOIN, userEvent("deploy"), queryEvent("load")].forEach((event, index) => {
      const fixture = new Fixture(spec);
      fixture.handlers.onEvent(event);
      equal(fixture.running.length, counts[index], `${spec} at ${event.type}`);
    });
  }
});

Deno.test("EventHandlers runs a script once for each filter that matches, one run at a time", async () => {
  const fixture = new Fixture("user,user:deploy=x", "user=x");
  fixture.handlers.onEvent(userEvent("deploy", "p"));
  for (let run = 0; run < 3; run++) {
    equal(fixture.script.input, "p\n");
    await fixture.end(fixture.script);
  }
  deepEqual(fixture.running, []);
});

Deno.test("EventHandlers keeps the order of events for each script, and runs different scripts concurrently", async () => {
  const fixture = new Fixture({ command: "slow" }, "member-join=quick", "member-leave=quick");
  fixture.handlers.onEvent(JOIN);
  fixture.handlers.onEvent(LEAVE);
  deepEqual(fixture.running, ["slow", "quick"]);
  const [slow, quick] = fixture.platform.scripts;
  equal(quick!.env["SERF_EVENT"], "member-join");
  await fixture.end(quick!);
  deepEqual(fixture.running, ["slow", "quick"]);
  equal(fixture.platform.scripts[1]!.env["SERF_EVENT"], "member-leave");
  await fixture.end(slow!);
  deepEqual(fixture.platform.scripts.map(({ env }) => env["SERF_EVENT"]), ["member-leave", "member-leave"]);
});

Deno.test("EventHandlers: ten thousand events for a script that fails leave a bounded log", async () => {
  const fixture = new Fixture("x");
  for (let i = 0; i < 10_000; i++) {
    fixture.handlers.onEvent(JOIN);
    await fixture.end(fixture.script, "exit status 1");
  }
  ok(fixture.lines.length <= 2_000, `${fixture.lines.length} lines`);
});

Deno.test("EventHandlers logs once that a script is slow, after a second", async () => {
  const fixture = new Fixture("x");
  fixture.handlers.onEvent(JOIN);
  fixture.platform.simClock.runFor(999);
  await fixture.end(fixture.script);
  fixture.platform.simClock.runFor(5_000);
  deepEqual(fixture.lines, ["[DEBUG] agent: Event 'member-join' script output: "]);
  fixture.handlers.onEvent(JOIN);
  fixture.platform.simClock.runFor(60_000);
  equal(fixture.lines[1], "[WARN] agent: Script 'x' slow, execution exceeding 1s");
  equal(fixture.lines.length, 2);
});

Deno.test("EventHandlers logs the output of a script, and its failure", async () => {
  const fixture = new Fixture("x");
  fixture.handlers.onEvent(userEvent("deploy"));
  fixture.script.print("out\n");
  fixture.script.print("err");
  await fixture.end(fixture.script, "exit status 3", "write |1: broken pipe");
  deepEqual(fixture.lines, [
    "[ERR] Error writing payload: write |1: broken pipe",
    "[DEBUG] agent: Event 'user' script output: out\nerr",
    "[ERR] agent: Error invoking script 'x': exit status 3: err",
  ]);
});

Deno.test("EventHandlers responds with the output of background processes, and runs the next event meanwhile", async () => {
  const fixture = new Fixture("x");
  const answers: string[] = [];
  const query = queryEvent("load", (payload) => answers.push(new TextDecoder().decode(payload)));
  const { promise, resolve } = Promise.withResolvers<void>();
  fixture.handlers.onEvent(query);
  fixture.handlers.onEvent(JOIN);
  const asked = fixture.script;
  asked.print("early ");
  asked.end(undefined, undefined, promise);
  await settle();
  equal(fixture.script.env["SERF_EVENT"], "member-join");
  asked.print("late");
  deepEqual(answers, []);
  resolve();
  await settle();
  deepEqual(answers, ["early late"]);
});

Deno.test("EventHandlers responds after a second without output if a daemon keeps the output open", async () => {
  const fixture = new Fixture("x");
  const answers: string[] = [];
  const respond = (payload: Uint8Array) => answers.push(new TextDecoder().decode(payload));
  fixture.handlers.onEvent({ ...queryEvent("load", respond), deadlineMs: 15_000 });
  fixture.script.print("started");
  fixture.script.end(undefined, undefined, new Promise(() => {}));
  await settle();
  await pass(fixture.platform, 900);
  deepEqual(answers, []);
  await pass(fixture.platform, 200);
  deepEqual(answers, ["started"]);
});

Deno.test("EventHandlers continues if there is no shell", async () => {
  const fixture = new Fixture("x");
  fixture.platform.shellFault = new Error("fork/exec /bin/sh: no such file or directory");
  fixture.handlers.onEvent(JOIN);
  await settle();
  deepEqual(fixture.lines, [
    "[ERR] agent: Error invoking script 'x': fork/exec /bin/sh: no such file or directory",
  ]);
  fixture.platform.shellFault = undefined;
  fixture.handlers.onEvent(JOIN);
  deepEqual(fixture.running, ["x"]);
});

Deno.test("EventHandlers keeps the last 8192 bytes of output, and logs the truncation", async () => {
  const fixture = new Fixture("x");
  fixture.handlers.onEvent(JOIN);
  for (let i = 0; i < 100; i++) fixture.script.print("y".repeat(1_000));
  fixture.script.print("end");
  await fixture.end(fixture.script);
  deepEqual(fixture.lines, [
    "[WARN] agent: Script 'x' generated 100003 bytes of output, truncated to 8192",
    `[DEBUG] agent: Event 'member-join' script output: ${"y".repeat(8_189)}end`,
  ]);
});

Deno.test("EventHandlers responds with the whole output of a script, or not at all", async () => {
  for (const bytes of [61_440, 61_441]) {
    const fixture = new Fixture("x");
    const answers: number[] = [];
    fixture.handlers.onEvent(queryEvent("q", (payload) => answers.push(payload.length)));
    fixture.script.print("y".repeat(bytes));
    await fixture.end(fixture.script);
    deepEqual(answers, bytes === 61_440 ? [bytes] : []);
    const warning = "[WARN] agent: Script 'x' generated 61441 bytes of output, too many for a response";
    equal(fixture.lines.includes(warning), bytes === 61_441);
  }
});

Deno.test("EventHandlers responds to a query with the script's output, if it is not empty and the script succeeded", async () => {
  const cases: readonly (readonly [output: string, failure: string | undefined, answers: number[][]])[] = [
    ["a\n", undefined, [[0x61, 0x0a]]],
    ["", undefined, []],
    ["a", "exit status 1", []],
    ["", "signal: killed", []],
  ];
  for (const [output, failure, expected] of cases) {
    const fixture = new Fixture("query:load=uptime");
    const answers: number[][] = [];
    fixture.handlers.onEvent(queryEvent("load", (payload) => answers.push([...payload])));
    if (output !== "") fixture.script.print(output);
    await fixture.end(fixture.script, failure);
    deepEqual(answers, expected, output);
  }
});

Deno.test("EventHandlers claims a query for each run of a script, and releases it after the run", async () => {
  const fixture = new Fixture("query=a", "query:load=b", "user=c");
  let claims = 0;
  const query = { ...queryEvent("load"), claim: () => void claims++, release: () => void claims-- };
  fixture.handlers.onEvent(query);
  fixture.handlers.onEvent(query);
  equal(claims, 4);
  fixture.handlers.replace([]);
  equal(claims, 2, "the events that wait for removed scripts are released");
  await fixture.end(fixture.platform.scripts[0]!);
  equal(claims, 1);
});

Deno.test("EventHandlers logs why a response could not be sent", async () => {
  const fixture = new Fixture("query=x");
  const refuse = () => {
    throw new StateError("response already sent");
  };
  fixture.handlers.onEvent(queryEvent("load", refuse));
  fixture.script.print("1");
  await fixture.end(fixture.script);
  equal(
    fixture.lines[1],
    "[WARN] agent: Failed to respond to query 'query: load': failed to respond to key query: response already sent",
  );
});

Deno.test("EventHandlers.replace() uses the new list at once; current runs continue, and removed scripts receive no more events", async () => {
  const fixture = new Fixture({ command: "old" }, "both");
  fixture.handlers.onEvent(JOIN);
  fixture.handlers.onEvent(JOIN);
  fixture.handlers.replace(["both", "user=new"].map(parseEventHandler));
  fixture.handlers.onEvent(userEvent("e"));
  deepEqual(fixture.running, ["old", "both", "new"]);
  for (const script of [...fixture.platform.scripts]) await fixture.end(script);
  deepEqual(fixture.running, ["both"], "its second join");
  await fixture.end(fixture.script);
  equal(fixture.script.env["SERF_EVENT"], "user");
  await fixture.end(fixture.script);
  deepEqual(fixture.running, []);
});

Deno.test("EventHandlers.replace() does not overlap the runs of a script that is removed and added again", async () => {
  const fixture = new Fixture("x");
  fixture.handlers.onEvent(JOIN);
  fixture.handlers.replace([]);
  fixture.handlers.replace([parseEventHandler("x")]);
  fixture.handlers.onEvent(LEAVE);
  equal(fixture.script.env["SERF_EVENT"], "member-join");
  await fixture.end(fixture.script);
  equal(fixture.script.env["SERF_EVENT"], "member-leave");
});

Deno.test("EventHandlers.stop() does not kill running scripts, starts none, and logs only what it drops", async () => {
  const fixture = new Fixture("x");
  let answered = false;
  fixture.handlers.onEvent(queryEvent("q", () => answered = true));
  fixture.handlers.onEvent(JOIN);
  fixture.handlers.stop();
  fixture.handlers.onEvent(JOIN);
  fixture.platform.simClock.runFor(5_000);
  fixture.script.print("1");
  await fixture.end(fixture.script, "exit status 1");
  deepEqual(fixture.running, []);
  equal(fixture.lines.length, 1);
  match(fixture.lines[0]!, /^\[WARN\] agent: Dropped 1 run of 'x': the agent is shutting down/);
  ok(!answered);
});

Deno.test("EventHandlers.stats() lists the scripts of every filter", () => {
  const { handlers } = new Fixture(
    "a.sh",
    "query:load=uptime",
    "user,member-join=b",
    "=c d",
    "member-join=b",
  );
  deepEqual(handlers.stats(), {
    "*:": "a.sh, c d",
    "query:load": "uptime",
    "user:": "b",
    "member-join:": "b, b",
  });
});

Deno.test("EventHandlers logs an unexpected error in the response to a query, and continues", async () => {
  const fixture = new Fixture("x");
  fixture.handlers.onEvent(queryEvent("q", () => {
    throw new TypeError("bug");
  }));
  fixture.script.print("1");
  await fixture.end(fixture.script);
  match(fixture.lines[1]!, /Failed to respond to query 'query: q': .*bug/);
});

Deno.test("EventHandlers.reports() has the runs, failures and durations of each script", async () => {
  const fixture = new Fixture("member-join=a.sh", "member-leave=b.sh");
  deepEqual(fixture.handlers.reports(), []);
  fixture.handlers.onEvent(JOIN);
  fixture.handlers.onEvent(JOIN);
  await settle();
  const [running] = fixture.handlers.reports();
  equal(running!.waiting, 1);
  ok(running!.runningSinceMs > 0);
  await fixture.end(fixture.script, "exit status 3");
  await fixture.end(fixture.script);
  const [ended, ...others] = fixture.handlers.reports();
  deepEqual(others, []);
  const { command, runs, failures, error, runningSinceMs, waiting } = ended!;
  deepEqual([command, runs, failures, error, runningSinceMs, waiting], [
    "a.sh",
    2,
    1,
    "exit status 3",
    0,
    0,
  ]);
  fixture.handlers.replace([]);
  deepEqual(fixture.handlers.reports(), []);
});

Deno.test("EventHandlers.reports() shows no arguments, and a different name for each script", async () => {
  const scripts = [
    "/opt/deploy.sh --token=SECRET",
    "/opt/deploy.sh",
    "TOKEN=SECRET ./run.sh",
    "'SECRET' x",
    "a$(SECRET)",
  ];
  const fixture = new Fixture(...scripts.map((script) => `user=${script}`));
  fixture.handlers.onEvent(userEvent("e"));
  await settle();
  deepEqual(fixture.handlers.reports().map(({ command }) => command), [
    "/opt/deploy.sh",
    "/opt/deploy.sh #2",
    "shell command",
    "shell command #2",
    "shell command #3",
  ]);
});

Deno.test("EventHandlers runs a handler with tags only while the local node has them", () => {
  const fixture = new Fixture({ command: "x", tags: { role: "web", zone: "a" } });
  for (const tags of [{}, { role: "web" }, { role: "web", zone: "b" }]) {
    fixture.cluster.set("me", { tags });
    fixture.handlers.onEvent(JOIN);
    deepEqual(fixture.running, []);
  }
  fixture.cluster.set("me", { tags: { role: "web", zone: "a", more: "" } });
  fixture.handlers.onEvent(JOIN);
  deepEqual(fixture.running, ["x"]);
});

Deno.test("EventHandlers runs up to 'parallel' instances of a script at the same time", async () => {
  const fixture = new Fixture({ command: "x", parallel: 3 });
  for (let i = 0; i < 5; i++) fixture.handlers.onEvent(userEvent("e", String(i)));
  const inputs = () => fixture.platform.scripts.map(({ input }) => input.trim());
  deepEqual(inputs(), ["0", "1", "2"]);
  await fixture.end(fixture.platform.scripts[1]!);
  deepEqual(inputs(), ["0", "2", "3"]);
  fixture.platform.simClock.runFor(700);
  const [report] = fixture.handlers.reports();
  deepEqual([report!.runs, report!.waiting], [1, 1]);
  equal(report!.runningSinceMs, fixture.platform.simClock.wallMs() - 700, "the oldest run");
  while (fixture.running.length > 0) await fixture.end(fixture.platform.scripts[0]!);
  equal(fixture.handlers.reports()[0]!.runs, 5);
  equal(fixture.handlers.reports()[0]!.runningSinceMs, 0);
});

Deno.test("EventHandlers stops a script after its timeout, and logs a failure", async () => {
  const fixture = new Fixture({ command: "x", timeout: "1m30s" });
  let answered = false;
  fixture.handlers.onEvent(queryEvent("q", () => answered = true));
  fixture.script.print("partial");
  fixture.platform.simClock.runFor(89_999);
  deepEqual(fixture.running, ["x"]);
  fixture.platform.simClock.runFor(1);
  await settle();
  deepEqual(fixture.running, []);
  equal(fixture.lines.at(-1), "[ERR] agent: Error invoking script 'x': ended after its timeout of 1m30s");
  ok(!answered);
  equal(fixture.platform.simClock.armedCount, 0);
});

Deno.test("EventHandlers.replace() applies new limits to the events that wait", async () => {
  const fixture = new Fixture("x");
  for (let i = 0; i < 3; i++) fixture.handlers.onEvent(JOIN);
  deepEqual(fixture.running, ["x"]);
  fixture.handlers.replace([parseEventHandler({ command: "x", parallel: 2, timeout: "5s" })]);
  deepEqual(fixture.running, ["x", "x"]);
  fixture.platform.simClock.runFor(5_000);
  await settle();
  deepEqual(fixture.running, ["x", "x"], "the first run has no timeout");
  fixture.platform.simClock.runFor(5_000);
  await settle();
  deepEqual(fixture.running, ["x"]);
});

Deno.test("a failed script's arguments are masked in the report, but not in the log line that quotes them", async () => {
  const command = "./f.sh production /etc/web.cfg";
  const fixture = new Fixture(command);
  fixture.handlers.onEvent(userEvent("deploy"));
  fixture.script.print("cannot open /etc/web.cfg for production as serf-token-0a1b\n");
  await fixture.end(fixture.script, "exit status 1");
  equal(
    fixture.lines.at(-1),
    `[ERR] agent: Error invoking script '${command}': exit status 1: cannot open /etc/web.cfg for production as ...`,
  );
  equal(fixture.handlers.reports()[0].lastLine, "cannot open ... for ... as ...");
});

Deno.test("EventHandlers does not run a handler whose tag value only shares a prefix with the node's", () => {
  const fixture = new Fixture(...["we", "web", "webmail"].map((role) => ({ command: role, tags: { role } })));
  fixture.cluster.set("me", { tags: { role: "web" } });
  fixture.handlers.onEvent(userEvent("deploy"));
  deepEqual(fixture.running, ["web"]);
});

Deno.test("EventHandlers.replace() drops the queue of a script that is replaced by one with a similar name, but other events", async () => {
  for (const script of ["deploy-v2", "dep"]) {
    const fixture = new Fixture("user=deploy");
    for (const name of ["first", "second"]) fixture.handlers.onEvent(userEvent(name));
    fixture.handlers.replace([parseEventHandler(`*=${script}`)]);
    await fixture.end(fixture.script);
    deepEqual([fixture.running, fixture.handlers.names()], [[], [script]]);
  }
});

Deno.test("EventHandlers adds up a script's failures, and only a success for the same event resolves one", async () => {
  const fixture = new Fixture("user=x");
  let notified = 0;
  fixture.handlers.onFailure = () => notified++;
  const run = async (name: string, failure?: string) => {
    fixture.handlers.onEvent(userEvent(name));
    await fixture.end(fixture.script, failure);
    const [{ failures, unresolved }] = fixture.handlers.reports();
    return [failures, unresolved?.event];
  };
  deepEqual(await run("deploy-docs", "exit status 1"), [1, "user:deploy-docs"]);
  deepEqual(await run("deploy", "exit status 1"), [2, "user:deploy"]);
  deepEqual(await run("deploy"), [2, "user:deploy-docs"]);
  deepEqual(await run("deploy-docs"), [2, undefined]);
  equal(notified, 2);
});

Deno.test("EventHandlers runs a 'once' handler for only its share of the events, and other handlers for all", () => {
  const fixture = new Fixture({ command: "one", once: true, parallel: 20 }, { command: "all", parallel: 20 });
  fixture.cluster.set("other");
  for (let lTime = 1; lTime <= 20; lTime++) fixture.handlers.onEvent(userEvent("deploy", "", lTime));
  const { one, all } = Object.groupBy(fixture.running, (text) => text);
  ok(one.length < 20);
  equal(all.length, 20);
});

Deno.test("EventHandlers.close() releases waiting queries, and claims no new ones", () => {
  const fixture = new Fixture("x");
  let claims = 0;
  const query = { ...queryEvent("load"), claim: () => claims++, release: () => claims-- };
  for (const event of [userEvent("busy"), query, query]) fixture.handlers.onEvent(event);
  equal(claims, 2);
  fixture.handlers.close();
  fixture.handlers.onEvent(query);
  equal(claims, 0);
});

Deno.test("EventHandlers runs a script only if its only_if succeeds, and never responds with the output of only_if", async () => {
  for (const [failure, running] of [[undefined, ["x"]], ["exit status 99", []], ["exit status 1", []]]) {
    const fixture = new Fixture({ command: "x", only_if: "needed" });
    const responses = [];
    fixture.handlers.onEvent(queryEvent("load", (payload) => responses.push(payload)));
    fixture.script.print("checking");
    await fixture.end(fixture.script, failure);
    deepEqual([fixture.running, responses], [running, []]);
  }
});
