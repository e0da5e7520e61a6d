/** Dispatches incoming events to the configured handler scripts. See handlers.md. */
import { type MetricsSink, NO_METRICS } from "../base/metrics.ts";
import { LogLimiter } from "../base/log_limiter.ts";
import type { Logger } from "../base/ports.ts";
import type { HandlerReport } from "../report/report.ts";
import type { EventReports } from "../serf/event_log/event_log.ts";
import type { SerfEvent, UserEvent } from "../serf/events.ts";
import { type ClusterView, localShare } from "./chosen_member.ts";
import { DroppedRuns } from "./dropped_runs.ts";
import { type EventHandler, handlersFor, hasTags } from "./event_handler.ts";
import { HandlerList } from "./handler_list.ts";
import { type RunContext, testCondition } from "./handler_run.ts";
import { type ClaimParts, claimRun } from "./once_claims.ts";
import { OnceRuns } from "./once_runs.ts";
import { replaceHandlers, restoreRuns, type TransferParts } from "./queue_transfer.ts";
import { ADMIT_ALL, type RunAdmitter } from "./run_admitter.ts";
import { RunQueues } from "./run_queues.ts";
import { RunScheduler } from "./run_scheduler.ts";
import { type SavedBackups, SavedEvents } from "./saved_events.ts";
import type { SavedEvent } from "./saved_records.ts";
import type { ScriptRun } from "./script_queue.ts";
import type { ScriptWatcher } from "./script_runner.ts";

export type { AdmittedRun, RunAdmitter } from "./run_admitter.ts";

/** Rate limit for log lines about script runs. */
const RUN_LINES_BURST = 1_000;
const RUN_LINES_PER_SECOND = 10;

/** The part of the user event log that handlers use. */
export type HandlerEventLog = Pick<EventReports, "journal" | "senderOf" | "mayBeMissed">;

const NO_EVENT_LOG: HandlerEventLog = { journal: undefined, senderOf: () => "", mayBeMissed: () => false };

/** Selects the handlers for each event, and queues their runs. {@linkcode RunScheduler} starts them in the background. */
export class EventHandlers {
  readonly dropped: DroppedRuns;
  readonly once: OnceRuns;
  readonly #parts: TransferParts & ClaimParts & Pick<RunContext, "survivors">;
  readonly #eventLog: HandlerEventLog;
  // Saved events that are waiting to be coalesced. The coalescer limits how many there can be.
  readonly #buffered = new Map<UserEvent, SavedEvent>();
  #nextSequence = 0;

  constructor(
    handlers: readonly EventHandler[],
    cluster: ClusterView,
    platform: RunContext["platform"],
    logger: Logger,
    metrics: MetricsSink = NO_METRICS,
    eventLog: HandlerEventLog = NO_EVENT_LOG,
    admitter: RunAdmitter = ADMIT_ALL,
    survivors?: RunContext["survivors"],
  ) {
    const { clock } = platform;
    const list = new HandlerList(handlers);
    const saved = eventLog.journal && new SavedEvents(eventLog.journal, clock, logger);
    const dropped = new DroppedRuns(clock, logger, metrics);
    const queues = new RunQueues({
      list,
      saved,
      dropped,
      survivors,
      clock,
      logger,
      ownerOf: (log) => eventLog.senderOf(log),
    });
    const once = new OnceRuns(cluster, saved?.earlierTaken ?? [], () => queues.pending());
    if (saved !== undefined) saved.taken = () => once.taken;
    const runLines = new LogLimiter(clock, logger, RUN_LINES_BURST, RUN_LINES_PER_SECOND);
    const shared = { list, saved, dropped, queues, once, cluster, runLines };
    const onFailure = (command: string, failure: string) => this.onFailure(command, failure);
    const scheduler = new RunScheduler({ ...shared, platform, survivors, metrics, onFailure });
    this.#parts = { ...shared, scheduler, admitter, logger, survivors };
    this.#eventLog = eventLog;
    this.dropped = dropped;
    this.once = once;
  }

  /** Called when a handler fails. `command` is the script's name, as returned by {@linkcode names}. */
  onFailure: (command: string, failure: string) => void = () => {};

  get configured(): readonly EventHandler[] {
    return this.#parts.list.all;
  }

  /** Undefined without a snapshot. */
  get backups(): SavedBackups | undefined {
    return this.#parts.saved?.backups;
  }

  /** The handlers whose filters match a user event with this name, without duplicates. */
  accepting(name: string): EventHandler[] {
    return [
      ...new Set(
        handlersFor({ type: "user", name, lTime: 0n, payload: null, coalesce: true }, this.configured),
      ),
    ];
  }

  /** The handlers for this user event that would run on this host. @param more additional tags for the host. */
  matching(name: string, more: ReadonlyMap<string, string>): EventHandler[] {
    const accepting = this.accepting(name);
    if (accepting.every(({ tags }) => tags.size === 0)) return accepting;
    const self = this.#parts.cluster.localMember();
    const extended = { tags: new Map([...self.tags, ...more]) };
    return accepting.filter(({ tags }) => hasTags(extended, tags) || hasTags(self, tags));
  }

