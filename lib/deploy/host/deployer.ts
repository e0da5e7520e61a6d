/**
 * Manages all deployments on this host. After every state change, the deployer starts any deployments that are due (see
 * verdict.ts). The deployer also tracks which services must stay out of DNS.
 */
import { isTextWithin } from "../../base/byte_text.ts";
import { LogLevel } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";
import { type EventHandler, namesEvent } from "../../handlers/event_handler.ts";
import type { AdmittedRun } from "../../handlers/event_handlers.ts";
import { hashScript } from "../../handlers/saved_records.ts";
import { isAlone, peersOf } from "../../peers/roster.ts";
import type { UserEvent } from "../../serf/events.ts";
import type { Tags } from "../../checks/check_spec.ts";
import { ALL, type Hold } from "../../checks/targets.ts";
import { sleep } from "../../support/timing.ts";
import { whenSpare } from "../leases/catch_up_lease.ts";
import { encodePayload, NAME_BYTES_MAX, type RetainedEntry, versionIn } from "../../retained/entry.ts";
import { AGENT_ENDED, type Failure, failureOf } from "../model/failure.ts";
import { deploymentText } from "../model/labels.ts";
import { DEFAULT_LIMITS, type RunLimits } from "../model/limits.ts";
import { isOrdered, isSameRevision, revisionOf } from "../../retained/revision.ts";
import { catchUpWith, type RunRequest } from "../model/run_request.ts";
import { requesterText } from "../model/run_text.ts";
import { withRewoundCursor } from "../records/handler_cursors.ts";
import { emptyBackup } from "../records/cursor_backup.ts";
import { isOver, type NameRecord, type RecordedRun } from "../records/record.ts";
import { Explanations } from "./explanations.ts";
import { checkMsOf, deploys, drainedBy } from "./handler_scope.ts";
import type { Host } from "./host.ts";
import type { HostState } from "./host_state.ts";
import { MissedSecrets } from "./missed_secrets.ts";
import { PostRunMonitor } from "./post_run_monitor.ts";
import { Run, type RunOwner } from "./run.ts";
import { RunSteps } from "./run_steps.ts";
import { type DeploymentState, failedAttempt, holdOf, runVerdict } from "./verdict.ts";

/**
 * How long a catch-up waits for a new retained value's event, which may be delayed by up to 3 s of coalescing. Without
 * this wait, all hosts would catch up immediately and drain at the same time.
 */
const EVENT_MS = 5_000;
/** The delay before retrying a catch-up that ended before any handler started. */
const RETRY_MS = 1_000;
/**
 * How often to poll the health checks after a run stopped waiting for them. If the services are held or drained,
 * there is no tag change to signal that the checks are passing.
 */
const LATE_CHECKS_MS = 1_000;
/** How long to wait for a killed run to end. Its script gets SIGKILL after 5 s, and then the health checks rerun. */
const KILL_MS = 30_000;
const KILL_POLL_MS = 100;

