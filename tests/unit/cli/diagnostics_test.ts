/** `serf status` and `serf doctor`. */
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { runCli } from "../../../lib/cli/all_commands.ts";
import type { Diagnosis, Finding } from "../../../lib/doctor/finding.ts";
import type { AgentReport } from "../../../lib/report/report.ts";
import { RELEASE } from "../../../lib/version.ts";
import { fakeCheck, fakeMemberReport, fakeReport, NOW_MS } from "../../support/fakes/reports.ts";
import { type Answer, FakeAgent, type Request } from "./fake_agent.ts";

const FAILED = fakeMemberReport("b", {
  status: "failed",
  statusAtMs: NOW_MS - 240_000,
  tags: { role: "web", zone: "z".repeat(90) },
  accusers: [{ name: "a", atMs: NOW_MS - 250_000 }],
});
const REPORT = fakeReport("a", {
  members: [fakeMemberReport("a"), FAILED, fakeMemberReport("c")],
  keys: ["1"],
  encryption: { acceptsUnencrypted: false, sendsUnencrypted: false },
});

const finding = (severity: Finding["severity"]): Finding => ({
  code: "udp-inbound-blocked",
  severity,
  text: "b (10.0.0.2:7946) receives no UDP packets on port 7946.",
  evidence: ["a received pings of b."],
  advice: "Open UDP port 7946.",
  members: ["b"],
});

function agentWith(
  report: unknown,
  findings: readonly Finding[] = [],
  more: Partial<Diagnosis> = { version: RELEASE },
): FakeAgent {
  return new FakeAgent(({ command }): Answer | undefined => {
    if (command === "stats") return { body: { runtime: { version: "deno 2.9.6" } } };
    if (command === "report") return { body: { Report: JSON.stringify(report) } };
    if (command !== "diagnose") return undefined;
    const links = { a: [fakeCheck("b", { udpMs: undefined as never }), fakeCheck("c")] };
    return { body: { Diagnosis: JSON.stringify({ writtenAtMs: NOW_MS, findings, links, ...more }) } };
  });
}

/** An agent without the commands `report` and `diagnose`. */
function foreignAgent(acks: readonly string[], runtime = "go1.19.8"): FakeAgent {
  const member = (Name: string, Status: string) => ({
    Name,
    Addr: Uint8Array.of(10, 0, 0, 1),
    Port: 7946,
    Status,
  });
  const answers: Record<string, Answer> = {
    handshake: {},
    members: { body: { Members: [member("a", "alive"), member("b", "alive"), member("c", "failed")] } },
    stats: {
      body: {
        agent: { name: "a" },
        runtime: { version: runtime },
        serf: { encrypted: "true", health_score: "0" },
      },
    },
    "get-coordinate": { body: { Coord: { Vec: null }, Ok: false } },
    query: { records: [...acks.map((From) => ({ Type: "ack", From })), { Type: "done" }] },
  };
  return new FakeAgent(({ command }: Request) =>
    answers[command] ?? { error: "Unsupported command", close: true }
  );
}

Deno.test("status names the cluster of an agent that has one", async () => {
  const agent = agentWith({ ...REPORT, cluster: "shop" });
  await runCli(["status"], agent.fake.platform);
  match(agent.fake.stdout, /^Cluster shop\. 3 members: /);
});

Deno.test("status: a summary, then the members with problems first; a pipe gets whole tags and no colours", async () => {
  const agent = agentWith(REPORT);
  equal(await runCli(["status"], agent.fake.platform), 0);
  const lines = agent.fake.stdout.split("\n");
  equal(lines[0], `3 members: 1 failed, 2 alive. Versions: ${RELEASE} (3). Encrypted. a is healthy.`);
  match(lines[2]!, /^NAME +ADDRESS +STATUS +SINCE +RTT +TAGS$/);
  match(lines[3]!, /^b +10\.0\.0\.2:7946 +failed +4 min +0\.5 ms +role=web,zone=z{90}$/);
  equal(lines[4], "  suspected 4 min ago by a");
  deepEqual(lines.slice(5).map((line) => line.slice(0, 1)), ["a", "c", ""]);
});

Deno.test("status: the reason for a member's failure gets its own line, with control characters escaped", async () => {
  const { fake } = agentWith({ ...REPORT, members: [{ ...FAILED, reason: "x\x1b[2J\nc reported it" }] });
  equal(await runCli(["status"], fake.platform), 0);
  deepEqual(fake.stdout.split("\n").slice(4), [
    "  failed: x\\x1b[2J\\nc reported it",
    "  suspected 4 min ago by a",
    "",
  ]);
});

