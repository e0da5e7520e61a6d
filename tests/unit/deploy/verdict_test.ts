/** Each case of the verdict, and the hold. */
import { withCursors } from "../../../lib/deploy/records/handler_cursors.ts";
import { backupOf } from "../../../lib/deploy/records/cursor_backup.ts";
import { type NameRecord, nextRun, type RecordedRun } from "../../../lib/deploy/records/record.ts";
import { type DeploymentState, holdOf, runVerdict } from "../../../lib/deploy/host/verdict.ts";
import type { RunRequest } from "../../../lib/deploy/model/run_request.ts";
import type { EventHandler } from "../../../lib/handlers/event_handler.ts";
import { deepEqual, equal } from "../../support/assert.ts";

const PLAIN: EventHandler = {
  script: "log",
  filters: [],
  tags: new Map(),
  timeoutMs: 0,
  parallel: 1,
  once: false,
  retained: false,
};
const RETAINED: EventHandler = { ...PLAIN, script: "install", retained: true, retries: 10 };
const EMPTY: NameRecord = { name: "deploy", cursors: [], runs: [] };

const revisionAt = (stamp: number) => ({ stamp, log: 1, number: 1 });
/** A version has its number as its stamp and as its Lamport time. */
const version = (n: number) => ({
  name: "deploy",
  payload: btoa(`v${n}`),
  lTime: `${n}`,
  revision: revisionAt(n),
  from: "lb",
});
const runRequest = (trigger: RunRequest["trigger"], n: number, more: Partial<RunRequest> = {}) => ({
  ...version(n),
  revision: revisionAt(n),
  trigger,
  by: "",
  ...more,
});

/** Version 2 is retained. */
const USUAL: DeploymentState = {
  record: EMPTY,
  configured: [PLAIN, RETAINED],
  value: { ...version(2), atMs: 0, isDeleted: false },
  knowsValues: true,
  openRevisions: [],
  hasEvents: false,
  hasServed: true,
  time: 10n,
  wallMs: 60_000,
};

function ran(n: number, more: Partial<RecordedRun> = {}): { record: NameRecord } {
  const run: RecordedRun = {
    ...nextRun(EMPTY, 0),
    revision: revisionAt(n),
    way: "rollout",
    state: "ok",
    hasRetained: true,
    ...more,
  };
  return { record: { ...withCursors(EMPTY, [PLAIN, RETAINED], version(n)), runs: [run] } };
}

const failed = (retries: number) => ran(2, { way: "catch-up", state: "failed", retries });
const CATCH_UP = runRequest("catch-up", 2);

const VERDICTS: readonly (readonly [string, RunRequest, Partial<DeploymentState>, string, EventHandler?])[] =
  [
    ["a rollout after a newer run", runRequest("rollout", 3), ran(4), "skip"],
    [
      "a rollout while a newer one is running",
      runRequest("rollout", 3),
      { openRevisions: [revisionAt(4)] },
      "skip",
    ],
    ["a rollout before the values are known", runRequest("rollout", 3), { knowsValues: false }, "run"],
    ["an event that does not coalesce", runRequest("event", 0), ran(4), "run"],
    ["an event before the values are known", runRequest("event", 3), { knowsValues: false }, "wait"],
    [
      "an event before the values are known, without `retained`",
      runRequest("event", 3),
      { knowsValues: false },
      "run",
      PLAIN,
    ],
    ["a catch-up with a replaced value", runRequest("catch-up", 1), {}, "skip"],
    [
      "an old event from before a restart",
      runRequest("event", 3, { isRestored: true }),
      ran(4),
      "run",
      PLAIN,
    ],
    [
      "an old event from before a restart, with `retained`",
      runRequest("event", 3, { isRestored: true }),
      ran(4),
      "skip",
    ],
    ["an event that is older than the value", runRequest("event", 1), {}, "skip"],
    [
      "an event arrives while a catch-up runs the same version",
      runRequest("event", 2),
      { openRevisions: [revisionAt(2)] },
      "skip",
    ],
    ["a late event without a revision", runRequest("event", 1, { revision: undefined }), ran(2), "skip"],
    ["a new event without a revision", runRequest("event", 3, { revision: undefined }), ran(2), "run"],
    [
      "an event after a lost Lamport clock",
      runRequest("event", 0, { revision: undefined }),
      { time: 1n },
      "run",
    ],
    ["a catch-up on a canary", CATCH_UP, ran(3), "skip"],
    ["a catch-up on a current host", CATCH_UP, ran(2), "skip"],
    ["a catch-up after a failed rollout", CATCH_UP, ran(2, { state: "failed" }), "skip"],
    ["a failed catch-up", CATCH_UP, failed(0), "run"],
    ["a catch-up that has used up `retries`", CATCH_UP, failed(10), "skip"],
    ["a catch-up while an event is pending", CATCH_UP, { hasEvents: true }, "wait"],
    ["a catch-up on a host that is behind", CATCH_UP, ran(1), "run"],
  ];

for (const [name, given, deployment, action, handler = RETAINED] of VERDICTS) {
  Deno.test(`runVerdict(): ${name}: ${action}`, () => {
    equal(runVerdict(given, handler, { ...USUAL, ...deployment }).action, action);
  });
}

Deno.test("runVerdict() doubles the pause between attempts up to 5 minutes, and ends it if the clock goes back", () => {
  const verdict = (retries: number, wallMs: number) =>
    runVerdict(CATCH_UP, RETAINED, { ...USUAL, ...failed(retries), wallMs });
  deepEqual(
    [0, 1, 8, 9].map((retries) => verdict(retries, 0)),
    [1_000, 2_000, 256_000, 300_000].map((forMs) => ({ action: "wait", forMs })),
  );
  deepEqual(verdict(9, -3_600_000), { action: "run" });
});

Deno.test("holdOf() keeps a host out of DNS after a failed catch-up only if the host is new", () => {
  /** The holds of a host that serves, of one that boots, and of a new one. */
  const holds = (more: Partial<DeploymentState>) => [
    holdOf([RETAINED], { ...USUAL, ...more }, false),
    holdOf([RETAINED], { ...USUAL, ...more }, true),
    holdOf([RETAINED], { ...USUAL, ...more, hasServed: false }, true),
  ];
  deepEqual(holds(ran(1)), ["none", "held", "held"]);
  deepEqual(holds(ran(2)), ["none", "none", "none"]);
  deepEqual(holds(failed(0)), ["none", "none", "failing"]);
  deepEqual(holds({ ...failed(0), value: undefined }), ["none", "none", "none"]);
});

Deno.test("the revision in a cursor backup does not decrease when an old event runs after a restart", () => {
  const { record } = ran(4);
  const runs = [...record.runs, ...ran(3, { id: 2, way: "event" }).record.runs];
  deepEqual(backupOf({ ...record, runs })!.all, revisionAt(4));
});
