/**
 * Finds the parts of a configuration file that an agent does not use, although the file is valid for HashiCorp's agent:
 * the text after the first JSON value, all but the last value of a repeated key, an empty key or token, numbers that
 * count as other numbers, and characters in another encoding.
 */
import type { AgentOption } from "./agent_option.ts";
import type { OptionField } from "./agent_options.ts";
import { OPTION_ENTRIES } from "./config_layer.ts";
import { findForeignEncoding } from "./foreign_encoding.ts";
import { KeyLines } from "./key_lines.ts";
import { findNumberMistake } from "./number_mistakes.ts";

/** A part of a configuration file that has no effect. */
export interface DroppedText {
  readonly line: number;
  readonly key?: string;
  readonly text: string;
  /** True if the agent must not start, because it would lose a secret or another protection. */
  readonly isFault: boolean;
}

/** The options that protect an agent, but are not secret themselves. */
const PROTECTIONS: readonly OptionField[] = [
  "allowedNetworks",
  "encryptKeyFile",
  "encryptVerifyIncoming",
  "encryptVerifyOutgoing",
  "keyringFile",
  "rpcAuthFile",
  "rpcSocketMode",
  "tokenDir",
];

const PROTECTING = OPTION_ENTRIES
  .filter(([field, { secret }]) => secret === true || PROTECTIONS.includes(field));
const PROTECTING_KEYS = PROTECTING.flatMap(([, { key }]) => key ?? []);

/**
 * Matches a comment, if only the ends of objects and lists come before it in its line. Elsewhere, a key in base64 could
 * contain `//`.
 */
const COMMENT = /^[ \t}\],]*(?:(?:#|\/\/).*|\/\*[^]*?\*\/)/gm;

/** Returns the parts without an effect, in the order of the file. @param json begins with a valid JSON value. */
export function findDroppedText(json: string, lines: KeyLines = new KeyLines(json)): DroppedText[] {
  const dropped = lines.repeated.map(({ key, line, laterLine, isSame }): DroppedText => ({
    line,
    key,
    text: `has no effect, because line ${laterLine} sets it again`,
    isFault: !isSame && PROTECTING_KEYS.includes(key.replace(/\..*/s, "").toLowerCase()),
  }));
  for (const place of lines.empty) {
    // A template leaves an empty value if its variable is not set. Agents start with it, as with HashiCorp's.
    if (!PROTECTING_KEYS.includes(place.key.toLowerCase())) continue;
    dropped.push({ ...place, text: "is empty, so it has no effect. Set it, or remove it", isFault: false });
  }
  for (const { key, line, value } of lines.numbers) {
    const text = findNumberMistake(key, value);
    if (text !== undefined) dropped.push({ line, key, text, isFault: false });
  }
  const foreign = findForeignEncoding(json.slice(0, lines.end));
  if (foreign !== undefined) dropped.push({ ...foreign, isFault: false });
  const rest = json.slice(lines.end);
  if (rest.trim() === "") return dropped;
  const offset = lines.end + rest.search(/\S/);
  const before = json.slice(0, offset).split("\n");
  const first = json.slice(0, lines.end);
  const settings = rest.replace(COMMENT, "");
  const lost = PROTECTING.find(([, option]) => isLost(option, first, settings))?.[1].key;
  const place = `the text from line ${before.length}, column ${before.at(-1)!.length + 1} on`;
  dropped.push({
    line: before.length,
    text: `${place} has no effect, because the JSON object ends before it${
      lost === undefined ? "" : `: '${lost}'`
    }. Remove this text, or move it into the object`,
    isFault: lost !== undefined,
  });
  return dropped;
}

/** True if `rest` sets an option to a value that the first JSON value does not set. */
function isLost(option: AgentOption, first: string, rest: string): boolean {
  const dropped = valueOf(option, rest);
  return dropped !== "" && dropped !== valueOf(option, first);
}

/**
 * Returns the value of an option in a text that need not be JSON: the name can have other quotes or none, and it can be
 * the flag's name. Returns "" if there is no value.
 */
function valueOf({ key, flag }: AgentOption, text: string): string {
  const names = [key, flag].flatMap((name) => name?.replace(/[-_]/g, "[-_]?") ?? []).join("|");
  const value = `"(?:[^"\\\\]|\\\\.)*"|'[^']*'|[^\\s,}]+`;
  const setting = new RegExp(`(?<![\\w-])(?:${names})[^\\w:=,]*[:=]\\s*(${value})`, "i");
  return (setting.exec(text)?.[1] ?? "").replace(/^["']|["']$/g, "");
}
