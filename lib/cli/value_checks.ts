/**
 * Warnings about flag values that a command accepts, but probably not as the user meant them. A flag selects its check
 * with `FlagSpec.check`. Messages name a tag's key at most, because values can be secret.
 */
import { printableLine } from "../base/printable.ts";
import { hasKey, hideKeys } from "./hidden_key.ts";

/** An empty expression matches every value, and so does an empty alternative. */
export const EMPTY_ALTERNATIVE = /^$|^\||(?<!\\)\|$|^[^([\\]*\|\|/;
/** Matches `a=1,b=2` and `a=1 b=2`, but only if the whole text consists of such plain pairs. */
const SEVERAL_TAGS = /^\w[\w.-]*=[^=, ]*(?:[, ]+\w[\w.-]*=[^=, ]*)+$/;
/**
 * Captures the word after `-encrypt` if it is 16, 24 or 32 bytes in base64, with or without quotes. Only a key counts,
 * because other programs have a flag of that name too.
 */
const INNER_ENCRYPT =
  /\s--?encrypt(?:=|\s+)[\\"']*([A-Za-z0-9+/]{22}==|[A-Za-z0-9+/]{32}|[A-Za-z0-9+/]{43}=)(?![\w+/=.-])/;

const UNSET_VARIABLE = "Check for an unset shell variable";

export function checkTokenDirectory(name: string, values: readonly string[]): string[] {
  return values.at(-1) === ""
    ? [`-${name} has no value, so it doesn't enable tokens. ${UNSET_VARIABLE}`]
    : [];
}

export function checkOneKey(name: string, values: readonly string[]): string[] {
  if (new Set(values.filter((value) => value !== "")).size < 2) return [];
  return [`-${name} takes one key, so only the last one counts. Run a separate command for each key`];
}

/** systemd passes all of `${OPTIONS}` as one argument, so the first flag's value can swallow the others. */
export function checkNoInnerKey(name: string, values: readonly string[]): string[] {
  if (!values.some((value) => hasKey(INNER_ENCRYPT.exec(value)?.[1] ?? ""))) return [];
  return [
    `'-encrypt' was read as part of the value of -${name}, so its key is exposed instead of used. Move it ` +
    "out of the quotes. In a systemd unit, write $OPTIONS instead of ${OPTIONS}",
  ];
}

export function checkTags(name: string, values: readonly string[]): string[] {
  return values.filter((text) => SEVERAL_TAGS.test(text)).map((text) =>
    `Everything after '${shownKey(text)}=' was read as one value. Repeat -${name} for each tag`
  );
}

export function checkTagNames(name: string, values: readonly string[]): string[] {
  return values.filter((text) => text.indexOf("=") > 0).map((text) =>
    `-${name} takes only a tag's name. To delete '${shownKey(text)}', leave out the '=' and the value`
  );
}

export function checkTagFilters(name: string, values: readonly string[]): string[] {
  return [...checkTags(name, values), ...checkRepeated(name, filtersByKey(values))];
}

/** For filters that may match any part of a value. */
export function checkUnanchoredFilters(name: string, values: readonly string[]): string[] {
  const groups = filtersByKey(values);
  return [...checkTags(name, values), ...checkRepeated(name, groups), ...checkEmpty(name, groups)];
}

function checkRepeated(name: string, groups: readonly string[][]): string[] {
  return groups.filter((filters) => new Set(filters).size > 1).map(([text]) =>
    `Only the last -${name} filter for '${shownKey(text!)}' counts. To match one of several values, use ` +
    `alternatives, as in -${name} 'role=(web|db)'`
  );
}

function checkEmpty(name: string, groups: readonly string[][]): string[] {
  const used = groups.map((filters) => filters.at(-1)!);
  return used.filter((text) => EMPTY_ALTERNATIVE.test(text.slice(keyOf(text).length + 1))).map((text) =>
    `The -${name} filter for '${shownKey(text)}' matches every member, because a value is empty. ` +
    UNSET_VARIABLE
  );
}

/** Leaves out malformed filters, which the command refuses. */
function filtersByKey(values: readonly string[]): string[][] {
  return [...Map.groupBy(values.filter((text) => text.indexOf("=") > 0), keyOf).values()];
}

function keyOf(text: string): string {
  return text.slice(0, text.indexOf("="));
}

function shownKey(text: string): string {
  return hideKeys(printableLine(keyOf(text)));
}
