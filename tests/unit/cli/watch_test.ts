/** `serf status -watch`. */
import { equal, match, ok } from "../../support/assert.ts";
import { runCli } from "../../../lib/cli/all_commands.ts";
import { WatchScreen } from "../../../lib/cli/diagnostics/watch_screen.ts";
import type { Finding } from "../../../lib/doctor/finding.ts";
import { fakeMemberReport, fakeReport, NOW_MS } from "../../support/fakes/reports.ts";
import { FakeAgent } from "./fake_agent.ts";
import { eventually, nextTurn, PATIENCE_MS } from "../../lab/waiting.ts";

const FINDING: Finding = {
  code: "udp-inbound-blocked",
  severity: "error",
  text: "web-007 receives no UDP packets on port 7946.",
  evidence: [],
  advice: "Open UDP port 7946.",
  members: ["web-007"],
};
const names = Array.from({ length: 100 }, (_, index) => `web-${String(index).padStart(3, "0")}`);
const REPORT = fakeReport("web-000", {
  members: names.map((name, index) => fakeMemberReport(name, { status: index === 7 ? "failed" : "alive" })),
});
const SIZE = { columns: 80, rows: 24 };

function shown(
  screen: WatchScreen,
  fault = "",
  findings: readonly Finding[] = [FINDING],
  size = SIZE,
): string[] {
  const watched = { report: REPORT, findings, atMs: NOW_MS, fault };
  const lines = screen.lines(watched, NOW_MS + 90_000, size, (_, text) => text);
  equal(lines.length, size.rows);
  for (const line of lines) ok(line.length <= size.columns, line);
  return lines;
}

Deno.test("the screen keeps summary and problems on top while the members scroll", () => {
  const screen = new WatchScreen();
  const top = shown(screen).slice(0, 5);
  match(top.join("\n"), /^\d\d:\d\d:\d\d {2}100 members: 1 failed, 99 alive\./);
  ok(top.includes("ERROR: web-007 receives no UDP packets on port 7946."), top.join("\n"));
  const body = () => shown(screen).slice(5);
  match(body()[0]!, /^web-007/);
  screen.onInput("\x1b[B\x1b[B");
  match(body()[0]!, /^web-001/);
  screen.onInput("\x1b[6~");
  match(body()[0]!, /^web-020/);
  screen.onInput("\x1b[F\x1b[B");
  match(body().at(-2)!, /^web-099/);
  match(body().at(-1)!, /^83-100 of 100 /);
  screen.onInput("\x1b[A");
  match(body().at(-2)!, /^web-098/);
  screen.onInput("\x1b[5~\x1b[1~");
  match(body()[0]!, /^web-007/);
  screen.onInput("\x1b[F\x1b[F\x1b[H");
  match(body()[0]!, /^web-007/);
  screen.onInput("\x1b[B\x1b[B");
  match(body()[0]!, /^web-001/);
  equal(shown(screen).slice(0, 5).join(), top.join());
});

Deno.test("/ filters while the user types, including the letter q; Enter keeps the filter, Esc clears it", () => {
  const screen = new WatchScreen();
  equal(screen.onInput("/0q\x7f9"), false);
  match(shown(screen).at(-1)!, /^\/09_ {2}1-11 of 11 /);
  equal(screen.onInput("\r"), false);
  match(shown(screen).at(-1)!, /^\/09 {2}1-11 of 11 /);
  screen.onInput("/zz");
  match(shown(screen).at(-1)!, /No member matches/);
  screen.onInput("\x1b");
  match(shown(screen).at(-1)!, /^1-18 of 100 /);
  for (const key of ["q", "\x03"]) equal(screen.onInput(key), true);
});

Deno.test("many problems leave room for the members, on a small terminal too", () => {
  const findings = Array.from(
    { length: 30 },
    (_, index) => ({ ...FINDING, text: `${index} ${"word ".repeat(20)}` }),
  );
  const lines = shown(new WatchScreen(), "", findings);
  ok(lines.includes("27 more: run 'serf doctor'"), lines.join("\n"));
  equal(lines.filter((line) => line.startsWith("web-")).length, 13);
  shown(new WatchScreen(), "refused", findings, { columns: 20, rows: 4 });
});