  /**
   * Restores the runs that were queued when the agent stopped. They don't start until {@linkcode resume} is called.
   * Call this method once, before the first event.
   * @returns the events that were waiting to be coalesced.
   */
  restore(): UserEvent[] {
    return restoreRuns(this.#parts);
  }

  /** Starts the restored runs. Call this once the agent is serving RPC requests, because handlers often send them. */
  resume(): void {
    const { queues, scheduler } = this.#parts;
    for (const queue of queues.values()) {
      if (!queue.isPaused) continue;
      queues.logSaved(queue, "from before the restart");
      queue.isPaused = false;
      scheduler.startWaiting(queue);
    }
  }

  /** Saves an event while it waits to be coalesced, because Serf will not deliver it again. */
  onBuffered(event: UserEvent, isBuffered: boolean): void {
    const { saved: file, queues } = this.#parts;
    if (file === undefined) return;
    const saved = this.#buffered.get(event);
    if (saved !== undefined) file.remove(saved);
    this.#buffered.delete(event);
    const [handler] = isBuffered ? handlersFor(event, this.configured) : [];
    if (handler !== undefined) this.#buffered.set(event, queues.save(event, handler.script, true)!);
  }

  /** Runs each script once for each of its filters that matches the event. Does not wait for the scripts. */
  onEvent(event: SerfEvent): void {
    const { queues, scheduler, admitter, cluster } = this.#parts;
    if (scheduler.isStopped || scheduler.isClosed && event.type !== "user") return;
    const accepting = handlersFor(event, this.configured);
    if (accepting.length === 0) return;
    const matching = accepting.filter(({ tags }) => hasTags(cluster.localMember(), tags));
    const runs = event.type === "user"
      ? admitter.admit(event, matching, false)
      : matching.map((handler) => ({ handler }));
    for (const run of runs) {
      const { once, tags, script } = run.handler;
      const localEvent = once ? localShare(event, tags, cluster) : event;
      if (localEvent === undefined) continue;
      if (localEvent.type === "user") {
        const saved = queues.save(localEvent, script);
        const claim = once &&
          claimRun(this.#parts, localEvent, run.handler, this.#eventLog.mayBeMissed(localEvent));
        scheduler.enqueue({ ...run, event: localEvent, saved, ...claim });
      } else if (localEvent.type === "query") {
        localEvent.claim();
        scheduler.enqueue({ ...run, event: localEvent });
      } else scheduler.enqueue({ ...run, event: localEvent, sequence: this.#nextSequence++ });
    }
  }

  /** Queues a run without saving it, so the run does not survive a restart. */
  add(run: ScriptRun): void {
    const { queues, scheduler } = this.#parts;
    if (scheduler.isClosed) queues.drop(run, "ended");
    else scheduler.enqueue(run);
  }

  /** True if the handler would have to wait for its earlier runs of this user event, including survivors. */
  isBusy(handler: EventHandler, name: string): boolean {
    const { queues, survivors } = this.#parts;
    const runs = [...queues.byScript.get(handler.script)?.running.keys() ?? []];
    return runs.filter(({ event }) => event.type === "user" && event.name === name).length >=
        handler.parallel ||
      survivors?.blocks(name, handler, this.configured) === true;
  }

  /** Runs a handler's `only_if` command immediately, bypassing its queue. */
  testCondition(run: ScriptRun, watcher: ScriptWatcher): ReturnType<typeof testCondition> {
    return testCondition(this.#parts.scheduler.context, run, watcher);
  }

  /** Tries again to start the queued runs, in case their watchers now admit them. */
  startAll(): void {
    this.#parts.scheduler.startAll();
  }

  /**
   * Replaces all handlers. Running scripts continue. The queue of an edited command passes to the new command, and
   * the queue of a removed one is dropped. Other queued events use the handler's new options, or its old options if its
   * filters changed.
   */
  replace(handlers: readonly EventHandler[]): void {
    replaceHandlers(this.#parts, handlers);
  }

  /** Returns the names of all configured scripts, as they appear in {@linkcode reports}. */
  names(): string[] {
    return [...this.#parts.list.names.values()];
  }

  /** Returns statistics about each configured script that has had or inherited a run. */
  reports(): HandlerReport[] {
    return this.#parts.queues.reports();
  }

  /**
   * Describes the handlers for `serf info`. Each key is a filter, such as `user:deploy`. Its value names the scripts
   * with this filter. The method returns the same object until {@linkcode replace} is called.
   */
  stats(): Readonly<Record<string, string>> {
    return this.#parts.list.description;
  }

  /** Stops launching scripts. Running scripts continue, and user events are still queued. Idempotent. */
  close(): void {
    this.#parts.scheduler.close();
  }

  /** Like {@linkcode close}, but also drops unsaved runs and ignores the results of running scripts. Idempotent. */
  stop(): void {
    this.#parts.scheduler.stop();
  }

  get runningCount(): number {
    return this.#parts.scheduler.runningCount;
  }

  /** True if a script may be purging the package, which deletes the agent's files before it stops the agent. */
  get mayBePurging(): boolean {
    return this.#parts.scheduler.mayBePurging;
  }

  /** Resolves when all running scripts have exited. Does not wait for scripts that start after the call. */
  ended(): Promise<void> {
    return this.#parts.scheduler.ended();
  }
}
