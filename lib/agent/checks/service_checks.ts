/** The checks of an agent, and its drain. They decide which of the checks' tags exist. See checks.md. */
import { errorText } from "../../base/error_text.ts";
import { type Logger, LogLevel } from "../../base/ports.ts";
import { wallMsAt } from "../../base/wall_time.ts";
import { type CheckChange, flapText, type ServiceCheck } from "../../health/service_checks.ts";
import type { DiskWatch } from "../disk_watch.ts";
import { CheckFile, type ChecksReport } from "./check_file.ts";
import { CheckRunner } from "./check_runner.ts";
import { type CheckSpec, requireRoom, type Tags } from "./check_spec.ts";
import { CheckState } from "./check_state.ts";
import type { ProbePlatform } from "./probes.ts";
import { finished } from "../timing.ts";

export { parseChecks, requireRoom } from "./check_spec.ts";

export interface ChecksOwner {
  readonly platform: ProbePlatform;
  readonly disk: Pick<DiskWatch, "open">;
  readonly logger: Logger;
  /** Gossips {@linkcode ServiceChecks.tags}. Resolves when they are sent. */
  publish(): Promise<void>;
  /** Writes a change into the history. @param name of the check; "" for a drain. */
  record(change: CheckChange, name: string, reason: string): void;
}

interface Check {
  readonly spec: CheckSpec;
  readonly state: CheckState;
  readonly runner: CheckRunner;
}

export class ServiceChecks {
  readonly #owner: ChecksOwner;
  #file: CheckFile | undefined = undefined;
  #checks: readonly Check[] = [];
  /** The tags of the agent at the last reload. A check without a result does not take them away. */
  #atReload: Tags = new Map();
  /** When the drain began, by the monotonic clock. Undefined without a drain. */
  #drainedMs: number | undefined = undefined;
  /** Counts the calls that begin a drain. */
  #drains = 0;
  #isRunning = false;

