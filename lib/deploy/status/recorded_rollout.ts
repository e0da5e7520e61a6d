/** Reconstructs the last rollout of an event from its targets' records, if its leader no longer reports it. */
import { countsText } from "../model/outcome.ts";
import type { RolloutView } from "../model/progress.ts";
import type { RunsReply } from "../peers/calls.ts";

/** A view lists at most this many hosts. */
const RESULTS_MAX = 24;

/**
 * @param views the rollouts of this event that leaders have reported: the running ones, or else the last finished one.
 * @returns undefined if one of `views` is the event's last rollout.
 */
export function recordedRollout(
  name: string,
  replies: readonly [string, RunsReply][],
  views: readonly RolloutView[],
): RolloutView | undefined {
  const told = replies.flatMap(([, { lastRollout }]) => lastRollout ?? []);
  const stamp = told.reduce((newest, each) => Math.max(newest, each.stamp), -Infinity);
  const same = told.filter((each) => each.stamp === stamp);
  const last = same.find(({ end }) => end) ?? same[0];
  if (last === undefined) return undefined;
  const { version, by, from, rollback, ageMs } = last;
  // A leader that reports any rollout of the event has either not restarted, or has led a later one.
  const isReported = !last.isCancelled &&
    replies.some(([member, { rollouts }]) => member === from && rollouts.length > 0);
  if (isReported || views.some((view) => view.end === undefined || view.ageMs < ageMs)) return undefined;
  const results = same.flatMap(({ result }) => result ?? []);
  const failedFirst = results.toSorted((a, b) => Number(a.status === "ok") - Number(b.status === "ok"));
  const hasAnswered = replies.some(([member]) => member === from);
  const end = last.end ?? {
    summary: `Unknown: ${countsText(results, 0, 0)}`,
    fault: `Its leader ${from} ${
      hasAnswered ? "has restarted" : "is not answering"
    }, and the hosts have no record of its result. Run 'serf deployed' to check them`,
    exitCode: 1,
  };
  return {
    id: 0,
    name,
    version,
    by,
    from,
    ageMs,
    ...rollback && { rollback },
    hasLease: false,
    total: same.length,
    done: results.length,
    results: failedFirst.slice(0, RESULTS_MAX).reverse(),
    running: [],
    pending: [],
    waiting: "",
    end,
  };
}
