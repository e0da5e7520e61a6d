/** Dispatches incoming events to the configured handler scripts. See handlers.md. */
import { type MetricsSink, NO_METRICS } from "../base/metrics.ts";
import { LogLimiter } from "../base/log_limiter.ts";
import { type Logger, LogLevel } from "../base/ports.ts";
import type { HandlerReport } from "../report/report.ts";
import type { EventReports } from "../serf/event_log/event_log.ts";
import type { SerfEvent, UserEvent } from "../serf/events.ts";
import { type ClusterView, localShare } from "./chosen_member.ts";
import { DroppedRuns } from "./dropped_runs.ts";
import { HandlerEdits, type HandlerOutline, outlineOf, tagsText } from "./edited_handlers.ts";
import { onceKeyOf, OnceRuns } from "./once_runs.ts";
import { type SavedBackups, SavedEvents } from "./saved_events.ts";
import { hashScript, type SavedEvent } from "./saved_records.ts";
import { commandOf, nameScripts } from "./script_names.ts";
import { type Admission, isSerial, nextSerialQueue, ScriptQueue, type ScriptRun } from "./script_queue.ts";
import { type EventHandler, handlersFor, hasTags } from "./event_handler.ts";
import { type RunContext, runHandler, testCondition } from "./handler_run.ts";
import { currentSigners, restoredHandler, successorOf } from "./handler_successor.ts";
import type { ScriptWatcher } from "./script_runner.ts";
import { ScriptStats } from "./script_stats.ts";

/**
 * Memory limit for queued runs, across all scripts. When it is exceeded, the longest queue drops its oldest run. The
 * `<snapshot path>.events` file can be 2.7 times the size of its events, and must stay below STORAGE_BYTES_MAX.
 */
const WAITING_BYTES_MAX = 16 * 1024 * 1024;

/** Rate limit for log lines about script runs. */
const RUN_LINES_BURST = 1_000;
const RUN_LINES_PER_SECOND = 10;

/** How long a running script delays the recreation of deleted state files. */
const PURGE_MS = 600_000;

type DropCause = keyof typeof DROP_TEXTS;

const DROP_TEXTS = {
  removed: "a reload has removed the handler",
  ended: "the agent is shutting down",
  full: "too many events are queued for the handler",
};

/** The part of the user event log that handlers use. */
export type HandlerEventLog = Pick<EventReports, "journal" | "senderOf" | "mayBeMissed">;

export type AdmittedRun = Pick<ScriptRun, "handler" | "watcher">;

/** Attaches watchers to the runs for a user event. A watcher can delay or skip its run. */
export interface RunAdmitter {
  /** @param isRestored true for a run that was admitted before a restart. */
  admit(
    event: UserEvent,
    handlers: readonly EventHandler[],
    isRestored: boolean,
  ): AdmittedRun[];
  /** Called after a reload has replaced the handlers. */
  onReplaced(): void;
}

const ADMIT_ALL: RunAdmitter = {
  admit: (_, handlers) => handlers.map((handler) => ({ handler })),
  onReplaced() {},
};
const NO_EVENT_LOG: HandlerEventLog = { journal: undefined, senderOf: () => "", mayBeMissed: () => false };

/**
 * Runs handler scripts in the background. Each script handles one event at a time, oldest first, unless its `parallel`
 * option allows more. Different scripts run concurrently, except for serial runs (see {@linkcode isSerial}).
 */
export class EventHandlers {
  readonly dropped: DroppedRuns;
  readonly once: OnceRuns;
  readonly #admitter: RunAdmitter;
  readonly #cluster: ClusterView;
  readonly #eventLog: HandlerEventLog;
  readonly #platform: RunContext["platform"];
  readonly #logger: Logger;
  readonly #runLines: LogLimiter;
  readonly #metrics: MetricsSink;
  /** Undefined without a snapshot. */
  readonly #saved: SavedEvents | undefined;
  // Saved events that are waiting to be coalesced. The coalescer limits how many there can be.
  readonly #buffered = new Map<UserEvent, SavedEvent>();
  // One entry for each handler in the configuration.
  #handlers: readonly EventHandler[];
  /** Maps each configured script to its display name. */
  #names: ReadonlyMap<string, string>;
  #description: Readonly<Record<string, string>> | undefined;
  // One entry for each script that has queued or active runs.
  readonly #queues = new Map<string, ScriptQueue>();
  // One entry for each configured script that has had or inherited a run.
  readonly #scriptStats = new Map<string, ScriptStats>();
  // The runs in progress, with their start times. At most `parallel` per script.
  readonly #runs = new Map<Promise<void>, number>();
  #nextSequence = 0;
  #isSerialRunning = false;
  #isClosed = false;
  #isStopped = false;

