/** Types and a helper function for declaring agent options. */

/**
 * An option's value type, which determines its syntax and how values from multiple config files are merged (see
 * config_layer.ts). `positive` is an integer that is treated as unset if it is 0 or less. `handlers` is a list of event
 * handlers (handler_spec.ts), and `checks` is a list of health checks (check_spec.ts).
 */
export type OptionType =
  | "text"
  | "bool"
  | "int"
  | "positive"
  | "duration"
  | "list"
  | "handlers"
  | "checks"
  | "map";

/** Describes one agent option. See agent_options.ts for the full list. */
export interface AgentOption {
  /** The config file key. A dot indicates nesting, as in `mdns.interface`. Undefined for flag-only options. */
  readonly key?: string;
  /** The flag, without its dash. Undefined if the option exists only in configuration files. */
  readonly flag?: string;
  /** The text after the flag's name in the help, such as `=127.0.0.1:7373` or ` key=value`. */
  readonly hint?: string;
  readonly type: OptionType;
  /** The default value (in milliseconds for durations). Undefined means "", 0, false, or an empty list or object. */
  readonly default?: string | number | true;
  /** The unit of a number, such as `bytes`. */
  readonly unit?: string;
  /** The minimum and maximum allowed values, written as they would be in a config file. */
  readonly range?: readonly [least: string | number, most: string | number];
  /** The values to offer in shell completion. */
  readonly values?: readonly string[] | "file" | "directory" | "cluster";
  /** True if a reload (SIGHUP) can change the option. */
  readonly reload?: true;
  readonly secret?: true;
  /**
   * The first version of HashiCorp's agent that accepts the option. False if HashiCorp's agent doesn't support it.
   * Undefined if it was already supported in 0.9.4.
   */
  readonly since?: string | false;
  /**
   * The user-facing description. If the option has a flag, this text appears in `serf agent -h`. In that case, refer to
   * other options by their flags where possible.
   */
  readonly about: string;
}

/**
 * Declares an option. The return type preserves literal types such as `"int"`, which config_layer.ts uses to derive the
 * option's value type.
 */
export function option<const Facts extends Omit<AgentOption, "about">>(
  facts: Facts & UnknownKeys<Facts>,
  about: string,
): Facts & { about: string } {
  return { ...facts, about };
}

/** Turns a misspelled property name into a type error. */
type UnknownKeys<Facts> = { readonly [Name in Exclude<keyof Facts, keyof AgentOption>]: never };
