/** The key `explain` of a check: when its command runs, its bounds, and who sees its output. */
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { guestView, HIDDEN } from "../../../lib/base/guest_view.ts";
import { statusText } from "../../../lib/cli/diagnostics/status_text.ts";
import { REPORT } from "../../../lib/report/report.ts";
import { ended, Host, WEB } from "./host.ts";
import { encodeProcessLine, HELD_TEXT } from "../../../lib/app_contract/process_line.ts";

const TRACEBACK = ["Traceback (most recent call last):", '  File "/srv/shop/app.py"', "KeyError: 'URL'"];
const LOG = "journalctl -u shop";

async function failingHost(check = {}): Promise<Host> {
  const host = new Host();
  host.hanging.add(LOG);
  await host.start({ checks: [{ ...WEB, explain: LOG, ...check }], snapshotPath: "/s" });
  await host.after(5_000);
  equal(runsOf(host), 0);
  host.failing.add("web");
  await host.after(2_000);
  return host;
}

async function print(host: Host, text: string | Uint8Array, failure?: string): Promise<readonly string[]> {
  host.scripts[0]!.print(text);
  host.scripts[0]!.end(failure);
  await host.after(0);
  return linesOf(host);
}

const runsOf = (host: Host) => host.runs.filter((command) => command === LOG).length;
const linesOf = (host: Host) => host.agent.hostServices.explanationOf(["web"]);

Deno.test("explain runs when a check starts failing, and its output is cleared when the check recovers", async () => {
  const host = await failingHost();
  deepEqual(await print(host, `\x1b[31m${TRACEBACK.join("\n\n")}\n`, "exit status 3"), TRACEBACK);
  const report = host.agent.reporter.report();
  ok(statusText(report, 80, (_, text) => text).includes(TRACEBACK.map((line) => `  | ${line}\n`).join("")));
  deepEqual(guestView(REPORT, report).serviceChecks![0]!.explanation!.lines, [HIDDEN]);
  ok(!host.log.join().includes("KeyError"));
  host.failing.clear();
  await host.after(3_000);
  deepEqual([linesOf(host), host.agent.reporter.report().serviceChecks![0]!.explanation], [[], undefined]);
  host.agent.hostServices.explain(["web"]);
  equal(runsOf(host), 1);
});

Deno.test("explain runs again on request, but not twice at once, and not within 3 s", async () => {
  const host = await failingHost();
  for (let i = 0; i < 10; i++) host.agent.hostServices.explain(["web"]);
  await print(host, "old");
  equal(runsOf(host), 1);
  await host.after(3_000);
  deepEqual([runsOf(host), linesOf(host)], [2, ["old"]]);
  deepEqual(await print(host, "new"), ["new"]);
  host.agent.hostServices.explain(["db"]);
  await host.after(5_000);
  equal(runsOf(host), 2);
});

Deno.test("explain runs every 10 s at first, then every minute, and stops when the check recovers", async () => {
  const host = await failingHost();
  await print(host, "GET / 200");
  await host.after(10_000);
  deepEqual(await print(host, "Address already in use"), ["Address already in use"]);
  host.hanging.clear();
  await host.after(115_000);
  equal(runsOf(host), 13);
  await host.after(600_000);
  equal(runsOf(host), 23);
  host.failing.clear();
  await host.after(120_000);
  equal(runsOf(host), 23);
});

Deno.test("a check that flaps keeps the explanation of its last failure, until it is steady", async () => {
  const host = await failingHost();
  const kept = () => host.agent.reporter.report().serviceChecks![0]!.explanation?.lines;
  for (const line of ["first", "second", "third"]) {
    host.failing.add("web");
    await host.after(3_000);
    await print(host, line);
    host.failing.clear();
    equal(await host.after(30_000), "web");
    deepEqual(kept(), line === "third" ? [line] : undefined);
  }
  await host.after(300_000);
  deepEqual([kept(), runsOf(host)], [undefined, 3]);
});

Deno.test("an explanation starts with the line about the process, even if a long log came before it", async () => {
  const host = await failingHost();
  const log = Array.from({ length: 5_000 }, (_, i) => `line ${i}`);
  const lines = await print(host, [...log, "serf: the process was killed [killed 500 ms]"].join("\n"));
  deepEqual(lines, ["serf: the process was killed", ...log.slice(-19)]);
  const { explanation } = guestView(REPORT, host.agent.reporter.report()).serviceChecks![0]!;
  deepEqual([explanation.lines, explanation.process], [[HIDDEN], "killed"]);
});

Deno.test("a long line about the process is shortened only after it has been decoded", async () => {
  const host = await failingHost();
  const [line] = await print(host, encodeProcessLine({ state: "killed", ageMs: 0, text: "x ".repeat(200) }));
  deepEqual([line.length, checkOf(host).explanation.process], [303, "killed"]);
});

