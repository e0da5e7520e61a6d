/**
 * Parses flags using the syntax of Go's `flag` package: one or two dashes, and either `-f=v` or `-f v`. Boolean flags
 * accept a value only in the `-f=v` form. Everything after `--` is a positional argument. Unlike Go, this parser also
 * accepts flags after the first positional argument.
 */
import { assert } from "../base/assert.ts";
import { OTHER_DASHES } from "../base/dashes.ts";
import { OptionError } from "../base/errors.ts";
import { parseGoDurationNs } from "../base/go_duration.ts";
import { goQuote } from "../base/go_text.ts";
import { PARSE_ERROR, parseGoBool, parseGoInt } from "../base/go_number.ts";
import { nearestWord } from "../base/spelling.ts";
import type { Files } from "../platform/platform.ts";
import { hideKeys } from "./hidden_key.ts";

/** The type of a flag's value. A repeated `list` flag collects all its values. For other flags, the last one wins. */
export type FlagKind = "bool" | "int" | "duration" | "text" | "list";

/** The shell completions for a flag's value: a fixed list of words, files, directories, or this host's clusters. */
export type FlagValues = readonly string[] | "file" | "directory" | "cluster";

export interface FlagSpec {
  /** Without the leading dash. */
  readonly name: string;
  readonly kind: FlagKind;
  /** The text after the name in the help, such as `=127.0.0.1:7373` or ` key=value`. Can be empty. */
  readonly hint: string;
  /** The flag's description in the help, in full sentences. */
  readonly about: string;
  /** The values that a shell offers for completion; undefined for none. */
  readonly values?: FlagValues;
  /** True if this flag is never read as a payload, because HashiCorp's Serf lacks it. See {@linkcode parseFlags}. */
  readonly isNeverPayload?: true;
  /** True if the value is a secret. Messages then also hide the next argument, which could be part of the secret. */
  readonly isSecret?: true;
  /** True if the value can contain a shell command, which can have flags of its own. */
  readonly canHaveFlags?: true;
  /** True if a duration can also have the unit `d`, which Go lacks. A day is 24 hours. */
  readonly acceptsDays?: true;
  /**
   * The name of the list to which the flag adds its value. The default is the flag's name. Several flags can share a
   * list.
   */
  readonly target?: string;
  /** Finds values that probably don't do what the user meant. See value_checks.ts. */
  readonly check?: ValueCheck;
}

/** Returns warnings about all the values that were given for the flag `name`. There is at least one value. */
export type ValueCheck = (name: string, values: readonly string[]) => string[];

/** Describes a harmful mistake in a command line, and the form that works. Returns undefined if there is none. */
export type Refusal = (flags: ParsedFlags, files: Pick<Files, "stat">) => string | undefined;

/** One occurrence of a flag on the command line. */
export interface GivenFlag {
  readonly name: string;
  /** Undefined for a boolean flag without `=`. */
  readonly value: string | undefined;
  /** The argument after the flag and its value, if any. */
  readonly next: string | undefined;
}

/** Creates a {@linkcode FlagSpec} without a `target`. */
export function flag(
  name: string,
  kind: FlagKind,
  hint: string,
  about: string,
  values?: FlagValues,
): FlagSpec {
  return { name, kind, hint, about, ...(values !== undefined && { values }) };
}

/**
 * Thrown for an invalid command line. The message goes to standard error. If the message is empty, only the help is
 * printed.
 */
export class FlagError extends Error {
  override readonly name = "FlagError";

  /** @param advice shown only by the commands that HashiCorp's Serf lacks, because the others keep its messages. */
  constructor(message: string, readonly advice = "") {
    super(message);
  }
}

type FlagValue = boolean | number | bigint | string | string[];

/** The result of {@linkcode parseFlags}. The getters return undefined for a flag that was not given. */
export class ParsedFlags {
  readonly #values: ReadonlyMap<string, FlagValue>;

