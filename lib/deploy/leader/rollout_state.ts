/** Stores a rollout's plan, target hosts and results. Builds the progress and status reports that clients see. */
import type { OrderedEvent } from "../../retained/entry.ts";
import { excerptOf } from "../model/log_lines.ts";
import { type Outcome, outcomeOf } from "../model/outcome.ts";
import { isAtWork, isOpen, type TargetPhase } from "../model/phases.ts";
import type {
  HostResult,
  RolloutEnd,
  RolloutPlan,
  RolloutProgress,
  RolloutView,
  SkippedHost,
} from "../model/progress.ts";
import { isRotation, type Settings } from "../model/request.ts";
import { fitting } from "../../peers/peer_calls.ts";
import type { FleetEvidence } from "../fleet/evidence.ts";
import type { Fleet } from "../fleet/fleet.ts";
import { retainsWith, rolesOf } from "./planner.ts";
import type { RollbackRole, TargetTracker } from "./target_tracker.ts";

/** Size limits for each list in a view. */
const VIEWED_MAX = 24;
const VIEWED_BYTES = 6_000;
const SURVEYED_LINES = 8;

const CHANGED_PHASES: readonly TargetPhase[] = [
  "running",
  "restarting",
  "checking",
  "returning",
  "observing",
];

export class RolloutState {
  /** Only the choice of files changes the settings, and only before the first host starts. */
  settings: Settings;
  end: RolloutEnd | undefined = undefined;
  readonly #fleet: Fleet;
  readonly #createTracker: (member: string, role: RollbackRole) => TargetTracker;
  readonly #results: HostResult[] = [];
  #plan: RolloutPlan;
  #trackers: readonly TargetTracker[] = [];
  #skipped: readonly SkippedHost[] = [];

  constructor(
    settings: Settings,
    plan: RolloutPlan,
    fleet: Fleet,
    createTracker: (member: string, role: RollbackRole) => TargetTracker,
  ) {
    this.settings = settings;
    this.#plan = plan;
    this.#fleet = fleet;
    this.#createTracker = createTracker;
  }

  get plan(): RolloutPlan {
    return this.#plan;
  }

  get trackers(): readonly TargetTracker[] {
    return this.#trackers;
  }

  get results(): readonly HostResult[] {
    return this.#results;
  }

  get skipped(): readonly SkippedHost[] {
    return this.#skipped;
  }

