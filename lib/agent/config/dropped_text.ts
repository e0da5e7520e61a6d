/**
 * Finds config file mistakes that HashiCorp's agent silently accepts:
 *
 * - Text after the first JSON value.
 * - Duplicate keys.
 * - Empty secrets.
 * - Invalid UTF-8.
 * - Numbers that get truncated or ignored.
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
  /** True if the agent must refuse to start, because a secret or another security setting would be ignored. */
  readonly isFault: boolean;
}

/** Security options whose values are not secret. */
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
 * Matches a comment at the start of a line, optionally after closing brackets and commas. A `//` elsewhere in a line is
 * not treated as a comment, because it could be part of a base64 key.
 */
const COMMENT = /^[ \t}\],]*(?:(?:#|\/\/).*|\/\*[^]*?\*\/)/gm;

export const EMPTY_TEXT = "is empty, so it has no effect. Set it, or remove it";

/** The most errors or warnings to report for one file or list. A stray data file could otherwise flood the log. */
export const FINDINGS_MAX = 50;

/**
 * Returns the first parts of a config file that have no effect. No number of warnings hides a fault.
 * @param json must start with a valid JSON value.
 */
export function findDroppedText(json: string, lines: KeyLines = new KeyLines(json)): DroppedText[] {
  const all = findAll(json, lines);
  if (all.length <= FINDINGS_MAX) return all;
  // Duplicate keys matter least.
  const shown = [...all.slice(lines.repeated.length), ...all.slice(0, lines.repeated.length)].sort((a, b) =>
    Number(b.isFault) - Number(a.isFault)
  );
  const text = `${all.length} parts of this file have no effect, of which ${FINDINGS_MAX} are shown`;
  return [...shown.slice(0, FINDINGS_MAX), { line: shown[FINDINGS_MAX]!.line, text, isFault: false }];
}

function findAll(json: string, lines: KeyLines): DroppedText[] {
  const dropped = lines.repeated.map(({ key, line, laterLine, isSame }): DroppedText => ({
    line,
    key,
    text: `has no effect, because line ${laterLine} sets it again`,
    isFault: !isSame && PROTECTING_KEYS.includes(key.replace(/\..*/s, "").toLowerCase()),
  }));
  for (const place of lines.empty) {
    // An empty security option is probably a mistake, such as an unset template variable. Whether it is an error
    // depends on the other files and the flags. See empty_protections.ts.
    if (!PROTECTING_KEYS.includes(place.key.toLowerCase())) continue;
    dropped.push({ ...place, text: EMPTY_TEXT, isFault: false });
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
  const place = `the text starting at line ${before.length}, column ${before.at(-1)!.length + 1}`;
  dropped.push({
    line: before.length,
    text: `${place} has no effect, because the JSON object ends before it${
      lost === undefined ? "" : `: '${lost}'`
    }. Remove this text, or move it into the object`,
    isFault: lost !== undefined,
  });
  return dropped;
}

/**
 * True if the ignored text at the end of a config file would have changed the option's value.
 * @param first the JSON object that the agent reads.
 * @param rest the ignored text after that object.
 */
function isLost(option: AgentOption, first: string, rest: string): boolean {
  const dropped = valueOf(option, rest);
  return dropped !== "" && dropped !== valueOf(option, first);
}

/**
 * Extracts an option's value from text that might be invalid JSON. Searches for both the config key and the flag name,
 * with or without quotes. Returns "" if no value is found.
 */
function valueOf({ key, flag }: AgentOption, text: string): string {
  const names = [key, flag].flatMap((name) => name?.replace(/[-_]/g, "[-_]?") ?? []).join("|");
  const value = `"(?:[^"\\\\]|\\\\.)*"|'[^']*'|[^\\s,}]+`;
  const setting = new RegExp(`(?<![\\w-])(?:${names})[^\\w:=,]*[:=]\\s*(${value})`, "i");
  return (setting.exec(text)?.[1] ?? "").replace(/^["']|["']$/g, "");
}
