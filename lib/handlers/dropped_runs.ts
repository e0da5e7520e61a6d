/** Counts and logs the events that were dropped before their handler could run. See event-rules.md. */
import type { MetricsSink } from "../base/metrics.ts";
import { type Clock, type Logger, LogLevel } from "../base/ports.ts";
import { Timer } from "../base/timer_heap.ts";

/** The maximum number of senders that a log line names. */
const NAMED_MAX = 3;
/** The minimum time between two log lines about a full queue. */
const THROTTLE_MS = 10_000;

/** Why a run was dropped, and what the log says about it. */
const CAUSES = {
  full: "the handler cannot keep up, and its queue is full. Make it faster, or set 'parallel'",
  removed: "the handler is no longer configured",
  ended: "the agent is shutting down. Only user events are saved, and only if snapshot_path is set",
  discarded: "the snapshot is new, or another program has used it since the events were saved",
  interrupted: "the agent stopped just as it was starting the handler, which may not have run",
} as const;

export interface DroppedRun {
  /** The member that sent the event. Empty if it is unknown, and for member events. */
  readonly sender: string;
  /** The name of the script without arguments. */
  readonly command: string;
  readonly count: number;
  readonly cause: keyof typeof CAUSES;
}

/** One script's dropped runs that have not been logged yet. */
interface UnloggedDrops extends Pick<DroppedRun, "command" | "cause"> {
  count: number;
  /** At most NAMED_MAX + 1 entries. */
  readonly senders: Set<string>;
}

export class DroppedRuns {
  /** Called for each dropped run. */
  onDropped: (run: DroppedRun) => void = () => {};
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #metrics: MetricsSink;
  // At most one entry for each script and cause.
  readonly #unlogged = new Map<string, UnloggedDrops>();
  readonly #throttle = new Timer(() => this.flushLogThrottled());

  constructor(clock: Clock, logger: Logger, metrics: MetricsSink) {
    this.#clock = clock;
    this.#logger = logger;
    this.#metrics = metrics;
  }

  /** Counts one dropped run. Call {@linkcode flushLog} or {@linkcode flushLogThrottled} after adding a batch. */
  add(command: string, sender: string, cause: DroppedRun["cause"]): void {
    this.#metrics.counter("agent.handlers.dropped", 1);
    const key = `${cause} ${command}`;
    const unlogged = this.#unlogged.get(key) ?? { command, cause, count: 0, senders: new Set() };
    this.#unlogged.set(key, unlogged);
    unlogged.count++;
    if (sender !== "" && unlogged.senders.size <= NAMED_MAX) unlogged.senders.add(sender);
    this.onDropped({ sender, command, count: 1, cause });
  }

  /** Logs all pending drops, and cancels the throttle timer. */
  flushLog(): void {
    this.#clock.disarm(this.#throttle);
    for (const unlogged of this.#unlogged.values()) this.#logger.log(LogLevel.warn, lineOf(unlogged));
    this.#unlogged.clear();
  }

  /** Like {@linkcode flushLog}, but rate-limited. Every dropped run is still counted in exactly one line. */
  flushLogThrottled(): void {
    if (this.#throttle.armed || this.#unlogged.size === 0) return;
    this.flushLog();
    this.#clock.arm(this.#throttle, THROTTLE_MS);
  }
}

function lineOf({ command, cause, count, senders }: UnloggedDrops): string {
  const names = [...senders].slice(0, NAMED_MAX).join(", ") + (senders.size > NAMED_MAX ? " and others" : "");
  const runs = `${count} ${count === 1 ? "run" : "runs"} of '${command}'`;
  return `agent: Dropped ${runs}${names === "" ? "" : ` for events from ${names}`}: ${CAUSES[cause]}`;
}
