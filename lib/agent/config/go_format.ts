/** Formats JSON values the way they appear in Go's error messages. */
import { compareBytewise } from "../../base/go_text.ts";

/** Finished text, or a value that is still to be formatted. */
type Pending = { readonly text: string } | { readonly value: unknown };

/** Formats a decoded JSON value as Go's `%v`: `map[a:x b:1.5]`, `[1 a <nil>]`, `1e+06`. */
export function goValueText(value: unknown): string {
  let text = "";
  // A loop instead of recursion, because a file with very deep nesting would overflow the call stack.
  const left: Pending[] = [{ value }];
  for (let next = left.pop(); next !== undefined; next = left.pop()) {
    if ("text" in next) text += next.text;
    else if (typeof next.value === "object" && next.value !== null) {
      left.push(...piecesOf(next.value).reverse());
    } else text += scalarText(next.value);
  }
  return text;
}

function piecesOf(container: object): Pending[] {
  if (Array.isArray(container)) {
    const items = container.flatMap((value, i): Pending[] =>
      i === 0 ? [{ value }] : [{ text: " " }, { value }]
    );
    return [{ text: "[" }, ...items, { text: "]" }];
  }
  const entries = Object.entries(container).sort(([a], [b]) => compareBytewise(a, b));
  const pairs = entries.flatMap((
    [key, value],
    i,
  ): Pending[] => [{ text: `${i === 0 ? "" : " "}${key}:` }, { value }]);
  return [{ text: "map[" }, ...pairs, { text: "]" }];
}

function scalarText(value: unknown): string {
  if (value === null || value === undefined) return "<nil>";
  return typeof value === "number" ? floatText(value) : String(value);
}

/** The Go type of a decoded JSON value: `string`, `float64`, `bool`, `[]interface {}`, ... */
export function goTypeName(value: unknown): string {
  if (Array.isArray(value)) return "[]interface {}";
  if (typeof value === "object") return "map[string]interface {}";
  return typeof value === "number" ? "float64" : typeof value === "boolean" ? "bool" : "string";
}

/** Returns the type of a value as some of Go's errors name it, for example `expected a map, got 'slice'`. */
export function goKindName(value: unknown): string {
  if (Array.isArray(value)) return "slice";
  return typeof value === "object" ? "map" : goTypeName(value);
}

/**
 * Prints a number as Go does, with as few digits as possible. Large and small numbers have an exponent: `1e+06`,
 * `1e-05`.
 */
function floatText(value: number): string {
  if (Object.is(value, -0)) return "-0";
  const [mantissa, exponentText] = value.toExponential().split("e") as [string, string];
  const exponent = Number(exponentText);
  if (value === 0 || (exponent >= -4 && exponent < 6)) return value.toString();
  const digits = String(Math.abs(exponent)).padStart(2, "0");
  return `${mantissa}e${exponent < 0 ? "-" : "+"}${digits}`;
}
