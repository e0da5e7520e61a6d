/** Puts plain events into one order with roll-outs and retained values. */
import { isTextWithin } from "../../base/byte_text.ts";
import { type Logger, LogLevel } from "../../base/ports.ts";
import { isNewer } from "../../serf/event_log/newest_events.ts";
import type { UserEvent } from "../../serf/events.ts";
import { type EventHandler, namesEvent } from "../events/event_handler.ts";
import type { RunGate } from "../events/event_handlers.ts";
import type { RunWatcher } from "../events/script_queue.ts";
import { NAME_BYTES_MAX, payloadText } from "../retained/entry.ts";
import type { RetainedTable } from "../retained/retained_table.ts";
import type { Claim, RunRecords } from "./run_records.ts";

export class RunOrder implements RunGate {
  readonly #records: RunRecords;
  readonly #table: RetainedTable;
  readonly #logger: Logger;
  readonly #knowsValues: () => boolean;

  /** @param knowsValues false while the table may lack what the cluster has retained during this agent's absence. */
  constructor(
    records: RunRecords,
    table: RetainedTable,
    logger: Logger,
    knowsValues: () => boolean,
  ) {
    this.#records = records;
    this.#table = table;
    this.#logger = logger;
    this.#knowsValues = knowsValues;
  }

  admit(
    event: UserEvent,
    handlers: readonly EventHandler[],
    isRestored: boolean,
  ): ReturnType<RunGate["admit"]> {
    const { name } = event, value = this.#table.valueOf(name);
    const isRecorded = handlers.some((handler) => handler.retained || namesEvent(handler, name));
    const isValue = value?.lTime === `${event.lTime}` && value.payload === payloadText(event.payload);
    // An older member passes events on without their stamps. Any other event without a stamp replaces the value here.
    const hasPlace = Boolean(event.id?.stamp) || isValue, place = event.id?.stamp ? event.id : value?.place;
    if (!isRecorded || place === undefined || !isTextWithin(name, NAME_BYTES_MAX)) {
      return handlers.map((handler) => ({ handler }));
    }
    const claim: Claim = {
      name,
      place: { stamp: place.stamp, log: place.log, number: place.number },
      scope: hasPlace ? "all" : "any",
    };
    const admitted = handlers.filter(({ retained }) =>
      isRestored || !hasPlace || this.#records.isNew({ ...claim, scope: retained ? "any" : "all" })
    );
    if (admitted.length < handlers.length && !isValue) {
      this.#logger.log(
        LogLevel.warn,
        `agent: Skipped the event '${name}', because a newer roll-out or retained value has run`,
      );
    }
    this.#records.claim(claim);
    return admitted.map((handler) => ({
      handler,
      watcher: this.#watcherOf(claim, handler.retained && hasPlace),
    }));
  }

  /** @param yields true to leave the run out if a newer value is retained by then, with which the host catches up. */
  #watcherOf(claim: Claim, yields: boolean): RunWatcher {
    const records = this.#records, table = this.#table, knowsValues = this.#knowsValues;
    return {
      turn() {
        if (!yields) return "start";
        const value = table.valueOf(claim.name);
        return !knowsValues()
          ? "wait"
          : value !== undefined && isNewer(value.place, claim.place)
          ? "skip"
          : "start";
      },
      onStart: () => records.onStart(claim),
      onEnd: ({ failure }) => records.onEnd(claim, failure),
    };
  }
}
