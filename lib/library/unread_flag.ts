/**
 * Saves a flag with the snapshot, so that a restarted member knows whether the application may have missed messages.
 * See interfaces.md 5.
 */
import type { EventJournal } from "../serf/event_log/position_file.ts";

/**
 * A message is recorded as delivered as soon as it is queued, so it is never redelivered, even if the application did
 * not read it. The flag stays set while the member runs, because the process can be killed at any time.
 */
export class UnreadFlag {
  /** True if the previous run ended with the flag set. */
  readonly wasSet: boolean;
  readonly #journal: EventJournal;
  #isSet = false;

  constructor(journal: EventJournal) {
    this.#journal = journal;
    this.wasSet = [...journal.discarded, ...journal.restored].findLast(isFlag)?.unread ?? false;
    // An agent may have used this snapshot before.
    const others = journal.restored.filter((record) => !isFlag(record));
    journal.records = () => [...others, { unread: this.#isSet }];
    this.set(true);
  }

  /** Writes a record only if the value changed. */
  set(isSet: boolean): void {
    if (isSet === this.#isSet) return;
    this.#isSet = isSet;
    this.#journal.append({ unread: isSet });
  }
}

function isFlag(record: unknown): record is { unread: boolean } {
  return typeof Object(record).unread === "boolean";
}
