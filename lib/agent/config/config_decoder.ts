/** Decodes a JSON config file. Unknown keys and values of the wrong type are errors. */
import { parseGoDuration } from "../../base/go_duration.ts";
import { compareBytewise, goQuote } from "../../base/go_text.ts";
import type { OptionType } from "./agent_option.ts";
import type { OptionField } from "./agent_options.ts";
import { ConfigError } from "../../support/config_error.ts";
import { type ConfigLayer, type ConfigValue, OPTION_ENTRIES } from "./config_layer.ts";
import { errorText } from "../../base/error_text.ts";
import { goKindName, goTypeName, goValueText } from "./go_format.ts";
import { decodeFirstValue, isObject, type JsonObject } from "../../base/go_json.ts";

/** Describes the expected value for each option type. Used in error messages. */
const VALID_VALUE_TEXTS: Readonly<Record<OptionType, string>> = {
  text: "a string",
  bool: "true or false",
  int: "an integer",
  positive: "an integer",
  duration: 'a string such as "30s"',
  list: "a list",
  handlers: "a list",
  checks: "a list",
  map: "an object",
};

/** Type names as they appear in Go's error messages. */
const GO_TYPES = { text: "string", duration: "string", bool: "bool", int: "int", positive: "int" } as const;

/**
 * Keys whose values must never appear in error messages. Includes `join_command`, because its arguments may contain
 * secrets.
 */
const SECRET_KEYS = new Set(
  OPTION_ENTRIES.filter(([field, { secret }]) => secret === true || field === "joinCommand")
    .map(([, { key }]) => key),
);

/** An unknown key or invalid value in a config file. */
export interface ConfigFault {
  /** The path of the key, such as `log_level`, `mdns.interface`, `tags[zone]` or `event_handlers[0]`. */
  readonly key: string;
  /** What the value must be, such as `a string`. Undefined if the key is unknown. */
  readonly wanted: string | undefined;
  /** An optional, more detailed explanation of what is wrong with the value. */
  readonly reason?: string;
  /** The error message that HashiCorp's agent would print. All unknown keys in a JSON object share one message. */
  readonly text: string;
}

export interface DecodedConfig {
  /** The options that were decoded successfully. */
  readonly layer: ConfigLayer;
  /** Unknown keys and values of the wrong type. */
  readonly faults: readonly ConfigFault[];
  /** Invalid durations, in the order of the options in agent_options.ts. */
  readonly durationFaults: readonly ConfigFault[];
}

/**
 * Decodes the first JSON value in a config file and ignores anything after it. The value must be an object or null.
 * @throws {Error} with the same message as HashiCorp's agent: `EOF`, `1 error(s) decoding: ...`,
 *   `time: invalid duration "abc"`.
 */
export function decodeConfig(json: string): ConfigLayer {
  const { layer, faults, durationFaults } = findConfigFaults(json);
  if (faults.length > 0) {
    // Deduplicate first, because all unknown keys share one message that lists every one of them.
    const lines = [...new Set(faults.map(({ text }) => text))].map((text) => `* ${text}`).sort(
      compareBytewise,
    );
    throw new ConfigError(`${lines.length} error(s) decoding:\n\n${lines.join("\n")}`);
  }
  if (durationFaults.length > 0) throw new ConfigError(durationFaults[0]!.text);
  return layer;
}

/**
 * Like {@linkcode decodeConfig}, but returns the errors for unknown keys and invalid values instead of throwing them.
 * @throws {Error} if the text does not begin with a JSON object or null.
 */
export function findConfigFaults(json: string): DecodedConfig {
  const raw = decodeFirstValue(json);
  if (raw === null) return { layer: {}, faults: [], durationFaults: [] };
  if (!isObject(raw)) throw new ConfigError(`'' expected a map, got '${goKindName(raw)}'`);
  const decoder = new ConfigDecoder();
  decoder.decodeFile(raw);
  return decoder as DecodedConfig;
}

/** Collects the decoded values and errors for one file. */
class ConfigDecoder {
  readonly layer: Partial<Record<OptionField, ConfigValue>> = {};
  readonly faults: ConfigFault[] = [];
  readonly durationFaults: ConfigFault[] = [];

  decodeFile(file: JsonObject): void {
    const keys = new KeySet(file);
    this.#decodeObject("", keys);
    const mdns = keys.take("mdns");
    if (isObject(mdns)) {
      const inner = new KeySet(mdns);
      this.#decodeObject("mdns.", inner);
      this.#refuseRest("mdns", inner);
    } else if (mdns !== undefined) this.#refuse("mdns", "map", `expected a map, got '${goKindName(mdns)}'`);
    this.#refuseRest("", keys);
  }

