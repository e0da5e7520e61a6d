/**
 * Defines and merges config layers. A layer holds the values from one source: the defaults, a file or the command line.
 * The merge rules depend on each option's type. See interfaces.md 2.2.
 */
import type { JsonObject } from "../../base/go_json.ts";
import type { AgentOption, OptionType } from "./agent_option.ts";
import { AGENT_OPTIONS, type OptionField } from "./agent_options.ts";
import type { HandlerSpec } from "./handler_spec.ts";

/** Maps each option type to its TypeScript type. Durations are in milliseconds and may be fractional or negative. */
interface ValueTypes {
  text: string;
  bool: boolean;
  int: number;
  positive: number;
  duration: number;
  list: readonly string[];
  handlers: readonly HandlerSpec[];
  /**
   * Health check definitions, as raw JSON. They are parsed later, so that the health check code is loaded only when
   * needed.
   */
  checks: readonly JsonObject[];
  map: ReadonlyMap<string, string>;
}

export type ConfigValue = ValueTypes[OptionType];

/** A value for every option, with the same keys as {@linkcode AGENT_OPTIONS}. */
export type ConfigValues = {
  readonly [Field in OptionField]: ValueTypes[(typeof AGENT_OPTIONS)[Field]["type"]];
};

/** The unvalidated options from one source, such as a configuration file. */
export type ConfigLayer = Partial<ConfigValues>;

export const OPTION_ENTRIES = Object.entries(AGENT_OPTIONS) as readonly [OptionField, AgentOption][];

const VALUES_WITHOUT_DEFAULT: ValueTypes = {
  text: "",
  bool: false,
  int: 0,
  positive: 0,
  duration: 0,
  list: [],
  handlers: [],
  checks: [],
  map: new Map(),
};

/** The default values of all options. The files and the command line override them. */
export const DEFAULTS = Object.fromEntries(
  OPTION_ENTRIES.map(([field, option]) => [field, option.default ?? VALUES_WITHOUT_DEFAULT[option.type]]),
) as ConfigValues;

/**
 * Merges `later` over `earlier`, according to each option's type:
 *
 * - `list`, `handlers`, `checks`: the later entries are appended.
 * - `map`: the entries are combined, and the later value wins for duplicate keys.
 * - `positive`: the later value wins if it is greater than 0.
 * - Booleans that default to true: the later value always wins.
 * - Everything else: the later value wins unless it is "", false or 0, which are treated as unset.
 */
export function mergeLayers<Earlier extends ConfigLayer>(earlier: Earlier, later: ConfigLayer): Earlier {
  const merged: Partial<Record<OptionField, ConfigValue | undefined>> = { ...earlier };
  for (const [field, value] of Object.entries(later) as [OptionField, ConfigValue | undefined][]) {
    merged[field] = mergeValue(AGENT_OPTIONS[field], merged[field], value);
  }
  return merged as Earlier;
}

function mergeValue(
  { type, default: initial }: AgentOption,
  earlier: ConfigValue | undefined,
  later: ConfigValue | undefined,
): ConfigValue | undefined {
  if (later === undefined) return earlier;
  switch (type) {
    case "list":
    case "handlers":
    case "checks":
      return [...(earlier as readonly string[] | undefined) ?? [], ...later as readonly string[]];
    case "map":
      return new Map([
        ...(earlier as ReadonlyMap<string, string> | undefined) ?? [],
        ...later as ReadonlyMap<string, string>,
      ]);
    case "positive":
      return later as number > 0 ? later : earlier;
    default:
      if (initial === true) return later;
      return later === "" || later === false || later === 0 ? earlier : later;
  }
}
