/** Applies the checker for versions and secrets to the steps of a {@linkcode Player}. */
import { Checker, type Violation } from "../secrets/checker.ts";
import type { Member, Order, Run } from "../secrets/deed.ts";
import { type Act, type FleetState, isRefused } from "./act.ts";
import { isOrder } from "./notation.ts";

/** These sequences have faults that the checker doesn't know, so invariants.ts judges refusals and hosts that stay behind. */
const KINDS = / secret$|^wrong code$|^merged groups$/;

export class FileChecker {
  readonly #checker = new Checker();
  /** Each host's runs since it was last built. */
  readonly #runs = new Map<string, readonly Run[]>();

  /** Call it for each step, in order. */
  judge(act: Act): Violation[] {
    const before = this.#members(act.before);
    if (act.step.kind === "lose") this.#runs.delete(act.step.words[0]!);
    const runs = act.runs.map(({ host, version: { payload, app, env }, hasSucceeded }) => (
      { host, payload, files: filesOf({ app, env }), isOk: hasSucceeded }
    ));
    for (const run of runs) this.#runs.set(run.host, [...this.#runs.get(run.host) ?? [], run]);
    return this.#checker.judge({ order: orderOf(act), runs, before, after: this.#members(act.after) })
      .filter(({ kind }) => KINDS.test(kind));
  }

  #members(state: FleetState): Member[] {
    return Array.from(
      state,
      ([name, { isUp }]) => ({ name, tags: {}, isUp, runs: this.#runs.get(name) ?? [] }),
    );
  }
}

function orderOf(act: Act): Order | undefined {
  const { step, selected, exitCode } = act;
  if (!isOrder(step)) return undefined;
  const { kind, payload, app, env, drop, flags } = step;
  return {
    kind,
    payload: payload?.split("@")[0],
    namesBuild: payload?.includes("@") ?? false,
    files: new Map([...filesOf({ app, env }), ...drop === undefined ? [] : [[drop, undefined] as const]]),
    flags,
    nodes: step.tag === undefined ? step.nodes : selected,
    tags: {},
    via: "",
    isPasted: false,
    isRefused: isRefused(act),
    exitCode,
  };
}

function filesOf(contents: Record<string, string | undefined>): Map<string, string> {
  return new Map(Object.entries(contents).filter((pair): pair is [string, string] => pair[1] !== undefined));
}