export class Deployer {
  /** The holds derived from the records, not including drains. A hold keeps services out of DNS. */
  holds: readonly Hold[] = [];
  readonly explanations: Explanations;
  readonly monitor: PostRunMonitor;
  readonly #host: Host;
  readonly #state: HostState;
  readonly #runOwner: RunOwner = {
    deploymentStateOf: (run) => this.#deploymentStateOf(run),
    runsAheadOf: (request) => this.#state.runs.aheadOf(request),
    installs: (handler, request) => this.#state.installs(handler, request),
    beforeHandlers: ({ name }) => this.monitor.stopWaiting(name),
  };
  readonly missedSecrets: MissedSecrets;
  readonly #timer = new Timer(() => this.review());
  /** The earliest time at which the catch-up to each value may start. */
  readonly #notBeforeMs = new WeakMap<RetainedEntry, number>();
  /**
   * True from agent startup until no hold is waiting for a deployment. Never true if saved health check results have
   * already put one of the services that the handlers drain into DNS.
   */
  #isStarting: boolean;
  #isClosed = false;

  /** Must be called before the handlers restore their queued events, and before the first health check result. */
  constructor(host: Host, state: HostState) {
    const { clock, records, services } = host;
    this.#host = host;
    this.#state = state;
    this.explanations = new Explanations(clock, services);
    this.monitor = new PostRunMonitor(host, state, this.explanations);
    this.missedSecrets = new MissedSecrets(host, state, {
      isBusy: (name) => this.#isBusy(name),
      rerun: (request) => this.#runCatchUp(request, drainedBy(state.retainedHandlersOf(request.name))),
      onChecked: () => this.review(),
    });
    const drained = services.namesOf(drainedBy(this.#catchingUp));
    this.#isStarting = drained.length > 0 && !drained.some((service) => services.serving.includes(service));
    for (const record of records.all) {
      for (const run of record.runs) if (!isOver(run)) this.#recover(record, run);
    }
    this.review();
  }

  /**
   * Publishes the holds, and starts any catch-ups that are due. Call this whenever the retained values, handlers, tags
   * or health checks change.
   */
  review(): void {
    const { cluster: { roster }, clock, retained, records, handlers } = this.#host;
    if (this.#isClosed || roster.state !== "alive") return;
    this.#noteServing();
    this.missedSecrets.review(
      retained.isKnown && records.isSaved ? retained.table.values.map(({ name }) => name) : [],
    );
    this.#host.files.review((value) => this.#needsFiles(value));
    const unproven = records.all.filter((record) => this.monitor.noteLateStart(record));
    const watchMs = Math.min(
      this.holds.length === 0 ? this.monitor.noteRelapses() : Infinity,
      unproven.length > 0 ? LATE_CHECKS_MS : Infinity,
    );
    if (watchMs < Infinity) clock.arm(this.#timer, watchMs);
    const waiting = retained.table.values.filter(({ name }) => this.monitor.notePass(records.of(name)));
    void this.#publishHolds();
    if (this.#catchingUp.length === 0) return;
    retained.requestSync();
    handlers.startAll();
    if (!records.isSaved) return;
    const values = retained.table.values.sort((a, b) => a.revision.stamp - b.revision.stamp);
    const waitMs = Math.min(
      ...values.map((value) => this.#catchUp(value)),
      waiting.length > 0 ? LATE_CHECKS_MS : Infinity,
    );
    if (waitMs < watchMs) clock.arm(this.#timer, waitMs);
  }

  /** Opens a run for a plain event, if the event is a deployment. @returns an entry for each handler's queue. */
  admit(event: UserEvent, handlers: readonly EventHandler[], isRestored: boolean): AdmittedRun[] {
    if (this.#isClosed || !this.#isDeployment(event, handlers)) {
      return handlers.map((handler) => ({ handler }));
    }
    const { name, id, lTime, payload } = event;
    const run = this.#open({
      trigger: "event",
      name,
      payload: encodePayload(payload),
      lTime: `${lTime}`,
      revision: id && revisionOf(id),
      by: "",
      from: this.#host.senderOf(event),
      isRestored,
    });
    const admitted = handlers.map((handler) =>
      handler.once ? { handler } : { handler, watcher: run.watch(handler) }
    );
    void this.#followEvent(run);
    return admitted;
  }

  /**
   * Starts this host's part of a rollout. Replaces any earlier rollout or catch-up of the same event, unless it is
   * executing a handler or waiting for a restart.
   */
  rollOut(request: RunRequest, limits: RunLimits, onEnded: () => void): Run {
    const find = (tags: Tags) => this.#state.handlersOf(request.name, tags).filter(({ once }) => !once);
    const earlier = this.#state.runs.nonEventRuns.filter((other) =>
      other.request.name === request.name && !other.hasRunningHandler && other.phase !== "restarting"
    );
    const run = this.#open(request);
    void this.#deploy(run, limits, find).then(onEnded);
    for (const other of earlier) other.replace(failureOf("a newer rollout has replaced it", "replaced"));
    return run;
  }

  /** Lets these services into DNS at an operator's request, even though their first deployment failed. */
  endHolds(targets: readonly string[]): void {
    const { records, services } = this.#host;
    const keptOut = services.namesOf(
      this.holds.filter(({ failure }) => failure !== "").flatMap((hold) => hold.targets),
    );
    records.onServed(services.namesOf(targets).filter((service) => keptOut.includes(service)));
    this.review();
  }

  /**
   * Forgets what was deployed here under an event name, so that the host catches up as if it were new. First kills any
   * open runs of that event.
   * @param command the handler whose installation was removed. Nothing is forgotten unless this handler has run.
   * @param keepsHistory true to keep the runs and their files, so that a restored host can still roll back.
   * @returns false if nothing was forgotten.
   * @throws {Error} if a run does not stop in time.
   */
  async forget(name: string, command: string, keepsHistory: boolean): Promise<boolean> {
    const { clock, handlers, records } = this.#host;
    const open = () => this.#state.runs.all.filter(({ request }) => request.name === name);
    if (!records.of(name).cursors.some(({ script }) => script === hashScript(command))) return false;
    for (const endMs = clock.nowMs() + KILL_MS; open().length > 0; await sleep(clock, KILL_POLL_MS)) {
      if (clock.nowMs() > endMs) throw new Error(`Timed out waiting for a run of '${name}' to stop`);
      for (const run of open()) run.kill(failureOf("it was removed from this host", "killed"));
      handlers.startAll();
    }
    if (keepsHistory) this.#rewind(name, command);
    else {
      records.forget(name);
      handlers.backups?.append(emptyBackup(name));
    }
    this.review();
    await records.save();
    return true;
  }

  close(): void {
    this.#isClosed = true;
    this.monitor.stopWaiting();
    this.missedSecrets.review([]);
    this.#host.clock.disarm(this.#timer);
    for (const run of this.#state.runs.all) run.close();
  }

  /** Makes the catch-up of one handler due again, even if it has used up its retries. */
  #rewind(name: string, command: string): void {
    const { records } = this.#host;
    const failed = failedAttempt(this.#state.deploymentStateOf(name));
    if (failed !== undefined) records.drop(name, failed.id);
    records.put(withRewoundCursor(records.of(name), command));
  }

  /** The handlers with `retained`. */
  get #catchingUp(): EventHandler[] {
    return this.#host.handlers.configured.filter(({ retained }) => retained);
  }

  /**
   * Non-coalescing events can arrive in floods, so they count only if their name is known to be used for deployments.
   */
  #isDeployment({ name, coalesce, id }: UserEvent, handlers: readonly EventHandler[]): boolean {
    const { records, retained } = this.#host;
    if (!handlers.some((handler) => deploys(handler, name)) || !isTextWithin(name, NAME_BYTES_MAX)) {
      return false;
    }
    return coalesce || isOrdered(id) || retained.table.valueOf(name) !== undefined ||
      handlers.some(({ files }) => files) ||
      handlers.some((handler) => handler.retained && (id === undefined || namesEvent(handler, name))) ||
      records.of(name).runs.some(({ way }) => way === "rollout");
  }

  #deploymentStateOf({ request: { name, trigger } }: Run): DeploymentState {
    const deployment = this.#state.deploymentStateOf(name);
    // Once a run is open, its handler's queue determines its order relative to other runs.
    if (trigger !== "event") {
      return { ...deployment, openRevisions: [], hasEvents: false, hasSurvivor: false };
    }
    return { ...deployment, knowsValues: deployment.knowsValues || isAlone(this.#host.cluster.roster) };
  }

  /**
   * Marks the services that are in DNS as having served. Records nothing until the host has found its cluster, because
   * until then it serves no one, even if its tags are set.
   */
  #noteServing(): void {
    const { cluster: { roster }, records, retained, services } = this.#host;
    const counts = this.#catchingUp.length === 0 || retained.isSynced ||
      retained.table.values.length > 0 && peersOf(roster).length === 0;
    if (counts) records.onServed(services.serving);
  }

  /** Applies both the holds derived from the records and the drains of open runs. Resolves once the change is sent. */
  #publishHolds(): Promise<void> {
    const { services } = this.#host;
    this.holds = this.#recordHolds();
    this.#isStarting &&= this.holds.some(({ failure }) => failure === "");
    const draining = this.#state.runs.nonEventRuns.filter(({ phase }) =>
      phase !== "starting" && phase !== "fetching" && phase !== "preparing"
    );
    return services.hold([
      ...this.holds,
      ...draining.map(({ scope, returned }) => ({
        targets: scope.drains,
        except: [...returned],
        failure: "",
      })),
    ], {
      deploying: draining.flatMap(({ scope }) => scope.checks),
      failed: this.#state.failures.map(({ name }) => name),
    });
  }

  /** Derives holds from the records. At startup, a host holds its services until it knows the retained values. */
  #recordHolds(): Hold[] {
    const { retained, records, files } = this.#host;
    const all = drainedBy(this.#catchingUp);
    if (all.length === 0 || !records.isSaved) return [];
    if (this.#isStarting && !retained.isKnown) return [{ targets: all, failure: "" }];
    return retained.table.values.flatMap((value) => {
      const { name } = value;
      const handlers = this.#state.retainedHandlersOf(name);
      const targets = drainedBy(handlers);
      const hold = targets.length === 0
        ? "none"
        : this.#isStarting && this.missedSecrets.isUnchecked(name) && !this.#isBusy(name)
        ? "held"
        : holdOf(handlers, this.#state.deploymentStateOf(name), this.#isStarting && !files.isOverdue(value));
      return hold === "none"
        ? []
        : { targets, failure: hold === "held" ? "" : `its first run of '${name}' failed` };
    });
  }

  /** Starts a catch-up if one is due. @returns the time until the next review, in milliseconds. */
  #catchUp(value: RetainedEntry): number {
    const { clock } = this.#host;
    const handlers = this.#state.retainedHandlersOf(value.name);
    if (handlers.length === 0) return Infinity;
    const deployment = this.#state.deploymentStateOf(value.name);
    const verdicts = handlers.map((handler) => runVerdict(catchUpWith(value), handler, deployment));
    if (!verdicts.some(({ action }) => action === "run")) {
      return Math.min(...verdicts.map((verdict) => verdict.action === "wait" && verdict.forMs || Infinity));
    }
    const isRetry = failedAttempt(deployment) !== undefined;
    const dueMs = this.#notBeforeMs.get(value) ??
      clock.nowMs() + (this.#isStarting || isRetry ? 0 : EVENT_MS);
    this.#notBeforeMs.set(value, dueMs);
    if (dueMs > clock.nowMs()) return dueMs - clock.nowMs();
    const awaited = this.#host.files.prepare(
      value,
      handlers.filter((_, index) => verdicts[index]!.action === "run"),
    );
    if (awaited?.isReady === false) return Infinity;
    this.#notBeforeMs.set(value, clock.nowMs() + RETRY_MS);
    // Hosts that are retrying a catch-up, or have waited a long time for the same files, are likely to start
    // simultaneously. Make them take turns.
    void this.#runCatchUp(catchUpWith(value), isRetry || awaited?.isOverdue ? drainedBy(handlers) : []);
    return Infinity;
  }

  /** True while a rollout or a run of this event is under way, or a catch-up is due. */
  #isBusy(name: string): boolean {
    const { openRevisions, hasEvents, hasSurvivor, value } = this.#state.deploymentStateOf(name);
    return this.#host.leases.isRollingOut(name) || openRevisions.length > 0 || hasEvents || hasSurvivor ||
      value !== undefined && this.#needsFiles(value);
  }

  /** True while a catch-up to this value is running, or is still due for a handler that sets `files`. */
  #needsFiles(value: RetainedEntry): boolean {
    const deployment = this.#state.deploymentStateOf(value.name);
    const isDue = (handler: EventHandler) =>
      runVerdict(catchUpWith(value), handler, deployment).action !== "skip";
    return deployment.openRevisions.some((revision) => isSameRevision(revision, value.revision)) ||
      deployment.value === value &&
        this.#state.retainedHandlersOf(value.name).some((handler) => handler.files && isDue(handler));
  }

  /** @param guarded the services that must be able to spare this host before it drains. If empty, there is no wait. */
  async #runCatchUp(request: RunRequest, guarded: readonly string[]): Promise<void> {
    const { cluster, services } = this.#host;
    const run = this.#open(request);
    const find = (tags: Tags) =>
      this.#state.retainedHandlersOf(request.name, tags)
        .filter((handler) => runVerdict(run.request, handler, this.#deploymentStateOf(run)).action === "run");
    const serving = services.namesOf(guarded).filter((service) => services.serving.includes(service));
    const checkMs = checkMsOf(this.#state.retainedHandlersOf(request.name)) || DEFAULT_LIMITS.checkMs;
    const deploy = () => this.#deploy(run, { ...DEFAULT_LIMITS, checkMs }, find);
    await whenSpare(cluster, request, serving, deploy);
    this.#state.runs.delete(run);
    this.review();
  }

  #open(request: RunRequest, recorded?: RecordedRun): Run {
    const run = new Run(this.#host, this.#runOwner, request, recorded);
    this.#state.runs.add(run);
    return run;
  }

  #stepsOf(run: Run): RunSteps {
    return new RunSteps(this.#host, this.explanations, run, () => this.#publishHolds());
  }

  async #deploy(run: Run, limits: RunLimits, find: (tags: Tags) => readonly EventHandler[]): Promise<void> {
    const held = this.holds.flatMap(({ targets }) => targets);
    const isUnused = held.includes(ALL) ||
      drainedBy(find(this.#host.services.deploymentTags)).every((target) => held.includes(target));
    this.#log(
      LogLevel.info,
      `${subjectOf(run.request)} ${requesterText(run.request)} is starting on this host`,
    );
    const failure = await this.#stepsOf(run).deploy({ ...limits, find, isUnused });
    await this.#end(run, failure, limits);
  }

  /**
   * Recovers a run that the previous agent process left open. Resumes the run if it was waiting for this restart, and
   * marks it as failed otherwise.
   */
  #recover(record: NameRecord, recorded: RecordedRun): void {
    const { clock, records } = this.#host;
    const { restart, state, payload = "", revision, by, from, changedAtMs } = recorded;
    if (restart === undefined || revision === undefined || state === "running") {
      // A catch-up that was only waiting for its health checks can still succeed if they pass later.
      const cause = recorded.way === "catch-up" && state === "checking" ? "checks" : AGENT_ENDED.cause;
      return records.put(record, { ...recorded, state: "failed", failure: AGENT_ENDED.text, cause });
    }
    const trigger = recorded.way === "rollout" ? "rollout" : "catch-up";
    const run = this.#open(
      { trigger, name: record.name, payload, lTime: "0", revision, by, from },
      recorded,
    );
    void this.#stepsOf(run).resume(restart, clock.wallMs() - changedAtMs)
      .then((failure) => this.#end(run, failure, restart));
  }

  /**
   * Ends a rollout or catch-up. The leader sees the result only after the new holds are sent and the record is saved.
   */
  async #end(run: Run, failure: Failure | undefined, limits: RunLimits): Promise<void> {
    const { records } = this.#host;
    if (this.#isClosed) return;
    if (failure === undefined && run.files.recorded.files === undefined) {
      this.#host.files.keepSetOfSkippedRun(run.request);
    }
    const settle = () => {
      this.#state.runs.delete(run);
      this.review();
      return Promise.all([this.#publishHolds(), records.save()]);
    };
    const subject = subjectOf(run.request);
    if (run.phase === "skipped") {
      await settle();
      return this.#log(LogLevel.info, `${subject} was skipped on this host because of only_if`);
    }
    if (failure === undefined) this.monitor.observe(run, limits);
    else if (run.id !== undefined && !run.hasKeptVersion) void this.explanations.fetch(run);
    await run.end(failure, settle);
    if (failure === undefined) this.#log(LogLevel.info, `${subject} succeeded on this host`);
    else if (run.id === undefined && run.request.trigger === "catch-up") {
      this.#log(LogLevel.info, `${subject} ended before any handler started`);
    } else this.#log(LogLevel.error, `${subject} failed on this host: ${failure.text}`);
  }

  /** Waits for the handlers of a plain event, and records their result. */
  async #followEvent(run: Run): Promise<void> {
    const { records, services } = this.#host;
    const failure = await run.handled();
    void run.end(failure);
    if (run.files.failure !== "") {
      this.#log(LogLevel.error, `The event '${run.request.name}' failed on this host: ${run.files.failure}`);
    }
    if (run.isOlder) {
      const advice = run.request.revision === undefined ? "send it again" : "check the clocks";
      const text =
        `Skipped the event '${run.request.name}', because a newer rollout or retained value exists`;
      this.#log(LogLevel.warn, `${text}. If the skipped event is actually newer, ${advice}`);
    }
    // Rerun the health checks, so that a stale result cannot put a held service back into DNS.
    if (run.hasRetained) await services.rerunChecks(this.holds.flatMap(({ targets }) => targets));
    this.#state.runs.delete(run);
    if (this.#isClosed) return;
    // Publishing the holds also tells the other members whether the last run of a retained event failed.
    if (!run.hasRetained) return void this.#publishHolds();
    void records.save();
    this.review();
  }

  #log(level: LogLevel, text: string): void {
    if (!this.#isClosed) this.#host.logger.log(level, `agent: ${text}`);
  }
}

function subjectOf(request: RunRequest): string {
  const what = deploymentText(request.name, versionIn(request).version);
  return request.trigger === "rollout" ? `The rollout of ${what}` : `The catch-up to ${what}`;
}
