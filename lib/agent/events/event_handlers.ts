/** Runs scripts when events arrive. See handlers.md. */
import { type MetricsSink, NO_METRICS } from "../../base/metrics.ts";
import { LogLimiter } from "../../base/log_limiter.ts";
import { type Logger, LogLevel } from "../../base/ports.ts";
import type { HandlerReport } from "../../health/report.ts";
import type { SerfEvent } from "../../serf/events.ts";
import { type Candidates, localShare } from "./chosen_member.ts";
import { nameScripts } from "./script_names.ts";
import { type EventHandler, handlersFor, hasTags } from "./event_handler.ts";
import { runScriptFor, type ScriptPlatform } from "./script_runner.ts";
import { ScriptHistory } from "./script_history.ts";

/** The maximum number of events that wait for one script. If there are more, the oldest is dropped. */
const WAITING_MAX = 1_024;

/** The maximum number of log lines about dropped events: in a short time, and per second on average. */
const DROP_LINES_BURST = 3;
const DROP_LINES_PER_SECOND = 0.1;
/** The maximum number of log lines about runs of scripts: in a short time, and per second on average. */
const RUN_LINES_BURST = 1_000;
const RUN_LINES_PER_SECOND = 10;

/**
 * Runs the scripts in the background. Different scripts can run at the same time. One script handles one event after
 * another, oldest first. With the option `parallel`, it can handle several events at the same time.
 */
export class EventHandlers {
  readonly #cluster: Candidates;
  readonly #platform: ScriptPlatform;
  readonly #runLines: LogLimiter;
  readonly #metrics: MetricsSink;
  readonly #dropLines: LogLimiter;
  // One entry for each handler in the configuration.
  #handlers: readonly EventHandler[];
  #stats: Readonly<Record<string, string>> | undefined;
  // One entry for each script that is running.
  readonly #queues = new Map<string, ScriptQueue>();
  // One entry for each configured script that has run at least once.
  readonly #histories = new Map<string, ScriptHistory>();
  // The runs that have not ended. At most `parallel` runs for each script.
  readonly #runs = new Set<Promise<void>>();
  #isClosed = false;
  #isStopped = false;

  constructor(
    handlers: readonly EventHandler[],
    cluster: Candidates,
    platform: ScriptPlatform,
    logger: Logger,
    metrics: MetricsSink = NO_METRICS,
  ) {
    this.#metrics = metrics;
    this.#handlers = handlers;
    this.#cluster = cluster;
    this.#platform = platform;
    this.#runLines = new LogLimiter(platform.clock, logger, RUN_LINES_BURST, RUN_LINES_PER_SECOND);
    this.#dropLines = new LogLimiter(platform.clock, logger, DROP_LINES_BURST, DROP_LINES_PER_SECOND);
  }

  /** Called when a handler has failed. @param command the name of its command without arguments. */
  onFailure: (command: string, failure: string) => void = () => {};

