import { doubtOf, withTrueTimes } from "../../../lib/ui/agent_start.ts";
import { deepEqual, equal } from "../../support/assert.ts";

const STARTED_MS = 1e12;
const afterS = (seconds: number) => STARTED_MS + 1_000 * seconds;
/** It was paused from 600 s to 640 s. */
const AGENT = {
  name: "a",
  startedAtMs: STARTED_MS,
  aliveCount: 3,
  standstills: [{ atMs: afterS(640), lengthMs: 40_000 }, { atMs: afterS(300), lengthMs: 900 }],
};

/** The time that the page shows for a status that the agent noted at `seconds`, or undefined. */
function shownS(status: string, seconds: number, changes: [string, number][] = [], name = "b") {
  const activities = changes.map(([kind, seconds]) => ({ kind, atMs: afterS(seconds), names: [name] }));
  const [{ statusAtMs }] = withTrueTimes(
    AGENT,
    [{ name, status, statusAtMs: afterS(seconds), returns: 0 }],
    activities,
  );
  return statusAtMs === 0 ? undefined : (statusAtMs - STARTED_MS) / 1_000;
}

Deno.test("withTrueTimes() shows no time for a member that a new agent has only found", () => {
  deepEqual([shownS("alive", 1), shownS("left", 1), shownS("alive", 1, [["join", -9_000]])], [
    undefined,
    undefined,
    undefined,
  ]);
  deepEqual([shownS("alive", 20, [["join", 20]]), shownS("alive", 0, [], "a"), shownS("alive", 301)], [
    20,
    0,
    301,
  ]);
  // The time of an earlier failure comes from a peer.
  equal(shownS("failed", -500), -500);
});

Deno.test("withTrueTimes() dates a change during a pause by the timeline, or not at all", () => {
  equal(shownS("failed", 645, [["fail", 610], ["join", 100]]), 610);
  deepEqual([shownS("failed", 645), shownS("failed", 645, [["fail", 100]])], [undefined, undefined]);
  equal(shownS("failed", 700), 700);
});

Deno.test("doubtOf() lasts for a while after a long pause, or until a new agent has joined", () => {
  const doubtAt = (seconds: number, more = {}) =>
    doubtOf({ ...AGENT, writtenAtMs: afterS(seconds), ...more });
  equal(doubtAt(641), "a was paused for 40 s, and is catching up");
  equal(doubtAt(2, { aliveCount: 1, joinFault: {} }), "a is still joining the cluster");
  deepEqual([doubtAt(2), doubtAt(2, { aliveCount: 1 }), doubtAt(301), doubtAt(680)], ["", "", "", ""]);
});
