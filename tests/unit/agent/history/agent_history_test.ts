/** What an agent writes down, and what it tells others. */
import { deepEqual, equal, match, ok } from "../../../support/assert.ts";
import { DiskWatch } from "../../../../lib/support/disk_watch.ts";
import { AgentHistory } from "../../../../lib/agent/history/agent_history.ts";
import { findClusterHistory } from "../../../../lib/agent/history/cluster_history.ts";
import { witnessOf } from "../../../../lib/agent/history/history_exchange.ts";
import { Journal } from "../../../../lib/history/journal.ts";
import type { Finding } from "../../../../lib/doctor/finding.ts";
import { type ListedMember, MemberStatus } from "../../../../lib/serf/members/member.ts";
import { SimClock } from "../../../../lib/sim/sim_clock.ts";
import { SeededRandom } from "../../../../lib/base/seeded_random.ts";
import { SimDisk } from "../../../../lib/sim/sim_storage.ts";
import { decodeText, encodeText } from "../../../../lib/wire/text.ts";
import { FakePlatform } from "../../../support/fakes/platform.ts";

const SILENT = { enabled: () => true, log: () => {} };
const ALL = { beginAgeMs: 1e9, endAgeMs: 0, member: "" };

function create() {
  const clock = new SimClock();
  return { clock, history: new AgentHistory(clock, "a", new Journal(clock, SILENT)) };
}

const kindsOf = (history: AgentHistory, member = "") =>
  history.partOf({ ...ALL, member }).entries.map(({ kind, about }) => `${kind} ${about}`.trim());

const finding = (code: Finding["code"], text: string): Finding => ({
  code,
  severity: "warning",
  text,
  evidence: [],
  advice: "",
  members: ["a"],
});

Deno.test("AgentHistory: a file that is not a history file is neither changed nor quoted in the log", async () => {
  const platform = new FakePlatform({});
  const disk = new SimDisk();
  const lines: string[] = [];
  disk.content = encodeText("T9jncgl9mbLus+baTTa7q7nPSUrXwbDi2dhbtqir37s=\n");
  platform.disks.set("/key", disk);
  const logger = { enabled: () => true, log: (_: unknown, text: string) => lines.push(text) };
  for (const historyPath of ["/key", "/none/h"]) {
    const history = await AgentHistory.open(
      { historyPath, nodeName: "a" },
      platform.clock,
      new DiskWatch(platform, logger),
      logger,
    );
    history.onStart();
    deepEqual(kindsOf(history), ["started"]);
    history.close();
  }
  const start = "agent: The history is kept in memory only, and lost when the agent stops: ";
  deepEqual(lines, [
    `${start}/key: the file has no history that this version can read`,
    `${start}open /none/h: no such file or directory`,
  ]);
  ok(decodeText(disk.content, 0, disk.content.length).startsWith("T9jn"));
});

Deno.test("AgentHistory: when a long history is filtered by member, only that member's entries and the agent's start remain", () => {
  const { history } = create();
  history.onStart();
  history.onStall(5_000);
  for (let i = 0; i < 2_000; i++) history.onNameConflict({ name: `b${i}`, addresses: [] });
  deepEqual(kindsOf(history, "a"), ["started", "paused"]);
  deepEqual(kindsOf(history, "b0"), ["started", "conflict b0"]);
});

Deno.test("AgentHistory: findings with the same code are tracked separately, unless they differ only in numbers", () => {
  const { history } = create();
  const texts = () => history.partOf(ALL).entries.map(({ kind, detail }) => `${kind}: ${detail}`);
  const x = (seconds: number) => finding("handler-failed", `\`x\` fails for ${seconds} s.`);
  history.onDiagnosis([x(1), finding("handler-failed", "`y` fails.")]);
  history.onDiagnosis([x(20.5)]);
  deepEqual(texts(), ["problem: `x` fails for 1 s.", "problem: `y` fails.", "solved: `y` fails."]);
});

Deno.test("AgentHistory: an answer that would be too long has the newest entries, and says so", () => {
  const { clock, history } = create();
  for (let i = 0; i < 3_000; i++) {
    history.onNameConflict({ name: `${i}`, addresses: [] });
    clock.runFor(1);
  }
  const part = history.partOf(ALL);
  deepEqual([part.entries.length > 1_400, part.entries.at(-1)!.about, part.isCut], [true, "2999", true]);
  equal(part.beginMs, part.entries[0]!.atMs);
  const answer = history.answer(ALL)!;
  equal(JSON.parse(decodeText(answer, 0, answer.length)).entries.length, part.entries.length);
  equal(history.answer({ member: 1 }), null);
});

