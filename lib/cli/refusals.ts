/**
 * Command lines that parse, but would do harm that the user can't have meant. A command selects its refusals with
 * `CommandSpec.refusals`. Where the literal reading can be meant, `--` before the argument allows it.
 */
import { attempt } from "../base/attempt.ts";
import { DASH } from "../base/dashes.ts";
import type { Files } from "../platform/platform.ts";
import { separateBoolean } from "./argument_check.ts";
import type { ParsedFlags } from "./flags.ts";
import { hasKey } from "./hidden_key.ts";
import { printable } from "./output.ts";
import { checkRepeated, filtersByKey } from "./value_checks.ts";

/**
 * Captures the word after `-encrypt` if it is 16, 24 or 32 bytes in base64, with or without quotes. Only a key counts,
 * because other programs have a flag of that name too.
 */
const INNER_ENCRYPT =
  /\s--?encrypt(?:=|\s+)[\\"']*([A-Za-z0-9+/]{22}==|[A-Za-z0-9+/]{32}|[A-Za-z0-9+/]{43}=)(?![\w+/=.-])/;
/** Security flags that are unlikely to belong to another program. */
const INNER_PROTECTION = /\s--?(keyring-file|token-dir)[=\s]/;
/** A filter of `serf query`. Not `-tag=v1.2`, which may be meant for a handler. */
const FILTER = String.raw`${DASH}{1,2}(?:(tag)(?:=| +)[^=\s]+=|(node)(?:=| +))\S*\s*`;
const ONLY_FILTERS = new RegExp(`^${FILTER}(?:(?<=\\s)${FILTER})*$`);
const FIRST_FILTER = new RegExp(`^${FILTER}`);

const UNQUOTE = "Move it out of the quotes. In a systemd unit, write $OPTIONS instead of ${OPTIONS}";

/** systemd passes all of `${OPTIONS}` as one argument, so the first flag's value can swallow the others. */
export function refuseSwallowedFlag({ given }: ParsedFlags): string | undefined {
  for (const { name, value = "" } of given.filter(({ name }) => name === "tag" || name === "event-handler")) {
    if (hasKey(INNER_ENCRYPT.exec(value)?.[1] ?? "")) {
      return `'-encrypt' is part of the value of -${name}, so its key would be exposed instead of used. ${UNQUOTE}`;
    }
    const inner = name === "tag" ? INNER_PROTECTION.exec(value)?.[1] : undefined;
    if (inner !== undefined) {
      return `'-${inner}' is part of the value of -tag, so it would have no effect. ${UNQUOTE}`;
    }
  }
  return undefined;
}

export function refuseEmptyTokenDirectory(flags: ParsedFlags): string | undefined {
  if (flags.text("token-dir") !== "") return undefined;
  return "-token-dir has no value, so the agent would start without tokens. Check for an unset shell variable, " +
    "or remove the flag";
}

/** Returns `tag` or `node` if the payload consists of filters, so that the command would reach every member. */
function filterAsPayload({ hasDoubleDash, rest }: ParsedFlags, pattern = ONLY_FILTERS): string | undefined {
  const match = hasDoubleDash ? null : pattern.exec(rest[1] ?? "");
  return match?.[1] ?? match?.[2];
}

export function refuseEventFilter(flags: ParsedFlags): string | undefined {
  const filter = filterAsPayload(flags);
  return filter &&
    `An event goes to every member, and '-${filter}' would be its payload. To select members, use ` +
      `'serf query -${filter}=... NAME' or 'serf rollout'. If it is the payload, put -- before it`;
}

/** A payload that only begins like a filter may be meant for a handler, so it is sent. */
export function eventFilterWarning(flags: ParsedFlags): string | undefined {
  const filter = filterAsPayload(flags, FIRST_FILTER);
  return filter &&
    `'-${filter}' was read as the payload, and the event goes to every member. To select members, ` +
      "use 'serf query' or 'serf rollout'";
}

export function refuseLateFilter(flags: ParsedFlags): string | undefined {
  const filter = filterAsPayload(flags);
  return filter &&
    `'-${filter}' would be the payload, and the query would go to every member. Put it before the ` +
      "name. If it is the payload, put -- before it";
}

/** `-retain false` turns the flag on, and deploys the version `false`. */
export function refuseSeparateBoolean({ given }: ParsedFlags): string | undefined {
  const [fault] = given.flatMap(separateBoolean);
  return fault && `${fault}. If it is an argument, put -- before it`;
}

export function refuseRepeatedFilter(flags: ParsedFlags): string | undefined {
  return checkRepeated("tag", filtersByKey(flags.list("tag") ?? []))[0];
}

/** The shell expands `-file *.pem` to two paths, and the second one then takes the place of the version. */
export function refuseSecondFile(
  { given, rest: [event, version] }: ParsedFlags,
  files: Pick<Files, "stat">,
): string | undefined {
  const flagged = given.filter(({ name }) => name === "file");
  if (version === undefined || version === event || !flagged.some(({ next }) => next === version)) {
    return undefined;
  }
  // Naming the version after a file that is sent is common.
  if (flagged.some(({ value = "" }) => value === version || value.split(/[=/\\]/).includes(version))) {
    return undefined;
  }
  if (attempt(() => files.stat(version))?.isFile !== true) return undefined;
  return printable`'${version}' is a file, but would be the version. -file takes one path, so repeat it for each file. If it is the version, put -- before it`;
}
