/** Saves queued user events to disk, so that their handlers still run after a restart. See event-rules.md. */
import { LogLimiter } from "../base/log_limiter.ts";
import { type Clock, type Logger, LogLevel } from "../base/ports.ts";
import { Timer } from "../base/timer_heap.ts";
import type { EventJournal } from "../serf/event_log/position_file.ts";
import type { UserEvent } from "../serf/events.ts";
import type { HandlerOutline } from "./edited_handlers.ts";
import {
  decodeBackups,
  decodeOutlines,
  decodeRecords,
  decodeStarting,
  decodeTaken,
  encodeBackup,
  encodeDone,
  encodeOutlines,
  encodeStarting,
  encodeTaken,
  encodeWaiting,
  hashScript,
  type SavedEvent,
  type StartingRun,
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
  /** Supplies the `once` runs to keep when the file is rewritten. */
  taken: () => readonly string[] = () => this.earlierTaken;
  readonly #journal: EventJournal;
  readonly #clock: Clock;
  readonly #logger: Logger;
  // Bounded by the limits of the script queues and the coalescer.
  readonly #waiting: Set<SavedEvent>;
  // At most `parallel` entries for each script.
  readonly #starting = new Set<SavedEvent>();
  #outlines: readonly HandlerOutline[];
  #lastKey: number;

  /** Starts with the events that were queued when the agent last stopped. */
  constructor(journal: EventJournal, clock: Clock, logger: Logger) {
    const { waiting, malformed } = decodeRecords(journal.restored);
    this.#journal = journal;
    this.#clock = clock;
    this.#logger = new LogLimiter(clock, logger, LINES_BURST, LINES_PER_SECOND);
    this.#waiting = new Set(waiting);
    this.#outlines = decodeOutlines(journal.restored);
    this.#lastKey = waiting.at(-1)?.key ?? 0;
    const restored = decodeBackups(journal.restored);
    const keep = (allBackups: () => readonly unknown[]) => {
      journal.records = () => [...this.#records(), ...allBackups().map(encodeBackup)];
    };
    keep(() => restored);
    journal.hasQueued = () => this.#waiting.size > 0;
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

  /** The runs that were starting when the agent stopped. They are not rerun, because their script may have begun. */
  get interrupted(): StartingRun[] {
    return decodeStarting(this.#journal.restored);
  }

  get earlierTaken(): string[] {
    return decodeTaken(this.#journal.restored);
  }

  /** The handlers that the queued events are meant for. */
  get outlines(): readonly HandlerOutline[] {
    return this.#outlines;
  }

  set outlines(outlines: readonly HandlerOutline[]) {
    if (JSON.stringify(outlines) !== JSON.stringify(this.#outlines)) {
      this.#journal.append(encodeOutlines(outlines));
    }
    this.#outlines = outlines;
  }

  onTaken(key: string): void {
    this.#journal.append(encodeTaken([key]));
  }

  /** Call this once a run's script is sure to run, and when the run ends. */
  onBegun(saved: SavedEvent): void {
    if (this.#starting.delete(saved)) this.#journal.append(encodeDone(saved));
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
    if (saved !== undefined) {
      this.#waiting.delete(saved);
      this.#starting.add(saved);
      this.#journal.append(encodeStarting(saved));
    }
    this.#journal.sync((error) => end(error?.message));
    return () => {
      isSettled = true;
      this.#clock.disarm(timer);
      if (saved !== undefined) this.#save(saved);
    };
  }

  #records(): unknown[] {
    const taken = this.taken();
    return [
      ...this.#outlines.length > 0 ? [encodeOutlines(this.#outlines)] : [],
      ...taken.length > 0 ? [encodeTaken(taken)] : [],
      ...Array.from(this.#starting, encodeStarting),
      ...Array.from(this.#waiting, encodeWaiting),
    ];
  }

  #save(saved: SavedEvent): void {
    this.#starting.delete(saved);
    this.#waiting.add(saved);
    this.#journal.append(encodeWaiting(saved));
  }
}
