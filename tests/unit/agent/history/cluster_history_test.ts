/** What several agents write down, asked for and told as `serf history` does it. */
import { decodeJson } from "../../../../lib/wire/json.ts";
import { deepEqual, equal, match, ok } from "../../../support/assert.ts";
import { AgentHistory } from "../../../../lib/agent/history/agent_history.ts";
import { findClusterHistory } from "../../../../lib/agent/history/cluster_history.ts";
import type { HistoryPeriod } from "../../../../lib/agent/history/history_exchange.ts";
import { SeededRandom } from "../../../../lib/base/seeded_random.ts";
import type { Finding } from "../../../../lib/doctor/finding.ts";
import { Journal } from "../../../../lib/history/journal.ts";
import { tellHistory } from "../../../../lib/history/story.ts";
import { ANSWER_BYTES_MAX } from "../../../../lib/memberlist/messages/messages.ts";
import type { SerfEvent } from "../../../../lib/serf/events.ts";
import { MemberStatus } from "../../../../lib/serf/members/member.ts";
import { SimClock } from "../../../../lib/sim/sim_clock.ts";
import { SimDisk } from "../../../../lib/sim/sim_storage.ts";

const SILENT = { enabled: () => true, log: () => {} };
const MINUTE = 60_000;
const DAY = 1_440 * MINUTE;

/** Creates the histories of the agents n0, n1 and so on. `ask` asks n0. */
function cluster(size: number) {
  const clock = new SimClock();
  const beginMs = clock.wallMs();
  const agents = Array.from(
    { length: size },
    (_, i) => new AgentHistory(clock, `n${i}`, new Journal(clock, SILENT)),
  );
  const members = agents.map((_, i) => ({ name: `n${i}`, status: MemberStatus.alive }));
  const serf = {
    localMember: () => members[0],
    members: () => members,
    ask(name: string, request: Uint8Array, _ms: number, done: (ms: number, answer?: Uint8Array) => void) {
      const answer = agents[Number(name.slice(1))]!.answer(decodeJson(request).history)!;
      ok(answer.length <= ANSWER_BYTES_MAX);
      done(0, answer);
    },
  } as unknown as Parameters<typeof findClusterHistory>[1];
  const ask = async (period: Partial<HistoryPeriod> = {}) => {
    const whole = { beginAgeMs: DAY, endAgeMs: 0, member: "", ...period };
    const ports = { clock, random: new SeededRandom(1) };
    const history = await findClusterHistory(agents[0]!, serf, ports, whole, (work) => Promise.try(work));
    const lines = tellHistory(history, (ms) => `${Math.round((ms - beginMs) / MINUTE)} min`).map(({ text }) =>
      text
    );
    return { ...history, lines };
  };
  return { clock, agents, ask };
}

const userEvent = (name: string): SerfEvent => ({
  type: "user",
  name,
  lTime: 1n,
  payload: null,
  coalesce: false,
});
const memberEvent = (type: string, name: string) =>
  ({ type, members: [{ name, ip: new Uint8Array(4), port: 1 }] }) as unknown as SerfEvent;

Deno.test("history: a long pause is still shown after a day with handler failures, short pauses and events every minute", async () => {
  const { clock, agents, ask } = cluster(2);
  const busy = agents[1]!;
  for (let minute = 0; minute < 1_440; minute++) {
    for (const command of ["a", "b", "c"]) busy.onHandlerFailure(command, "exit status 1");
    busy.onStall(minute === 100 ? 45_000 : 1_000 + minute);
    busy.onEvent(userEvent("tick"));
    if (minute === 200) busy.onEvent(userEvent("deploy"));
    clock.runFor(MINUTE);
  }
  const { lines, witnesses } = await ask();
  deepEqual(lines, [
    ..."abc".split("").map((name) =>
      `The event handler \`${name}\` failed on n1 1440 times (last at 1439 min): exit status 1.`
    ),
    "The agent on n1 was paused 1440 times (last at 1439 min): its process was suspended or starved of CPU time. The longest pause lasted 45 s, and ended at 100 min.",
    "The user event `tick` arrived 1440 times (last at 1439 min).",
    "The user event `deploy` arrived.",
  ]);
  ok(witnesses.every(({ isCut }) => !isCut));
});

Deno.test("history: user events with long, heavily escaped names do not push other entries out of an answer", async () => {
  const { clock, agents, ask } = cluster(2);
  agents[1]!.onReloadFailure("a.json:3: unknown key");
  for (let i = 0; i < 1_000; i++) {
    agents[1]!.onEvent(userEvent(`${i}${"\u0001".repeat(100)}`));
    clock.runFor(10_000);
  }
  const { lines, incidents } = await ask();
  equal(lines[0], "A reload of the configuration failed on n1: a.json:3: unknown key.");
  equal(incidents.reduce((sum, { count = 0 }) => sum + count, 0), 1 + 1_000);
});

Deno.test("history: a member is reported as unknown only if it is in neither the member list nor any agent's history", async () => {
  const { clock, agents, ask } = cluster(2);
  agents[1]!.onEvent(memberEvent("member-leave", "gone"));
  agents[1]!.onEvent(userEvent("wbe1"));
  clock.runFor(2 * DAY);
  const isUnknown = async (member: string) => (await ask({ member })).isUnknownMember;
  deepEqual(await Promise.all(["wbe1", "gone", "n1", ""].map(isUnknown)), [
    true,
    undefined,
    undefined,
    undefined,
  ]);
});

Deno.test("history: in a large cluster, the requested member is always asked", async () => {
  const { agents, ask } = cluster(100);
  for (const agent of agents) agent.onStall(5_000);
  equal((await ask()).unasked, 84);
  for (const member of ["n17", "n50", "n99"]) {
    match(`${(await ask({ member })).lines}`, new RegExp(`^The agent on ${member} did not run`));
  }
});

Deno.test("history: a partition is shown in full when the request covers only one member or part of its duration", async () => {
  const { clock, agents, ask } = cluster(4);
  const across = (type: string) =>
    agents.forEach((agent, i) =>
      (i < 2 ? ["n2", "n3"] : ["n0", "n1"]).forEach((name) => agent.onEvent(memberEvent(type, name)))
    );
  across("member-failed");
  clock.runFor(24_000);
  across("member-join");
  const told = ["The cluster was split for 24 s: n0 and n1 were on one side, n2 and n3 on the other."];
  deepEqual((await ask({ member: "n3" })).lines, told);
  deepEqual((await ask({ endAgeMs: 10_000 })).lines, told);
  deepEqual((await ask({ beginAgeMs: 10_000 })).lines, told);
});

Deno.test("history: a finding is recorded as solved even if the agent restarted after finding it", () => {
  const clock = new SimClock();
  const disk = new SimDisk();
  const start = () =>
    new AgentHistory(clock, "a", new Journal(clock, SILENT, { storage: disk.open(), node: "a" }));
  const finding = { code: "clock-wrong", text: "The clock of b is 3 h ahead." } as Finding;
  for (const findings of [[finding], [{ ...finding, text: "The clock of b is 90 min ahead." }], []]) {
    const history = start();
    history.onDiagnosis(findings);
    history.close();
    clock.runFor(MINUTE);
  }
  deepEqual(start().partOf({ beginAgeMs: DAY, endAgeMs: 0, member: "" }).entries.map(({ kind }) => kind), [
    "problem",
    "solved",
  ]);
});
