/** Decides when each queued run starts, and follows it until its script exits. */
import type { MetricsSink } from "../base/metrics.ts";
import type { Logger } from "../base/ports.ts";
import type { ClusterView } from "./chosen_member.ts";
import { type RunContext, runHandler } from "./handler_run.ts";
import { currentSigners } from "./handler_successor.ts";
import type { OnceRuns } from "./once_runs.ts";
import type { QueueParts, RunQueues } from "./run_queues.ts";
import { isSerial, nextSerialQueue, releaseQuery, type ScriptQueue, type ScriptRun } from "./script_queue.ts";

/** How long a running script delays the recreation of deleted state files. */
const PURGE_MS = 600_000;

export interface SchedulerParts extends Pick<QueueParts, "list" | "saved" | "dropped" | "survivors"> {
  readonly queues: RunQueues;
  readonly once: OnceRuns;
  readonly cluster: ClusterView;
  readonly platform: RunContext["platform"];
  /** A rate-limited logger, for lines about single runs. */
  readonly runLines: Logger;
  readonly metrics: MetricsSink;
  onFailure(command: string, failure: string): void;
}

/**
 * Each script handles one event at a time, oldest first, unless its `parallel` option allows more. Different scripts
 * run concurrently, except for serial runs (see {@linkcode isSerial}).
 */
export class RunScheduler {
  readonly context: RunContext;
  readonly #parts: SchedulerParts;
  // The runs in progress, with their start times. At most `parallel` per script.
  readonly #runs = new Map<Promise<void>, number>();
  // The runs in progress whose shells exist, but may still be waiting for their input.
  readonly #spawned = new Set<ScriptRun>();
  #isSerialRunning = false;
  #isClosed = false;
  #isStopped = false;

  constructor(parts: SchedulerParts) {
    this.#parts = parts;
    this.context = {
      platform: parts.platform,
      logger: parts.runLines,
      survivors: parts.survivors,
      self: () => parts.cluster.localMember(),
      isStopped: () => this.#isStopped,
      onSpawned: (run) => void this.#spawned.add(run),
      onBegun: (run) => this.#onBegun(run),
      signersOf: ({ handler }) => currentSigners(handler, parts.list.all),
    };
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  get runningCount(): number {
    return this.#runs.size;
  }

  get mayBePurging(): boolean {
    const nowMs = this.#parts.platform.clock.nowMs();
    return [...this.#runs.values()].some((startMs) => nowMs - startMs < PURGE_MS);
  }

  async ended(): Promise<void> {
    await Promise.all(this.#runs.keys());
  }

  enqueue(run: ScriptRun): void {
    const { queues, dropped } = this.#parts;
    const queue = queues.queueOf(run.handler.script);
    queue.add(run);
    this.startWaiting(queue);
    for (let longest = queues.overfull(); longest !== undefined; longest = queues.overfull()) {
      queues.drop(longest.take(), "full");
      dropped.flushLogThrottled();
      this.startWaiting(longest);
    }
  }

  startAll(): void {
    for (const queue of this.#parts.queues.values()) this.startWaiting(queue);
  }

  /** Starts the script for waiting events, oldest first, until `parallel` processes of the script are running. */
  startWaiting(queue: ScriptQueue): void {
    const { saved } = this.#parts;
    while (!this.#isClosed && queue.canStart) {
      if (isSerial(queue.waiting[0]!)) return this.#startNextSerial();
      const { gate, watcher } = queue.waiting[0]!;
      const mustWait = gate?.isOpen === false || this.#isBehindSurvivor(queue.waiting[0]!);
      const admission = mustWait ? "wait" : watcher?.admit() ?? "start";
      if (admission === "wait") return;
      const run = queue.take();
      const start = { run, undo: () => {} };
      if (admission === "skip") {
        if (run.saved !== undefined) saved?.remove(run.saved);
        continue;
      }
      if (saved === undefined || run.event.type !== "user") this.#launch(run, queue);
      else {
        queue.starting.push(start);
        start.undo = saved.recordStart(run.saved, queue.name, () => {
          // A later write can fail before an earlier one completes. Launch the earlier runs too, to keep the order.
          const ready = queue.starting.splice(0, queue.starting.indexOf(start) + 1);
          for (const each of ready) this.#launch(each.run, queue);
        });
      }
    }
  }

  close(): void {
    const { queues } = this.#parts;
    this.#isClosed = true;
    // The process delivers their input before it exits, but by then the events file is closed.
    for (const run of this.#spawned) this.#onBegun(run);
    for (const queue of queues.values()) {
      queue.undoStarts();
      // Drop everything except user events, so that query senders don't keep waiting for this agent.
      for (const run of queue.takeAll()) {
        if (run.event.type === "user") queue.add(run);
        else queues.drop(run, "ended");
      }
    }
  }

  stop(): void {
    const { queues, dropped } = this.#parts;
    this.close();
    this.#isStopped = true;
    for (const queue of queues.values()) {
      queues.logSaved(queue, "saved for the next start");
      for (const run of queue.takeAll()) if (run.saved === undefined) queues.drop(run, "ended");
    }
    dropped.flushLog();
  }

  #isBehindSurvivor({ event, handler, watcher, isDeployment }: ScriptRun): boolean {
    const { survivors, list } = this.#parts;
    return watcher !== undefined && event.type === "user" &&
      survivors?.blocks(event.name, handler, list.all, !isDeployment) === true;
  }

  #startNextSerial(): void {
    if (this.#isClosed || this.#isSerialRunning) return;
    const queue = nextSerialQueue(this.#parts.queues.values());
    if (queue === undefined) return;
    this.#launch(queue.take(), queue);
    this.startWaiting(queue);
  }

  #launch(run: ScriptRun, queue: ScriptQueue): void {
    const ended = this.#run(run, queue).finally(() => this.#runs.delete(ended));
    this.#runs.set(ended, this.#parts.platform.clock.nowMs());
  }

  async #run(run: ScriptRun, queue: ScriptQueue): Promise<void> {
    const { queues, metrics, onFailure } = this.#parts;
    const { handler: { script }, event, watcher, isDeployment } = run;
    const stats = queues.statsOf(script);
    const start = stats.startOf(event, isDeployment);
    queue.running.set(run, start);
    if (isSerial(run)) this.#isSerialRunning = true;
    const { failure, lastLine, answered, end } = await runHandler(this.context, run);
    void answered.then(() => releaseQuery(event));
    this.#endStart(run);
    const holders = [...queues.byScript].filter(([, each]) => each.running.delete(run));
    if (isSerial(run)) this.#isSerialRunning = false;
    metrics.sample(`agent.invoke.${queue.name}`, stats.onEnd(start, failure, lastLine));
    if (failure !== "") onFailure(queue.name, failure);
    watcher?.onEnd(end);
    for (const [, each] of holders) this.startWaiting(each);
    this.#startNextSerial();
    for (const [key, each] of holders) if (each.isIdle) queues.byScript.delete(key);
  }

  /** Can be called twice for a run: when the agent closes, and when the run's input is written. */
  #onBegun(run: ScriptRun): void {
    if (run.onceKey !== undefined && !this.#isStopped) {
      this.#parts.once.take(run.onceKey);
      this.#parts.saved?.onTaken(run.onceKey);
    }
    this.#endStart(run);
  }

  /** Records that a restart no longer has to report this run as interrupted. */
  #endStart(run: ScriptRun): void {
    this.#spawned.delete(run);
    if (run.saved !== undefined && !this.#isStopped) this.#parts.saved?.onBegun(run.saved);
  }
}
