/** Puts plain events into one order with roll-outs and retained values. */
import { isTextWithin } from "../../base/byte_text.ts";
import { type Logger, LogLevel } from "../../base/ports.ts";
import { isNewer } from "../../serf/event_log/newest_events.ts";
import type { UserEvent } from "../../serf/events.ts";
import { type EventHandler, namesEvent } from "../../handlers/event_handler.ts";
import type { RunGate } from "../../handlers/event_handlers.ts";
import type { RunWatcher } from "../../handlers/script_queue.ts";
import { keyOf, NAME_BYTES_MAX, payloadText, type Place } from "../retained/entry.ts";
import type { RetainedTable } from "../retained/retained_table.ts";
import type { Claim, RunRecords } from "./run_records.ts";

type Turn = ReturnType<RunWatcher["turn"]>;

export class RunOrder implements RunGate {
  /** Returns false while the table may lack what the cluster has retained during this agent's absence. */
  knowsValues: () => boolean = () => true;
  readonly #records: RunRecords;
  readonly #table: RetainedTable;
  readonly #logger: Logger;
  /** The ends of the runs of handlers with `retained`. The queues bound their number. */
  readonly #open = new Set<Promise<void>>();

  constructor(records: RunRecords, table: RetainedTable, logger: Logger) {
    this.#records = records;
    this.#table = table;
    this.#logger = logger;
  }

  /** Resolves when the handlers with `retained` have ended for all plain events so far. */
  async ended(): Promise<void> {
    await Promise.all(this.#open);
  }

  admit(
    event: UserEvent,
    handlers: readonly EventHandler[],
    isRestored: boolean,
  ): ReturnType<RunGate["admit"]> {
    const { name, id } = event;
    // A handler with `once` may not run here at all.
    const isOrdered = (handler: EventHandler) =>
      !handler.once && (handler.retained || namesEvent(handler, name));
    if (!handlers.some(isOrdered) || id?.stamp === 0 || !isTextWithin(name, NAME_BYTES_MAX)) {
      return handlers.map((handler) => ({ handler }));
    }
    if (id === undefined) return this.#admitUnplaced(event, handlers);
    const claim: Claim = { name, place: id, scope: "all" };
    const last = this.#records.last(name);
    const admitted = handlers.filter(({ retained, once }) =>
      isRestored || once || this.#records.isNew({ ...claim, scope: retained ? "any" : "all" })
    );
    if (admitted.length < handlers.length && keyOf(last!) !== keyOf(id)) {
      const text =
        `Skipped the event '${name}', because a newer roll-out or retained value has run. If it is not newer, check the clocks`;
      this.#logger.log(LogLevel.warn, `agent: ${text}`);
    }
    this.#records.claim(claim);
    return admitted.map((handler) => {
      if (handler.retained) {
        return {
          handler,
          watcher: this.#watch(() => claim, () => this.#isReplaced(name, id) ? "skip" : "start"),
        };
      }
      return handler.once ? { handler } : { handler, watcher: this.#watch(() => claim) };
    });
  }

  /** An event of an older member, or a copy that one has passed on. Only the table can tell its place. */
  #admitUnplaced(
    { name, lTime, payload }: UserEvent,
    handlers: readonly EventHandler[],
  ): ReturnType<RunGate["admit"]> {
    let claim: Claim | undefined;
    const decide = (): Turn => {
      const value = this.#table.valueOf(name);
      if (claim !== undefined || value === undefined || lTime < BigInt(value.lTime)) return "start";
      const own: Claim = { name, place: value.place, scope: "any" };
      if (!this.#records.isNew(own)) {
        return value.lTime === `${lTime}` && value.payload === payloadText(payload) ? "skip" : "start";
      }
      // It is the value or a later event, so the host must not catch up afterwards.
      this.#records.claim(claim = own);
      return "start";
    };
    return handlers.map((handler) =>
      handler.retained ? { handler, watcher: this.#watch(() => claim, decide) } : { handler }
    );
  }

  /** True if a newer value is retained, with which the host catches up. */
  #isReplaced(name: string, place: Place): boolean {
    const value = this.#table.valueOf(name);
    return value !== undefined && isNewer(value.place, place);
  }

  /** @param decide only for a handler with `retained`. It is asked once the values of the cluster are known. */
  #watch(claimOf: () => Claim | undefined, decide?: () => Turn): RunWatcher {
    const { promise, resolve } = Promise.withResolvers<void>();
    const close = () => resolve(void this.#open.delete(promise));
    if (decide !== undefined) this.#open.add(promise);
    return {
      turn: () => {
        const turn = decide === undefined ? "start" : this.knowsValues() ? decide() : "wait";
        if (turn === "skip") close();
        return turn;
      },
      onStart: () => {
        const claim = claimOf();
        if (claim !== undefined) this.#records.onStart(claim);
      },
      onEnd: ({ failure }) => {
        const claim = claimOf();
        if (claim !== undefined) this.#records.onEnd(claim, failure);
        close();
      },
    };
  }
}
