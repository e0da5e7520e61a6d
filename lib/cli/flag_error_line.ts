/** Reports a wrong flag in one line, without the help text. The commands that HashiCorp's Serf also has keep its output. */
import { nearestWord } from "../base/spelling.ts";
import { FlagError, type ParsedFlags } from "./flags.ts";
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
 * A misspelled flag after an argument is parsed as another argument, so the command complains about their number. That
 * complaint stays, because the word can also be part of an unquoted payload. A word that resembles no flag is not quoted,
 * because it may be a secret.
 */
export function strayFlagLine(
  spec: CommandSpec,
  { rest, hasDoubleDash, flagsInRest }: ParsedFlags,
  complaint: string,
): string | undefined {
  if (hasDoubleDash || flagsInRest.length > 0) return undefined;
  const known = spec.flags.map(({ name }) => name);
  for (const word of rest.flatMap((arg) => /^--?([a-z][\w-]*)(?:=|$)/.exec(arg)?.[1] ?? [])) {
    const meant = nearestWord(word, known);
    if (meant === undefined) continue;
    return flagErrorLine(
      spec,
      new FlagError(complaint.replace(/\.$/, "") || "Wrong arguments", `Is -${word} a typo for -${meant}?`),
    );
  }
  return undefined;
}
