/** Formats metrics for Prometheus: https://prometheus.io/docs/instrumenting/exposition_formats/ */
import { Histogram } from "../base/histogram.ts";

/** A metric with several values, such as the number of members for each status. */
export interface Labelled {
  /** The label name, such as `status`. If this is a list, each sample has a matching list of label values. */
  readonly by: string | readonly string[];
  readonly values: Iterable<readonly [label: string | readonly string[], value: number]>;
}

/**
 * Metrics keyed by name, each with a one-sentence description. A name ends with its unit, if any (Prometheus uses
 * seconds and bytes). Histograms store milliseconds, but are exported in seconds.
 */
export type Metrics = Readonly<Record<string, readonly [help: string, value: number | Labelled | Histogram]>>;

/** Formats metrics. Apart from histograms, a metric is a counter if its name ends in `_total`, and a gauge otherwise. */
export function metricsText(metrics: Metrics): string {
  return Object.entries(metrics).map(([name, [help, value]]) => {
    const type = value instanceof Histogram ? "histogram" : name.endsWith("_total") ? "counter" : "gauge";
    return `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n${samples(name, value)}`;
  }).join("");
}

function samples(name: string, value: number | Labelled | Histogram): string {
  if (typeof value === "number") return `${name} ${value}\n`;
  if (value instanceof Histogram) return durations(name, value);
  const { by, values } = value;
  const names = [by].flat();
  return Array.from(values, ([label, each]) => {
    const labels = [label].flat().map((text, i) => `${names[i]}="${escaped(text)}"`);
    return `${name}{${labels.join(",")}} ${each}\n`;
  }).join("");
}

function durations(name: string, { limits, counts, sum }: Histogram): string {
  let total = 0;
  const buckets = counts.map((count, range) => {
    total += count;
    const limit = range < limits.length ? limits[range]! / 1_000 : "+Inf";
    return `${name}_bucket{le="${limit}"} ${total}\n`;
  });
  return `${buckets.join("")}${name}_sum ${sum / 1_000}\n${name}_count ${total}\n`;
}

function escaped(label: string): string {
  return label.replace(/[\\"]/g, "\\$&").replaceAll("\n", "\\n");
}
