/**
 * Types and helpers for services. An instance of a service is called a _copy_. While a copy passes its health check,
 * the agent advertises it in a tag. For example, the tag `web=5001` means that a copy of the `web` service is available
 * on port 5001. See checks.md.
 */

/** The states of a copy, indexed by their wire value. A `standby` copy is failing, but its check allows that. */
export const COPY_STATES = ["passing", "failing", "drained", "unknown", "standby"] as const;
export type CopyState = typeof COPY_STATES[number];

export const DEFAULT_WEIGHT = 100;
/** The highest weight that HAProxy supports. */
export const WEIGHT_MAX = 255;

export interface ServiceCopy {
  /** The name of the tag. */
  readonly service: string;
  readonly value: string;
  readonly state: CopyState;
  readonly weight: number;
  /** True if the copy is not passing because a rollout or catch-up is updating it. */
  readonly isAtWork?: boolean;
}

/** What a member gossips beside its tags. */
export interface ServiceNews {
  readonly copies: readonly ServiceCopy[];
  /** The names of retained events whose last run failed on the member. "" stands for any that did not fit. */
  readonly failedRuns: readonly string[];
}

/** Not a comma, because commas separate the tags in a list. */
const PORT_SEPARATOR = ";";
const PORTS = /^[1-9]\d*(?:;[1-9]\d*)*$/;

/** The ports in the value of a tag, such as `8080` or `5001;5002`. None for any other value. */
export function portsOf(value: string): number[] {
  if (!PORTS.test(value)) return [];
  const ports = value.split(PORT_SEPARATOR).map(Number);
  if (ports.some((port) => port > 65_535)) return [];
  return ports.length === 1 ? ports : [...new Set(ports)];
}

/** The member tags that the passing copies publish. */
export function tagsOf(copies: readonly ServiceCopy[]): Map<string, string> {
  const passing = Map.groupBy(copies.filter(({ state }) => state === "passing"), ({ service }) => service);
  return new Map(Array.from(passing, ([service, same]) => {
    return [service, same.map(({ value }) => value).sort((a, b) => +a - +b).join(PORT_SEPARATOR)];
  }));
}
