/**
 * Manages an agent's health checks and drains (requests to take a service out of DNS). Together, they determine the
 * state of each service. See checks.md.
 */
import { errorText } from "../base/error_text.ts";
import { type Logger, LogLevel } from "../base/ports.ts";
import { portsOf, type ServiceCopy, tagsOf } from "../base/service_copy.ts";
import { type CheckChange, flapText, HOLD_TEXT, type ServiceCheck } from "../report/service_checks.ts";
import type { DiskWatch } from "../support/disk_watch.ts";
import { Check } from "./check.ts";
import { CheckFile, type CheckFilePlatform, type ChecksReport } from "./check_file.ts";
import type { CheckSpec, Tags } from "./check_spec.ts";
import { CheckState } from "./check_state.ts";
import { allTagsOf, copiesOf, validateTags } from "./copies.ts";
import { type CrashLoop, watchForCrashLoop } from "./crash_loop.ts";
import { Drains } from "./drains.ts";
import { ALL, covers, type Hold } from "./targets.ts";
import type { ProbePlatform } from "./probes.ts";
import { SearchTurns } from "./search_turns.ts";
import { finished } from "../support/timing.ts";

export { parseChecks } from "./check_spec.ts";
export { validateTags } from "./copies.ts";

export interface ChecksContext {
  readonly platform: ProbePlatform & CheckFilePlatform;
  readonly disk: Pick<DiskWatch, "open">;
  readonly logger: Logger;
  /** Gossips {@linkcode ServiceChecks.copies} and their tags. Resolves once they have been sent. */
  publish(): Promise<void>;
  /**
   * Records a change in the history.
   * @param name the name of the check or service, or the drain's target.
   */
  record(change: CheckChange, name: string, reason: string): void;
}

export interface CheckResult {
  readonly name: string;
  readonly services: readonly string[];
  /** "" if the check passed. */
  readonly failure: string;
  readonly threshold: number;
}

export class ServiceChecks {
  readonly #context: ChecksContext;
  readonly #file: CheckFile | undefined;
  readonly #drains: Drains;
  readonly #turns: SearchTurns;
  #checks: readonly Check[] = [];
  /** The agent's tags at the last reload. They stay published while their check has no result yet. */
  #tagsAtReload: Tags = new Map();
  /** One list for each undrain that is waiting for fresh results, with the targets drained again in the meantime. */
  readonly #pendingUndrains = new Set<string[]>();
  /** The targets that are being deployed, and when the first of those deployments began. */
  #deploying = { targets: [] as readonly string[], sinceMs: 0 };
  #isRunning = false;