function watch(program = { isHashicorp: false }) {
  /** The commands that the agent does not answer. */
  const unanswered = new Set<string>();
  const agent = new FakeAgent(({ command }) => {
    if (unanswered.has(command)) return { isMissing: true };
    if (program.isHashicorp && command !== "handshake") {
      if (command === "stats") return { body: { runtime: { version: "go1.19" } } };
      if (command === "get-coordinate") return { body: { Ok: false } };
      return command === "members"
        ? { body: { Members: [] } }
        : { error: "Unsupported command", close: true };
    }
    if (command === "stats") return { body: { runtime: { version: "deno 2.9.6" } } };
    if (command === "report") return { body: { Report: JSON.stringify(REPORT) } };
    const diagnosis = { writtenAtMs: NOW_MS, findings: [FINDING], links: {} };
    return command === "diagnose" ? { body: { Diagnosis: JSON.stringify(diagnosis) } } : undefined;
  });
  agent.fake.isTerminal = true;
  const ended = runCli(["status", "-watch"], agent.fake.platform);
  const pass = async (seconds: number) => {
    // The first command of a process loads its code.
    await eventually("the screen is open", PATIENCE_MS, () => agent.fake.type !== undefined, 1);
    for (let i = 0; i < seconds; i++) {
      await nextTurn();
      agent.fake.stdout = "";
      agent.fake.clock.runFor(1_000);
    }
    await nextTurn();
  };
  return { agent, fake: agent.fake, ended, pass, unanswered };
}

Deno.test("status -watch ends and restores the terminal after q, signals, and the end of the terminal", async () => {
  for (const end of ["q", null, "SIGINT", "SIGTERM", "SIGHUP"] as const) {
    const { fake, ended, pass } = watch();
    await pass(1);
    ok(fake.stdout.includes("ERROR"), fake.stdout);
    if (end === "q" || end === null) fake.type!(end);
    else fake.signal(end);
    equal(await ended, 0);
    equal(fake.type, undefined);
  }
});

Deno.test("status -watch keeps working when HashiCorp's agent replaces ours, or the reverse", async () => {
  const program = { isHashicorp: true };
  const { agent, fake, ended, pass } = watch(program);
  await pass(2);
  for (const isHashicorp of [false, true]) {
    program.isHashicorp = isHashicorp;
    agent.hangUp();
    await pass(4);
    ok(!fake.stdout.includes("is not responding"), fake.stdout);
    equal(fake.stdout.includes("100 members"), !isHashicorp, fake.stdout);
  }
  fake.type!("q");
  equal(await ended, 0);
});

Deno.test("status -watch connects again after a restart of the agent, and says how old its data is", async () => {
  const { agent, fake, ended, pass } = watch();
  await pass(2);
  const { listener } = fake;
  fake.listener = undefined;
  agent.hangUp();
  await pass(3);
  match(fake.stdout, /As of \d\d:\d\d:\d\d, because the agent is not responding: dial tcp/);
  ok(fake.stdout.includes("web-001"));
  fake.listener = listener;
  await pass(2);
  ok(!fake.stdout.includes("As of"), fake.stdout);
  fake.type!("q");
  equal(await ended, 0);
});

Deno.test("status -watch draws nothing after the screen is closed, even while the agent does not answer", async () => {
  const { fake, ended, pass, unanswered } = watch();
  await pass(1);
  unanswered.add("report");
  await pass(2);
  fake.type!("q");
  fake.stdout = "";
  equal(await ended, 0);
  equal(fake.stdout, "");
});

Deno.test("status -watch requests another diagnosis if the previous one got no answer", async () => {
  const { agent, fake, ended, pass, unanswered } = watch();
  unanswered.add("diagnose");
  await pass(2);
  unanswered.clear();
  await pass(65);
  equal(agent.commands.filter((command) => command === "diagnose").length, 2);
  ok(fake.stdout.includes("ERROR"), fake.stdout);
  fake.type!("q");
  equal(await ended, 0);
});

Deno.test("one problem on many hosts takes one entry, so that it hides no other problem or note", () => {
  const warning = (name: string, text: string): Finding => ({
    ...FINDING,
    severity: "warning",
    text: `${name} (10.0.0.${name.at(-1)}:7946) ${text}.`,
    members: [name],
  });
  const findings = [
    warning("web-009", "did not run for 25 s"),
    ...names.slice(0, 9).map((name) => warning(name, "did not run for up to 766 ms")),
    warning("web-001", "has a wrong clock"),
  ];
  const watched = { report: REPORT, findings, notes: ["Pings were lost."], atMs: NOW_MS, fault: "" };
  const text = new WatchScreen().lines(watched, NOW_MS, SIZE, (_, text) => text).join(" ");
  match(
    text,
    /25 s\. Also on web-000, .* and 4 others\. WARNING: web-001 .* clock\. NOTE: Pings were lost\./,
  );
});