Deno.test("status: no line is wider than the terminal, and NO_COLOR is respected", async () => {
  for (const columns of [60, 80, 160]) {
    const { fake } = agentWith(REPORT);
    Object.assign(fake, { isTerminal: true, columns });
    fake.environment["NO_COLOR"] = "1";
    equal(await runCli(["status"], fake.platform), 0);
    for (const line of fake.stdout.split("\n")) ok(line.length <= columns, `${line.length}: ${line}`);
  }
  const { fake } = agentWith(REPORT);
  fake.isTerminal = true;
  await runCli(["status"], fake.platform);
  ok(fake.stdout.includes("\x1b[31mfailed"), fake.stdout);
});

Deno.test("status: a wide terminal shows IPv6 addresses in full", async () => {
  const address = "[2001:db8:1c1c:1234:5678:9abc:def0:1234]:7946";
  const { fake } = agentWith({ ...REPORT, members: [{ ...REPORT.members[0]!, address }] });
  Object.assign(fake, { isTerminal: true, columns: 150 });
  equal(await runCli(["status"], fake.platform), 0);
  ok(fake.stdout.includes(`${address} `), fake.stdout);
});

Deno.test("status -watch needs a terminal", async () => {
  const piped = agentWith(REPORT);
  equal(await runCli(["status", "-watch"], piped.fake.platform), 1);
  equal(piped.fake.stdout, "-watch needs a terminal\n");
});

Deno.test("status -format=json prints the agent's report", async () => {
  const agent = agentWith(REPORT);
  equal(await runCli(["status", "-format=json"], agent.fake.platform), 0);
  deepEqual(JSON.parse(agent.fake.stdout), JSON.parse(JSON.stringify(REPORT)));
});

Deno.test("status: names and tags cannot control the terminal", async () => {
  const agent = agentWith(
    fakeReport("a", { members: [fakeMemberReport("\x1b[2J", { tags: { x: "\r\n" } })] }),
  );
  await runCli(["status"], agent.fake.platform);
  // deno-lint-ignore no-control-regex
  ok(!/[\x00-\x09\x0b-\x1f]/.test(agent.fake.stdout), JSON.stringify(agent.fake.stdout));
});

Deno.test("status and doctor work with HashiCorp's agents", async () => {
  const agent = foreignAgent(["a", "b"]);
  equal(await runCli(["status"], agent.fake.platform), 0, agent.fake.stdout);
  match(agent.fake.stdout, /^3 members: 1 failed, 2 alive\. Encrypted\. a is healthy\.\n/);
  const asked = foreignAgent(["a", "b"]);
  equal(await runCli(["doctor"], asked.fake.platform), 2);
  match(asked.fake.stdout, /^1 error\n\nERROR: c \(10\.0\.0\.1:7946\) has failed/);
  const silent = foreignAgent(["a"]);
  equal(await runCli(["doctor"], silent.fake.platform), 2);
  match(silent.fake.stdout, /ERROR: b is alive, but did not acknowledge two queries from a\./);
});

Deno.test("status and doctor work with an agent of an earlier version, which lacks their RPC commands", async () => {
  const agent = foreignAgent(["a", "b"], "deno 2.4.2");
  equal(await runCli(["status"], agent.fake.platform), 0, agent.fake.stdout);
  match(agent.fake.stdout, /^3 members: 1 failed, 2 alive\. The agent has a key, but .* a is healthy\.\n/);
  const asked = foreignAgent(["a", "b"], "deno 2.4.2");
  equal(await runCli(["doctor"], asked.fake.platform), 2, asked.fake.stdout);
  match(asked.fake.stdout, /^1 error\n\nERROR: c \(10\.0\.0\.1:7946\) has failed/);
});

Deno.test("HashiCorp's agents are never asked for a command that they would log as an error", async () => {
  const agent = foreignAgent(["a", "b"]);
  await runCli(["status"], agent.fake.platform);
  await runCli(["doctor"], agent.fake.platform);
  ok(!agent.commands.some((command) => command === "report" || command === "diagnose"));
});

