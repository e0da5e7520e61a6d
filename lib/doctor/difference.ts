/** Checks whether all agents have the same value for a setting, and finds the agents that differ. */
import type { AgentReport } from "../report/report.ts";

export interface Difference<Value> {
  /** The most common value first. */
  readonly groups: readonly { readonly value: Value; readonly names: readonly string[] }[];
  /** False if there is a tie for the most common value, so that the intended value is unclear. */
  readonly hasMajority: boolean;
  /** The agents that differ from the majority, or all agents if there is no majority. */
  readonly members: readonly string[];
}

/** @returns undefined if the agents agree. */
export function findDifference<Value extends string | number>(
  reports: readonly AgentReport[],
  valueIn: (report: AgentReport) => Value,
): Difference<Value> | undefined {
  const groups = [...Map.groupBy(reports, valueIn)]
    .map(([value, same]) => ({ value, names: same.map(({ name }) => name).sort() }))
    .sort((a, b) => b.names.length - a.names.length);
  if (groups.length < 2) return undefined;
  const hasMajority = groups[0]!.names.length > groups[1]!.names.length;
  return { groups, hasMajority, members: groups.slice(hasMajority ? 1 : 0).flatMap(({ names }) => names) };
}
