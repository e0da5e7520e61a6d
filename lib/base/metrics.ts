/** The metrics interface. The protocol code reports values, and the agent or simulator decides what to do with them. */

/** The kinds of metrics that combine many values. The third kind, a gauge, has only its latest value. */
export type CollectedKind = "counter" | "sample";

/** A counter or sample that looks up its name only once. For metrics that change often. */
export interface Metric {
  /** Adds one value, as `counter()` and `sample()` of {@linkcode MetricsSink} do. */
  record(value: number): void;
}

/**
 * Receives the values of metrics. A name has the form `memberlist.udp.sent`. The methods never throw and never call
 * the core.
 */
export interface MetricsSink {
  /** Adds `value` to a total: a number of events or of bytes. */
  counter(name: string, value: number): void;
  /** Sets the current value of something that goes up and down, such as a size. */
  gauge(name: string, value: number): void;
  /** Adds one value to a distribution. Durations are in milliseconds. */
  sample(name: string, value: number): void;
  /**
   * Looks up the name of a counter or sample once. For metrics that every packet updates.
   * @param name a constant. Names are never deleted, so their number must be limited.
   */
  named(kind: CollectedKind, name: string): Metric;
}

const NO_METRIC: Metric = { record() {} };

/** Discards all metrics. */
export const NO_METRICS: MetricsSink = {
  counter() {},
  gauge() {},
  sample() {},
  named: () => NO_METRIC,
};

/**
 * Returns a function that prepends `prefix` to a name. Consecutive calls with the same name return the same string
 * instance, which is much faster to look up in a map than a new one.
 */
export function prefixing(prefix: string): (name: string) => string {
  let last = "";
  let whole = prefix;
  return (name) => {
    if (name !== last) whole = prefix + name;
    last = name;
    return whole;
  };
}
