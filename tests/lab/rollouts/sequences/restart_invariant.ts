/** What an operator expects of `serf app restart`. invariants.ts has the other invariants. */
import { type Act, type HostState, isRefused, liveHosts } from "./act.ts";
import type { Order } from "./notation.ts";
import { isWrongFor, type Past } from "./past.ts";

/**
 * 12. A restart runs only what the selected hosts already have, and keeps the retained value. It is accepted if they all
 * work with one version that is not marked bad, and have had the retained one. A refusal never asks for files.
 */
export function* restartsBadly(act: Act, order: Order, past: Past): Generator<string, void> {
  if (order.kind !== "restart") return;
  const { runs, before, selected, output } = act;
  for (const { host, version: { text } } of runs) {
    if (!selected.includes(host) || text !== before.get(host)!.version?.text) yield `${host} gets ${text}`;
  }
  if (act.retained !== act.retainedBefore) yield `it retains ${act.retained}`;
  if (!isRefused(act)) return;
  if (/No live member has the files|-file\b|all files/.test(output.at(-1)!)) {
    yield "the refusal asks for files";
  }
  const hosts = liveHosts(before).filter(([host]) => selected.includes(host));
  const version = hosts[0]?.[1].version;
  const isHealthy = ([host, state]: [string, HostState]) =>
    state.isWorking && state.version?.text === version!.text && !isWrongFor(version!.text, host, past) &&
    !hasMarkedRun(host, version!.text, past) &&
    (act.retained === undefined || past.workedOn(host).some(({ payload }) => payload === act.retained));
  if (version !== undefined && hosts.every(isHealthy)) yield `the restart of ${version.text} is refused`;
}

/**
 * True if a rollback to another version failed before it reached the host, which has run nothing since. The host's run
 * stays marked bad even after a rollback names its version, so a restart is refused. That is needless, but safe.
 */
function hasMarkedRun(host: string, text: string, { acts }: Past): boolean {
  const since = acts.slice(acts.findLastIndex(({ runs }) => runs.some((run) => run.host === host)) + 1);
  return since.some(({ step, selected, runs }) =>
    step.kind === "rollback" && selected.includes(host) &&
    runs.some(({ version, hasSucceeded }) => !hasSucceeded && version.text !== text)
  );
}
