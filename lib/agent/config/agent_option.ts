/** Types and a helper function for declaring agent options. */

/**
 * The type of an option's value. The type determines how values are parsed and merged (see config_layer.ts). The less
 * obvious types are:
 *
 * - `positive`: an integer. Zero or a negative value means unset.
 * - `handlers`: a list of event handlers (see handler_spec.ts).
 * - `checks`: a list of health checks (see check_spec.ts).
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

/** The oldest version of HashiCorp's agent that options are compared with. */
export const OLDEST_HASHICORP_VERSION = "0.9.4";

/** Describes one agent option. See agent_options.ts for the full list. */
export interface AgentOption {
  /** The config file key. A dot indicates nesting, as in `mdns.interface`. Undefined for flag-only options. */
  readonly key?: string;
  /** The flag, without its dash. Undefined if the option exists only in configuration files. */
  readonly flag?: string;
  /** The text after the flag's name in the help, such as `=127.0.0.1:7373` or ` key=value`. */
  readonly hint?: string;
  readonly type: OptionType;
  /** The default value. Durations are in milliseconds. If omitted, the default is empty, 0 or false. */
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
   * The version of HashiCorp's agent that introduced this option, or false if only this implementation has the option.
   * Earlier options use {@linkcode OLDEST_HASHICORP_VERSION}. `serf validate -rollback` relies on this field.
   */
  readonly since: string | false;
  /**
   * The help text. For flags, this text appears in `serf agent -h`, so refer to other options by their flag names where
   * possible.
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
