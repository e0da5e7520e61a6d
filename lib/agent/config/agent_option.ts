/** The properties that describe an option of the agent. */

/**
 * The type of an option's value. It determines the syntax, and how the values from several configuration files are
 * merged (config_layer.ts). `positive` is an integer. If it is 0 or less, the option counts as not set. `handlers`
 * is a list of event handlers (handler_spec.ts), and `checks` a list of checks (check_spec.ts).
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

/** An option of the agent. agent_options.ts lists all options. */
export interface AgentOption {
  /**
   * The key in a configuration file. `mdns.interface` is the key `interface` of the object `mdns`. Undefined if the
   * option exists only as a flag.
   */
  readonly key?: string;
  /** The flag, without its dash. Undefined if the option exists only in configuration files. */
  readonly flag?: string;
  /** The text after the flag's name in the help, such as `=127.0.0.1:7373` or ` key=value`. */
  readonly hint?: string;
  readonly type: OptionType;
  /** The default; for a duration, in milliseconds. Undefined means "", 0, false, or an empty list or object. */
  readonly default?: string | number | true;
  /** The unit of a number, such as `bytes`. */
  readonly unit?: string;
  /** The lowest and the highest value that can be set, in the syntax of a configuration file. */
  readonly range?: readonly [least: string | number, most: string | number];
  /** The values that a shell offers for completion. */
  readonly values?: readonly string[] | "file" | "directory" | "cluster";
  /** True if a reload (SIGHUP) can change the option. */
  readonly reload?: true;
  readonly secret?: true;
  /**
   * The first version of HashiCorp's agent that accepts the option. false: no version accepts it. Undefined: all
   * versions since 0.9.4 accept it.
   */
  readonly since?: string | false;
  /**
   * The description for users. If the option has a flag, `serf agent -h` prints this text, so it refers to other options
   * by their flags where possible.
   */
  readonly about: string;
}

/**
 * Creates an option. The return type contains literals such as `"int"`, because config_layer.ts derives the type of the
 * option's value from them.
 */
export function option<const Facts extends Omit<AgentOption, "about">>(
  facts: Facts & UnknownKeys<Facts>,
  about: string,
): Facts & { about: string } {
  return { ...facts, about };
}

/** Causes a type error if the name of a property is misspelt. */
type UnknownKeys<Facts> = { readonly [Name in Exclude<keyof Facts, keyof AgentOption>]: never };
