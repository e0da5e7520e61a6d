/**
 * Detects likely mistakes in command-line arguments. For example, if `$NAME` is empty in
 * `serf agent -node $NAME -encrypt=KEY`, then `-encrypt=KEY` is read as the node name.
 *
 * If a mistake would do harm, the command fails. Other mistakes cause only a warning, so that existing scripts and
 * service files keep working. Messages never quote an argument that might be a secret.
 */
import { HIDDEN } from "../access/misplaced_secret.ts";
import { DASH } from "../base/dashes.ts";
import { printableLine } from "../base/printable.ts";
import { unicodePattern } from "../base/unicode_pattern.ts";
import type { Files } from "../platform/platform.ts";
import { flagNamed, type FlagSpec, type GivenFlag, type ParsedFlags } from "./flags.ts";
import type { CommandSpec } from "./help.ts";
import { hasKey, hideKeys } from "./hidden_key.ts";

/**
 * Matches a flag that follows any kind of space. Text pasted from a web page can contain spaces such as U+00A0, which
 * the shell doesn't treat as separators.
 */
const INNER_FLAG = unicodePattern(
  String.raw`[\s\p{Z}\p{C}]${DASH}+([a-z-]+)(?=$|[^\w/.])`,
  "g",
);

const SEPARATE = "Put an ordinary space before it, outside of quotes";

/** Returns a warning for each suspicious argument. */
export function argumentWarnings(spec: CommandSpec, flags: ParsedFlags): string[] {
  const { flagsAsValues, flagsInRest, rest } = flags;
  const isIgnored = spec.ignoresArguments === true && rest.length > 0;
  const { protectingFlags = [] } = spec;
  const empty = protectingFlags.filter((name) => flags.get(name) === "");
  const inner = protectingFlags.length === 0 ? [] : innerFlags(spec, flags);
  return [
    ...flagsAsValues.map((arg) => `'${nameIn(arg)}' was read as the value of the flag before it`),
    ...isIgnored ? [ignoredArgument(spec, flags)] : [],
    ...flagsInRest.map((arg) => `'${nameIn(arg)}' was not read as a flag. Put it before the other arguments`),
    ...inner.map((name) => `'-${name}' has no effect inside another argument. ${SEPARATE}`),
    ...empty.map((name) => `-${name} has no value, so it is ignored. Check for an unset shell variable`),
    ...flags.given.flatMap(separateBoolean),
    ...spec.flags.flatMap((each) => valueWarnings(each, flags)),
  ];
}

export function ignoredArgument(spec: Pick<CommandSpec, "name" | "flags">, flags: ParsedFlags): string {
  return `'serf ${spec.name}' ignores the argument '${firstArgument(spec, flags)}'`;
}

/** Warns about `-flag false`, which turns the flag on. `0` and `1` are left out, because they are common payloads. */
export function separateBoolean({ name, value, next = "" }: GivenFlag): string[] {
  if (value !== undefined || !/^(?:true|false|yes|no)$/i.test(next)) return [];
  const meant = /^[ty]/i.test(next);
  return [`'${next}' was read as an argument, not as the value of -${name}. Write -${name}=${meant} instead`];
}

function valueWarnings({ name, check }: FlagSpec, { given }: ParsedFlags): string[] {
  const values = given.flatMap((each) => each.name === name ? each.value ?? [] : []);
  return values.length === 0 ? [] : check?.(name, values) ?? [];
}

/** Describes a mistake that must stop the command. Returns undefined if there is none. */
export function harmfulMistake(spec: CommandSpec, flags: ParsedFlags, files: Files): string | undefined {
  const refusals = spec.refusals?.map((refusal) => refusal(flags, files)) ?? [];
  return lostProtection(spec, flags) ?? refusals.find((text) => text !== undefined) ??
    exposedSecret(spec, flags);
}