Deno.test("explain is stopped after 5 s, and the explanation mentions a timeout or a failure without output", async () => {
  const host = await failingHost();
  host.scripts[0]!.print("so far");
  await host.after(5_000);
  deepEqual(linesOf(host), ["so far", "(the 'explain' command timed out after 5s)"]);
  equal(host.scripts.length, 0);
  host.agent.hostServices.explain(["web"]);
  deepEqual(await print(host, "", "exit status 1"), ["(the 'explain' command failed: exit status 1)"]);
});

Deno.test("explain keeps the last 20 lines, truncates long ones, and redacts tokens", async () => {
  const host = await failingHost();
  const many = Array.from({ length: 50_000 }, (_, i) => `line ${i}`);
  const lines = await print(host, [...many, "x".repeat(999), "serf-token-0123abcd"].join("\n"));
  deepEqual(lines, [...many.slice(-18), `${"x".repeat(300)}...`, "..."]);
});

Deno.test("explain runs for a check that was already failing before a restart, and is stopped at shutdown", async () => {
  const host = await failingHost();
  await print(host, "a secret");
  host.agent.shutdown();
  await ended(host, host.agent.disk.finish());
  await host.start({ checks: [{ ...WEB, explain: LOG }], snapshotPath: "/s" });
  await host.after(0);
  deepEqual([runsOf(host), linesOf(host)], [2, []]);
  match(host.agent.hostServices.failureOf(["web"]), /fails/);
  host.agent.shutdown();
  equal(host.scripts.length, 0);
});

const processLine = (state, ageMs = 0) => encodeProcessLine({ state, ageMs, text: state });
const checkOf = (host: Host) => host.agent.reporter.report().serviceChecks![0]!;

Deno.test("explain is stopped every time it hangs", async () => {
  const host = await failingHost();
  await host.after(27_000);
  deepEqual([runsOf(host), host.scripts.length], [3, 0]);
});

Deno.test("explain omits a line whose start was cut off, because it may end in an unredacted secret", async () => {
  deepEqual(await print(await failingHost(), `token=${"s ".repeat(3_000)}\nlast\n`), ["last"]);
});

Deno.test("a failure is excused while a restarted process is starting, but not after a crash or for an old process", async () => {
  const cases = [
    [[processLine("running")], true],
    [[processLine("stopped")], undefined],
    [[processLine("stopped"), processLine("running")], true],
    [["no process line", processLine("running")], true],
    [[processLine("exited"), processLine("running")], undefined],
    [[processLine("running", 30_000)], undefined],
  ];
  for (const [lines, isStarting] of cases) {
    const host = await failingHost();
    equal(checkOf(host).isStarting, undefined);
    for (const [i, line] of lines.entries()) {
      if (i > 0) await host.after(10_000);
      await print(host, line);
    }
    equal(checkOf(host).isStarting, isStarting, lines.join());
    equal(host.agent.hostServices.copies[0].state, isStarting ? "unknown" : "failing");
  }
});

Deno.test("a process that keeps restarting is excused for only a minute", async () => {
  const host = await failingHost();
  const excused = [];
  for (let i = 0; i < 8; i++) {
    await print(host, processLine("running"));
    excused.push(checkOf(host).isStarting);
    await host.after(10_000);
  }
  deepEqual([excused[5], excused[7]], [true, undefined]);
});

Deno.test("a worker that is held after a boot counts as starting, for a minute", async () => {
  const host = await failingHost();
  const excused = [];
  for (let i = 0; i < 8; i++) {
    await print(host, encodeProcessLine({ state: "stopped", ageMs: 0, text: HELD_TEXT }));
    excused.push(checkOf(host).isStarting);
    await host.after(10_000);
  }
  deepEqual([excused[0], excused[5], excused[7]], [true, true, undefined]);
});

Deno.test("a restart is excused until the check passes, even if the service has crashed before", async () => {
  const host = await failingHost();
  await print(host, processLine("exited"));
  host.failing.clear();
  await host.after(1_000);
  equal(checkOf(host).explanation.process, "exited");
  await host.after(5_000);
  host.failing.add("web");
  await host.after(2_000);
  await print(host, processLine("running"));
  host.failing.clear();
  await host.after(1_000);
  deepEqual([checkOf(host).status, checkOf(host).isStarting], ["failing", true]);
});

Deno.test("at startup, a failing check counts as starting only if it is required and has an explain command", async () => {
  const host = new Host();
  host.failing.add("web");
  host.hanging.add(LOG);
  await host.start({
    checks: [{ ...WEB, explain: LOG }, { ...WEB, tags: { b: "" } }, {
      ...WEB,
      tags: { c: "" },
      explain: LOG,
      may_fail: true,
    }],
  });
  await host.after(1_000);
  deepEqual(host.agent.hostServices.copies.map(({ state }) => state), ["unknown", "failing", "standby"]);
  deepEqual(new Set(host.runs), new Set(["web", LOG]));
});
