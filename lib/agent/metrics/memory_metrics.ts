/** Stores the last minute of metrics in memory. The agent prints them when it receives SIGUSR1. See interfaces.md 8. */
import type { CollectedKind, Metric } from "../../base/metrics.ts";
import type { Clock } from "../../base/ports.ts";
import { printableLine } from "../../base/printable.ts";
import { localTimeText, utcOffsetMs } from "../../support/local_time.ts";

/** The length of each aggregation interval. */
const INTERVAL_MS = 10_000;
/** The maximum number of past intervals that stay in memory. */
const INTERVALS_MAX = 6;
/**
 * Maximum combined length of all metric names in one interval, in characters. Metrics that don't fit are dropped. The
 * limit is needed because peers can create new metrics just by sending events with new names.
 */
const NAME_CHARS_MAX = 65_536;

/**
 * The number of values that a frequently updated metric records between clock reads. This number must be a power of 2.
 * Reading the clock less often saves CPU time, but up to 15 values may be counted in the wrong interval.
 */
const CLOCK_STRIDE = 16;

/** The letter that {@linkcode MemoryMetrics.dump} prints for each kind of metric. */
const LETTERS = { counter: "C", sample: "S" } as const;
const KINDS = ["counter", "sample"] as const satisfies readonly CollectedKind[];

/** The count, sum, minimum and maximum of one metric over one interval. */
class Aggregate implements Metric {
  count = 0;
  sum = 0;
  squares = 0;
  min = Infinity;
  max = -Infinity;
  updatedWallMs = 0;
  updatedMs = 0;
  /**
   * True if this object is reused across intervals. This applies to metrics with hard-coded names, because callers keep
   * references to those metrics.
   */
  readonly isKept: boolean;
  readonly #onTime: (aggregate: Aggregate) => void;

  /**
   * @param onTime called before a value is recorded, so that this object can be reset if the interval has ended. To
   *   save CPU time, the callback runs only for the first 16 values and for every 16th value after that.
   */
  constructor(onTime: (aggregate: Aggregate) => void, isKept: boolean) {
    this.#onTime = onTime;
    this.isKept = isKept;
  }

  record(value: number): void {
    if (this.count < CLOCK_STRIDE || (this.count & (CLOCK_STRIDE - 1)) === 0) this.#onTime(this);
    this.count++;
    this.sum += value;
    this.squares += value * value;
    if (value < this.min) this.min = value;
    if (value > this.max) this.max = value;
  }

  reset(): void {
    this.count = 0;
    this.sum = 0;
    this.squares = 0;
    this.min = Infinity;
    this.max = -Infinity;
  }
}

/** The metrics for a completed interval. */
interface Interval {
  readonly startWallMs: number;
  readonly gauges: ReadonlyMap<string, number>;
  readonly added: readonly { readonly letter: string; readonly name: string; readonly values: Totals }[];
}

/** One metric's totals for a completed interval. */
type Totals = Readonly<
  Pick<Aggregate, "count" | "sum" | "squares" | "min" | "max" | "updatedWallMs" | "updatedMs">
>;

/**
 * Stores the last minute of metrics in 10 s intervals. There is no timer. Instead, an interval is closed when the first
 * value for a later interval arrives.
 */
