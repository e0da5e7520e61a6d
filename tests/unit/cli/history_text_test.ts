/** The output of `serf history`. */
import { equal, match, ok } from "../../support/assert.ts";
import type { ClusterHistory } from "../../../lib/history/schema.ts";
import { historyText } from "../../../lib/cli/diagnostics/history_text.ts";
import { runCli } from "../../../lib/cli/all_commands.ts";
import { type Answer, FakeAgent } from "./fake_agent.ts";

const HOUR = 3_600_000;
const NOON = new Date(2026, 11, 24, 12).getTime();

function textOf(history: Partial<ClusterHistory>, member = ""): string {
  const witness = { name: "a", beginMs: 0, isCut: false, clockAheadMs: 0 };
  const whole = { writtenAtMs: NOON, witnesses: [witness], silent: [], incidents: [], ...history };
  return historyText(whole, { beginMs: NOON - 24 * HOUR, endMs: NOON, member }, Infinity, (_, text) => text);
}

const failed = (about: string, atMs: number) =>
  ({ atMs, kind: "failed", about, detail: "", seenBy: ["a"], witnesses: 1 }) as const;

Deno.test("history: entries are grouped under a heading for each day", () => {
  equal(
    textOf({ incidents: [failed("b", NOON - 13 * HOUR), failed("c", NOON - HOUR)] }),
    `2026-12-23 12:00:00 to 2026-12-24 12:00:00, as a saw it:

2026-12-23
23:00:00  b failed.

2026-12-24
11:00:00  c failed.
`,
  );
});

Deno.test("history: a time in a sentence includes the date if it falls on another day", () => {
  const incidents = [13, 12.9, 12.8, 11.9, 5, 1].map((hours) => failed("b", NOON - hours * HOUR));
  match(
    textOf({ incidents }),
    /23:00:00 {2}b failed 6 times \(last at 2026-12-24 11:00:00\), and did not return the last time\./,
  );
});

Deno.test("history: names of members cannot forge lines", () => {
  const evil = "x\x1b[31m\n12:00:00  b failed";
  const text = textOf({
    witnesses: [{ name: evil, beginMs: 0, isCut: false, clockAheadMs: 0 }],
    silent: [evil],
    incidents: [failed(evil, NOON - HOUR)],
  });
  ok(!text.includes("\x1b"));
  ok(!/^12:00:00/m.test(text));
});

Deno.test("history: the output says so if the period starts before the agents' histories do", () => {
  const since = (beginMs: number, isCut = false) =>
    textOf({ witnesses: [{ name: "a", beginMs, isCut, clockAheadMs: 0 }] });
  match(since(0), /saw it:\n\nNothing happened\.\n$/);
  match(since(NOON + HOUR), /saw it:\n\nThese agents remember nothing before 2026-12-24 13:00:00\.\n$/);
  match(
    since(NOON - HOUR),
    /Nothing happened\.\n\nThese agents remember nothing before 2026-12-24 11:00:00\.\n$/,
  );
  match(since(NOON - HOUR, true), /use -until='2026-12-24 11:00:00'\.\n$/);
});

Deno.test("serf history accepts a fractional duration, and rejects an empty period", async () => {
  const agent = new FakeAgent(({ command }): Answer | undefined => {
    if (command === "stats") return { body: { runtime: { version: "deno 2.9.6" } } };
    const history = {
      writtenAtMs: 1,
      witnesses: [{ name: "a", beginMs: 0, clockAheadMs: 0 }],
      silent: [],
      incidents: [],
    };
    return command === "history" ? { body: { History: JSON.stringify(history) } } : undefined;
  });
  const run = (...args: string[]) => runCli(["history", ...args], agent.fake.platform);
  equal(await run("-since=1.0000005h"), 0);
  match(agent.fake.stdout, /Nothing happened\./);
  equal(await run("-since=5m", "-until=10m"), 1);
  match(agent.fake.stdout, /The period is empty: -since must be earlier than -until and now\n$/);
});

Deno.test("history: an agent whose history is truncated or starts late is named, unless it is a new member", () => {
  const witness = (name: string, beginMs: number, isCut = false) => ({
    name,
    beginMs,
    isCut,
    clockAheadMs: 0,
  });
  const text = textOf({
    witnesses: [
      witness("a", 0),
      witness("b", NOON - 8 * HOUR, true),
      witness("c", NOON - HOUR),
      witness("d", NOON - HOUR),
    ],
    incidents: [{ ...failed("d", NOON - HOUR), kind: "joined" }],
    unasked: 84,
  });
  match(text, /\nThe history of c only goes back to 2026-12-24 11:00:00\.\n/);
  match(
    text,
    /\nThe response was too large to include what b saw before 2026-12-24 04:00:00\. To see it, use -until=/,
  );
  match(text, /\n84 more members were not asked\./);
});

Deno.test("history: an unknown member is reported as 'No such member'", () => {
  match(
    textOf({ isUnknownMember: true }, "wbe1"),
    /^No such member: 'wbe1' is not in the member list or the history\./,
  );
});

Deno.test("history: incidents of a kind that a later version has added are left out", () => {
  const later = { ...failed("b", NOON - HOUR), kind: "teleported" as "failed" };
  ok(!textOf({ incidents: [later, failed("c", NOON - HOUR)] }).includes("undefined"));
});

Deno.test("history: the reason for a single failure gets its own line, with control characters escaped", () => {
  const b = { ...failed("b", NOON - HOUR), reason: "x\x1b[31m\n12:00:00 reported it" };
  const text = textOf({ incidents: [b] });
  ok(text.endsWith("11:00:00  b failed.\n          Reason: x\\x1b[31m\\n12:00:00 reported it.\n"), text);
  ok(!textOf({ incidents: [b, failed("c", NOON - HOUR)] }).includes("Reason"), "c can have another reason");
});
