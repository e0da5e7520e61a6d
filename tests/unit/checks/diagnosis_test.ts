/** What status, doctor, history and the metrics say about checks. */
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { decodeReport, encodeReport } from "../../../lib/agent/diagnosis/report_exchange.ts";
import { statusText } from "../../../lib/cli/diagnostics/status_text.ts";
import { diagnoseWithoutLinks } from "../../../lib/doctor/diagnose.ts";
import { tellHistory } from "../../../lib/history/story.ts";
import { verdictOf } from "../../../lib/doctor/verdict.ts";
import { reportMetrics } from "../../../lib/http/report_metrics.ts";
import { DB, ended, Host, WEB } from "./host.ts";

const status = ({ agent }: Host, width = 80) => statusText(agent.reporter.report(), width, (_, text) => text);

/** Starts `a`, whose check `web` has failed for a minute, and `b`, which has no checks. */
async function startPair(): Promise<[Host, Host]> {
  const a = new Host();
  const b = new Host({ network: a.network });
  a.failing.add("web");
  await a.start({ checks: [DB, WEB] });
  await b.start({ nodeName: "b", bind: "10.1.0.2" });
  await ended(a, b.agent.join(["10.1.0.1"], false));
  await a.after(60_000);
  return [a, b];
}

/** The sentences about checks and drains that an agent tells. */
async function story(host: Host): Promise<string[]> {
  const history = await ended(
    host,
    host.agent.findHistory({ beginAgeMs: 3_600_000, endAgeMs: 0, member: "" }),
  );
  return tellHistory(history, () => "TIME").map(({ text }) => text).filter((text) =>
    /check|drain/.test(text)
  );
}

Deno.test("serf status and the metrics say which check fails, since when, and why", async () => {
  const [a, b] = await startPair();
  match(status(a).replaceAll("\n", " "), /a has a failing check: run 'serf doctor'\./);
  const table = "CHECK  STATUS   SINCE    TAGS\nweb    failing  60 s     web=8080\n  exit status 1\n" +
    "db     passing  60 s     db=5432\n\nNAME";
  ok(status(a).includes(table), status(a));
  const metrics = reportMetrics(a.agent.reporter.report(), true);
  match(metrics, /^serf_check_failing\{check="db"\} 0\nserf_check_failing\{check="web"\} 1$/m);
  match(metrics, /^serf_check_failure_info\{check="web",cause="exit status 1"\} 1$/m);
  const changedS = Number(/_change_timestamp_seconds\{check="web"\} (.*)/.exec(metrics)![1]);
  equal(Math.round(a.clock.wallMs() / 1_000 - changedS), 60);
  ok(!/check/i.test(status(b) + reportMetrics(b.agent.reporter.report(), true)));
});

Deno.test("The doctor and the history of another member name a failing check, but not during a drain", async () => {
  const [a, b] = await startPair();
  const { findings } = await ended(b, b.agent.diagnose(false));
  deepEqual(findings.map(({ code, members }) => [code, members]), [["service-down", ["a"]]]);
  equal(findings[0]!.text, "No copy of the service `web` is passing. It is failing on a: exit status 1.");
  match(findings[0]!.evidence.at(-1)!, /^The first copy started failing 6\d s ago\.$/);
  deepEqual(await story(b), ["The check `web` failed on a: exit status 1."]);

  await ended(a, a.agent.hostServices.drain(true));
  const drained = await ended(b, b.agent.diagnose(false));
  deepEqual([drained.findings, verdictOf(drained), drained.drained], [[], "There may be a problem", ["a"]]);
  deepEqual(drained.notes!.slice(0, 2), [
    "Nothing serves db: a is drained.",
    "Nothing serves web: a is drained.",
  ]);
  const notes = drained.notes!.slice(2);
  equal(verdictOf({ ...drained, notes }), "No problems found");
  equal(verdictOf({ ...drained, notes: ["Pings were lost.", ...notes] }), "There may be a problem");
  match(notes.join(), /^a has been drained for .* 'serf drain -off'/);
  match(status(a, Infinity), /a is drained\.\n[^]*\na has been drained for /);
  match(reportMetrics(a.agent.reporter.report(), true), /^serf_drained 1$/m);
  a.failing.clear();
  await ended(a, a.agent.hostServices.drain(false));
  const [check, ...drain] = await story(b);
  match(check!, /^The check `web` failed on a: exit status 1\. It passed again after \d+ s\.$/);
  deepEqual(drain, ["A drain began on a.", "A drain ended on a."]);
});

Deno.test("A flapping check is shown as flapping in serf status, and takes one sentence in the history", async () => {
  const host = new Host();
  await host.start({ checks: [WEB] });
  for (let i = 0; i < 3; i++) {
    host.failing.clear();
    await host.after(3_000);
    host.failing.add("web");
    await host.after(3_000);
  }
  match(
    status(host, Infinity),
    /exit status 1\. It is flapping, so it must pass for 5\.0 s before its tags return/,
  );
  deepEqual(await story(host), ["The check `web` failed on a 3 times (last at TIME): exit status 1."]);
});

Deno.test("A report with the largest possible checks can be decoded, and their names cannot control the terminal", async () => {
  const host = new Host();
  const tags = { ["\x1b".repeat(240)]: "x".repeat(240) };
  const checks = Array.from(
    { length: 64 },
    (_, i) => ({ ...WEB, tags, name: `${i}\x1b[2J"\n`.padEnd(64, "\0") }),
  );
  host.failing.add("web");
  await host.start({ checks });
  await host.after(0);
  const report = decodeReport(encodeReport(host.agent.reporter.report()))!;
  equal(diagnoseWithoutLinks(report).length, 16);
  const [, table] = status(host, 40).split("\n\n");
  ok(table!.split("\n").every((line) => line.length <= 40 && !/\p{Cc}/u.test(line)), table);
});

Deno.test("doctor: a flapping check is reported even while it passes, until it has passed for five minutes", async () => {
  const [a, b] = await startPair();
  const codes = async () => (await ended(b, b.agent.diagnose(false))).findings.map(({ code }) => code);
  for (const expected of [[], [], ["check-flapping"]]) {
    a.failing.add("db");
    await a.after(4_000);
    a.failing.clear();
    await a.after(10_000);
    deepEqual(await codes(), expected);
  }
  await a.after(300_000);
  deepEqual(await codes(), []);
});

Deno.test("doctor: a failed write of the tags file is reported until a write succeeds, but a rejected tag change is not", async () => {
  const host = new Host();
  const agent = await host.start({ tagsFile: "/tags" });
  const findingsAfter = async (value: string) => {
    await ended(host, agent.setTags(new Map([["x", value]]), []).catch(() => {}));
    return diagnoseWithoutLinks(agent.reporter.report()).map(({ text }) => text);
  };
  host.files.unwritable.set("/tags", "no space left on device");
  deepEqual(await findingsAfter("too long".repeat(100)), []);
  deepEqual(await findingsAfter("1"), [
    "The agent on a (10.1.0.1:7946) cannot write /tags: no space left on device.",
  ]);
  host.files.unwritable.clear();
  deepEqual(await findingsAfter("1"), []);
});