  /**
   * @param rest the positional arguments.
   * @param flagsAsValues flag values that look like one of the command's flags, such as `-on` in `-name -on`.
   * @param flagsInRest arguments in `rest` that look like one of the command's flags.
   * @param lastFlag the flag before the first argument in `rest`, without its dash; "" for none.
   * @param hasDoubleDash true if flag parsing stopped at `--`.
   * @param given the flags, in the order in which they were read.
   */
  constructor(
    values: ReadonlyMap<string, FlagValue>,
    readonly rest: readonly string[],
    readonly flagsAsValues: readonly string[] = [],
    readonly flagsInRest: readonly string[] = [],
    readonly lastFlag = "",
    readonly hasDoubleDash = false,
    readonly given: readonly GivenFlag[] = [],
  ) {
    this.#values = values;
  }

  /** Returns a flag's value. Its type depends on {@linkcode FlagSpec.kind}. */
  get(name: string): FlagValue | undefined {
    return this.#values.get(name);
  }

  bool(name: string): boolean | undefined {
    return this.#typed(name, (value) => typeof value === "boolean");
  }

  int(name: string): number | undefined {
    return this.#typed(name, (value) => typeof value === "number");
  }

  durationNs(name: string): bigint | undefined {
    return this.#typed(name, (value) => typeof value === "bigint");
  }

  text(name: string): string | undefined {
    return this.#typed(name, (value) => typeof value === "string");
  }

  list(name: string): readonly string[] | undefined {
    return this.#typed<string[]>(name, (value) => Array.isArray(value));
  }

  #typed<T extends FlagValue>(name: string, fits: (value: FlagValue) => boolean): T | undefined {
    const value = this.get(name);
    assert(value === undefined || fits(value), `flag -${name} is read as its kind`);
    return value as T | undefined;
  }
}

const LEADING_DASHES = new RegExp(`^[${OTHER_DASHES}]+`);

/**
 * Parses the flags in `args`.
 * @param payloads if at most this many arguments follow the leading flags, they are taken literally even if they look
 *   like flags (except for `isNeverPayload` flags). HashiCorp's Serf does the same, so scripts may rely on it. No
 *   script can rely on passing more arguments, because HashiCorp's Serf rejects them.
 * @throws {FlagError} for an unknown flag or an invalid value.
 */
export function parseFlags(
  specs: readonly FlagSpec[],
  args: readonly string[],
  payloads = 0,
): ParsedFlags {
  const reader = new FlagReader(specs, args);
  const leading = reader.readLeading();
  const lastFlag = reader.given.at(-1)?.name;
  const isPayload = leading.length <= payloads &&
    !leading.some((arg) => flagNamed(specs, arg)?.isNeverPayload === true);
  const isLiteral = reader.isEnded || isPayload;
  const rest = isLiteral ? leading : reader.readLater();
  const inRest = reader.isEnded ? [] : rest.filter((arg) => flagNamed(specs, arg) !== undefined);
  const { values, flagsAsValues, isEnded, given } = reader;
  return new ParsedFlags(values, rest, flagsAsValues, inRest, lastFlag, isEnded, given);
}

/** Looks up the flag in an argument such as `-name`, `--name=x` or `\u2013name`. Undefined if there is no match. */
export function flagNamed(specs: readonly FlagSpec[], arg: string): FlagSpec | undefined {
  const name = /^--?([^=-][^=]*)/.exec(arg.replace(LEADING_DASHES, "-"))?.[1];
  return specs.find((each) => each.name === name);
}

/** Reads flags and their values, one after another. */
class FlagReader {
  readonly values = new Map<string, FlagValue>();
  readonly flagsAsValues: string[] = [];
  readonly given: GivenFlag[] = [];
  /** True after `--`. */
  isEnded = false;
  readonly #specs: readonly FlagSpec[];
  readonly #args: readonly string[];
  #index = 0;

  constructor(specs: readonly FlagSpec[], args: readonly string[]) {
    this.#specs = specs;
    this.#args = args;
  }

  /** Reads flags as Go does. @returns the arguments after them. */
  readLeading(): readonly string[] {
    while (this.#index < this.#args.length) {
      const arg = this.#args[this.#index]!;
      if (arg.length < 2 || arg[0] !== "-") break;
      this.#index++;
      if (arg === "--") {
        this.isEnded = true;
        break;
      }
      this.#readFlag(arg);
    }
    return this.#args.slice(this.#index);
  }