/** In `serf event deploy -rpc-auth=TOKEN`, the token would go to every member as the payload. */
function exposedSecret(spec: CommandSpec, { flagsInRest }: ParsedFlags): string | undefined {
  const arg = flagsInRest.find((arg) => flagNamed(spec.flags, arg)?.isSecret);
  return arg &&
    `'${nameIn(arg)}' would be sent to every member as the payload. Put it before the other arguments`;
}

/** Describes a mistake that would disable one of the agent's security flags. */
function lostProtection(spec: CommandSpec, flags: ParsedFlags): string | undefined {
  const { protectingFlags } = spec;
  if (protectingFlags === undefined) return undefined;
  const protecting = (args: readonly string[]) =>
    args.map(nameIn).find((name) => protectingFlags.includes(name.replace(/^[^a-z]+/, "")));
  const value = protecting(flags.flagsAsValues);
  if (value !== undefined) {
    return `'${value}' was read as the value of the flag before it. Give that flag a value`;
  }
  const inner = innerFlags(spec, flags).find((name) => protectingFlags.includes(name));
  if (inner !== undefined) return `'-${inner}' would have no effect inside another argument. ${SEPARATE}`;
  if (hasSeparateValue(flags, flags.get(flags.lastFlag)) && protectingFlags.includes(flags.lastFlag)) {
    return `-${flags.lastFlag} has no value. Remove the spaces around the equals sign`;
  }
  const lost = protecting(flags.rest);
  if (lost === undefined) return undefined;
  if (nameIn(flags.rest[0]!) !== lost) {
    const end = firstArgument(spec, flags);
    return `'${lost}' would have no effect, because flag parsing stops at '${end}'. Remove that argument`;
  }
  return lost.startsWith("-")
    ? `'${lost}' would have no effect, because flag parsing stops at '--'. Remove the '--'`
    : `'${lost}' starts with a typographic dash. Retype it with a plain hyphen`;
}

/** Returns the first non-flag argument. Redacts it if it could be a secret, or the rest of a secret flag's value. */
function firstArgument(
  { flags: specs }: Pick<CommandSpec, "flags">,
  { lastFlag, rest }: ParsedFlags,
): string {
  const isAfterSecret = specs.some(({ name, isSecret }) => name === lastFlag && isSecret === true);
  return isAfterSecret ? HIDDEN : hideKeys(printableLine(rest[0] ?? ""));
}

/** Returns the flag name in an argument, including the dash. */
function nameIn(arg: string): string {
  return printableLine(arg.replace(/[=\s].*/s, ""));
}

/** Returns the names of flags that are embedded in other arguments, as in `"-node=a -encrypt KEY"`. */
function innerFlags({ flags: specs, protectingFlags = [] }: CommandSpec, flags: ParsedFlags): string[] {
  const names = [...protectingFlags, ...specs.map(({ name }) => name)];
  const texts = specs.flatMap(({ name, target, canHaveFlags }) => {
    const values = [flags.get(target ?? name) ?? []].flat().map(String);
    // This value may be a shell command with its own flags, so ignore flags that follow ordinary whitespace.
    return canHaveFlags === true ? values.map((text) => text.replace(/[ \t\r\n]/g, "_")) : values;
  });
  const words = [...texts, ...flags.rest].flatMap((text) =>
    Array.from(text.matchAll(INNER_FLAG()), ([, name]) => name!)
  );
  return words.filter((word) => names.includes(word));
}

/**
 * True for `-flag= VALUE` and `-flag = VALUE`, if VALUE looks like a key or a path. Anything else may just be a stray
 * argument after an empty variable: systemd passes a unit's empty variables, comments and shell operators as arguments.
 */
function hasSeparateValue({ lastFlag, rest: [first = ""] }: ParsedFlags, value: unknown): boolean {
  return lastFlag !== "" && (value === "" || value === "=") && (hasKey(first) || /^[\w.~-]*\/\w/.test(first));
}
