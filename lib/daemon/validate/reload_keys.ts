/** Compares two configurations and lists the changed options that a reload would apply. */
import type { AgentSettings } from "../../agent/config/agent_config.ts";
import { OPTION_ENTRIES } from "../../agent/config/config_layer.ts";

/** Returns the names of the changed options that a reload applies. */
export function reloadKeys(before: AgentSettings, after: AgentSettings): string[] {
  const keys = OPTION_ENTRIES
    .filter(([field, { reload }]) => reload === true && textOf(before, field) !== textOf(after, field))
    .map(([, { key, flag }]) => key ?? `-${flag}`);
  return before.access.hasSameTokens(after.access) ? keys : [...keys, "the tokens"];
}

function textOf(settings: AgentSettings, field: string): string {
  return JSON.stringify(
    settings[field as keyof AgentSettings],
    (_, value) => value instanceof Map || value instanceof Set ? [...value].sort() : value,
  );
}
