/** The state of a roll-out that clients see, and that its leader saves for its own restart. */
import { FLAG, listOf, NUMBER, objectOf, type Of, TEXT } from "../../base/schema.ts";
import { fitting } from "../peer_calls.ts";
import { EVENT_FIELDS } from "../retained/entry.ts";
import type { HostTurn } from "./host_turn.ts";
import { type Outcome, outcomeOf } from "./outcome.ts";
import {
  HOST_RESULT,
  type HostResult,
  ROLLOUT_PLAN,
  type RolloutEnd,
  type RolloutPlan,
  type RolloutProgress,
  type RolloutView,
  SKIPPED_HOST,
  type SkippedHost,
} from "./progress.ts";
import { SETTINGS, type Settings } from "./request.ts";

/** The limits of each list in a view. */
const VIEWED_MAX = 24;
const VIEWED_BYTES = 6_000;

export const SAVED_ROLLOUT = objectOf({
  settings: SETTINGS,
  plan: ROLLOUT_PLAN,
  event: objectOf(EVENT_FIELDS),
  results: listOf(HOST_RESULT),
  skipped: listOf(SKIPPED_HOST),
  /** When the leader's own run began, by the wall clock. */
  atMs: NUMBER,
  isStopped: FLAG,
  fault: TEXT,
});
export type SavedRollout = Of<typeof SAVED_ROLLOUT>;

export class Board {
  readonly settings: Settings;
  plan: RolloutPlan;
  /** Empty until the roll-out has its lease. */
  turns: readonly HostTurn[] = [];
  results: HostResult[] = [];
  skipped: readonly SkippedHost[] = [];
  waiting = "";
  end: RolloutEnd | undefined = undefined;

  constructor(settings: Settings, plan: RolloutPlan) {
    this.settings = settings;
    this.plan = plan;
  }

  get outcome(): Outcome {
    return outcomeOf(this.plan, this.results, this.end, this.settings.retain);
  }

  /** @param known the number of results that the caller has. */
  progress(known: number): RolloutProgress {
    const { plan, waiting, end } = this;
    const running = this.turns.filter(({ phase }) => phase === "working" || phase === "observed");
    return {
      results: this.results.slice(Math.max(0, known)),
      running: running.map(({ progress }) => progress),
      waiting,
      ...known <= 0 && { plan },
      ...end && { end },
    };
  }

  /** @param known undefined for the failures and the last other results, with one line of output each. */
  view(known?: number): Omit<RolloutView, "ageMs" | "hasLease" | "from"> {
    const { settings: { name, version, by }, plan: { id, targets }, waiting, end } = this;
    const { results, running } = this.progress(known ?? 0);
    const { notStarted, summary, exitCode } = this.outcome;
    const cut = <T>(items: readonly T[]) => fitting(items.slice(0, VIEWED_MAX), VIEWED_BYTES);
    const brief = () =>
      this.outcome.results.map((result) => ({ ...result, output: result.output.slice(-1) })).sort((a, b) =>
        Number(a.status !== "ok") - Number(b.status !== "ok")
      );
    const shown = known === undefined ? cut(brief().reverse()).reverse() : cut(results);
    const passed = new Set([...running, ...this.skipped].map(({ member }) => member));
    const pending = notStarted.filter((member) => !passed.has(member));
    // A caller that follows the results gets the end with the last of them.
    const isWhole = known === undefined || shown.length === results.length;
    return {
      ...{ id, name, version, by, waiting },
      total: targets.length,
      done: targets.length - pending.length - running.length,
      results: shown,
      running: cut(
        running.toSorted((a, b) => Number(a.step === "observing") - Number(b.step === "observing")),
      ),
      pending: cut(pending),
      ...end && isWhole && { end: { summary, fault: end.retainFault, exitCode } },
    };
  }
}
