/** Works out which deployments in this host's history were rolled back. Also trims the history when it is full. */
import { isGoodRun, isMarkedBy, type PastRun, type RollbackMark } from "../model/release.ts";
import { versionIn } from "../../retained/entry.ts";
import { GOOD_VERSIONS_MAX } from "../model/kept_versions.ts";
import { isSameVersion, type RecordedRun, withStandingFailure } from "./record.ts";
import { withIntents } from "./inferred_intents.ts";

export const RUNS_MAX = 20;

export interface MarkedRun extends Omit<PastRun, "ageMs"> {
  readonly recorded: RecordedRun;
}

type Described = Omit<MarkedRun, "intent" | "isTakenBack"> & Pick<RecordedRun, "way" | "intent">;

/** Cached because computing a version may involve hashing. Recorded runs are immutable, so they are safe as keys. */
const described = new WeakMap<RecordedRun, Described>();

function describe(recorded: RecordedRun): Described {
  const { payload, files, revision = recorded.eventRevision, state, way, intent, by, from } = recorded;
  const run = described.get(recorded) ?? {
    ...payload !== undefined && versionIn({ payload }),
    ...files && { files: files.id },
    ...revision && { revision },
    ...intent && { intent },
    state,
    way,
    by,
    from,
    recorded,
  };
  described.set(recorded, run);
  return run;
}

/** Returns the runs whose handlers started, oldest first, each with its intent and whether it was rolled back. */
export function markRuns(runs: readonly RecordedRun[], marks: readonly RollbackMark[]): MarkedRun[] {
  const isMarked = (run: Described) => marks.some((mark) => isMarkedBy(mark, { intent: "release", ...run }));
  const begun = runs.filter(({ hasNotBegun }) => !hasNotBegun).map((run) =>
    run.otherFailure ? { ...describe(run), state: withStandingFailure(run, runs).state } : describe(run)
  );
  const read = withIntents(begun, isMarked);
  for (const run of read) run.isTakenBack ||= isMarked(run);
  return read;
}

/**
 * Drops the oldest runs that exceed the limit. Keeps the last release and the first success of each good version, so
 * that repeats and failures do not push out the runs that a rollback needs.
 */
export function withinLimit(
  runs: readonly RecordedRun[],
  marks: readonly RollbackMark[],
): readonly RecordedRun[] {
  if (runs.length <= RUNS_MAX) return runs;
  const marked = markRuns(runs, marks);
  const good = marked.filter(isGoodRun).map(({ recorded }) => recorded);
  const firsts = good.filter((run, index) => index === 0 || !isSameVersion(run, good[index - 1]!));
  const lastRelease = marked.findLast(({ intent }) => intent === "release")?.recorded;
  const spared = new Set([...firsts.slice(-GOOD_VERSIONS_MAX), lastRelease]);
  const dropped = new Set(runs.filter((run) => !spared.has(run)).slice(0, runs.length - RUNS_MAX));
  return runs.filter((run) => !dropped.has(run));
}