  /** Reads the known flags in the remaining arguments. @returns the other arguments. */
  readLater(): readonly string[] {
    const rest: string[] = [];
    while (this.#index < this.#args.length) {
      const arg = this.#args[this.#index++]!;
      if (arg === "--") {
        this.isEnded = true;
        return [...rest, ...this.#args.slice(this.#index)];
      }
      if (flagNamed(this.#specs, arg) === undefined) rest.push(arg);
      else this.#readFlag(arg.replace(LEADING_DASHES, "-"));
    }
    return rest;
  }

  /** Reads one flag. Its value can be the next argument. */
  #readFlag(arg: string): void {
    const [name, inline] = splitFlag(arg);
    const spec = this.#specs.find((each) => each.name === name);
    if (spec === undefined) throw unknownFlag(name, this.#specs);
    const text = spec.kind === "bool" ? inline : inline ?? this.#args[this.#index++];
    this.given.push({ name, value: text, next: this.#args[this.#index] });
    if (spec.kind === "bool") return setBool(this.values, spec, text);
    if (text === undefined) throw new FlagError(`flag needs an argument: -${name}`);
    if (inline === undefined && flagNamed(this.#specs, text) !== undefined) this.flagsAsValues.push(text);
    setValue(this.values, spec, text);
  }
}

function splitFlag(arg: string): [name: string, inline: string | undefined] {
  const body = arg.slice(arg[1] === "-" ? 2 : 1);
  if (body[0] === "-" || body[0] === "=") throw new FlagError(`bad flag syntax: ${hideKeys(arg)}`);
  const equals = body.indexOf("=");
  return equals < 0 ? [body, undefined] : [body.slice(0, equals), body.slice(equals + 1)];
}

/** Returns the error for an unknown flag. For `-h=x`, the message is empty, so that only the help is printed. */
function unknownFlag(name: string, specs: readonly FlagSpec[]): FlagError {
  if (name === "h" || name === "help") return new FlagError("");
  // The value ends up in the name if the space is quoted, as in `"-encrypt KEY"`, or is a special space pasted from a
  // web page.
  const [word] = /^[a-z0-9-]*/.exec(name)!;
  const beginsWithFlag = specs.some((each) => each.name === word);
  if (beginsWithFlag && name[word.length] !== "_") {
    return new FlagError(
      `-${word} must be separated from its value by '=' or by an ordinary, unquoted space`,
    );
  }
  // The user may have typed a config file key that starts with the flag's name, such as `node_name`.
  const nearest = beginsWithFlag ? word : nearestWord(name, specs.map((each) => each.name));
  const hint = nearest === undefined ? "" : `. Did you mean -${nearest}?`;
  return new FlagError(`flag provided but not defined: -${hideKeys(name)}${hint}`);
}

function setBool(values: Map<string, FlagValue>, spec: FlagSpec, inline: string | undefined): void {
  const text = inline ?? "true";
  const value = parseGoBool(text);
  if (value === undefined) {
    throw new FlagError(`invalid boolean value ${goQuote(hideKeys(text))} for -${spec.name}: ${PARSE_ERROR}`);
  }
  values.set(spec.name, value);
}

function setValue(values: Map<string, FlagValue>, spec: FlagSpec, text: string): void {
  const refuse = (why: string, advice?: string) =>
    new FlagError(`invalid value ${goQuote(hideKeys(text))} for flag -${spec.name}: ${why}`, advice);
  switch (spec.kind) {
    case "int": {
      const value = parseGoInt(text);
      if (typeof value === "string") throw refuse(value);
      values.set(spec.name, value);
      break;
    }
    case "duration":
      try {
        values.set(spec.name, parseGoDurationNs(spec.acceptsDays ? daysToHours(text) : text));
      } catch (error) {
        if (!(error instanceof OptionError)) throw error;
        throw refuse(PARSE_ERROR, `Use a duration such as 30s, 5m or ${spec.acceptsDays ? "2d" : "1h"}`);
      }
      break;
    case "list": {
      const target = spec.target ?? spec.name;
      values.set(target, [...(values.get(target) as string[] | undefined ?? []), text]);
      break;
    }
    default:
      values.set(spec.name, text);
  }
}

function daysToHours(duration: string): string {
  return duration.replace(/([\d.]+)d/g, (_, days) => `${24 * Number(days)}h`);
}
