/** Reports a wrong flag in one line, without the help text. The commands that HashiCorp's Serf also has keep its output. */
import { nearestWord } from "../base/spelling.ts";
import { type FlagError, type ParsedFlags, unknownFlag } from "./flags.ts";
import type { CommandSpec } from "./help.ts";

const HASHICORP_COMMANDS =
  "agent event force-leave info join keygen keys leave members monitor query reachability rtt tags version"
    .split(" ");

/** @returns undefined if the command prints its help instead. */
export function flagErrorLine({ name }: CommandSpec, { message, advice }: FlagError): string | undefined {
  if (message === "" || HASHICORP_COMMANDS.includes(name)) return undefined;
  const text = advice === "" ? message : `${message}. ${advice}`;
  return `${text}${text.endsWith("?") ? "" : "."} Run 'serf ${name} -h' for help`;
}

/**
 * A misspelled flag after an argument is parsed as another argument, so the command complains about their number. A word
 * that resembles no flag is more likely part of an unquoted payload, and may be a secret.
 */
export function strayFlagLine(
  spec: CommandSpec,
  { rest, hasDoubleDash, flagsInRest }: ParsedFlags,
): string | undefined {
  if (hasDoubleDash || flagsInRest.length > 0) return undefined;
  const known = spec.flags.map(({ name }) => name);
  const name = rest.flatMap((arg) => /^--?([a-z][\w-]*)(?:=|$)/.exec(arg)?.[1] ?? []).find((word) =>
    nearestWord(word, known) !== undefined
  );
  return name === undefined ? undefined : flagErrorLine(spec, unknownFlag(name, spec.flags));
}