Deno.test("doctor: the exit codes follow the convention for monitoring plugins", async () => {
  const cases: readonly [Finding[], number, RegExp][] = [
    [[], 0, /^No problems found\.\n$/],
    [[finding("warning")], 1, /^1 warning\n\nWARNING: b \(/],
    [[finding("error"), finding("error"), finding("warning")], 2, /^2 errors, 1 warning\n\nERROR: b \(/],
  ];
  for (const [findings, code, text] of cases) {
    const agent = agentWith(REPORT, findings);
    equal(await runCli(["doctor"], agent.fake.platform), code);
    match(agent.fake.stdout, text);
  }
  const many = agentWith(REPORT, Array(5).fill(finding("warning")));
  await runCli(["doctor"], many.fake.platform);
  match(many.fake.stdout, /\n2 more with the code udp-inbound-blocked, about b\.\n$/);
  const { fake } = new FakeAgent();
  fake.listener = undefined;
  equal(await runCli(["doctor"], fake.platform), 3);
  match(fake.stdout, /^Error connecting to Serf agent: .*connection refused\n$/);
  equal(await runCli(["doctor", "-x"], new FakeAgent().fake.platform), 3);
});

Deno.test("doctor -all shows which member reaches which; -format=json has everything", async () => {
  const agent = agentWith(REPORT, [finding("error")]);
  equal(await runCli(["doctor", "-all"], agent.fake.platform), 2);
  deepEqual(agent.bodyOf("diagnose"), { All: true, ForGuest: false });
  match(agent.fake.stdout, /\n {2}from +1 2 3\n1 a +\\ t \+\n2 b +\(no report\)\n3 c +\(no report\)\n$/);
  const other = agentWith(REPORT, [finding("error")]);
  equal(await runCli(["doctor", "-format=json"], other.fake.platform), 2);
  equal(JSON.parse(other.fake.stdout).findings[0].code, "udp-inbound-blocked");
});

Deno.test("status calls an agent healthy only if its report shows no problem of its own", async () => {
  const joinFault = { addresses: ["10.0.0.9"], error: "connection refused", atMs: NOW_MS };
  const cases: readonly [Partial<AgentReport>, string][] = [
    [{}, "a is healthy."],
    [{ joinFault }, "a has not been able to join its cluster: run 'serf doctor'."],
    [{ joinFault, members: REPORT.members }, "a is healthy."],
    [{ members: [fakeMemberReport("a"), FAILED] }, "a cannot reach any other member: run 'serf doctor'."],
    [{ startedAtMs: 0 }, "a knows of no other members."],
    [
      { reloadFailedAtMs: NOW_MS, snapshot: { path: "/s", error: "disk full", failedAtMs: NOW_MS } },
      "a cannot write its snapshot and could not reload its configuration: run 'serf doctor'.",
    ],
  ];
  for (const [changes, state] of cases) {
    const { fake } = agentWith(fakeReport("a", changes));
    equal(await runCli(["status"], fake.platform), 0);
    ok(fake.stdout.includes(`Not encrypted. ${state}\n`), fake.stdout);
  }
});

Deno.test("doctor qualifies its all-clear if there are notes, the diagnosis was cut short, or the agent is older", async () => {
  const cases: readonly [Partial<Diagnosis>, number, RegExp][] = [
    [{ version: RELEASE, notes: ["Pings were lost."] }, 0, /^There may be a problem\.\nPings were lost\.\n$/],
    [{ version: RELEASE, isIncomplete: true, unchecked: "Why." }, 3, /^The check was cut short\.\nWhy\.\n$/],
    [
      { version: "2.0.0", unchecked: "More." },
      0,
      /cannot find all problems\. For a full check, .* More\.\n$/,
    ],
    [{ version: "100.0.0" }, 0, /^No problems found\.\n$/],
  ];
  for (const [more, code, text] of cases) {
    const { fake } = agentWith(REPORT, [], more);
    equal(await runCli(["doctor"], fake.platform), code);
    match(fake.stdout, text);
  }
});

Deno.test("doctor prints what it has within 10 s, if the agent does not finish its diagnosis", async () => {
  const cases: readonly [AgentReport | undefined, number, RegExp][] = [
    [REPORT, 2, /^1 error\n\nERROR: b .* has failed[^]*\nOnly the report from a was checked/],
    [fakeReport("a"), 3, /^The check was cut short\.\nOnly the report from a was checked/],
    [undefined, 3, /^The agent did not respond in time/],
  ];
  for (const [report, code, text] of cases) {
    const agent = new FakeAgent(({ command }) => {
      if (command === "stats") return { body: {} };
      if (command === "report" && report !== undefined) return { body: { Report: JSON.stringify(report) } };
      return { isMissing: command !== "handshake" };
    });
    const ended = runCli(["doctor"], agent.fake.platform);
    const settle = () => new Promise((resolve) => setTimeout(resolve));
    while (!agent.commands.includes("diagnose")) await settle();
    for (let ms = 0; ms < 10_000; ms += 200) {
      await settle();
      agent.fake.clock.runFor(200);
    }
    equal(await ended, code);
    match(agent.fake.stdout, text);
  }
});