  get outcome(): Outcome {
    return outcomeOf(this.#plan, this.#results, this.end, this.settings.retain);
  }

  /** True until a host is started or skipped. Until then, a new plan may change what the rollout does. */
  get isUntouched(): boolean {
    return this.#trackers.every(({ phase }) => phase === "pending");
  }

  /** True once a host is known to have started its handlers. */
  get hasChangedHost(): boolean {
    return this.#trackers.some(({ phase }) => CHANGED_PHASES.includes(phase)) ||
      this.#results.some(({ hasNotBegun }) => !hasNotBegun);
  }

  /** Switches to a new plan. Hosts that already have a result or the payload keep their state. */
  applyPlan(plan: RolloutPlan): void {
    const unneeded = new Set(
      this.#skipped.filter(({ reason }) => reason === "unneeded").map(({ member }) => member),
    );
    const isDone = ({ member, phase, stamp }: TargetTracker) =>
      phase === "skipped" ? stamp !== undefined || unneeded.has(member) : phase !== "pending";
    const kept = this.#trackers.filter(isDone);
    const done = new Set(kept.map(({ member }) => member));
    const roleOf = rolesOf(plan);
    const others = (names: readonly string[]) => names.filter((member) => !done.has(member));
    this.#trackers = [
      ...kept,
      ...others(plan.targets).map((member) => this.#createTracker(member, roleOf(member))),
    ];
    this.#skipped = this.#skipped.filter(({ member }) => done.has(member));
    const current = [...this.#skipped.map(({ member }) => member), ...others(plan.current)];
    const [down, silent, outside] = [others(plan.down), others(plan.silent), others(plan.outside)];
    const targets = this.#trackers.map(({ member }) => member);
    this.#plan = { ...plan, targets, current, down, silent, outside };
  }

  /** Adds a result. A host that succeeds and later fails gets a second result. */
  add(result: HostResult | SkippedHost): void {
    if ("status" in result) this.#results.push(result);
    else this.#skipped = [...this.#skipped, result];
  }

  skip(event: OrderedEvent, hosts: readonly SkippedHost[]): void {
    const reasons = new Map(hosts.map(({ member, reason }) => [member, reason]));
    this.#skipped = [...this.#skipped, ...hosts];
    for (const target of this.#trackers) {
      if (reasons.has(target.member)) target.skip(event, reasons.get(target.member)!);
    }
  }

  /**
   * Returns the leader's current view of the hosts, and refreshes any replies that may be stale. Hosts that are
   * deploying are not refreshed, because the leader is already polling them.
   */
  collectEvidence(): FleetEvidence {
    const followed = this.#trackers.filter(({ phase }) => isAtWork(phase) && phase !== "returning");
    const members = new Set([...this.#plan.targets, ...this.#fleet.facts.keys()]);
    for (const { member } of followed) members.delete(member);
    this.#fleet.refresh([...members]);
    const targets = this.#trackers.map(({ evidence }) => evidence);
    const settings = { ...this.settings, retain: retainsWith(this.settings, this.#plan) };
    return { targets, services: this.#fleet.services(targets), batch: this.#plan.batch, settings };
  }

  /** @param known the number of results that the caller has. */
  progress(known: number, waiting: string): RolloutProgress {
    const { plan, end } = this;
    return {
      results: this.#results.slice(Math.max(0, known)),
      running: this.#trackers.filter(({ phase }) => isOpen(phase)).map(({ progress }) => progress),
      waiting,
      ...(known <= 0 || end) && { plan },
      ...end && { end },
    };
  }

  /**
   * Builds the size-limited view that is sent to everyone except the rollout's own client.
   * @param known the number of results that the caller already has. If undefined, the view contains the failures and
   *   the most recent other results, with one line of output each.
   */
  view(known: number | undefined, waiting: string): Omit<RolloutView, "ageMs" | "hasLease" | "from"> {
    const { settings: { name, version, by }, plan: { id, targets, previous, wayBack }, end } = this;
    const { results, running } = this.progress(known ?? 0, waiting);
    const { notStarted, summary, exitCode, results: last } = this.outcome;
    const cut = <T>(items: readonly T[]) => fitting(items.slice(0, VIEWED_MAX), VIEWED_BYTES);
    const brief = () =>
      withOneExplanation(last).map((result) => ({ ...result, output: result.output.slice(-1) }))
        .sort((a, b) => Number(a.status !== "ok") - Number(b.status !== "ok"));
    const shown = known === undefined ? cut(brief().reverse()).reverse() : cut(results);
    const atWork = (known === undefined ? withOneExplanation(running) : running)
      .toSorted((a, b) => Number(a.step === "observing") - Number(b.step === "observing"));
    const passed = new Set([...running, ...this.#skipped].map(({ member }) => member));
    const pending = notStarted.filter((member) => !passed.has(member));
    // A caller that is paging through the results gets `end` together with the last result.
    const isWhole = known === undefined || shown.length === results.length;
    const label = wayBack?.to.version ?? this.#plan.label ?? version;
    const isFirst = previous === undefined && wayBack === undefined && !isRotation(this.settings);
    return {
      id,
      name,
      version,
      ...label !== version && { label },
      ...wayBack && { rollback: this.settings.isAutomatic ? "automatic" : "requested" },
      by,
      waiting,
      total: targets.length,
      done: targets.length - pending.length - running.length,
      results: shown,
      running: cut(atWork),
      pending: cut(pending),
      ...end && isWhole &&
        {
          end: {
            summary,
            fault: end.retainFault || (end.valueFault ?? ""),
            exitCode,
            ...last.some((result) => result.isSignatureRejected) && { isSignatureRejected: true },
            ...isFirst && { isFirst },
            ...this.#plan.isRepair && !this.#plan.secrets && { isRepair: true },
          },
        },
    };
  }
}

/**
 * Keeps only an excerpt of the first explanation, because survey replies are small and hosts tend to fail in the same
 * way.
 */
function withOneExplanation<T extends Pick<HostResult, "explanation">>(hosts: readonly T[]): T[] {
  const first = hosts.find(({ explanation }) => explanation !== undefined);
  return hosts.map((host) => {
    const { explanation, ...rest } = host;
    return (host === first ? { ...host, explanation: excerptOf(explanation!, SURVEYED_LINES) } : rest) as T;
  });
}