export class MemoryMetrics {
  readonly #clock: Pick<Clock, "nowMs" | "wallMs">;
  readonly #originMs: number;
  readonly #onInterval: () => void;
  readonly #onTime = (aggregate: Aggregate) => this.#tellTime(aggregate);
  // The current counters and samples, keyed by name. NAME_CHARS_MAX limits the total length of the names. Hard-coded
  // names don't count toward the limit, because there is a fixed number of them.
  readonly #added: Readonly<Record<CollectedKind, Map<string, Aggregate>>> = {
    counter: new Map(),
    sample: new Map(),
  };
  // The current gauge values, keyed by name. NAME_CHARS_MAX limits the total length of the names.
  #gauges = new Map<string, number>();
  #nameChars = 0;
  /** The start of the current interval; NaN if there is none. */
  #startWallMs = NaN;
  // Recent intervals, oldest first. At most INTERVALS_MAX entries.
  readonly #completeIntervals: Interval[] = [];

  /** @param onInterval called at the start of each interval. It may set gauges. */
  constructor(clock: Pick<Clock, "nowMs" | "wallMs">, onInterval: () => void = () => {}) {
    this.#clock = clock;
    this.#originMs = clock.nowMs();
    this.#onInterval = onInterval;
  }

  /** Stores the current value of a gauge. @param name the full name; spaces become `_`. */
  gauge(name: string, value: number): void {
    this.#startIntervalIfDue(this.#clock.wallMs());
    const key = withoutSpaces(name);
    if (this.#gauges.has(key) || this.#takeRoom(key)) this.#gauges.set(key, value);
  }

  /** Adds a value to a counter or a sample. @param name the full name; spaces become `_`. */
  add(kind: CollectedKind, name: string, value: number): void {
    // This call must come before the lookup, because starting a new interval may remove the metric's entry.
    this.#startIntervalIfDue(this.#clock.wallMs());
    const key = withoutSpaces(name);
    const known = this.#added[kind];
    let aggregate = known.get(key);
    if (aggregate === undefined) {
      if (!this.#takeRoom(key)) return;
      aggregate = new Aggregate(this.#onTime, false);
      known.set(key, aggregate);
    }
    aggregate.record(value);
  }

  /**
   * Returns a reusable handle for a metric with a hard-coded name. The handle avoids the name lookup that
   * {@linkcode add} performs on every call.
   */
  named(kind: CollectedKind, name: string): Metric {
    const key = withoutSpaces(name);
    const known = this.#added[kind];
    const present = known.get(key);
    if (present?.isKept === true) return present;
    const kept = new Aggregate(this.#onTime, true);
    known.set(key, kept);
    return kept;
  }

  /** Formats the completed intervals of the last minute. Each line shows one metric in one interval. */
  dump(): string {
    const presentMs = startOf(this.#clock.wallMs());
    if (presentMs !== this.#startWallMs) this.#end();
    const firstMs = presentMs - (INTERVALS_MAX - 1) * INTERVAL_MS;
    let text = "";
    for (const { startWallMs, gauges, added } of this.#completeIntervals) {
      if (startWallMs < firstMs) continue;
      const stamp = goTime(startWallMs);
      for (const [name, value] of gauges) {
        text += `[${stamp}][G] '${printableLine(name)}': ${value.toFixed(3)}\n`;
      }
      for (const { letter, name, values } of added) {
        text += `[${stamp}][${letter}] '${printableLine(name)}': ${this.#totalsText(values)}\n`;
      }
    }
    return text;
  }

  #tellTime(aggregate: Aggregate): void {
    const wallMs = this.#clock.wallMs();
    this.#startIntervalIfDue(wallMs);
    aggregate.updatedWallMs = wallMs;
    aggregate.updatedMs = this.#clock.nowMs();
  }

  #startIntervalIfDue(wallMs: number): void {
    const startWallMs = startOf(wallMs);
    if (startWallMs === this.#startWallMs) return;
    this.#end();
    this.#startWallMs = startWallMs;
    this.#onInterval();
  }

  #end(): void {
    if (Number.isNaN(this.#startWallMs)) return;
    const added = KINDS.flatMap((kind) => {
      const entries = [...this.#added[kind]].filter(([, { count }]) => count > 0);
      return entries.map(([name, { ...values }]) => ({ letter: LETTERS[kind], name, values }));
    });
    this.#completeIntervals.push({ startWallMs: this.#startWallMs, gauges: this.#gauges, added });
    if (this.#completeIntervals.length > INTERVALS_MAX) this.#completeIntervals.shift();
    for (const kind of KINDS) {
      for (const [name, aggregate] of this.#added[kind]) {
        if (aggregate.isKept) aggregate.reset();
        else this.#added[kind].delete(name);
      }
    }
    this.#gauges = new Map();
    this.#nameChars = 0;
    this.#startWallMs = NaN;
  }

  /**
   * Reserves space for a new metric name in the current interval.
   * @returns false, without reserving anything, if the total would exceed {@linkcode NAME_CHARS_MAX}.
   */
  #takeRoom(name: string): boolean {
    if (this.#nameChars + name.length > NAME_CHARS_MAX) return false;
    this.#nameChars += name.length;
    return true;
  }

  #totalsText({ count, sum, squares, min, max, updatedWallMs, updatedMs }: Totals): string {
    const seconds = ((updatedMs - this.#originMs) / 1_000).toFixed(9);
    const updated = `LastUpdated: ${goTime(updatedWallMs)} m=+${seconds}`;
    const variance = count < 2 ? 0 : (count * squares - sum * sum) / (count * (count - 1));
    // Rounding errors can make the variance slightly positive or negative even when all values are equal.
    if (min === max || !(variance > 0)) return `Count: ${count} Sum: ${sum.toFixed(3)} ${updated}`;
    return `Count: ${count} Min: ${min.toFixed(3)} Mean: ${(sum / count).toFixed(3)} Max: ${
      max.toFixed(3)
    } ` +
      `Stddev: ${Math.sqrt(variance).toFixed(3)} Sum: ${sum.toFixed(3)} ${updated}`;
  }
}

function startOf(wallMs: number): number {
  return Math.floor(wallMs / INTERVAL_MS) * INTERVAL_MS;
}

function withoutSpaces(name: string): string {
  return name.includes(" ") ? name.replaceAll(" ", "_") : name;
}

/**
 * Formats a local time as Go does: `2026-11-23 03:54:50.25 +0000 UTC`. JavaScript does not provide time zone
 * abbreviations, so for zones other than UTC, the offset takes the place of the abbreviation: `+0100 +0100`.
 */
function goTime(wallMs: number): string {
  const time = localTimeText(wallMs).replace("T", " ").replace(/\.?0+$/, "");
  const offsetMs = utcOffsetMs(wallMs);
  const digits = new Date(Math.abs(offsetMs)).toISOString().slice(11, 16).replace(":", "");
  const zone = `${offsetMs < 0 ? "-" : "+"}${digits}`;
  return `${time} ${zone} ${zone === "+0000" ? "UTC" : zone}`;
}
