/**
 * A layer has the values from one source of the configuration: the defaults, a file, or the command line. How layers
 * are merged depends on the type of the option. See interfaces.md 2.2.
 */
import type { JsonObject } from "../../base/go_json.ts";
import type { AgentOption, OptionType } from "./agent_option.ts";
import { AGENT_OPTIONS, type OptionField } from "./agent_options.ts";
import type { HandlerSpec } from "./handler_spec.ts";

/** The TypeScript type for each type of option. Durations are in milliseconds. They can be fractional or negative. */
interface ValueTypes {
  text: string;
  bool: boolean;
  int: number;
  positive: number;
  duration: number;
  list: readonly string[];
  handlers: readonly HandlerSpec[];
  /** They are parsed later, so that an agent without checks does not load their code. */
  checks: readonly JsonObject[];
  map: ReadonlyMap<string, string>;
}

export type ConfigValue = ValueTypes[OptionType];

/** A value for every option, under the names of {@linkcode AGENT_OPTIONS}. */
export type ConfigValues = {
  readonly [Field in OptionField]: ValueTypes[(typeof AGENT_OPTIONS)[Field]["type"]];
};

/** The options from one source, such as a configuration file. Their values are not validated yet. */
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
 * Merges `later` over `earlier`. The result for each type of option:
 *
 * - `list`, `handlers`, `checks`: the entries of both, the earlier ones first;
 * - `map`: the entries of both. If both have a key, the later value;
 * - `positive`: the later value if it is above 0, else the earlier one;
 * - bools with the default true: the later value;
 * - others: the later value. But "", false and 0 count as not set, and the earlier value stays.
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
