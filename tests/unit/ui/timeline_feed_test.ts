import { TimelineFeed } from "../../../lib/ui/timeline_feed.ts";
import { withHistory } from "../../../lib/ui/told_history.ts";
import { deepEqual } from "../../support/assert.ts";

const STARTED_MS = 1e12;

const member = (name, more = {}) => ({
  name,
  status: "alive",
  statusAtMs: STARTED_MS + 100,
  returns: 0,
  ...more,
});

/** The joins that the page shows after an event about b, a second after its agent has started. */
function shownJoins(listed) {
  const members = [member("a"), ...listed];
  const feed = new TimelineFeed(() => {});
  const original = globalThis.setTimeout;
  // The page would load the history again later.
  globalThis.setTimeout = () => 0;
  try {
    const report = { name: "a", startedAtMs: STARTED_MS, standstills: [], members };
    feed.onReport(report);
    feed.onConnected(report, AbortSignal.abort());
    const event = { event: "member-join", atMs: STARTED_MS + 1_000, members: [member("b")] };
    feed.onEvent(event, new Map(members.map((each) => [each.name, each])));
    return feed.activities.filter(({ kind }) => kind === "join").flatMap(({ names }) => names);
  } finally {
    globalThis.setTimeout = original;
  }
}

Deno.test("TimelineFeed shows no join for a member that a new agent has only found", () => {
  deepEqual(shownJoins([]), []);
  // The event is coalesced, so the page can connect in between, and already have the member.
  deepEqual(shownJoins([member("b")]), []);
});

Deno.test("TimelineFeed shows the return of a member just after the agent has started", () => {
  deepEqual(shownJoins([member("b", { status: "failed" })]), ["b"]);
  deepEqual(shownJoins([member("b", { returns: 1 })]), ["b"]);
});

for (const isReportFirst of [true, false]) {
  Deno.test(`TimelineFeed dates nothing at the end of a pause, if the report comes ${isReportFirst ? "first" : "last"}`, () => {
    const resumedMs = STARTED_MS + 600_000;
    const before = {
      name: "a",
      startedAtMs: STARTED_MS,
      writtenAtMs: resumedMs - 30_000,
      standstills: [],
      members: [],
    };
    const after = {
      ...before,
      writtenAtMs: resumedMs + 50,
      standstills: [{ atMs: resumedMs, lengthMs: 20_000 }],
    };
    const feed = new TimelineFeed(() => {});
    const original = globalThis.setTimeout;
    globalThis.setTimeout = () => 0;
    try {
      feed.onReport(before);
      if (isReportFirst) feed.onReport(after);
      feed.onEvent({ event: "user", atMs: resumedMs + 10, name: "x", payload: "" }, new Map());
      feed.onEvent({ event: "member-failed", atMs: resumedMs + 20, members: [member("b")] }, new Map());
      feed.onReport(after);
    } finally {
      globalThis.setTimeout = original;
    }
    const merged = (list, atMs) =>
      withHistory(
        list,
        {
          writtenAtMs: resumedMs + 15,
          witnesses: [{ name: "c", beginMs: 0, clockAheadMs: 0 }],
          silent: [],
          incidents: [{ atMs, kind: "user-event", about: "x", detail: "", seenBy: ["c"], witnesses: 1 }],
        },
        "a",
        () => 0,
      );
    const briefs = (list) => list.map(({ kind, atMs }) => `${kind} ${atMs - resumedMs}`);
    const list = merged(feed.activities, resumedMs - 15_000);
    deepEqual(briefs(list), ["event -15000"]);
    // A later history may take its events from the paused agent.
    deepEqual(briefs(merged(list, resumedMs)), ["event 10"]);
  });
}
