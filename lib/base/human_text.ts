/** Formats lists, durations and addresses in human-readable form. */

/** Joins names, such as `a, b and c`, or `a, b, c, d, e and 7 others`. @param names at least one. */
export function listNames(names: readonly string[]): string {
  const shown = names.length > 6 ? [...names.slice(0, 5), `${names.length - 5} others`] : names;
  return shown.length === 1 ? shown[0]! : `${shown.slice(0, -1).join(", ")} and ${shown.at(-1)}`;
}

/** Formats a duration, such as `0.5 ms`, `2.5 s`, `4 min`, `3 h`. */
export function durationText(ms: number): string {
  if (ms < 10) return `${ms.toFixed(1)} ms`;
  if (ms < 1_000) return `${Math.round(ms)} ms`;
  if (ms < 10_000) return `${(ms / 1_000).toFixed(1)} s`;
  if (ms < 120_000) return `${Math.round(ms / 1_000)} s`;
  if (ms < 7_200_000) return `${Math.round(ms / 60_000)} min`;
  return ms < 172_800_000 ? `${Math.round(ms / 3_600_000)} h` : `${Math.round(ms / 86_400_000)} days`;
}

/** Such as `3 s ago` or `2 days ago`. */
export function ageText(ms: number): string {
  return `${durationText(Math.max(1_000, ms)).replace(/\.\d/, "")} ago`;
}

/** Returns the port, such as `7946` for `10.0.0.5:7946`. */
export function portOf(address: string): string {
  return address.slice(address.lastIndexOf(":") + 1);
}

/** Returns the host, such as `10.0.0.5` for `10.0.0.5:7946`. An IPv6 address keeps its brackets. */
export function hostOf(address: string): string {
  return address.slice(0, address.lastIndexOf(":"));
}
