/** Counts events that an agent missed or failed to deliver. The counts are used in diagnostics, metrics and history. */
import type { Clock } from "../base/ports.ts";
import { wallMsAt } from "../base/wall_time.ts";
import { ARRIVED_LATE } from "../history/entry.ts";
import type { LossKind, LossReport } from "../report/loss_report.ts";
import type { EventReports } from "../serf/event_log/event_log.ts";
import type { SerfEvent } from "../serf/events.ts";
import type { DroppedRun, DroppedRuns } from "../handlers/dropped_runs.ts";
import type { AgentHistory } from "./history/agent_history.ts";

/**
 * How long the agent keeps reporting lost events, measured from the latest loss. Lost events cannot be recovered, so
 * the report must last long enough for an operator to notice.
 */
const BREAK_MS = 3_600_000;
/**
 * Maximum number of senders to track for each kind of event loss. This bounds the number of metric labels and history
 * entries.
 */
const SENDERS_MAX = 16;

const REASONS: Readonly<Record<DroppedRun["cause"], string>> = {
  full: "did not keep up",
  removed: "was no longer configured",
  ended: "had not started when the agent stopped",
  discarded: "had not started when the snapshot was replaced",
  interrupted: "was about to start when the agent stopped, and may not have run",
};

/**
 * Tracks one kind of event loss over a period of time. The period ends once BREAK_MS passes with no new loss.
 * Timestamps use the monotonic clock.
 */
interface Series {
  readonly beginMs: number;
  atMs: number;
  reason: string;
  /** Counts for up to SENDERS_MAX senders, keyed by name. Any other senders are grouped under "". */
  readonly senders: Map<string, { count: number; late: number }>;
}

export class Losses {
  /** Event counts since startup. `events-missed` is not decremented if a missed event arrives later. */
  readonly totals: Record<LossKind | "late", number> = {
    "events-missed": 0,
    "runs-dropped": 0,
    "stream-dropped": 0,
    "late": 0,
  };
  readonly #clock: Clock;
  readonly #events: EventReports;
  readonly #history: Pick<AgentHistory, "onLoss">;
  readonly #series = new Map<LossKind, Series>();
  // The listeners to notify when events are missed. Each RPC server adds at most one.
  readonly #gapListeners = new Set<() => void>();

  constructor(
    clock: Clock,
    events: EventReports,
    runs: Pick<DroppedRuns, "onDropped">,
    history: Pick<AgentHistory, "onLoss">,
  ) {
    this.#clock = clock;
    this.#events = events;
    this.#history = history;
    events.onGap = ({ sender, count }) => {
      this.#add("events-missed", sender, count);
      this.signalGap();
    };
    events.onLate = (sender, count) => this.#onLate(sender, count);
    runs.onDropped = ({ sender, command, count, cause }) =>
      this.#add("runs-dropped", sender, count, `\`${command}\` ${REASONS[cause]}`);
  }

  /**
   * Registers a listener that is called when the agent detects missed user events. The listener runs before any later
   * event from the same sender is delivered.
   * @returns a function that removes the listener.
   */
  onGap(listener: () => void): () => void {
    this.#gapListeners.add(listener);
    return () => this.#gapListeners.delete(listener);
  }

  /** Notifies clients that their view of the cluster may be out of date. */
  signalGap(): void {
    for (const listener of this.#gapListeners) listener();
  }

  /**
   * Records an event that was dropped because RPC clients read too slowly.
   * @param streams the number of streams affected.
   */
  onStreamDrop(event: SerfEvent, streams: number): void {
    this.#add("stream-dropped", this.#senderOf(event), streams);
  }

  /** Returns a summary of each kind of event loss that occurred in the past hour. */
  recent(): LossReport[] {
    return [...this.#series].filter(([, series]) => this.#isOpen(series)).map(([kind, series]) => ({
      kind,
      beginMs: wallMsAt(this.#clock, series.beginMs),
      atMs: wallMsAt(this.#clock, series.atMs),
      reason: series.reason,
      senders: Array.from(series.senders, ([name, counts]) => ({ name, ...counts })),
    }));
  }

  #add(kind: LossKind, sender: string, count: number, reason = ""): void {
    const nowMs = this.#clock.nowMs();
    const known = this.#series.get(kind);
    const series = known !== undefined && this.#isOpen(known)
      ? known
      : { beginMs: nowMs, atMs: nowMs, reason, senders: new Map() };
    this.#series.set(kind, Object.assign(series, { atMs: nowMs, reason }));
    const name = nameIn(series, sender);
    const counts = series.senders.get(name) ?? { count: 0, late: 0 };
    series.senders.set(name, counts);
    counts.count += count;
    this.totals[kind] += count;
    this.#history.onLoss(kind, name, count, reason);
  }

  #onLate(sender: string, count: number): void {
    this.totals.late += count;
    const series = this.#series.get("events-missed");
    if (series === undefined) return;
    const name = nameIn(series, sender);
    const counts = series.senders.get(name);
    // Late events are subtracted from the sender's missed-event count. There may be nothing to subtract from, because
    // the count is reset after an hour without losses.
    if (counts === undefined || counts.count === 0) return;
    const late = Math.min(count, counts.count);
    counts.count -= late;
    counts.late += late;
    this.#history.onLoss("events-missed", name, late, ARRIVED_LATE);
  }

  #isOpen({ atMs }: Series): boolean {
    return this.#clock.nowMs() - atMs <= BREAK_MS;
  }

  #senderOf(event: SerfEvent): string {
    if (event.type === "query") return event.sourceNode;
    return event.type === "user" && event.id !== undefined ? this.#events.senderOf(event.id.log) : "";
  }
}

/** Returns the map key for a sender: the sender's name, or "" if there is no room to track another sender. */
function nameIn({ senders }: Series, sender: string): string {
  return senders.has(sender) || senders.size - Number(senders.has("")) < SENDERS_MAX ? sender : "";
}
