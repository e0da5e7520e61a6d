import { deepEqual, ok } from "../../support/assert.ts";
import { claimOf } from "../../lab/history/claims.ts";
import { PAST_INCIDENTS } from "../../lab/history/incidents.ts";
import { judge, type Truth } from "../../lab/history/judge.ts";
import { type IncidentName, runHistory } from "../../lab/history/run.ts";

const NAMES = [
  ...Object.keys(PAST_INCIDENTS),
  "busy-host",
  "handler-fails",
  "moved",
  "twins",
] as IncidentName[];

for (const name of NAMES) {
  Deno.test(`history: it describes the incident ${name} in at most three lines, with no false statement`, async () => {
    const { told, falseClaims, claims } = await runHistory({ seed: 1, among: [name], count: 1 });
    const story = claims.map(({ text }) => text).join("\n");
    deepEqual([told.length, falseClaims], [1, []], story);
    ok(told[0]!.lines <= 3, story);
  });
}

Deno.test("history: the judge rejects a sentence with the wrong cause, member, time or side of a partition", () => {
  const truths: Truth[] = [
    { name: "healed-partition", members: ["n1", "n2", "n3"], atMs: 10_000, right: ["split"], alsoTrue: [] },
  ];
  const verdict = (text: string, atMs = 20_000) => {
    const { told, falseClaims } = judge([claimOf(atMs, text)], truths, 2);
    return falseClaims.length > 0 ? "false" : told.length > 0 ? "told" : "missed";
  };
  const split = (a: string, b: string) =>
    `The cluster was split for 24 s: ${a} were on one side, ${b} on the other.`;
  deepEqual(verdict(split("n4, n5 and n6", "n1, n2 and n3")), "told");
  deepEqual(verdict(split("n4, n5 and n6", "n1 and n2")), "missed");
  const wrong = [
    "n1, n2 and n3 failed.",
    "n4 was cut off from the other members for 9 s.",
    split("n3, n4, n5 and n6", "n1 and n2"),
    split("n4 and n5", "n1, n2, n3 and n6"),
    "The user event `deploy` arrived 3 times (last at 9 s).",
    "Something else happened to n1.",
  ];
  for (const text of wrong) deepEqual(verdict(text), "false", text);
  deepEqual(verdict(split("n4, n5 and n6", "n1, n2 and n3"), 0), "false");
});

Deno.test("history: the judge treats too high a count as false, and too low a count as a missed incident", () => {
  const truths: Truth[] = [
    { name: "killed-often", members: ["n1"], atMs: 0, times: 4, right: ["crashed"], alsoTrue: ["failed"] },
  ];
  const verdict = (text: string) => {
    const { told, falseClaims } = judge([claimOf(1_000, text)], truths, 0);
    return [told.length, falseClaims.length];
  };
  const crashed = (times: number) =>
    verdict(`The agent on n1 exited unexpectedly ${times} times (last at 9 s).`);
  deepEqual([3, 4, 5].map(crashed), [[0, 0], [1, 0], [0, 1]]);
  deepEqual(verdict("n1 failed 5 times (last at 9 s), and returned each time."), [0, 1]);
});
