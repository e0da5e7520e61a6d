/** Decides which rollout is an event's last one, for `serf rollout -watch`, the doctor and the dashboard. */
import { countsText } from "../model/outcome.ts";
import type { RolloutView } from "../model/progress.ts";
import type { RunsReply, ToldRollout } from "../peers/calls.ts";

/** A view lists at most this many hosts. */
const RESULTS_MAX = 24;

/**
 * Lists the running rollouts, lease holders first, followed by the last rollout of every other event.
 * @param name the event name, or "" for all events.
 * @param away the running rollouts whose leaders did not answer.
 */
export function lastRollouts(
  name: string,
  replies: readonly [string, RunsReply][],
  away: readonly RolloutView[],
): RolloutView[] {
  const views = [...replies.flatMap(([, { rollouts }]) => rollouts), ...away]
    .filter((view) => name === "" || view.name === name).sort((a, b) => b.ageMs - a.ageMs);
  const running = views.filter(({ end }) => !end).sort((a, b) => Number(b.hasLease) - Number(a.hasLease));
  const ended = new Map(views.map((view) => [view.name, view]));
  // The record of an event that was removed from all hosts is of no interest.
  const known = new Set([
    name,
    ...ended.keys(),
    ...replies.flatMap(([, { names }]) => names.map((host) => host.name)),
  ]);
  const told = replies.flatMap(([, { lastRollout, lastRollouts = [] }]) =>
    lastRollout ? { ...lastRollout, name } : lastRollouts
  );
  for (const [each, same] of Map.groupBy(told, (rollout) => rollout.name ?? "")) {
    const recorded = known.has(each) && recordedRollout(each, same, replies);
    if (recorded && recorded.ageMs <= (ended.get(each)?.ageMs ?? Infinity)) ended.set(each, recorded);
  }
  for (const view of running) ended.delete(view.name);
  return [...running, ...ended.values()];
}

/** Reconstructs a rollout from its targets' records. @returns undefined if its leader still reports it. */
function recordedRollout(
  name: string,
  told: readonly ToldRollout[],
  replies: readonly [string, RunsReply][],
): RolloutView | undefined {
  const stamp = told.reduce((newest, each) => Math.max(newest, each.stamp), -Infinity);
  const same = told.filter((each) => each.stamp === stamp);
  const last = same.find(({ end }) => end) ?? same[0]!;
  const { version, by, from, rollback, ageMs } = last;
  const leader = replies.find(([member]) => member === from)?.[1];
  // A leader that reports any rollout of the event has either not restarted, or has led a later one.
  if (!last.isCancelled && leader?.rollouts.some((view) => view.name === name)) return undefined;
  const results = same.flatMap(({ result }) => result ?? []);
  const failedFirst = results.toSorted((a, b) => Number(a.status === "ok") - Number(b.status === "ok"));
  const end = last.end ?? {
    summary: `Unknown: ${countsText(results, 0, 0)}`,
    fault: `Its leader ${from} ${
      leader ? "has restarted" : "is not answering"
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
