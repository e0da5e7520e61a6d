/**
 * Manages the services on this host. Most agents have no services, so the health check code is only loaded when the
 * first check is added.
 */
import { type ServiceCopy, type ServiceNews, tagsOf } from "../base/service_copy.ts";
import type { CheckSpec, Tags } from "./check_spec.ts";
import type { CheckResult, ChecksContext, ServiceChecks } from "./service_checks.ts";
import { ALL, covers, type DeploymentActivity, type Hold, NO_ACTIVITY } from "./targets.ts";

export interface ServicesContext extends ChecksContext {
  /** @throws {StateError} after a leave or a shutdown. */
  requireAlive(): void;
  /** Called when an operator ends the drains of these targets. */
  onUndrain(targets: readonly string[]): void;
}

export const loadChecks = (): Promise<typeof import("./service_checks.ts")> => import("./service_checks.ts");

export class HostServices {
  readonly #context: ServicesContext;
  readonly #snapshotPath: string;
  #checks: ServiceChecks | undefined = undefined;
  #opened: Promise<ServiceChecks> | undefined = undefined;
  #state: "new" | "running" | "stopped" = "new";
  #holds: readonly Hold[] = [];
  #activity = NO_ACTIVITY;
  /** Resolves when the latest change to the holds or the activity has been gossiped. */
  #sent = Promise.resolve();

  /** @param snapshotPath "" to disable saving state next to the snapshot. */
  constructor(context: ServicesContext, snapshotPath: string) {
    this.#context = context;
    this.#snapshotPath = snapshotPath;
  }

  /** Undefined until the agent needs checks. */
  get checks(): ServiceChecks | undefined {
    return this.#checks;
  }

  get copies(): ServiceCopy[] {
    return this.#checks?.copies ?? [];
  }

  get news(): ServiceNews {
    return { copies: this.copies, failedRuns: this.#activity.failed };
  }

  /** The services that are in DNS. */
  get serving(): string[] {
    return [...tagsOf(this.copies).keys()];
  }

  /** See {@linkcode ServiceChecks.deploymentTags}. */
  get deploymentTags(): Tags {
    return this.#checks?.deploymentTags ?? new Map();
  }

  /** Loads the checks and restores their saved results. Later calls return the same promise. */
  open(specs: readonly CheckSpec[]): Promise<ServiceChecks> {
    this.#opened ??= this.#open(specs);
    return this.#opened;
  }

  start(): void {
    this.#state = "running";
    this.#checks?.start();
  }

  stop(hasLeft: boolean): void {
    this.#state = "stopped";
    this.#checks?.stop(hasLeft);
  }

  /** See {@linkcode ServiceChecks.drain}. */
  async drain(isOn: boolean, targets: readonly string[] = []): Promise<string[]> {
    if (isOn && (this.#checks?.specs.length ?? 0) === 0) {
      throw new Error(
        "This agent has no health checks, so there is nothing to drain. To remove an ordinary tag, use 'serf tags -delete'",
      );
    }
    this.#context.requireAlive();
    if (!isOn) this.#context.onUndrain(targets.length === 0 ? [ALL] : targets);
    return await (await this.open([])).drain(isOn, targets);
  }

  /** Replaces all holds. The drains of operators are not affected. Resolves when the change is sent. */
  hold(all: readonly Hold[], activity: DeploymentActivity = NO_ACTIVITY): Promise<void> {
    const holds = all.filter(({ targets }) => targets.length > 0);
    if (JSON.stringify([holds, activity]) === JSON.stringify([this.#holds, this.#activity])) {
      return this.#sent;
    }
    this.#holds = holds;
    this.#activity = activity;
    this.#checks?.hold(holds, activity.deploying);
    this.#sent = this.#context.publish().catch(() => {});
    return this.#sent;
  }

  /** The names of the services that have a copy covered by these targets. */
  namesOf(targets: readonly string[]): string[] {
    const tags = this.#checks?.specs.flatMap((spec) => [...spec.tags]) ?? [];
    return [
      ...new Set(
        tags.filter((tag) => targets.some((target) => covers(target, ...tag))).map(([name]) => name),
      ),
    ];
  }

  /** The services that would disappear from DNS if these targets were drained. */
  tagsLostBy(targets: readonly string[]): string[] {
    const kept = tagsOf(
      this.copies.filter(({ service, value }) => !targets.some((each) => covers(each, service, value))),
    );
    return this.serving.filter((service) => !kept.has(service));
  }

  /** Why one of these targets is failing, or "" if none is. */
  failureOf(targets: readonly string[], counts?: (check: string) => boolean): string {
    return this.#checks?.failureOf(targets, counts) ?? "";
  }

  /** See {@linkcode ServiceChecks.explain}. */
  explain(targets: readonly string[]): void {
    this.#checks?.explain(targets);
  }

  /** See {@linkcode ServiceChecks.explanationOf}. */
  explanationOf(targets: readonly string[]): readonly string[] {
    return this.#checks?.explanationOf(targets) ?? [];
  }

  /** See {@linkcode ServiceChecks.rerunChecks}. */
  rerunChecks(targets: readonly string[]): Promise<CheckResult[]> {
    return this.#checks?.rerunChecks(targets) ?? Promise.resolve([]);
  }

  /** Checks these targets more frequently for the next `forMs`, so that a failure is detected within that period. */
  observe(targets: readonly string[], forMs: number): void {
    this.#checks?.observe(targets, forMs);
  }

  async #open(specs: readonly CheckSpec[]): Promise<ServiceChecks> {
    const { ServiceChecks } = await loadChecks();
    const checks = await ServiceChecks.open(this.#context, this.#snapshotPath, specs);
    this.#checks = checks;
    checks.hold(this.#holds, this.#activity.deploying);
    if (this.#state === "stopped") checks.stop();
    else if (this.#state === "running") checks.start();
    return checks;
  }
}
