/** Runs the handlers with `retained` for the retained values that this host has missed. */
import { type Logger, LogLevel } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";
import { isNewer } from "../../serf/event_log/newest_events.ts";
import type { Serf } from "../../serf/serf.ts";
import type { Hold } from "../../services/service_checks.ts";
import { type Entry, eventOf } from "../retained/entry.ts";
import { SYNC_MS } from "../retained/retained_sync.ts";
import type { RetainedValues } from "../retained/retained_values.ts";
import { CHECK_MS, drainedBy, type HostParts, HostRun } from "./host_run.ts";
import type { RunOrder } from "./run_order.ts";

/** A new value waits this long for its event, which is coalesced for up to 3 s. Catching up would drain all hosts together. */
const EVENT_MS = 5_000;

export class CatchUp {
  readonly #serf: Serf;
  readonly #retained: RetainedValues;
  readonly #order: RunOrder;
  readonly #parts: HostParts;
  readonly #logger: Logger;
  readonly #timer = new Timer(() => this.#knowsValues ? this.run() : void this.#begin());
  /** False until this agent has had the table of another member, or has waited for it in vain. */
  #knowsValues = true;
  /** The values that wait for their events, with the times at which they are due. */
  #dueMs = new Map<Entry, number>();
  /** Keeps services that have no result yet out of DNS, because a deployment may be due. */
  readonly #firstHold: Hold | undefined;
  readonly #firstServices: readonly string[];

  constructor(serf: Serf, retained: RetainedValues, order: RunOrder, parts: HostParts, logger: Logger) {
    const { clock, handlers, tags: { checks } } = this.#parts = parts;
    this.#serf = serf;
    this.#retained = retained;
    this.#order = order;
    this.#logger = logger;
    const own = handlers.configured.filter(({ retained }) => retained);
    const hasResults = checks?.copies.some(({ state }) => state === "passing");
    this.#firstServices = hasResults ? [] : drainedBy(own);
    this.#firstHold = this.#firstServices.length === 0 ? undefined : checks?.hold(this.#firstServices);
    order.knowsValues = () => this.#knowsValues || serf.memberlist.aliveCount === 1;
    retained.onChanged = (entries) => this.#onChanged(entries);
    handlers.onReplaced = () => (this.#warnIfUnsaved(), this.run());
    this.#warnIfUnsaved();
    if (own.length === 0) return;
    this.#knowsValues = false;
    clock.arm(this.#timer, SYNC_MS);
    void retained.synced().then(() => this.#begin());
  }

  /** Starts what is due. Call it after a change of the values, the handlers or the tags. */
  run(isUnused = false): void {
    const { clock, handlers, records } = this.#parts;
    const nowMs = clock.nowMs();
    const waiting = new Map<Entry, number>();
    if (!this.#knowsValues || this.#serf.state !== "alive" || handlers.notes === undefined) return;
    for (const value of this.#retained.table.values.sort((a, b) => a.place.stamp - b.place.stamp)) {
      const { name, place } = value;
      const claim = { name, place, scope: "any" } as const;
      if (!records.isNew(claim) || this.#handlersOf(name).length === 0) continue;
      const dueMs = this.#dueMs.get(value) ?? nowMs + EVENT_MS;
      if (dueMs > nowMs && !isUnused) {
        waiting.set(value, dueMs);
        continue;
      }
      this.#log(LogLevel.info, `Catching up with the retained event '${name}' from ${value.from}`);
      const run = new HostRun(this.#parts, claim, eventOf(value), (tags) => this.#handlersOf(name, tags), {
        checkMs: CHECK_MS,
        isUnused,
      });
      void run.ended.then(() => this.#onEnded(name, run));
    }
    this.#dueMs = waiting;
    if (waiting.size > 0) clock.arm(this.#timer, Math.min(...waiting.values()) - nowMs);
  }

  stop(): void {
    this.#parts.clock.disarm(this.#timer);
  }

  #handlersOf(name: string, tags?: ReadonlyMap<string, string>) {
    return this.#parts.handlers.matching(name, tags).filter(({ retained }) => retained);
  }

  async #begin(): Promise<void> {
    if (this.#knowsValues || this.#serf.state === "shutdown") return;
    this.stop();
    this.#knowsValues = true;
    this.#parts.handlers.startAll();
    this.run(this.#firstHold !== undefined);
    if (this.#firstHold === undefined) return;
    // The log can have brought a missed value as a plain event.
    await this.#order.ended();
    await this.#parts.tags.checks!.runAnew(this.#firstServices);
    await this.#firstHold.release();
  }

  #onChanged(entries: readonly Entry[]): void {
    for (const { name, place, from, isDeleted } of entries) {
      const last = this.#parts.records.last(name);
      if (isDeleted || last === undefined || !isNewer(last, place) || this.#handlersOf(name).length === 0) {
        continue;
      }
      const advice = "If it is the newer one, check the clocks, and use 'serf rollout'";
      this.#log(
        LogLevel.warn,
        `The retained event '${name}' from ${from} does not run, because a newer event has. ${advice}`,
      );
    }
    this.run();
  }

  #onEnded(name: string, { state: { failure }, hasStarted }: HostRun): void {
    if (failure === "" || this.#serf.state === "shutdown") return;
    if (!hasStarted) return this.run();
    this.#log(LogLevel.error, `Catching up with '${name}' has failed, and is not repeated: ${failure}`);
  }

  #warnIfUnsaved(): void {
    const { notes, configured } = this.#parts.handlers;
    if (notes !== undefined || !configured.some(({ retained }) => retained)) return;
    this.#log(
      LogLevel.warn,
      "No handler catches up with retained events, because their runs cannot be saved. Restart with a snapshot",
    );
  }

  #log(level: LogLevel, text: string): void {
    this.#logger.log(level, `agent: ${text}`);
  }
}