Deno.test("findClusterHistory(): out-of-range times and malformed answers are ignored, and valid entries are kept", async () => {
  const { clock, history } = create();
  history.onStart();
  const nowMs = clock.wallMs();
  const entries = [[1e300, "failed", "b"], [-1e300, "failed", "b"], [nowMs + 1e7, "failed", "b"], [
    nowMs,
    "left",
    "b",
  ]];
  const answers: Record<string, unknown> = {
    evil: { writtenAtMs: nowMs, beginMs: -1e300, entries: [...entries, null, {}, [nowMs, "failed", 7]] },
    odd: { writtenAtMs: 1e308, beginMs: -1e308, entries },
    other: { name: "a report" },
    broken: "nonsense",
  };
  const member = (name: string) => ({ name, status: MemberStatus.alive });
  const serf = {
    localMember: () => member("a"),
    members: () => ["a", ...Object.keys(answers), "silent"].map(member),
    ask: (name: string, _request: Uint8Array, _ms: number, done: (ms: number, answer?: Uint8Array) => void) =>
      done(0, name === "silent" ? undefined : encodeText(JSON.stringify(answers[name]))),
  } as unknown as Parameters<typeof findClusterHistory>[1];
  const found = await findClusterHistory(
    history,
    serf,
    { clock, random: new SeededRandom(1) },
    ALL,
    (work) => Promise.try(work),
  );
  deepEqual(found.incidents.map(({ kind, about }) => `${kind} ${about}`.trim()).sort(), [
    "left b",
    "started",
  ]);
  deepEqual(found.silent.toSorted(), ["broken", "other", "silent"]);
  match(JSON.stringify(found), /"isCut":false/);
});

Deno.test("witnessOf(): a clock counts as right if the round trip explains the difference", () => {
  const aheadOf = (writtenAtMs: number) =>
    witnessOf("b", { writtenAtMs, beginMs: 0, entries: [] }, 1_000, 1_100)?.clockAheadMs;
  deepEqual([1_000, 1_050, 1_100, 5_050, 50].map(aheadOf), [0, 0, 0, 4_000, -1_000]);
});

Deno.test("AgentHistory: a crash right after startup is recorded as an unexpected exit at the next start", async () => {
  const platform = new FakePlatform({});
  const start = async () => {
    const history = await AgentHistory.open(
      { historyPath: "/h", nodeName: "a" },
      platform.clock,
      new DiskWatch(platform, SILENT),
      SILENT,
    );
    history.onStart();
    return history;
  };
  await start();
  deepEqual((await start()).partOf(ALL).entries.map(({ detail }) => detail), ["", "unexpectedly"]);
});

Deno.test("AgentHistory: a diagnosis that ran out of time does not mark a finding as solved", () => {
  const { history } = create();
  const found = [finding("packet-loss", "b loses packets.")];
  history.onDiagnosis(found);
  history.onDiagnosis([], true);
  deepEqual(kindsOf(history), ["problem packet-loss"]);
  history.onDiagnosis([]);
  deepEqual(kindsOf(history), ["problem packet-loss", "solved packet-loss"]);
});

Deno.test("AgentHistory: a problem stays open when an upgrade rewords it, until it is really gone", () => {
  const clock = new SimClock();
  const journal = new Journal(clock, SILENT);
  const solved = () =>
    journal.between(0, Infinity).filter(({ kind }) => kind === "solved").map(({ detail }) => detail);
  const textsOf = (findings: Finding[]) => findings.map(({ text }) => text);
  const lasting = [
    finding("check-flapping", "The check `web` flaps on a."),
    finding("versions-differ", "The hosts have different versions of `app`, and no roll-out runs."),
  ];
  const fixed = [
    finding("check-flapping", "The check `db` flaps on a."),
    finding("check-flapping", "The check `web` flaps on a2."),
    finding("check-failing", "The check `web` has failed on a."),
  ];
  const reworded = [
    finding("check-flapping", "The check `web` is flapping on a."),
    finding("versions-differ", "The hosts have different versions of `app`, and no rollout is in progress."),
  ];
  let history = new AgentHistory(clock, "a", journal);
  history.onDiagnosis([...lasting, ...fixed]);
  for (let restarts = 0; restarts < 2; restarts++) {
    clock.runFor(1_000);
    history = new AgentHistory(clock, "a", journal);
    history.onDiagnosis(reworded);
    history.onDiagnosis(reworded);
    deepEqual(solved(), textsOf(fixed));
  }
  history.onDiagnosis([]);
  deepEqual(solved().sort(), textsOf([...fixed, ...lasting, ...reworded]).sort());
});

Deno.test("AgentHistory: the reason for a member's failure is sent to other agents in its own field", () => {
  const { history } = create();
  const reason = { kind: "reported", by: "c", unrefutedMs: 6_000 } as const;
  const member = { name: "b", ip: Uint8Array.of(10, 0, 0, 2), port: 7946, reason } as unknown as ListedMember;
  history.onEvent({ type: "member-failed", members: [member] });
  const answer = history.answer(ALL)!;
  const { entries } = witnessOf("a", JSON.parse(decodeText(answer, 0, answer.length)), 0, 0)!;
  deepEqual(entries.map(({ kind, detail, reason }) => [kind, detail, reason]), [
    ["failed", "", "c reported it, and nothing refuted that for 6.0 s"],
  ]);
});

Deno.test("AgentHistory: a check's failures share an entry only if their reasons differ in nothing but numbers", () => {
  const { history } = create();
  const reasons = [
    "not deployed yet",
    "request 3f9a took 12 ms",
    "request b7 took 9 ms",
    "the process does not run",
  ];
  for (const reason of reasons) history.onCheck("check-failed", "worker", `exit status 1: ${reason}`);
  deepEqual(history.partOf(ALL).entries.map(({ count, detail }) => `${count} ${detail}`), [
    "1 exit status 1: not deployed yet",
    "2 exit status 1: request 3f9a took 12 ms",
    "1 exit status 1: the process does not run",
  ]);
});