  /**
   * Restores the drains and the saved results for `specs`. No check runs until {@linkcode start} is called.
   * @param snapshotPath "" to disable saving.
   */
  static async open(context: ChecksContext, snapshotPath: string, specs: readonly CheckSpec[]) {
    const { clock } = context.platform;
    const file = snapshotPath === "" ? undefined : new CheckFile(context.platform, context.logger);
    await file?.open(`${snapshotPath}.checks`, context.disk, () => checks.#savedReport());
    const checks: ServiceChecks = new ServiceChecks(context, file);
    const { serviceChecks = [] } = file?.saved ?? {};
    const monotonic = (atMs: number) => clock.nowMs() - Math.max(0, clock.wallMs() - atMs);
    checks.#checks = specs.map((spec) => {
      const last = serviceChecks.find(({ name, tags }) =>
        name === spec.name && hasAll(new Map(Object.entries(tags)), spec.tags)
      );
      const isKnown = last?.status === "passing" || last?.status === "failing";
      const state = isKnown ? new CheckState(last.status, monotonic(last.sinceMs), last.reason) : undefined;
      if (state?.status === "failing") state.isEstablished = !last!.isExcused;
      return checks.#create(spec, state ?? new CheckState("unknown", clock.nowMs()));
    });
    return checks;
  }

  private constructor(context: ChecksContext, file: CheckFile | undefined) {
    this.#context = context;
    this.#file = file;
    this.#turns = new SearchTurns(context.platform.clock);
    this.#drains = new Drains(context.platform.clock, file?.saved ?? {});
  }

  get specs(): CheckSpec[] {
    return this.#checks.map(({ spec }) => spec);
  }

  /** The tags of all checks, including tags that are not currently published. */
  get configuredTags(): Record<string, string> {
    return Object.fromEntries(allTagsOf(this.specs));
  }

  get copies(): ServiceCopy[] {
    const copies = copiesOf(this.specs, (index, service, value) => {
      const { spec, state: { status }, isStarting } = this.#checks[index]!;
      const before = this.#tagsAtReload.get(service);
      const hold = this.#drains.holdOf(service, value);
      if (this.#drains.covers(service, value)) return "drained";
      if (hold !== undefined) return hold.failure === "" ? "drained" : "failing";
      if (isStarting) return "unknown";
      if (status !== "unknown") return status === "failing" && spec.mayFail ? "standby" : status;
      return before === value || portsOf(before ?? "").includes(Number(value)) ? "passing" : "unknown";
    });
    return copies.map((copy) => this.#isDeploying(copy) ? { ...copy, isAtWork: true } : copy);
  }

  /**
   * The tags that deployments use to select this host. A failing or held host must still be able to receive a fix, so a
   * tag is omitted only if an operator drained it or its `may_fail` check is not passing.
   */
  get deploymentTags(): Tags {
    return tagsOf(copiesOf(this.specs, (index, service, value) => {
      const { spec, state } = this.#checks[index]!;
      return this.#drains.covers(service, value) || spec.mayFail && state.status !== "passing"
        ? "drained"
        : "passing";
    }));
  }

  start(): void {
    this.#isRunning = true;
    for (const target of this.#drains.targets) {
      const text = target === ALL
        ? "This agent is still drained. Run 'serf drain -off' to restore its health check tags"
        : `The service ${target} is still drained. Run 'serf drain -off ${target}' to restore it`;
      this.#log(LogLevel.warn, text);
    }
    const present = allTagsOf(this.specs);
    const vanished = this.#file?.savedServices.filter((service) => !present.has(service)) ?? [];
    for (const service of vanished) {
      this.#log(
        LogLevel.warn,
        `The service ${service} had a health check before the agent restarted, but no longer has one`,
      );
      this.#context.record("service-vanished", service, "");
    }
    if (this.#checks.length > 0 || vanished.length > 0) this.#file?.save();
    for (const { runner } of this.#checks) void runner.runNow();
  }

  stop(hasLeft = false): void {
    this.#isRunning = false;
    for (const check of this.#checks) check.stop();
    this.#file?.close(hasLeft);
  }

  /** @throws {Error} if any of these tags belongs to a check. */
  rejectCheckTags(keys: readonly string[]): void {
    for (const { name, tags } of this.specs) {
      const key = keys.find((each) => tags.has(each));
      if (key === undefined) continue;
      throw new Error(
        `The tag '${key}' belongs to the check '${name}'. Change the check in the configuration, or use 'serf drain'`,
      );
    }
  }

  /** @throws {ConfigError} if the other tags of the agent leave no room for the health check tags. */
  validateTags(own: Tags, protocol: number, specs: readonly CheckSpec[] = this.specs): void {
    validateTags(specs, own, protocol);
  }

  /**
   * Applies the checks from a config reload. Unchanged checks are left alone. A new or changed check runs immediately,
   * and its tags stay as they are until its first result. The caller must publish the tags.
   * @param present all of the agent's current tags.
   */
  replace(specs: readonly CheckSpec[], present: Tags): void {
    const old = this.#checks;
    const nowMs = this.#context.platform.clock.nowMs();
    this.#tagsAtReload = present;
    this.#checks = specs.map((spec) => {
      const before = old.find((check) => check.spec.name === spec.name && hasAll(check.spec.tags, spec.tags));
      if (before !== undefined && serializeSpec(before.spec) === serializeSpec(spec)) return before;
      before?.state.reset();
      return this.#create(spec, before?.state ?? new CheckState("unknown", nowMs));
    });
    for (const check of old) if (!this.#checks.includes(check)) check.stop();
    for (const service of allTagsOf(old.map(({ spec }) => spec)).keys()) {
      if (!specs.some(({ tags }) => tags.has(service))) this.#context.record("service-removed", service, "");
    }
    for (const check of this.#checks) if (this.#isRunning && !old.includes(check)) void check.runner.runNow();
    this.#file?.save();
  }

  /**
   * Starts or ends drains. Resolves once the tags have been sent and the drains saved.
   * @param targets services and copies. An empty list means all services.
   * @returns warnings for the user.
   * @throws {Error} with a message that says whether the agent is drained.
   */
  async drain(isOn: boolean, targets: readonly string[] = []): Promise<string[]> {
    const unknown = targets.find((target) =>
      target === ALL ||
      this.#checksOf([target]).length === 0 && (isOn || this.#drains.within(target).length === 0)
    );
    if (unknown !== undefined) {
      const known = [...allTagsOf(this.specs)].map(([key, value]) => `${key}=${value}`).join(", ");
      const hint = known === "" ? "It has no health check with tags" : `Its checks have the tags ${known}`;
      throw new Error(`This agent has no service '${unknown}'. ${hint}`);
    }
    const named = targets.length === 0 ? [ALL] : targets;
    if (isOn) this.#beginDrains(named);
    else await this.#endDrains(named.flatMap((target) => this.#drains.within(target)));
    const fail = (what: string) => (error: unknown) => {
      throw new Error(`The drain has ${isOn ? "begun" : "ended"}, but ${what}: ${errorText(error)}`);
    };
    await Promise.all([
      this.#context.publish().catch(fail("other members may not know it yet")),
      this.#save().catch(fail("a restart would undo that")),
    ]);
    if (isOn) {
      return this.#file === undefined ? ["The agent has no snapshot, so a restart will end the drain"] : [];
    }
    const rest = this.#drains.targets.filter((target) => this.#checksOf([target], named).length > 0);
    return [
      ...this.#checksOf(named).some(({ spec }) => this.#isHeld(spec)) ? [HOLD_TEXT] : [],
      ...rest.map((target) =>
        `The drain of ${target || "all services"} goes on. Run 'serf drain -off' to end all drains`
      ),
      ...this.#checksOf(named).filter(({ state, spec }) => state.status === "failing" && !spec.mayFail)
        .map(({ spec, state }) =>
          `The check '${spec.name}' is failing, so its tags are not published: ${state.reason}`
        ),
    ];
  }

  /** The names of the checks for these services that are not passing, even if the services are drained. */
  notPassing(targets: readonly string[]): string[] {
    return this.#checksOf(targets).filter(({ spec, state }) => !spec.mayFail && state.status !== "passing")
      .map(({ spec }) => spec.name);
  }

  /**
   * Why a required check for these services is failing, or why a hold marks them as failing. Otherwise "".
   * @param counts selects the checks by name.
   */
  failureOf(targets: readonly string[], counts = (_check: string) => true): string {
    const checks = this.#checks.filter(({ spec }) => this.#isRequiredFor(spec, targets));
    const failing = this.#failing(targets).find(({ spec }) => counts(spec.name));
    if (failing !== undefined) return `the check '${failing.spec.name}' fails: ${failing.state.reason}`;
    const holds = checks.flatMap(({ spec }) => [...spec.tags]).map((tag) => this.#drains.holdOf(...tag));
    return holds.find((hold) => hold?.failure)?.failure ?? "";
  }

  /** Reruns the `explain` command of each failing check for these services. */
  explain(targets: readonly string[]): void {
    if (this.#isRunning) { for (const { explainer } of this.#failing(targets)) explainer.request(); }
  }

  /** The latest `explain` output from the first failing check for these services that has any. Otherwise empty. */
  explanationOf(targets: readonly string[]): readonly string[] {
    return this.#failing(targets).find(({ explainer }) => explainer.newest)?.explainer.newest?.lines ?? [];
  }

  /** See {@linkcode watchForCrashLoop}. */
  crashLoopOf(targets: readonly string[], restartedMs: ReadonlyMap<string, number>): CrashLoop | undefined {
    return this.#isRunning ? watchForCrashLoop(this.#failing(targets), restartedMs) : undefined;
  }

  /** Replaces the holds. The caller publishes the tags. @param deploying see `DeploymentActivity`. */
  hold(holds: readonly Hold[], deploying: readonly string[]): void {
    const sinceMs = this.#deploying.targets.length > 0
      ? this.#deploying.sinceMs
      : this.#context.platform.clock.nowMs();
    this.#deploying = { targets: deploying, sinceMs };
    const held = this.#checks.filter(({ spec }) => this.#isHeld(spec));
    const savedBefore = JSON.stringify(this.#savedReport());
    this.#drains.holds = holds;
    if (!this.#isRunning) return;
    // Record the failures that were kept out of the history during the hold.
    for (
      const { spec, state } of held.filter(({ spec }) => !this.#isFailureAllowed(spec) && !this.#isHeld(spec))
    ) {
      if (state.status === "failing") this.#context.record("check-failed", spec.name, state.reason);
    }
    // Avoid needless writes, which cost two disk syncs each. A deployment without a drain doesn't change the file.
    if (JSON.stringify(this.#savedReport()) !== savedBefore) this.#file?.save();
  }

  observe(targets: readonly string[], forMs: number): void {
    if (this.#isRunning) { for (const { runner } of this.#checksOf(targets)) runner.shortenInterval(forMs); }
  }

  /**
   * Runs the checks for these services now, and applies the results regardless of `threshold`.
   * @returns the results of the required checks.
   */
  async rerunChecks(targets: readonly string[]): Promise<CheckResult[]> {
    const results = await Promise.all(
      this.#checksOf(targets).map(async ({ spec, state, runner }) => {
        const { runs } = state;
        state.reset();
        if (this.#isRunning) await runner.runNow();
        const failure = state.runs === runs
          ? "it was interrupted by a reload or an agent shutdown"
          : state.reason;
        return this.#isRequiredFor(spec, targets)
          ? [{ name: spec.name, services: [...spec.tags.keys()], failure, threshold: spec.threshold }]
          : [];
      }),
    );
    return results.flat();
  }

  report(): ChecksReport {
    const serviceChecks = this.#checks.map((check) =>
      check.report(this.#isFailureAllowed(check.spec) || this.#isHeld(check.spec))
    );
    const isHeld = this.specs.some((spec) => this.#isHeld(spec));
    return { serviceChecks, ...this.#drains.report(), ...isHeld && { isHeld } };
  }

  /** Omits the check results of held services, so that a restart cannot put them into DNS even briefly. */
  #savedReport(): ChecksReport {
    const report = this.report();
    const isUnheld = ({ tags }: ServiceCheck) =>
      Object.entries(tags).every((tag) => !this.#drains.holdOf(...tag));
    const serviceChecks = report.serviceChecks.map(({ explanation: _, ...check }): ServiceCheck =>
      isUnheld(check) ? check : { ...check, status: "unknown", reason: "" }
    );
    return { ...report, serviceChecks };
  }

  #failing(targets: readonly string[]): Check[] {
    return this.#checks.filter(({ spec, state }) =>
      state.status === "failing" && this.#isRequiredFor(spec, targets)
    );
  }

  #isFailureAllowed({ mayFail, tags }: CheckSpec): boolean {
    return mayFail || [...tags].every((tag) => this.#drains.covers(...tag));
  }

  /** True if the check must pass for one of these services. */
  #isRequiredFor({ mayFail, tags }: CheckSpec, targets: readonly string[]): boolean {
    return !mayFail &&
      [...tags].some((tag) =>
        !this.#drains.covers(...tag) && targets.some((target) => covers(target, ...tag))
      );
  }

  /**
   * True if a deployment is the reason why this copy is drained or failing. A check that was already failing before the
   * deployment began does not count.
   */
  #isDeploying({ service, value, state }: ServiceCopy): boolean {
    if (state === "drained") return !this.#drains.covers(service, value);
    const { targets, sinceMs } = this.#deploying;
    if (state !== "failing" || !targets.some((target) => covers(target, service, value))) return false;
    const failing = this.#failing([`${service}=${value}`]);
    return failing.length > 0 && failing.every((check) => check.state.sinceMs >= sinceMs);
  }

  #isHeld({ tags }: CheckSpec): boolean {
    return [...tags].some((tag) => this.#drains.holdOf(...tag)?.failure === "");
  }

  /** The checks for the copies that are covered by every one of the target lists. */
  #checksOf(...lists: (readonly string[])[]): Check[] {
    return this.#checks.filter(({ spec }) =>
      [...spec.tags].some((tag) => lists.every((targets) => targets.some((target) => covers(target, ...tag))))
    );
  }

  #beginDrains(targets: readonly string[]): void {
    for (const redrained of this.#pendingUndrains) redrained.push(...targets);
    for (const target of targets.filter((target) => this.#drains.begin(target))) {
      this.#log(
        LogLevel.info,
        target === ALL ? "Drained: the tags of all checks are removed" : `Drained: ${target}`,
      );
      this.#context.record("drained", target, "");
    }
  }

  /** Reruns the checks first. Services are often restarted while drained, so only a fresh result shows readiness. */
  async #endDrains(targets: readonly string[]): Promise<void> {
    const redrained: string[] = [];
    this.#pendingUndrains.add(redrained);
    await this.rerunChecks(targets);
    this.#pendingUndrains.delete(redrained);
    if (!this.#isRunning) throw new Error("The agent is shutting down, and stays drained");
    if (targets.some((target) => redrained.includes(target))) {
      throw new Error("Another drain started in the meantime, so the agent stays drained");
    }
    for (const target of targets.filter((target) => this.#drains.end(target))) {
      this.#log(LogLevel.info, `The drain ${target === ALL ? "" : `of ${target} `}has ended`);
      this.#context.record("undrained", target, "");
    }
  }

  #create(spec: CheckSpec, state: CheckState): Check {
    const onStartingChange = () => {
      this.#context.publish().catch(() => {});
      // After a restart, the agent needs to know whether the failure was excused.
      this.#file?.save();
    };
    const onChange = (before: CheckState["status"]) => this.#onChange(spec, state, before);
    return new Check(spec, state, this.#context.platform, this.#turns, onChange, onStartingChange);
  }

  #onChange(
    spec: CheckSpec,
    { status, reason, delayMs }: CheckState,
    before: CheckState["status"],
  ): void {
    // A service is expected to be down for a moment during a rollout.
    const { name, mayFail } = spec;
    const record = this.#isHeld(spec) ? () => {} : this.#context.record;
    if (status === "failing") {
      const flaps = delayMs === 0 ? "" : `. ${flapText(delayMs)}`;
      this.#log(mayFail ? LogLevel.info : LogLevel.warn, `The check '${name}' fails: ${reason}${flaps}`);
      if (!mayFail || before === "passing") record("check-failed", name, reason);
    } else {
      this.#log(LogLevel.info, `The check '${name}' passes`);
      if (before === "failing") record("check-passed", name, "");
    }
    // If the gossip is late, the next push/pull carries the tags. After a leave, nobody needs them.
    this.#context.publish().catch(() => {});
    this.#file?.save();
  }

  #save(): Promise<void> {
    return finished((done) => this.#file === undefined ? done() : this.#file.save(done));
  }

  #log(level: LogLevel, text: string): void {
    this.#context.logger.log(level, `agent: ${text}`);
  }
}

function hasAll(tags: Tags, wanted: Tags): boolean {
  return [...wanted].every(([key, value]) => tags.get(key) === value);
}

function serializeSpec(spec: CheckSpec): string {
  return JSON.stringify({ ...spec, tags: [...spec.tags] });
}
