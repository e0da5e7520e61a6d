/**
 * Saves a flag with the snapshot, so that a restarted member knows whether the application may have missed messages.
 * See interfaces.md 5.
 */
import type { EventJournal } from "../serf/event_log/position_file.ts";

/**
 * A persistent flag that means "the application may not have read every message". It is needed because a message counts
 * as delivered once it is queued, so unread messages are not delivered again after a restart. The flag stays set while
 * the member runs, because the process could be killed at any time.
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
