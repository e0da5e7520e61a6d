/** Saves queued user events to disk, so that their handlers still run after a restart. See event-rules.md. */
import { LogLimiter } from "../base/log_limiter.ts";
import { type Clock, type Logger, LogLevel } from "../base/ports.ts";
import { Timer } from "../base/timer_heap.ts";
import type { EventJournal } from "../serf/event_log/position_file.ts";
import type { UserEvent } from "../serf/events.ts";
import {
  decodeBackups,
  decodeRecords,
  encodeBackup,
  encodeDone,
  encodeWaiting,
  hashScript,
  type SavedEvent,
} from "./saved_records.ts";

/** Maximum time that a run waits for its start to be recorded on disk. */
const START_MS = 5_000;
/** Rate limit for warnings about starts that could not be recorded. */
const LINES_BURST = 3;
const LINES_PER_SECOND = 0.1;

/** JSON objects that are saved alongside the queued events. Deployments back up their cursors here. */
export interface SavedBackups {
  readonly restored: readonly unknown[];
  /** @param allBackups returns the backups that replace all earlier ones when the file is rewritten. */
  keep(allBackups: () => readonly unknown[]): void;
  append(backup: unknown): void;
}

export class SavedEvents {
  readonly backups: SavedBackups;
  readonly #journal: EventJournal;
  readonly #clock: Clock;
  readonly #logger: Logger;
  // Bounded by the limits of the script queues and the coalescer.
  readonly #waiting: Set<SavedEvent>;
  #lastKey: number;

  /** Starts with the events that were queued when the agent last stopped. */
  constructor(journal: EventJournal, clock: Clock, logger: Logger) {
    const { waiting, malformed } = decodeRecords(journal.restored);
    this.#journal = journal;
    this.#clock = clock;
    this.#logger = new LogLimiter(clock, logger, LINES_BURST, LINES_PER_SECOND);
    this.#waiting = new Set(waiting);
    this.#lastKey = waiting.at(-1)?.key ?? 0;
    const restored = decodeBackups(journal.restored);
    const keep = (allBackups: () => readonly unknown[]) => {
      journal.records =
        () => [...Array.from(this.#waiting, encodeWaiting), ...allBackups().map(encodeBackup)];
    };
    keep(() => restored);
    this.backups = { restored, keep, append: (backup) => journal.append(encodeBackup(backup)) };
    if (malformed === 0) return;
    logger.log(
      LogLevel.warn,
      `agent: Ignored damaged records of queued handler events: ${malformed}`,
    );
  }

  /** The events that are still queued. */
  all(): SavedEvent[] {
    return [...this.#waiting];
  }

  /** The queued events from a file that was discarded because it doesn't match the snapshot. */
  discarded(): SavedEvent[] {
    return decodeRecords(this.#journal.discarded).waiting;
  }

  /**
   * Call this while the event is being delivered, so that the record is written together with the event's log position.
   * @param command the display name of the script `text`.
   */
  add(event: UserEvent, sender: string, text: string, command: string, isBuffered = false): SavedEvent {
    const script = { hash: hashScript(text), command };
    const saved = { key: ++this.#lastKey, event, sender, script, isBuffered };
    this.#save(saved);
    return saved;
  }

  remove(saved: SavedEvent): void {
    this.#waiting.delete(saved);
    this.#journal.append(encodeDone(saved));
  }

  /**
   * Removes an event before its run starts. The run might reboot the host, and must not be repeated afterwards.
   * @param saved undefined for a run that has only a backup to save.
   * @param start called when the removal has been written to disk, has failed or has timed out.
   * @returns a function that cancels the start and saves the event again. Use it only before `start` is called.
   */
  recordStart(saved: SavedEvent | undefined, command: string, start: () => void): () => void {
    let isSettled = false;
    const end = (fault?: string) => {
      if (isSettled) return;
      isSettled = true;
      this.#clock.disarm(timer);
      if (fault !== undefined) {
        const text = `Starting '${command}', but could not record that on disk: ${fault}`;
        this.#logger.log(LogLevel.warn, `agent: ${text}. It may run again after a restart`);
      }
      start();
    };
    const timer = new Timer(() => end(`the disk did not respond within ${START_MS / 1_000}s`));
    this.#clock.arm(timer, START_MS);
    if (saved !== undefined) this.remove(saved);
    this.#journal.sync((error) => end(error?.message));
    return () => {
      isSettled = true;
      this.#clock.disarm(timer);
      if (saved !== undefined) this.#save(saved);
    };
  }

  #save(saved: SavedEvent): void {
    this.#waiting.add(saved);
    this.#journal.append(encodeWaiting(saved));
  }
}
