/** Selects members by tag, using the same matching rules as queries, and detects filters that are probably mistakes. */
import { compareBytewise } from "../../base/go_text.ts";
import type { Clock } from "../../base/ports.ts";
import { portsOf } from "../../base/service_copy.ts";
import { listNames } from "../../base/human_text.ts";
import type { Tags } from "../../checks/check_spec.ts";
import { Re2Matcher } from "../../support/regex/re2_matcher.ts";

/**
 * Matches a filter that is just words, optionally separated by `|`. A user who writes such a filter may not realize
 * that it also matches substrings.
 */
const PLAIN_WORDS = /^[\p{L}\p{N}_|:/ -]+$/u;

export interface Tagged {
  readonly name: string;
  readonly tags: Tags;
}

export async function selectByTags<T extends Tagged>(
  all: readonly T[],
  filters: Tags,
  clock: Clock,
): Promise<readonly T[]> {
  let members = all;
  for (const [tag, expression] of filters) {
    const values = members.map(({ tags }) => tags.get(tag) ?? "");
    const matched = await new Promise<readonly boolean[]>((resolve, reject) => {
      new Re2Matcher(clock).matches(
        expression,
        values,
        (matched, fault) => matched !== undefined ? resolve(matched) : reject(new Error(fault)),
      );
    });
    members = members.filter((_, index) => matched[index]);
  }
  return members;
}

/** Explains an empty selection: names the filter that eliminated the last members, and lists the available values. */
export async function whyNobody(all: readonly Tagged[], filters: Tags, clock: Clock): Promise<string> {
  let members = all;
  for (const [tag, expression] of filters) {
    const rest = await selectByTags(members, new Map([[tag, expression]]), clock);
    if (rest.length === 0) {
      const who = members.length < all.length
        ? "none of the members that the other filters select"
        : "no members";
      return `-tag ${tag}=${expression} selects ${who}. ${choicesText(members, tag)}`;
    }
    members = rest;
  }
  return "";
}

/**
 * @returns a warning for each plain-word filter that matches only substrings of the targets' tag values.
 * @throws {Error} if such a filter matches some targets exactly, and others only by substring.
 */
export function checkPlainWords(targets: readonly Tagged[], filters: Tags): string[] {
  return [...filters].flatMap(([tag, expression]) => {
    const words = expression.split("|");
    const values = valuesOf(targets, tag);
    const partly = values.filter((value) =>
      ![value, ...portsOf(value).map(String)].some((each) => words.includes(each))
    );
    if (!PLAIN_WORDS.test(expression) || partly.length === 0) return [];
    const filter = `-tag ${tag}=${expression}`;
    const group = words.length === 1 ? expression : `(${expression})`;
    const advice =
      `Use '${tag}=^${group}$' for an exact match, or '${tag}=.*${group}' to allow partial matches`;
    if (partly.length < values.length) {
      throw new Error(`${filter} also matches ${listNames(partly)}. ${advice}`);
    }
    return `${filter} only partially matches ${listNames(partly)}. ${advice}`;
  });
}

/** Makes plain words match whole values, for hosts that {@linkcode checkPlainWords} could not see. */
export function exactFilters(filters: Readonly<Record<string, string>>): Record<string, string> {
  const exact = (expression: string) => PLAIN_WORDS.test(expression) ? `^(${expression})$` : expression;
  return Object.fromEntries(Object.entries(filters).map(([tag, expression]) => [tag, exact(expression)]));
}

function choicesText(members: readonly Tagged[], tag: string): string {
  const values = valuesOf(members, tag);
  if (values.length > 0) return `Available values: ${listNames(values.map((value) => `'${value}'`))}`;
  const keys = [...new Set(members.flatMap(({ tags }) => [...tags.keys()]))].sort(compareBytewise);
  return keys.length === 0
    ? "None of them has any tags, so use -node"
    : `None of them has this tag. Available tags: ${listNames(keys)}`;
}

function valuesOf(members: readonly Tagged[], tag: string): string[] {
  return [...new Set(members.flatMap(({ tags }) => tags.get(tag) ?? []))].sort(compareBytewise);
}