  /**
   * Restores the drain, and the last results of `specs`. Runs no check before {@linkcode start}.
   * @param snapshotPath "" if nothing is saved.
   */
  static async open(owner: ChecksOwner, snapshotPath: string, specs: readonly CheckSpec[]) {
    const checks = new ServiceChecks(owner), { clock } = owner.platform;
    if (snapshotPath !== "") {
      checks.#file = new CheckFile(owner.logger);
      await checks.#file.open(`${snapshotPath}.checks`, clock, owner.disk, () => checks.report());
    }
    const { serviceChecks = [], drainedAtMs } = checks.#file?.saved ?? {};
    const monotonic = (atMs: number) => clock.nowMs() - Math.max(0, clock.wallMs() - atMs);
    if (drainedAtMs !== undefined) checks.#drainedMs = monotonic(drainedAtMs);
    checks.#checks = specs.map((spec) => {
      const last = serviceChecks.find(({ name, tags }) =>
        name === spec.name && hasAll(new Map(Object.entries(tags)), spec.tags)
      );
      const isKnown = last?.status === "passing" || last?.status === "failing";
      const state = isKnown ? new CheckState(last.status, monotonic(last.sinceMs), last.reason) : undefined;
      return checks.#create(spec, state ?? new CheckState("unknown", clock.nowMs()));
    });
    return checks;
  }

  private constructor(owner: ChecksOwner) {
    this.#owner = owner;
  }

  get specs(): CheckSpec[] {
    return this.#checks.map(({ spec }) => spec);
  }

  /** The tags of all checks, also those that do not exist now. */
  get configuredTags(): Record<string, string> {
    return Object.fromEntries(this.#checks.flatMap(({ spec }) => [...spec.tags]));
  }

  /** The tags that exist now. A tag of several checks needs all of them to pass. */
  get tags(): Tags {
    if (this.#drainedMs !== undefined) return new Map();
    const tags = new Map(this.#checks.flatMap(({ spec }) => [...spec.tags]));
    for (const { spec, state } of this.#checks) {
      for (const [key, value] of spec.tags) {
        const stays = state.status === "unknown"
          ? this.#atReload.get(key) === value
          : state.status === "passing";
        if (!stays) tags.delete(key);
      }
    }
    return tags;
  }

  start(): void {
    this.#isRunning = true;
    if (this.#drainedMs !== undefined) {
      this.#log(
        LogLevel.warn,
        "This agent is still drained. 'serf drain -off' gives the tags of its checks back",
      );
    }
    for (const { runner } of this.#checks) void runner.runNow();
  }

  stop(): void {
    this.#isRunning = false;
    for (const { runner } of this.#checks) runner.stop();
    this.#file?.close();
  }

  /** @throws {Error} if a check has one of the tags. */
  refuse(keys: readonly string[]): void {
    for (const { name, tags } of this.specs) {
      const key = keys.find((each) => tags.has(each));
      if (key === undefined) continue;
      throw new Error(
        `The tag '${key}' belongs to the check '${name}'. Change the check in the configuration, or use 'serf drain'`,
      );
    }
  }

  /** @throws {ConfigError} if the other tags of the agent leave no room for those of the checks. */
  requireRoom(own: Tags, protocol: number, specs: readonly CheckSpec[] = this.specs): void {
    requireRoom(specs, own, protocol);
  }

  /**
   * Takes the checks of a reload. An unchanged check is not disturbed. Any other runs at once, and until its first result,
   * its tags stay as they are. The caller publishes the tags.
   * @param present all tags that the agent has now.
   */
  replace(specs: readonly CheckSpec[], present: Tags): void {
    const old = this.#checks, nowMs = this.#owner.platform.clock.nowMs();
    this.#atReload = present;
    this.#checks = specs.map((spec) => {
      const before = old.find((check) => check.spec.name === spec.name && hasAll(check.spec.tags, spec.tags));
      if (before !== undefined && textOf(before.spec) === textOf(spec)) return before;
      before?.state.reset();
      return this.#create(spec, before?.state ?? new CheckState("unknown", nowMs));
    });
    for (const check of old) if (!this.#checks.includes(check)) check.runner.stop();
    for (const check of this.#checks) if (this.#isRunning && !old.includes(check)) void check.runner.runNow();
    this.#file?.save();
  }

  /**
   * Begins or ends a drain. Resolves when the tags are sent and the drain is saved.
   * @returns what the user should know.
   * @throws {Error} that says whether the agent is drained.
   */
  async drain(isOn: boolean): Promise<string[]> {
    if (isOn) this.#drains++;
    else if (this.#drainedMs !== undefined) await this.#runAfterDrain();
    if (isOn !== (this.#drainedMs !== undefined)) {
      this.#drainedMs = isOn ? this.#owner.platform.clock.nowMs() : undefined;
      this.#log(LogLevel.info, isOn ? "Drained: the tags of all checks are removed" : "The drain has ended");
      this.#owner.record(isOn ? "drained" : "undrained", "", "");
    }
    const fail = (what: string) => (error: unknown) => {
      throw new Error(`The drain has ${isOn ? "begun" : "ended"}, but ${what}: ${errorText(error)}`);
    };
    await Promise.all([
      this.#owner.publish().catch(fail("other members may not know it yet")),
      this.#save().catch(fail("a restart would undo that")),
    ]);
    if (isOn) {
      return this.#file === undefined ? ["The agent has no snapshot, so a restart ends the drain"] : [];
    }
    return this.#checks.filter(({ state }) => state.status === "failing")
      .map(({ spec, state }) => `The check '${spec.name}' fails, so its tags stay away: ${state.reason}`);
  }

  report(): ChecksReport {
    const { clock } = this.#owner.platform;
    const serviceChecks = this.#checks.map(({ spec: { name, kind, tags }, state }): ServiceCheck => {
      const { status, reason, delayMs, runs, failures } = state, sinceMs = wallMsAt(clock, state.sinceMs);
      return { name, kind, tags: Object.fromEntries(tags), status, sinceMs, reason, delayMs, runs, failures };
    });
    if (this.#drainedMs === undefined) return { serviceChecks };
    return { serviceChecks, drainedAtMs: wallMsAt(clock, this.#drainedMs) };
  }

  /** A service is often restarted during a drain. So only a new result shows whether it is ready. */
  async #runAfterDrain(): Promise<void> {
    const drains = this.#drains;
    await Promise.all(this.#checks.map(({ state, runner }) => {
      state.reset();
      return runner.runNow();
    }));
    if (!this.#isRunning) throw new Error("The agent is shutting down, and stays drained");
    if (drains !== this.#drains) {
      throw new Error("Another drain has begun meanwhile, so the agent stays drained");
    }
  }

  #create(spec: CheckSpec, state: CheckState): Check {
    const { platform } = this.#owner;
    const runner = new CheckRunner(spec, platform, (failure) => {
      const before = state.status;
      if (state.onResult(failure, spec.threshold, platform.clock.nowMs())) {
        this.#onChange(spec, state, before);
      }
    });
    return { spec, state, runner };
  }

  #onChange(
    { name }: CheckSpec,
    { status, reason, delayMs }: CheckState,
    before: CheckState["status"],
  ): void {
    if (status === "failing") {
      const flaps = delayMs === 0 ? "" : `. ${flapText(delayMs)}`;
      this.#log(LogLevel.warn, `The check '${name}' fails: ${reason}${flaps}`);
      this.#owner.record("check-failed", name, reason);
    } else {
      this.#log(LogLevel.info, `The check '${name}' passes`);
      if (before === "failing") this.#owner.record("check-passed", name, "");
    }
    // If the gossip is late, the next push/pull carries the tags. After a leave, nobody needs them.
    this.#owner.publish().catch(() => {});
    this.#file?.save();
  }

  #save(): Promise<void> {
    return finished((done) => this.#file === undefined ? done() : this.#file.save(done));
  }

  #log(level: LogLevel, text: string): void {
    this.#owner.logger.log(level, `agent: ${text}`);
  }
}

function hasAll(tags: Tags, wanted: Tags): boolean {
  return [...wanted].every(([key, value]) => tags.get(key) === value);
}

function textOf(spec: CheckSpec): string {
  return JSON.stringify({ ...spec, tags: [...spec.tags] });
}
