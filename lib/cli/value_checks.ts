/**
 * Warnings about flag values that a command accepts, but probably not as the user meant them. A flag selects its check
 * with `FlagSpec.check`. Messages name a tag's key at most, because values can be secret.
 */
import { printableLine } from "../base/printable.ts";
import { hideKeys } from "./hidden_key.ts";

/** An empty expression matches every value, and so does an empty alternative. */
export const EMPTY_ALTERNATIVE = /^$|^\||(?<!\\)\|$|^[^([\\]*\|\|/;
/** Matches `a=1,b=2` and `a=1 b=2`, but only if the whole text consists of such plain pairs. */
const SEVERAL_TAGS = /^\w[\w.-]*=[^=, ]*(?:[, ]+\w[\w.-]*=[^=, ]*)+$/;

const UNSET_VARIABLE = "Check for an unset shell variable";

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

export function checkRepeated(name: string, groups: readonly string[][]): string[] {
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
export function filtersByKey(values: readonly string[]): string[][] {
  return [...Map.groupBy(values.filter((text) => text.indexOf("=") > 0), keyOf).values()];
}

function keyOf(text: string): string {
  return text.slice(0, text.indexOf("="));
}

function shownKey(text: string): string {
  return hideKeys(printableLine(keyOf(text)));
}