  /**
   * Decodes the options in one JSON object.
   * @param prefix the object's key prefix: "" or `mdns.`.
   */
  #decodeObject(prefix: string, keys: KeySet): void {
    for (const [field, { key, type }] of OPTION_ENTRIES) {
      if (key === undefined || key.slice(0, key.indexOf(".") + 1) !== prefix) continue;
      const raw = keys.take(key.slice(prefix.length));
      if (raw === undefined) continue;
      const count = this.faults.length;
      const value = this.#decodeValue(type, key, raw);
      if (this.faults.length > count) continue;
      if (type === "duration") this.#addDuration(field, key, value as string);
      else this.layer[field] = value;
    }
  }

  #addDuration(field: OptionField, key: string, text: string): void {
    try {
      this.layer[field] = text === "" ? 0 : parseGoDuration(text);
    } catch (error) {
      const reason = durationFault(text);
      this.durationFaults.push({ key, wanted: VALID_VALUE_TEXTS.duration, reason, text: errorText(error) });
    }
  }

  /**
   * Records an invalid value in `faults`.
   * @param text the part of HashiCorp's error message that follows the key.
   */
  #refuse(key: string, type: OptionType, text: string, separator = " "): void {
    this.faults.push({ key, wanted: VALID_VALUE_TEXTS[type], text: `'${key}'${separator}${text}` });
  }

  #refuseRest(object: string, { left }: KeySet): void {
    const names = [...left].sort(compareBytewise);
    const text = `'${object}' has invalid keys: ${names.join(", ")}`;
    const prefix = object === "" ? "" : `${object}.`;
    for (const name of names) this.faults.push({ key: `${prefix}${name}`, wanted: undefined, text });
  }

  /**
   * Converts a JSON value to the option's type. If the value is invalid, adds an error to `faults` and returns a
   * placeholder that must not be used.
   */
  #decodeValue(type: OptionType, name: string, value: unknown): ConfigValue {
    if (type === "list" || type === "handlers" || type === "checks") {
      if (Array.isArray(value)) {
        return value.map((item, i) => this.#decodeEntry(type, `${name}[${i}]`, item)) as ConfigValue;
      }
      const kind = isObject(value) ? "map" : goTypeName(value);
      this.#refuse(name, type, `source data must be an array or slice, got ${kind}`, ": ");
      return [];
    }
    if (type === "map") {
      if (isObject(value)) {
        return new Map(
          Object.entries(value).map(([key, item]) => [key, this.#decodeItem(`${name}[${key}]`, item)]),
        );
      }
      this.#refuse(name, type, `expected a map, got '${goKindName(value)}'`);
      return new Map();
    }
    return this.#decodeScalar(type, name, value);
  }

  /** Decodes a list entry. Objects that define handlers or health checks are parsed later, once all files are read. */
  #decodeEntry(type: OptionType, name: string, value: unknown): string | JsonObject {
    if (type !== "list" && isObject(value)) return value;
    if (type !== "checks") return this.#decodeItem(name, value);
    this.#refuse(name, "map", `expected a map, got '${goKindName(value)}'`);
    return {};
  }

  /** Decodes a string in a list or an object. Treats null as "". */
  #decodeItem(name: string, value: unknown): string {
    return value === null ? "" : this.#decodeScalar("text", name, value) as string;
  }

  #decodeScalar(type: keyof typeof GO_TYPES, name: string, value: unknown): string | boolean | number {
    const goType = GO_TYPES[type];
    if (goType === "int" && typeof value === "number") {
      // Reject numbers that don't fit in an int64. HashiCorp's agent accepts them, but stores the wrong value.
      if (value < -(2 ** 63) || value >= 2 ** 63) {
        this.#refuse(name, type, `is out of range: ${goValueText(value)}`);
      }
      return Math.trunc(value);
    }
    if (goType === "string" && typeof value === "string" || goType === "bool" && typeof value === "boolean") {
      return value;
    }
    const shown = SECRET_KEYS.has(name.replace(/\[.*/s, "")) ? "(secret)" : goValueText(value);
    this.#refuse(
      name,
      type,
      `expected type '${goType}', got unconvertible type '${goTypeName(value)}', value: '${shown}'`,
    );
    return "";
  }
}

/** Explains why a duration is invalid, for example `"30" has no unit`. */
function durationFault(text: string): string {
  const shown = goQuote(text);
  if (/^[0-9.]+$/.test(text)) return `${shown} has no unit. For seconds, write ${goQuote(`${text}s`)}`;
  if (/\s/.test(text)) return `${shown} must not contain spaces`;
  return `${shown} is not a duration. The units are h, m, s and ms, as in "1m30s"`;
}

/** Tracks which keys of a JSON object have not been decoded yet. Any leftover keys are reported as unknown. */
class KeySet {
  readonly left: Set<string>;
  readonly #object: JsonObject;
  /** Maps a lowercase key to its first spelling in the object. */
  readonly #spellings: ReadonlyMap<string, string>;

  constructor(object: JsonObject) {
    this.#object = object;
    this.left = new Set(Object.keys(object));
    this.#spellings = new Map([...this.left].reverse().map((name) => [name.toLowerCase(), name]));
  }

  /**
   * Looks up a key and marks it as decoded. An exact match takes precedence over a case-insensitive match.
   * @param key must be lowercase.
   * @returns the key's value; undefined if the key is absent or its value is null.
   */
  take(key: string): unknown {
    const name = this.left.has(key) ? key : this.#spellings.get(key);
    if (name === undefined) return undefined;
    this.left.delete(name);
    return this.#object[name] ?? undefined;
  }
}
