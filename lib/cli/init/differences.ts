/** Compares the options passed to `serf init` with the existing config files. */
import { type ConfigLayer, type ConfigValues, OPTION_ENTRIES } from "../../agent/config/config_layer.ts";
import { withPort } from "../../agent/invitation.ts";
import type { ParsedFlags } from "../flags.ts";
import { portOf, withAdvertisedPort } from "./ports.ts";

/** Returns the key of the first option whose value differs in `actual`. Extra tags in `actual` are ignored. */
export function firstDifference(wanted: ConfigLayer, actual: ConfigLayer): string | undefined {
  return OPTION_ENTRIES.find(([field]) => {
    const value = wanted[field];
    if (!(value instanceof Map)) return value !== undefined && value !== actual[field];
    return [...value].some(([name, text]) => actual.tags?.get(name) !== text);
  })?.[1].key;
}

/**
 * Like {@linkcode firstDifference}, but for a host that is already set up. Also compares `-port` and `-retry-join`.
 * @param flagged the options set by the other flags.
 */
export function firstDifferingFlag(
  flags: ParsedFlags,
  flagged: ConfigLayer,
  present: ConfigValues,
): string | undefined {
  const port = portOf(present.bind);
  const differing = firstDifference(withAdvertisedPort(flagged, port), withAdvertisedPort(present, port));
  if (differing !== undefined) return differing;
  if ((flags.int("port") ?? port) !== port) return "bind";
  const isPresent = (address: string) => withPort(present.retryJoin, port, 0).includes(address);
  return withPort(flags.list("retry-join") ?? [], port, 0).every(isPresent) ? undefined : "retry_join";
}
