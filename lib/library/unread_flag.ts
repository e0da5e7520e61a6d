/**
 * Saves a flag with the snapshot, so that a restarted member knows whether the application may have missed messages.
 * See interfaces.md 5.
 */
import type { EventJournal } from "../serf/event_log/position_file.ts";

/**
 * A flag on disk that means "the application may have missed messages".
 *
 * A message counts as delivered as soon as it is queued. If the process exits, any unread messages are therefore lost.
 * The process could be killed at any time, so the flag stays set while the member is running.
 */
export class UnreadFlag {
  /** True if the flag was set when the previous process exited. */
  readonly wasSet: boolean;
  readonly #journal: EventJournal;
  #isSet = false;

  constructor(journal: EventJournal) {
    this.#journal = journal;
    this.wasSet = [...journal.discarded, ...journal.restored].findLast(isFlag)?.unread ?? false;
    // Preserve all other records. They may belong to an agent that used this snapshot before.
    const others = journal.restored.filter((record) => !isFlag(record));
    journal.records = () => [...others, { unread: this.#isSet }];
    this.set(true);
  }

  /** Updates the flag, and saves it if the value changed. */
  set(isSet: boolean): void {
    if (isSet === this.#isSet) return;
    this.#isSet = isSet;
    this.#journal.append({ unread: isSet });
  }
}

function isFlag(record: unknown): record is { unread: boolean } {
  return typeof Object(record).unread === "boolean";
}
