/** Runs the handlers with `retained` for the retained values that this host has missed. */
import { type Logger, LogLevel } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";
import type { Serf } from "../../serf/serf.ts";
import { eventOf } from "../retained/entry.ts";
import type { RetainedValues } from "../retained/retained_values.ts";
import { CHECK_MS, drainedBy, type HostParts, HostRun } from "./host_run.ts";

/** After its start, an agent waits at most this long for the table of another member. */
const SYNC_MS = 10_000;
/** A new value waits this long for its event, which is coalesced for up to 3 s. Catching up would drain all hosts together. */
const EVENT_MS = 5_000;

export class CatchUp {
  /** False until this agent has had the table of another member, or has waited for it in vain. */
  knowsValues = false;
  /** The keys of the values that are too new, with the times at which they are due. */
  #dueMs = new Map<object, number>();
  readonly #timer = new Timer(() => this.knowsValues ? this.run() : this.#begin());
  /** Keeps services that have no result yet out of DNS, because a deployment may be due. */
  readonly #firstHold;
  readonly #serf: Serf;
  readonly #retained: RetainedValues;
  readonly #parts: HostParts;
  readonly #logger: Logger;

  constructor(
    serf: Serf,
    retained: RetainedValues,
    parts: HostParts,
    logger: Logger,
  ) {
    this.#serf = serf;
    this.#retained = retained;
    this.#parts = parts;
    this.#logger = logger;
    const { clock, handlers, tags: { checks } } = parts,
      hasResults = checks?.copies.some(({ state }) => state === "passing");
    const drained = drainedBy(handlers.configured.filter(({ retained }) => retained));
    this.#firstHold = hasResults || drained.length === 0 ? undefined : checks?.hold(drained);
    if (handlers.configured.some(({ retained }) => retained)) clock.arm(this.#timer, SYNC_MS);
    else this.knowsValues = true;
    void retained.synced.then(() => this.#begin());
    retained.onChanged = () => this.run();
  }

  /** Starts what is due. Call it after a change of the values, the handlers or the tags. */
  run(isFirst = false): void {
    const { clock, handlers, records } = this.#parts,
      nowMs = clock.nowMs(),
      waiting = new Map<object, number>();
    if (!this.knowsValues || this.#serf.state !== "alive") return;
    for (const value of this.#retained.table.values.sort((a, b) => a.place.stamp - b.place.stamp)) {
      const { name, place } = value, claim = { name, place, scope: "any" } as const;
      const own = records.isNew(claim) ? handlers.matching(name).filter(({ retained }) => retained) : [];
      if (own.length === 0) continue;
      const isUnused = isFirst && this.#firstHold !== undefined,
        dueMs = this.#dueMs.get(value) ?? nowMs + EVENT_MS;
      if (dueMs > nowMs && !isUnused) {
        waiting.set(value, dueMs);
        continue;
      }
      this.#logger.log(
        LogLevel.info,
        `agent: Catching up with the retained event '${name}' from ${value.from}`,
      );
      const run = new HostRun(this.#parts, claim, eventOf(value), own, { checkMs: CHECK_MS, isUnused });
      void run.ended.then(() => this.#onEnded(name, run));
    }
    this.#dueMs = waiting;
    if (waiting.size > 0) clock.arm(this.#timer, Math.min(...waiting.values()) - nowMs);
  }

  stop(): void {
    this.#parts.clock.disarm(this.#timer);
  }

  #begin(): void {
    if (this.knowsValues || this.#serf.state === "shutdown") return;
    this.stop();
    this.knowsValues = true;
    this.run(true);
    this.#parts.handlers.startAll();
    void this.#firstHold?.release();
  }

  #onEnded(name: string, { state: { failure } }: HostRun): void {
    if (failure === "" || this.#serf.state === "shutdown") return;
    this.#logger.log(
      LogLevel.error,
      `agent: Catching up with '${name}' has failed, and is not repeated: ${failure}`,
    );
  }
}
