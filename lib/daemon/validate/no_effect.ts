/** Warns about settings that have no effect because their value, such as `false` or `"0s"`, is treated as unset. */
import type { AgentOption } from "../../agent/config/agent_option.ts";
import { AGENT_OPTIONS } from "../../agent/config/agent_options.ts";
import { formatGoDuration } from "../../base/go_duration.ts";
import type { Setting } from "./file_faults.ts";

/**
 * Returns the warning about one setting, if it needs one.
 * @param settings all settings, in the order in which an agent reads them.
 */
export function findNoEffect(setting: Setting, settings: readonly Setting[]): string | undefined {
  const { field, value } = setting;
  const { type, default: initial }: AgentOption = AGENT_OPTIONS[field];
  // Only an option with the default true can be turned off. See config_layer.ts.
  if (initial === true || !isEmpty(value)) return undefined;
  const earlier = settings.slice(0, settings.indexOf(setting))
    .findLast((other) => other.field === field && !isEmpty(other.value));
  if (earlier !== undefined) {
    return `has no effect, because an empty value cannot override an earlier one. Change ${earlier.file}:${earlier.line}`;
  }
  if (value !== 0 || typeof initial !== "number") return undefined;
  return `has no effect: 0 selects the default of ${
    type === "duration" ? formatGoDuration(initial) : initial
  }`;
}

export function isEmpty(value: Setting["value"]): boolean {
  if (typeof value !== "object") return !value;
  return (value instanceof Map ? value.size : (value as readonly unknown[]).length) === 0;
}
