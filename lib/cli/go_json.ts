/** Formats JSON the same way as HashiCorp's Serf, because scripts parse this output. */
import { compareBytewise } from "../base/go_text.ts";

/**
 * A value that {@linkcode goJson} accepts. In the JSON, the keys of a Map are sorted. The keys of an object keep their
 * order.
 */
export type JsonValue =
  | null
  | boolean
  | number
  | string
  | readonly JsonValue[]
  | ReadonlyMap<string, JsonValue>
  | { readonly [key: string]: JsonValue };

/** Formats JSON with two spaces of indent per level, and with the same escapes as Go. */
export function goJson(value: JsonValue, indent = ""): string {
  if (typeof value === "string") return goJsonString(value);
  if (value === null || typeof value !== "object") return String(value);
  const inner = indent + "  ";
  if (Array.isArray(value)) {
    return bracket("[", "]", value.map((item: JsonValue) => inner + goJson(item, inner)), indent);
  }
  const entries: [string, JsonValue][] = value instanceof Map
    ? [...value].sort(([a], [b]) => compareBytewise(a, b))
    : Object.entries(value);
  const lines = entries.map(([key, item]) => `${inner}${goJsonString(key)}: ${goJson(item, inner)}`);
  return bracket("{", "}", lines, indent);
}

function bracket(open: string, close: string, lines: readonly string[], indent: string): string {
  return lines.length === 0 ? open + close : `${open}\n${lines.join(",\n")}\n${indent}${close}`;
}

/**
 * Returns `text` as a JSON string, with the same escapes as Go. Go also escapes `<`, `>` and `&`, which have a meaning
 * in HTML. `text` can contain lone surrogates, which the message decoder uses for invalid UTF-8 (wire/text.ts). This
 * function replaces each of them with U+FFFD, as Go does.
 */
function goJsonString(text: string): string {
  // deno-lint-ignore no-control-regex
  return `"${text.replace(/[\x00-\x1f"\\<>&\u2028\u2029\ud800-\udfff]/gu, jsonEscape)}"`;
}

function jsonEscape(char: string): string {
  if (char >= "\ud800") return "\\ufffd";
  if ('"\\\n\r\t'.includes(char)) return JSON.stringify(char).slice(1, -1);
  return "\\u" + char.charCodeAt(0).toString(16).padStart(4, "0");
}
