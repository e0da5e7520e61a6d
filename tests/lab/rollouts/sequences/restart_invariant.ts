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
    (act.retained === undefined || past.workedOn(host).some(({ payload }) => payload === act.retained));
  if (version !== undefined && hosts.every(isHealthy)) yield `the restart of ${version.text} is refused`;
}
