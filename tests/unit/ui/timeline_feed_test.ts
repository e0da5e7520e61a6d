import { TimelineFeed } from "../../../lib/ui/timeline_feed.ts";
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
    feed.onConnected({ name: "a", startedAtMs: STARTED_MS, members }, AbortSignal.abort());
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