  /** Runs each script once for each of its filters that matches the event. Does not wait for the scripts. */
  onEvent(event: SerfEvent): void {
    if (this.#isClosed) return;
    for (const handler of handlersFor(event, this.#handlers)) {
      if (!hasTags(this.#cluster.localMember(), handler.tags)) continue;
      const share = handler.once ? localShare(event, handler.tags, this.#cluster) : event;
      if (share !== undefined) this.#enqueue(handler, share);
    }
  }

  /**
   * Replaces all handlers. Running scripts continue. Events that wait for a removed script are dropped. For other
   * waiting events, the script runs with the new options. If the handler's filters have changed, it runs with the old
   * options.
   */
  replace(handlers: readonly EventHandler[]): void {
    this.#handlers = handlers;
    this.#stats = undefined;
    const isRemoved = (script: string) => !handlers.some((handler) => handler.script === script);
    for (const [script, queue] of this.#queues) {
      if (isRemoved(script)) queue.waiting.splice(0).forEach(releaseQuery);
      for (const run of queue.waiting) {
        run.handler = handlers.find((handler) => haveSameFilters(handler, run.handler)) ?? run.handler;
      }
      this.#startWaiting(queue);
    }
    for (const script of this.#histories.keys()) if (isRemoved(script)) this.#histories.delete(script);
  }

  /** Returns the names of all configured scripts, as {@linkcode reports} has them. */
  names(): string[] {
    return [...nameScripts(this.#handlers.map(({ script }) => script)).values()];
  }

  /** Returns statistics about each configured script that has run at least once. */
  reports(): HandlerReport[] {
    const names = nameScripts(this.#handlers.map(({ script }) => script));
    return Array.from(this.#histories, ([script, history]) => {
      return history.report(names.get(script)!, this.#queues.get(script)?.waiting.length ?? 0);
    });
  }

  /**
   * Describes the handlers for `serf info`. Each key is a filter, such as `user:deploy`. Its value names the scripts
   * with this filter. The method returns the same object until {@linkcode replace} is called.
   */
  stats(): Readonly<Record<string, string>> {
    return this.#stats ??= this.#describe();
  }

  /** Starts no more scripts. Running scripts continue. Idempotent. */
  close(): void {
    this.#isClosed = true;
    for (const { waiting } of this.#queues.values()) waiting.splice(0).forEach(releaseQuery);
  }

  /** Starts no more scripts, and ignores the results of running scripts. Idempotent. */
  stop(): void {
    this.close();
    this.#isStopped = true;
  }

  get runningCount(): number {
    return this.#runs.size;
  }

  /** Resolves when all running scripts have ended. Does not wait for scripts that start after the call. */
  async ended(): Promise<void> {
    await Promise.all(this.#runs);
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

  #enqueue(handler: EventHandler, event: SerfEvent): void {
    const { script } = handler;
    if (event.type === "query") event.claim();
    const queue = this.#queues.get(script) ?? new ScriptQueue();
    this.#queues.set(script, queue);
    queue.waiting.push({ handler, event });
    this.#startWaiting(queue);
    if (queue.waiting.length <= WAITING_MAX) return;
    releaseQuery(queue.waiting.shift()!);
    const text =
      `agent: Script '${script}' does not keep up, ${WAITING_MAX} events wait for it: dropping the oldest`;
    this.#dropLines.log(LogLevel.warn, text);
  }

  /** Starts the script for waiting events, oldest first, until `parallel` processes of the script are running. */
  #startWaiting(queue: ScriptQueue): void {
    while (queue.running < (queue.waiting[0]?.handler.parallel ?? 0)) {
      const run = this.#run(queue.waiting.shift()!, queue).finally(() => this.#runs.delete(run));
      this.#runs.add(run);
    }
  }

  async #run({ handler, event }: ScriptRun, queue: ScriptQueue): Promise<void> {
    const { script } = handler;
    const history = this.#histories.get(script) ?? new ScriptHistory(this.#platform.clock);
    this.#histories.set(script, history);
    const start = history.onStart();
    queue.running++;
    const { failure, lastLine, answered } = await runScriptFor(
      event,
      handler,
      this.#cluster.localMember(),
      this.#platform,
      this.#runLines,
      () => this.#isStopped,
    );
    void answered.then(() => releaseQuery({ event }));
    queue.running--;
    this.#metrics.sample(`agent.invoke.${script}`, history.onEnd(start, failure, lastLine));
    if (failure !== "") this.onFailure(nameScripts([script]).get(script)!, failure);
    this.#startWaiting(queue);
    if (queue.running === 0) this.#queues.delete(script);
  }
}

/** True if two handlers run the same script at the same events. Their other options can differ. */
function haveSameFilters(a: EventHandler, b: EventHandler): boolean {
  return a.script === b.script && JSON.stringify(a.filters) === JSON.stringify(b.filters);
}

/** An event, and the handler that runs for it. */
interface ScriptRun {
  /** Not readonly, because a reload can replace the handler. */
  handler: EventHandler;
  readonly event: SerfEvent;
}

/** The events that wait for one script, and the number of running processes of this script. */
class ScriptQueue {
  running = 0;
  // At most WAITING_MAX entries.
  readonly waiting: ScriptRun[] = [];
}

/** If the event is a query, tells Serf that this script will not respond. Has no effect after a response. */
function releaseQuery({ event }: Pick<ScriptRun, "event">): void {
  if (event.type === "query") event.release();
}
