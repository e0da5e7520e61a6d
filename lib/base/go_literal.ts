/** Formats values as Go literals, which is how HashiCorp's `serf monitor` prints event fields. */
import { compareBytewise, goQuote } from "./go_text.ts";

/** A value that can be printed in Go's syntax. Maps are printed in the order of their keys. */
export type GoValue =
  | null
  | boolean
  | number
  | bigint
  | string
  | Uint8Array
  | readonly GoValue[]
  | ReadonlyMap<string, GoValue>;

/** Prints a value that is not inside another value: `"web"`, `[]byte{0x70}`, `<nil>`. */
export function goLiteral(value: GoValue): string {
  if (value === null) return "<nil>";
  if (value instanceof Uint8Array) return `[]byte{${hexList(value)}}`;
  return nested(value);
}

/**
 * Prints a value that is inside a list or map. Go prints some types differently there:
 * `[]uint8{0x70}`, `interface {}(nil)`.
 */
function nested(value: GoValue): string {
  if (value === null) return "interface {}(nil)";
  if (typeof value === "string") return goQuote(value);
  if (typeof value === "boolean") return String(value);
  if (typeof value === "number" || typeof value === "bigint") return integer(value);
  if (value instanceof Uint8Array) return `[]uint8{${hexList(value)}}`;
  if (value instanceof Map) {
    const entries = [...value as ReadonlyMap<string, GoValue>].sort(([a], [b]) => compareBytewise(a, b));
    const pairs = entries.map(([key, each]) => `${goQuote(key)}:${nested(each)}`);
    return `map[interface {}]interface {}{${pairs.join(", ")}}`;
  }
  return `[]interface {}{${(value as readonly GoValue[]).map(nested).join(", ")}}`;
}

/**
 * Prints numbers above 127 in hexadecimal, and other numbers in decimal. MessagePack encodes numbers above 127 as
 * unsigned, and Go prints unsigned numbers in hexadecimal.
 */
function integer(value: number | bigint): string {
  return value > 127 ? "0x" + value.toString(16) : value.toString();
}

function hexList(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => "0x" + byte.toString(16)).join(", ");
}
