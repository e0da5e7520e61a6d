/** The `serf` section of an agent's statistics (interfaces.md 1.7), and the sizes in its metrics. */
import type { SerfEngine } from "./engine.ts";

/** Caches Serf's statistics, which rarely change but are polled often by monitoring clients. */
export class SerfStats {
  #figures: Readonly<Record<string, unknown>> = {};
  #section: Readonly<Record<string, string>> = {};

  /** @returns the statistics as strings, keyed by name. The same object is returned until a value changes. */
  of(figures: Readonly<Record<string, number | bigint | boolean>>): Readonly<Record<string, string>> {
    const entries = Object.entries(figures);
    if (entries.some(([name, value]) => value !== this.#figures[name])) {
      this.#figures = figures;
      this.#section = Object.fromEntries(entries.map(([name, value]) => [name, `${value}`]));
    }
    return this.#section;
  }
}

export function figuresOf(engine: SerfEngine, healthScore: number): Parameters<SerfStats["of"]>[0] {
  const { table, broadcasts, coordinates, memberClock, eventClock, queryClock, keyring } = engine;
  return {
    coordinate_resets: coordinates.resets,
    encrypted: keyring !== undefined,
    event_queue: broadcasts.depth("event"),
    event_time: eventClock.time,
    failed: table.failed.length,
    health_score: healthScore,
    intent_queue: broadcasts.depth("intent"),
    left: table.left.length,
    member_time: memberClock.time,
    members: table.size,
    query_queue: broadcasts.depth("query"),
    query_time: queryClock.time,
  };
}

/** The sizes of Serf's member table, buffers and queues. */
export interface SerfSizes {
  readonly members: number;
  readonly recentIntents: number;
  readonly intentQueue: number;
  readonly eventQueue: number;
  readonly queryQueue: number;
  readonly runningQueries: number;
}

export function sizesOf({ table, intentBuffer, broadcasts, collector }: SerfEngine): SerfSizes {
  return {
    members: table.size,
    recentIntents: intentBuffer.size,
    intentQueue: broadcasts.depth("intent"),
    eventQueue: broadcasts.depth("event"),
    queryQueue: broadcasts.depth("query"),
    runningQueries: collector.size,
  };
}
