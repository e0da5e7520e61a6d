/** Tells the next run of a member with a snapshot that its program may have missed messages. See interfaces.md 5. */
import type { EventJournal } from "../serf/event_log/position_file.ts";

/**
 * The position of a message is saved when it enters the streams, so it does not come again, even if the program never
 * reads it. The flag is set during the whole run, because the process can be killed at any time.
 */
export class UnreadFlag {
  /** True if the earlier run has ended with the flag set. */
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

  /** Writes a record only for a change. */
  set(isSet: boolean): void {
    if (isSet === this.#isSet) return;
    this.#isSet = isSet;
    this.#journal.append({ unread: isSet });
  }
}

function isFlag(record: unknown): record is { unread: boolean } {
  return typeof Object(record).unread === "boolean";
}
