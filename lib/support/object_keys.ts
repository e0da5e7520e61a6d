/** A table-driven parser for objects in config lists, such as event handlers and health checks. */
import { attempt } from "../base/attempt.ts";
import { parseGoDuration } from "../base/go_duration.ts";
import type { JsonObject } from "../base/go_json.ts";
import { nearestWord } from "../base/spelling.ts";
import { ConfigError } from "./config_error.ts";

interface ObjectKey<T> {
  /** The type of the value, as docs/configuration.md shows it. */
  readonly type: string;
  readonly about: string;
  /** Converts the key's value. @throws {ConfigError} with the end of a sentence, such as `must be a string`. */
  read(value: unknown): Partial<T>;
}

export type ObjectKeys<T> = Readonly<Record<string, ObjectKey<T>>>;

/** @throws {ConfigError} `PREFIX: unknown key 'tag'. Did you mean 'tags'?` */
export function readObject<T>(object: JsonObject, keys: ObjectKeys<T>, defaults: T, prefix: string): T {
  let result = defaults;
  for (const [name, value] of Object.entries(object)) {
    // Like all keys of configuration files, this key is case-insensitive, and the value null means "not set".
    const key = name.toLowerCase();
    if (!Object.hasOwn(keys, key)) {
      throw new ConfigError(`${prefix}: ${unknownText("key", name, Object.keys(keys))}`);
    }
    if (value === null) continue;
    try {
      result = { ...result, ...keys[key]!.read(value) };
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error;
      throw new ConfigError(`${prefix}: '${name}' ${error.message}`);
    }
  }
  return result;
}

export function unknownText(what: string, name: string, known: readonly string[]): string {
  const nearest = nearestWord(name, known);
  const advice = nearest === undefined ? `Use one of: ${known.join(", ")}` : `Did you mean '${nearest}'?`;
  return `unknown ${what} '${name}'. ${advice}`;
}

/** @throws {ConfigError} `must be WANTED`, for {@linkcode ObjectKey.read}. */
export function check(isValid: boolean, wanted: string): asserts isValid {
  if (!isValid) throw new ConfigError(`must be ${wanted}`);
}

export function countOf(value: unknown, most: number, least = 1): number {
  const isValid = typeof value === "number" && Number.isInteger(value) && value >= least && value <= most;
  check(isValid, `an integer from ${least} to ${most}`);
  return value;
}

export function booleanOf(value: unknown): boolean {
  check(typeof value === "boolean", "true or false");
  return value;
}

/** @returns milliseconds. */
export function durationOf(value: unknown, least: string, most: string): number {
  const lacksUnit = /^\d+$/.test(`${value}`) && Number(value) > 0;
  check(!lacksUnit, `a duration with a unit. Write "${value}s" for seconds`);
  const durationMs = typeof value === "string" ? attempt(() => parseGoDuration(value)) ?? -1 : -1;
  const isValid = durationMs >= parseGoDuration(least) && durationMs <= parseGoDuration(most);
  check(isValid, `a duration such as "1s", from ${least} to ${most}`);
  return durationMs;
}