  constructor(
    handlers: readonly EventHandler[],
    cluster: ClusterView,
    platform: RunContext["platform"],
    logger: Logger,
    metrics: MetricsSink = NO_METRICS,
    eventLog: HandlerEventLog = NO_EVENT_LOG,
    admitter: RunAdmitter = ADMIT_ALL,
  ) {
    this.#admitter = admitter;
    this.#metrics = metrics;
    this.#handlers = handlers;
    this.#names = nameScripts(handlers.map(({ script }) => script));
    this.#cluster = cluster;
    this.#platform = platform;
    this.#runLines = new LogLimiter(platform.clock, logger, RUN_LINES_BURST, RUN_LINES_PER_SECOND);
    this.#logger = logger;
    this.#eventLog = eventLog;
    this.#saved = eventLog.journal && new SavedEvents(eventLog.journal, platform.clock, logger);
    this.dropped = new DroppedRuns(platform.clock, logger, metrics);
    const pending = () => [...this.#queues.values()].flatMap(({ all }) => all);
    this.once = new OnceRuns(cluster, this.#saved?.earlierTaken ?? [], pending);
    if (this.#saved !== undefined) this.#saved.taken = () => this.once.taken;
  }

  /** Called when a handler fails. `command` is the script's name, as returned by {@linkcode names}. */
  onFailure: (command: string, failure: string) => void = () => {};

  get configured(): readonly EventHandler[] {
    return this.#handlers;
  }

  /** Undefined without a snapshot. */
  get backups(): SavedBackups | undefined {
    return this.#saved?.backups;
  }

  /** The handlers whose filters match a user event with this name, without duplicates. */
  accepting(name: string): EventHandler[] {
    return [
      ...new Set(
        handlersFor({ type: "user", name, lTime: 0n, payload: null, coalesce: true }, this.#handlers),
      ),
    ];
  }

  /** The handlers for this user event that would run on this host. @param more additional tags for the host. */
  matching(name: string, more: ReadonlyMap<string, string>): EventHandler[] {
    const accepting = this.accepting(name);
    if (accepting.every(({ tags }) => tags.size === 0)) return accepting;
    const self = this.#cluster.localMember();
    const extended = { tags: new Map([...self.tags, ...more]) };
    return accepting.filter(({ tags }) => hasTags(extended, tags) || hasTags(self, tags));
  }

  /**
   * Restores the runs that were queued when the agent stopped. They don't start until {@linkcode resume} is called.
   * Call this method once, before the first event.
   * @returns the events that were waiting to be coalesced.
   */
  restore(): UserEvent[] {
    if (this.#saved === undefined) return [];
    const buffered: UserEvent[] = [];
    const outlines = outlinesOf(this.#handlers);
    const edits = new HandlerEdits(this.#saved.outlines, outlines);
    this.#saved.outlines = outlines;
    const self = this.#cluster.localMember();
    for (const saved of this.#saved.all()) {
      const { event, script, sender, isBuffered } = saved;
      const matching = handlersFor(event, this.#handlers);
      const handlers = [
        ...matching.filter((handler) => hashScript(handler.script) === script.hash),
        ...edits.heirsOf(event, script.hash).map((index) => this.#handlers[index]!),
      ];
      const handler = isBuffered ? undefined : restoredHandler(handlers, matching, self);
      if (handler !== undefined) {
        this.#queueOf(handler.script).isPaused = true;
        const admitted = this.#admitter.admit(event, [handler], true)[0]!;
        const onceKey = handler.once ? onceKeyOf(event, handler, this.#handlers) : undefined;
        this.#enqueue({ ...admitted, event, saved: this.#savedFor(handler, saved), onceKey });
        continue;
      }
      this.#saved.remove(saved);
      if (isBuffered && matching.length > 0) buffered.push(event);
      else this.dropped.add(script.command, sender, "removed");
    }
    for (const { script, sender } of this.#saved.discarded()) {
      this.dropped.add(script.command, sender, "discarded");
    }
    for (const { command, sender } of this.#saved.interrupted) {
      this.dropped.add(command, sender, "interrupted");
    }
    this.dropped.flushLog();
    return buffered;
  }

  /** Starts the restored runs. Call this once the agent is serving RPC requests, because handlers often send them. */
  resume(): void {
    for (const queue of this.#queues.values()) {
      if (!queue.isPaused) continue;
      this.#logWaiting(queue, "from before the restart");
      queue.isPaused = false;
      this.#startWaiting(queue);
    }
  }

  /** Saves an event while it waits to be coalesced, because Serf will not deliver it again. */
  onBuffered(event: UserEvent, isBuffered: boolean): void {
    if (this.#saved === undefined) return;
    const saved = this.#buffered.get(event);
    if (saved !== undefined) this.#saved.remove(saved);
    this.#buffered.delete(event);
    const [handler] = isBuffered ? handlersFor(event, this.#handlers) : [];
    if (handler === undefined) return;
    const { script } = handler;
    this.#buffered.set(
      event,
      this.#saved.add(event, this.#senderOf(event), script, this.#nameOf(script), true),
    );
  }

  /** Runs each script once for each of its filters that matches the event. Does not wait for the scripts. */
  onEvent(event: SerfEvent): void {
    if (this.#isStopped || this.#isClosed && event.type !== "user") return;
    const accepting = handlersFor(event, this.#handlers);
    if (accepting.length === 0) return;
    const matching = accepting.filter(({ tags }) => hasTags(this.#cluster.localMember(), tags));
    const runs = event.type === "user"
      ? this.#admitter.admit(event, matching, false)
      : matching.map((handler) => ({ handler }));
    for (const run of runs) {
      const { once, tags, script } = run.handler;
      const localEvent = once ? localShare(event, tags, this.#cluster) : event;
      if (localEvent === undefined) continue;
      if (localEvent.type === "user") {
        const saved = this.#saved?.add(localEvent, this.#senderOf(localEvent), script, this.#nameOf(script));
        this.#enqueue({ ...run, event: localEvent, saved, ...once && this.#claim(localEvent, run.handler) });
      } else if (localEvent.type === "query") {
        localEvent.claim();
        this.#enqueue({ ...run, event: localEvent });
      } else this.#enqueue({ ...run, event: localEvent, sequence: this.#nextSequence++ });
    }
  }

  /** Queues a run without saving it, so the run does not survive a restart. */
  add(run: ScriptRun): void {
    if (this.#isClosed) this.#drop(run, "ended");
    else this.#enqueue(run);
  }

  /** Runs a handler's `only_if` command immediately, bypassing its queue. */
  testCondition(run: ScriptRun, watcher: ScriptWatcher): ReturnType<typeof testCondition> {
    return testCondition(this.#context, run, watcher);
  }

  /** Tries again to start the queued runs, in case their watchers now admit them. */
  startAll(): void {
    for (const queue of this.#queues.values()) this.#startWaiting(queue);
  }

  /**
   * Replaces all handlers. Running scripts continue. The queue of an edited command passes to the new command, and
   * the queue of a removed one is dropped. Other queued events use the handler's new options, or its old options if its
   * filters changed.
   */
  replace(handlers: readonly EventHandler[]): void {
    const outlines = outlinesOf(handlers);
    const edits = new HandlerEdits(outlinesOf(this.#handlers), outlines);
    if (this.#saved !== undefined) this.#saved.outlines = outlines;
    this.#handlers = handlers;
    this.#names = nameScripts(handlers.map(({ script }) => script));
    this.#description = undefined;
    const isRemoved = (script: string) => !handlers.some((handler) => handler.script === script);
    this.#handOver(edits);
    for (const [script, queue] of this.#queues) {
      queue.name = this.#nameOf(script);
      if (isRemoved(script)) queue.takeAll().forEach((run) => this.#drop(run, "removed"));
      for (const run of queue.waiting) run.handler = successorOf(run.handler, handlers);
      this.#startWaiting(queue);
      if (queue.isIdle) this.#queues.delete(script);
    }
    this.dropped.flushLog();
    for (const script of this.#scriptStats.keys()) if (isRemoved(script)) this.#scriptStats.delete(script);
    this.#admitter.onReplaced();
  }

  /** Returns the names of all configured scripts, as they appear in {@linkcode reports}. */
  names(): string[] {
    return [...this.#names.values()];
  }

  /** Returns statistics about each configured script that has had or inherited a run. */
  reports(): HandlerReport[] {
    return Array.from(this.#scriptStats, ([script, stats]) => {
      const queue = this.#queues.get(script);
      return stats.report(this.#nameOf(script), queue?.waiting.length ?? 0, queue?.oldestStart);
    });
  }

  /**
   * Describes the handlers for `serf info`. Each key is a filter, such as `user:deploy`. Its value names the scripts
   * with this filter. The method returns the same object until {@linkcode replace} is called.
   */
  stats(): Readonly<Record<string, string>> {
    this.#description ??= this.#describe();
    return this.#description;
  }

  /** Stops launching scripts. Running scripts continue, and user events are still queued. Idempotent. */
  close(): void {
    this.#isClosed = true;
    for (const queue of this.#queues.values()) {
      queue.undoStarts();
      // Drop everything except user events, so that query senders don't keep waiting for this agent.
      for (const run of queue.takeAll()) {
        if (run.event.type === "user") queue.add(run);
        else this.#drop(run, "ended");
      }
    }
  }

  /** Like {@linkcode close}, but also drops unsaved runs and ignores the results of running scripts. Idempotent. */
  stop(): void {
    this.close();
    this.#isStopped = true;
    for (const queue of this.#queues.values()) {
      if (this.#saved !== undefined) this.#logWaiting(queue, "saved for the next start");
      for (const run of queue.takeAll()) if (run.saved === undefined) this.#drop(run, "ended");
    }
    this.dropped.flushLog();
  }

  get runningCount(): number {
    return this.#runs.size;
  }

  /** True if a script may be purging the package, which deletes the agent's files before it stops the agent. */
  get mayBePurging(): boolean {
    return [...this.#runs.values()].some((startMs) => this.#platform.clock.nowMs() - startMs < PURGE_MS);
  }

  /** Resolves when all running scripts have exited. Does not wait for scripts that start after the call. */
  async ended(): Promise<void> {
    await Promise.all(this.#runs.keys());
  }

  /**
   * Passes the runs of edited commands to the queues of the new commands. That includes the runs in progress, because
   * an older event that finishes last would undo a newer one.
   */
  #handOver(edits: HandlerEdits): void {
    const heirOf = (script: string, { event, handler: { tags } }: ScriptRun) =>
      edits.heirsOf(event, hashScript(script)).map((index) => this.#handlers[index]!)
        .find((each) => tagsText(each.tags) === tagsText(tags));
    for (const queue of this.#queues.values()) queue.undoStarts();
    // Two handlers can swap their commands, so empty all queues first.
    const taken = Array.from(this.#queues, ([script, queue]) => {
      return { script, queue, running: [...queue.running], runs: queue.takeAll() };
    });
    for (const { script, queue, running, runs } of taken) {
      for (const [run, start] of running) {
        const heir = heirOf(script, run)?.script;
        if (heir === undefined) continue;
        this.#queueOf(heir).running.set(run, start);
        // The report must show the run, in case it hangs.
        this.#statsOf(heir);
        const text = `Later events for '${this.#nameOf(heir)}' wait until its previous command exits`;
        this.#logger.log(LogLevel.info, `agent: ${text}. If that command is stuck, kill its process`);
      }
      for (const run of runs) {
        const { event, saved, watcher } = run;
        const handler = heirOf(script, run);
        // A rollout has checked and prepared the host with the old handler, so it fails instead.
        if (handler === undefined || run.isDeployment || run.isPreparation) {
          queue.add(run);
          continue;
        }
        const admitted = event.type === "user"
          ? this.#admitter.admit(event, [handler], true)[0]!
          : { handler };
        watcher?.onEnd({ failure: "", lines: () => [], hasNotBegun: true });
        const target = this.#queueOf(handler.script);
        target.add({
          ...run,
          watcher: undefined,
          ...admitted,
          saved: saved && this.#savedFor(handler, saved),
        });
        target.isPaused ||= queue.isPaused;
      }
    }
  }

  /** Saves the event again if it was saved for another script. */
  #savedFor({ script }: EventHandler, saved: SavedEvent): SavedEvent {
    if (hashScript(script) === saved.script.hash) return saved;
    this.#saved!.remove(saved);
    return this.#saved!.add(saved.event, saved.sender, script, this.#nameOf(script));
  }

  /** Takes on a `once` run. If this member may have missed the event, the run waits for the other members' answers. */
  #claim(event: UserEvent, handler: EventHandler): Pick<ScriptRun, "onceKey" | "gate"> {
    const onceKey = onceKeyOf(event, handler, this.#handlers);
    const taker = this.#eventLog.mayBeMissed(event)
      ? this.once.findTaker(event, handler.tags, onceKey)
      : undefined;
    if (taker === undefined) return { onceKey };
    const gate: { admission: Admission } = { admission: "wait" };
    void taker.then((name) => {
      if (this.#isStopped) return;
      gate.admission = name === undefined ? "start" : "skip";
      if (name !== undefined) {
        const text = `Skipping a 'once' run for '${event.name}', because ${name} took it`;
        this.#runLines.log(LogLevel.info, `agent: ${text}`);
      }
      this.startAll();
    });
    return { onceKey, gate };
  }

  #describe(): Record<string, string> {
    const scripts = new Map<string, string[]>();
    for (const { script, filters } of this.#handlers) {
      for (const { kind, name } of filters) {
        const key = `${kind}:${name}`;
        scripts.set(key, [...scripts.get(key) ?? [], script]);
      }
    }
    return Object.fromEntries(Array.from(scripts, ([key, texts]) => [key, texts.join(", ")]));
  }

  #nameOf(script: string): string {
    return this.#names.get(script) ?? this.#queues.get(script)?.name ?? commandOf(script);
  }

  #queueOf(script: string): ScriptQueue {
    const queue = this.#queues.get(script) ?? new ScriptQueue(this.#nameOf(script));
    this.#queues.set(script, queue);
    return queue;
  }

  #statsOf(script: string): ScriptStats {
    const stats = this.#scriptStats.get(script) ?? new ScriptStats(this.#platform.clock);
    this.#scriptStats.set(script, stats);
    return stats;
  }

  #enqueue(run: ScriptRun): void {
    const queue = this.#queueOf(run.handler.script);
    queue.add(run);
    this.#startWaiting(queue);
    const queues = [...this.#queues.values()];
    while (queues.reduce((sum, { bytes }) => sum + bytes, 0) > WAITING_BYTES_MAX) {
      const longest = queues.reduce((a, b) => b.bytes > a.bytes ? b : a);
      this.#drop(longest.take(), "full");
      this.dropped.flushLogThrottled();
      this.#startWaiting(longest);
    }
  }

  #drop({ handler, event, saved, watcher }: ScriptRun, cause: DropCause): void {
    watcher?.onEnd({ failure: DROP_TEXTS[cause], lines: () => [] });
    releaseQuery(event);
    if (saved !== undefined) this.#saved?.remove(saved);
    this.dropped.add(this.#nameOf(handler.script), saved?.sender || this.#senderOf(event), cause);
  }

  #senderOf(event: SerfEvent): string {
    if (event.type === "query") return event.sourceNode;
    return event.type === "user" && event.id !== undefined ? this.#eventLog.senderOf(event.id.log) : "";
  }

  #logWaiting({ name, waiting }: ScriptQueue, what: string): void {
    const count = waiting.filter(({ saved }) => saved !== undefined).length;
    if (count === 0) return;
    this.#logger.log(LogLevel.info, `agent: User events queued for '${name}', ${what}: ${count}`);
  }

  /** Starts the script for waiting events, oldest first, until `parallel` processes of the script are running. */
  #startWaiting(queue: ScriptQueue): void {
    while (!this.#isClosed && queue.canStart) {
      if (isSerial(queue.waiting[0]!)) return this.#startNextSerial();
      const { gate, watcher } = queue.waiting[0]!;
      const admission = gate !== undefined && gate.admission !== "start"
        ? gate.admission
        : watcher?.admit() ?? "start";
      if (admission === "wait") return;
      const run = queue.take();
      const start = { run, undo: () => {} };
      if (admission === "skip") {
        if (run.saved !== undefined) this.#saved?.remove(run.saved);
        continue;
      }
      if (this.#saved === undefined || run.event.type !== "user") this.#launch(run, queue);
      else {
        queue.starting.push(start);
        start.undo = this.#saved.recordStart(run.saved, queue.name, () => {
          // A later write can fail before an earlier one completes. Launch the earlier runs too, to keep the order.
          const ready = queue.starting.splice(0, queue.starting.indexOf(start) + 1);
          for (const each of ready) this.#launch(each.run, queue);
        });
      }
    }
  }

  #startNextSerial(): void {
    if (this.#isClosed || this.#isSerialRunning) return;
    const queue = nextSerialQueue(this.#queues.values());
    if (queue === undefined) return;
    this.#launch(queue.take(), queue);
    this.#startWaiting(queue);
  }

  #launch(run: ScriptRun, queue: ScriptQueue): void {
    const ended = this.#run(run, queue).finally(() => this.#runs.delete(ended));
    this.#runs.set(ended, this.#platform.clock.nowMs());
  }

  async #run(run: ScriptRun, queue: ScriptQueue): Promise<void> {
    const { handler: { script }, event, watcher, isDeployment } = run;
    const stats = this.#statsOf(script);
    const start = stats.startOf(event, isDeployment);
    queue.running.set(run, start);
    if (isSerial(run)) this.#isSerialRunning = true;
    const { failure, lastLine, answered, end } = await runHandler(this.#context, run);
    void answered.then(() => releaseQuery(event));
    this.#endStart(run);
    const queues = [...this.#queues].filter(([, each]) => each.running.delete(run));
    if (isSerial(run)) this.#isSerialRunning = false;
    this.#metrics.sample(`agent.invoke.${queue.name}`, stats.onEnd(start, failure, lastLine));
    if (failure !== "") this.onFailure(queue.name, failure);
    watcher?.onEnd(end);
    for (const [, each] of queues) this.#startWaiting(each);
    this.#startNextSerial();
    for (const [key, each] of queues) if (each.isIdle) this.#queues.delete(key);
  }

  #onBegun(run: ScriptRun): void {
    if (run.onceKey !== undefined && !this.#isStopped) {
      this.once.take(run.onceKey);
      this.#saved?.onTaken(run.onceKey);
    }
    this.#endStart(run);
  }

  /** Records that a restart no longer has to report this run as interrupted. */
  #endStart({ saved }: ScriptRun): void {
    if (saved !== undefined && !this.#isStopped) this.#saved?.onBegun(saved);
  }

  get #context(): RunContext {
    return {
      platform: this.#platform,
      logger: this.#runLines,
      self: () => this.#cluster.localMember(),
      isStopped: () => this.#isStopped,
      onBegun: (run) => this.#onBegun(run),
      signersOf: ({ handler }) => currentSigners(handler, this.#handlers),
    };
  }
}

function outlinesOf(handlers: readonly EventHandler[]): HandlerOutline[] {
  return handlers.map((handler) => outlineOf(handler, hashScript(handler.script)));
}

/** If the event is a query, tells Serf that this script will not respond. Has no effect after a response. */
function releaseQuery(event: SerfEvent): void {
  if (event.type === "query") event.release();
}
