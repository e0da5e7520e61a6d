/** Adds up the wrong reports of many clusters. */
import type { Fault, Harm } from "./harms.ts";

export interface ClusterFaults {
  readonly seed: number;
  /** Faults with the same `incident` are about the same phase of the same member. */
  readonly faults: readonly (Fault & { readonly incident: string })[];
}

export interface Total {
  readonly reports: number;
  /** The standard error of `reports`: about how much other seeds would change it. */
  readonly spread: number;
  /** One mistake that many members repeat is one incident. */
  readonly incidents: number;
  /** Number of clusters that have such a report. */
  readonly clusters: number;
  /** The seed with the most reports. */
  readonly worstSeed: number | undefined;
}

export function totalOf(harm: Harm, clusters: readonly ClusterFaults[]): Total {
  const found = clusters.map(({ faults }) => faults.filter((fault) => fault.harm === harm));
  const counts = found.map(({ length }) => length);
  const reports = sum(counts);
  const n = counts.length;
  const variance = sum(counts.map((count) => (count - reports / n) ** 2)) / Math.max(1, n - 1);
  return {
    reports,
    spread: Math.sqrt(n * variance),
    incidents: sum(found.map((faults) => new Set(faults.map(({ incident }) => incident)).size)),
    clusters: counts.filter((count) => count > 0).length,
    worstSeed: reports === 0 ? undefined : clusters[counts.indexOf(Math.max(...counts))]!.seed,
  };
}

export function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, each) => total + each, 0);
}
