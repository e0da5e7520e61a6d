import type { ClusterHistory, Incident } from "../../../lib/history/schema.ts";
import type { Activity } from "../../../lib/ui/activity.ts";
import { withHistory } from "../../../lib/ui/told_history.ts";
import { deepEqual, equal } from "../../support/assert.ts";

const NOW_MS = 1e12;
const MINUTE_MS = 60_000;

function incident(minutesAgo: number, kind: Incident["kind"], about: string, seenBy = ["a", "c"]): Incident {
  return { atMs: NOW_MS - minutesAgo * MINUTE_MS, kind, about, detail: "", seenBy, witnesses: 3 };
}

function historyOf(incidents: readonly Incident[]): ClusterHistory {
  const witnesses = [{ name: "a", beginMs: NOW_MS - 600 * MINUTE_MS, clockAheadMs: 0 }];
  return { writtenAtMs: NOW_MS, witnesses, silent: [], incidents };
}

const entry = (kind: Activity["kind"], minutesAgo: number): Activity => {
  return { id: minutesAgo, kind, atMs: NOW_MS - minutesAgo * MINUTE_MS, count: 1, names: ["x"], payload: "" };
};

function told(list: readonly Activity[], history: ClusterHistory): readonly Activity[] {
  let id = 1000;
  return withHistory(list, history, "a", () => ++id);
}

Deno.test("withHistory() lists every failure, not only each member's last change", () => {
  const incidents = Array.from({ length: 25 }, (_, index) => [
    incident(51 - 2 * index, "failed", "b"),
    incident(50 - 2 * index, "returned", "b"),
  ]).flat();
  const list = told([entry("join", 2)], historyOf(incidents));
  equal(list.filter(({ kind }) => kind === "fail").length, 25);
  equal(list.length, 50);
  equal(new Set(list.map(({ id }) => id)).size, 50);
  equal(list[0]!.kind, "join");
});

Deno.test("withHistory() keeps events, changed tags, and changes outside of the history's period", () => {
  const list = [
    entry("fail", -1),
    entry("event", 5),
    entry("fail", 6),
    entry("update", 6),
    entry("join", 700),
  ];
  deepEqual(told(list, historyOf([incident(7, "left", "b")])).map(({ kind }) => kind), [
    "fail",
    "event",
    "update",
    "leave",
    "join",
  ]);
});

Deno.test("withHistory() does not duplicate a change that reaches the page just after the history was written", () => {
  const list = [entry("join", -0.02), entry("fail", -0.02)];
  const kinds = told(list, historyOf([incident(0.01, "failed", "x")])).map(({ kind }) => kind);
  deepEqual(kinds, ["join", "fail"]);
});

Deno.test("withHistory() says so if only one of several members saw a change, unless the change is very recent", () => {
  const [newest, older, ...rest] = told(
    [],
    historyOf([
      incident(9, "failed", "b", ["a"]),
      incident(0.2, "joined", "a", ["c"]),
      incident(0.1, "failed", "b", ["a"]),
    ]),
  );
  equal(rest.length, 0);
  equal(newest!.kind, "fail");
  deepEqual([older!.kind, older!.payload], ["warning", "Only a of 3 members reported that b failed."]);
});

Deno.test("withHistory() shows the user events from before the page was opened, and counts none twice", () => {
  const events = (minutesAgo: number, count: number) => ({
    ...incident(minutesAgo, "user-event", "x"),
    count,
  });
  const history = historyOf([events(30, 5_000), events(5, 3)]);
  const received = [entry("event", 5)];
  const counts = (list: readonly Activity[]) =>
    list.map(({ kind, names, count }) => `${kind} ${names} ${count}`);
  const list = told(received, history);
  deepEqual(counts(list), ["event x 1", "event x 2", "event x 5000"]);
  deepEqual(counts(told(list, history)), counts(list));
});

Deno.test("withHistory() shows a failed reload, and shows a partition instead of the failures that it caused", () => {
  const history = historyOf([
    { ...incident(9, "failed", "b"), isFromSplit: true },
    { ...incident(5, "reload-failed", "", ["a"]), detail: "a.json:3: Did you mean x?", witnesses: 1 },
  ]);
  const splits = [{
    atMs: NOW_MS - 9 * MINUTE_MS,
    endMs: NOW_MS - 8 * MINUTE_MS,
    sides: [["a", "c"], ["b"]],
  }];
  deepEqual(
    told([entry("fail", 9)], { ...history, splits }).map(({ kind, payload }) => `${kind}: ${payload}`),
    [
      "warning: A reload of the configuration failed on a: a.json:3: Did you mean x?",
      "warning: b was cut off from the other members for 60 s. Its agent kept running.",
    ],
  );
});

Deno.test("withHistory() lists an event once if the agent received it late, but keeps a new one with the same name", () => {
  const late = { ...entry("event", 1), lateAtMs: NOW_MS - MINUTE_MS };
  const minutesAgo = (...incidents: Incident[]) =>
    told([late], historyOf(incidents)).map(({ atMs }) => (NOW_MS - atMs) / MINUTE_MS);
  deepEqual(minutesAgo(incident(5, "user-event", "x")), [5]);
  deepEqual(minutesAgo(incident(5, "user-event", "x"), incident(1, "user-event", "x")), [1, 5]);
  deepEqual(minutesAgo(incident(5, "user-event", "y")), [1, 5]);
});
