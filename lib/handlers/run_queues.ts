/** Keeps a queue and statistics for each script, and accounts for every run that is dropped. */
import { type Clock, type Logger, LogLevel } from "../base/ports.ts";
import type { HandlerReport } from "../report/report.ts";
import type { SerfEvent, UserEvent } from "../serf/events.ts";
import type { DroppedRuns } from "./dropped_runs.ts";
import type { HandlerList } from "./handler_list.ts";
import type { SavedEvents } from "./saved_events.ts";
import type { SavedEvent } from "./saved_records.ts";
import { commandOf } from "./script_names.ts";
import { releaseQuery, ScriptQueue, type ScriptRun, STOPPED_TEXT } from "./script_queue.ts";
import { ScriptStats } from "./script_stats.ts";
import type { SurvivingScripts } from "./surviving_scripts.ts";

/**
 * Memory limit for queued runs, across all scripts. When it is exceeded, the longest queue drops its oldest run. The
 * `<snapshot path>.events` file can be 2.7 times the size of its events, and must stay below STORAGE_BYTES_MAX.
 */
const WAITING_BYTES_MAX = 16 * 1024 * 1024;

const DROP_TEXTS = {
  removed: "a reload has removed the handler",
  ended: STOPPED_TEXT,
  full: "too many events are queued for the handler",
};

export interface QueueParts {
  readonly list: HandlerList;
  /** Undefined without a snapshot. */
  readonly saved: SavedEvents | undefined;
  readonly dropped: DroppedRuns;
  readonly survivors: SurvivingScripts | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Returns the member that owns an event log, or "" if it is unknown. */
  ownerOf(log: number): string;
}

export class RunQueues {
  /** One entry for each script that has queued or active runs. */
  readonly byScript = new Map<string, ScriptQueue>();
  readonly #parts: QueueParts;
  // One entry for each configured script that has had or inherited a run.
  readonly #stats = new Map<string, ScriptStats>();

  constructor(parts: QueueParts) {
    this.#parts = parts;
  }

  values(): Iterable<ScriptQueue> {
    return this.byScript.values();
  }

  /** The runs that are in progress, starting or queued. */
  pending(): ScriptRun[] {
    return [...this.values()].flatMap(({ all }) => all);
  }

  nameOf(script: string): string {
    return this.#parts.list.names.get(script) ?? this.byScript.get(script)?.name ?? commandOf(script);
  }

  queueOf(script: string): ScriptQueue {
    const queue = this.byScript.get(script) ?? new ScriptQueue(this.nameOf(script));
    this.byScript.set(script, queue);
    return queue;
  }

  statsOf(script: string): ScriptStats {
    const stats = this.#stats.get(script) ?? new ScriptStats(this.#parts.clock);
    this.#stats.set(script, stats);
    return stats;
  }

  /** Forgets the statistics of the scripts that are no longer configured. */
  pruneStats(): void {
    for (const script of this.#stats.keys()) {
      if (!this.#parts.list.names.has(script)) this.#stats.delete(script);
    }
  }

  reports(): HandlerReport[] {
    const { list, survivors } = this.#parts;
    for (const { script } of list.all) if (survivors?.startOf(script)) this.statsOf(script);
    return Array.from(this.#stats, ([script, stats]) => {
      const queue = this.byScript.get(script);
      const oldest = survivors?.startOf(script) ?? queue?.oldestStart;
      return stats.report(this.nameOf(script), queue?.waiting.length ?? 0, oldest);
    });
  }

  /** Returns the longest queue if all queues together exceed the memory limit. */
  overfull(): ScriptQueue | undefined {
    const queues = [...this.values()];
    if (queues.reduce((sum, { bytes }) => sum + bytes, 0) <= WAITING_BYTES_MAX) return undefined;
    return queues.reduce((a, b) => b.bytes > a.bytes ? b : a);
  }

  /** Saves an event for a script. Returns undefined without a snapshot. */
  save(event: UserEvent, script: string, isBuffered = false): SavedEvent | undefined {
    return this.#parts.saved?.add(event, this.#senderOf(event), script, this.nameOf(script), isBuffered);
  }

  /** Reports a run that was taken from its queue and will never start. */
  drop({ handler, event, saved, watcher }: ScriptRun, cause: keyof typeof DROP_TEXTS): void {
    watcher?.onEnd({ failure: DROP_TEXTS[cause], lines: () => [] });
    releaseQuery(event);
    if (saved !== undefined) this.#parts.saved?.remove(saved);
    this.#parts.dropped.add(this.nameOf(handler.script), saved?.sender || this.#senderOf(event), cause);
  }

  /** Logs how many saved events a queue holds, if any. */
  logSaved({ name, waiting }: ScriptQueue, what: string): void {
    const count = waiting.filter(({ saved }) => saved !== undefined).length;
    if (count === 0) return;
    this.#parts.logger.log(LogLevel.info, `agent: User events queued for '${name}', ${what}: ${count}`);
  }

  #senderOf(event: SerfEvent): string {
    if (event.type === "query") return event.sourceNode;
    return event.type === "user" && event.id !== undefined ? this.#parts.ownerOf(event.id.log) : "";
  }
}
