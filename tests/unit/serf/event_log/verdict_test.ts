import { judge, type Numbered, type Unnumbered } from "../../../../lib/serf/event_log/verdict.ts";
import { deepEqual, equal } from "../../../support/assert.ts";
import { makeEngine, NO_LOG_LISTENER } from "../../../support/fakes/serf_parts.ts";
import { createLogParts } from "../../../../lib/serf/event_log/log_parts.ts";
import { continueEarlierRun } from "../../../../lib/serf/event_log/earlier_run.ts";
import { POSITIONS_HEADER } from "../../../../lib/serf/event_log/position_lines.ts";
import { ascii } from "../../../support/fakes/serf.ts";

/** A node has restarted. Its floor lies between 1000 and 2000 ms, and its earlier run has delivered up to time 5. */
const FLOOR = {
  isSet: true,
  earliestMs: 1_000,
  atMs: 2_000,
  lTime: 10n,
  ringTime: 5n,
  earlierTime: 5n,
  replays: false,
};
const NUMBERED: Numbered = { way: "log", place: "first", atMs: 0, lTime: 1n, slackMs: Infinity };
const COPY: Unnumbered = { way: "ring", lTime: 11n, isInRing: false, isInLog: false, hasId: false };

for (
  const [change, reason, isSet = true] of [
    [{ place: "done", lTime: 11n }, "seen"],
    [{ place: "follows" }, "continuesLog"],
    [{ place: "beforeMerge", lTime: 11n }, "beforeMerge"],
    [{ lTime: 11n }, "noMembership", false],
    [{ lTime: 11n, atMs: 2_001 }, "afterFloor", false],
    [{ lTime: 10n, atMs: 1_000 }, "beforeFloor"],
    [{ lTime: 10n, atMs: 1_001 }, "mayBeBeforeFloor"],
    [{ lTime: 11n }, "afterFloor"],
    [{ atMs: 2_011, slackMs: 10 }, "afterFloor"],
    [{ atMs: 2_010, slackMs: 10, lTime: 6n }, "inFlightAtJoin"],
    [{ atMs: 2_010, slackMs: 10, lTime: 5n }, "ageUnknown"],
    [{ atMs: 9_000, lTime: 6n }, "ageUnknown"],
  ] as const
) {
  Deno.test(`a numbered event with ${Deno.inspect(change)} gets the verdict ${reason}`, () => {
    equal(judge({ ...NUMBERED, ...change }, { ...FLOOR, isSet }), reason);
  });
}

for (
  const [change, reason, isSet = true] of [
    [{ isInRing: true }, "seen"],
    [{ lTime: 5n }, "beforeFloor"],
    [{ lTime: 12n }, "noMembership", false],
    [{ way: "gossip" }, "afterFloor", false],
    [{ isInLog: true }, "comesFromLog"],
    [{ isInLog: true, lTime: 10n }, "replayed"],
    [{ isInLog: true, hasId: true, lTime: 10n }, "comesFromLog"],
    [{ lTime: 2n ** 64n - 1n }, "beforeFloor"],
  ] as const
) {
  Deno.test(`an unnumbered event with ${Deno.inspect(change)} gets the verdict ${reason}`, () => {
    equal(judge({ ...COPY, ...change }, { ...FLOOR, isSet }), reason);
  });
}

Deno.test("without a snapshot, saved positions are used only by the node with exactly the same name", () => {
  for (const node of ["me", "m", "me2"]) {
    const engine = makeEngine();
    const parts = createLogParts(engine, NO_LOG_LISTENER);
    const line = JSON.stringify({ node, clock: "9", joined: [7, 0, "3"], records: ["run"] });
    const storage = { read: () => ascii(`${POSITIONS_HEADER}${line}\n`) };
    const { records, discarded } = continueEarlierRun(
      engine,
      parts,
      { ending: "none", eventTime: 0n },
      storage,
    );
    deepEqual([parts.floor.cluster, records, discarded], node === "me" ? [7, ["run"], []] : [0, [], ["run"]]);
  }
});

const PARTNER = { lTime: 5n, cluster: 7, listsThisNode: false, hasEvents: true, join: "skips" };

/** A node that joined cluster 7 at 100 s, when the Lamport time was 5. */
function joined() {
  const engine = makeEngine();
  const { floor } = createLogParts(engine, NO_LOG_LISTENER);
  floor.start(0n);
  engine.eventClock.witness(20n);
  engine.clock.runFor(100_000);
  floor.onPushPull(PARTNER);
  engine.clock.runFor(100_000);
  /** The verdicts for an event that comes from its log, and for its copy in a push/pull. */
  const verdicts = (
    atMs,
    lTime,
  ) => [judge({ ...NUMBERED, atMs, lTime }, floor), judge({ ...COPY, lTime }, floor)];
  return { floor, verdicts };
}

Deno.test("a second join skips earlier events only if it joins a different cluster", () => {
  for (const [cluster, expected] of [[7, "afterFloor"], [3, "beforeFloor"], [9, "beforeFloor"]]) {
    const { floor, verdicts } = joined();
    floor.onPushPull({ ...PARTNER, cluster, lTime: 20n });
    deepEqual([floor.cluster, ...verdicts(150_000, 10n)], [Math.min(7, cluster), expected, expected]);
  }
});

Deno.test("an event from before the join is skipped, even if the first contact's Lamport clock was behind", () => {
  for (const [atMs, expected] of [[90_000, "beforeFloor"], [110_000, "afterFloor"]]) {
    const { floor, verdicts } = joined();
    floor.onDated({ atMs, lTime: 8n });
    deepEqual(verdicts(atMs, 8n), [expected, expected]);
  }
});

Deno.test("an event whose Lamport time is below the floor's is skipped only if it was sent before the join", () => {
  for (const [atMs, expected] of [[40_000, "beforeFloor"], [160_000, "afterFloor"]]) {
    const { floor } = joined();
    floor.onDated({ atMs, lTime: 3n });
    equal(judge({ ...NUMBERED, atMs, lTime: 3n, slackMs: 0 }, floor), expected);
  }
});

Deno.test("the events of an evicted log are not accepted again", () => {
  const { floor, verdicts } = joined();
  floor.onForgotten({ atMs: 150_000, lTime: 10n });
  deepEqual([verdicts(151_000, 10n)[0], verdicts(151_000, 11n)[0]], ["beforeFloor", "afterFloor"]);
});
