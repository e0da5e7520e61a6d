/** Parses and formats durations in Go syntax, such as `300ms`, `1m30s` and `1.5h`. */
import { OptionError } from "./errors.ts";

const NS_PER_MS = 1_000_000;
const LIMIT = 1n << 63n;
/** Nanoseconds per unit. Go accepts two characters for "micro": the micro sign U+00B5 and the Greek letter U+03BC. */
const UNITS = new Map<string, bigint>([
  ["ns", 1n],
  ["us", 1_000n],
  ["\u00b5s", 1_000n],
  ["\u03bcs", 1_000n],
  ["ms", 1_000_000n],
  ["s", 1_000_000_000n],
  ["m", 60_000_000_000n],
  ["h", 3_600_000_000_000n],
]);

/**
 * Parses a duration in Go's syntax, such as `1m30s`.
 * @returns milliseconds, possibly fractional or negative.
 * @throws {OptionError} with Go's text, such as `time: missing unit in duration "5"`.
 */
export function parseGoDuration(text: string): number {
  return Number(parseGoDurationNs(text)) / NS_PER_MS;
}

/** Like {@linkcode parseGoDuration}, but returns whole nanoseconds: a signed 64-bit integer. */
export function parseGoDurationNs(text: string): bigint {
  const signed = text.startsWith("-") || text.startsWith("+");
  let rest = signed ? text.slice(1) : text;
  if (rest === "0") return 0n;
  let total = 0n;
  do {
    const match = /^([0-9]*)(?:\.([0-9]*))?([^0-9.]*)/.exec(rest)!;
    const whole = match[1]!;
    const fraction = match[2] ?? "";
    const unitText = match[3]!;
    if (whole === "" && fraction === "") throw invalid(text);
    if (whole !== "" && BigInt(whole) > LIMIT) throw invalid(text);
    total += scaled(text, whole, fraction, unitText);
    if (total > LIMIT) throw invalid(text);
    rest = rest.slice(match[0].length);
  } while (rest !== "");
  if (text.startsWith("-")) return -total;
  if (total >= LIMIT) throw invalid(text);
  return total;
}

function scaled(text: string, whole: string, fraction: string, unitText: string): bigint {
  if (unitText === "") throw error(`missing unit in duration ${quote(text)}`);
  const unit = UNITS.get(unitText);
  if (unit === undefined) throw error(`unknown unit ${quote(unitText)} in duration ${quote(text)}`);
  const value = BigInt(whole === "" ? "0" : whole) * unit;
  if (value > LIMIT) throw invalid(text);
  return value + fractionOf(unit, fraction);
}

/** Converts the digits after the decimal point to nanoseconds. Rounds as Go does. */
function fractionOf(unit: bigint, digits: string): bigint {
  let value = 0n;
  let scale = 1;
  for (const digit of digits) {
    if (value > (LIMIT - 1n) / 10n) break;
    const next = value * 10n + BigInt(digit);
    if (next > LIMIT) break;
    value = next;
    scale *= 10;
  }
  return BigInt(Math.trunc(Number(value) * (Number(unit) / scale)));
}

function invalid(text: string): OptionError {
  return error(`invalid duration ${quote(text)}`);
}

function error(what: string): OptionError {
  return new OptionError("duration", `time: ${what}`);
}

/**
 * Quotes text as Go's time package does. Each control character and each byte of a non-ASCII character becomes
 * hexadecimal, such as `\xc2`.
 */
function quote(text: string): string {
  let quoted = '"';
  for (const byte of new TextEncoder().encode(text)) {
    if (byte >= 0x80 || byte < 0x20) quoted += "\\x" + byte.toString(16).padStart(2, "0");
    else quoted += (byte === 0x22 || byte === 0x5c ? "\\" : "") + String.fromCharCode(byte);
  }
  return quoted + '"';
}

/**
 * Formats a duration as Go does: `1m30s`, `200ms`, `0s`. The unit of microseconds begins with the micro sign U+00B5.
 * @param durationMs milliseconds; rounded to nanoseconds.
 */
export function formatGoDuration(durationMs: number): string {
  return formatGoDurationNs(BigInt(Math.round(durationMs * NS_PER_MS)));
}

/** Like {@linkcode formatGoDuration}, but takes whole nanoseconds. */
export function formatGoDurationNs(durationNs: bigint): string {
  if (durationNs === 0n) return "0s";
  const sign = durationNs < 0n ? "-" : "";
  const ns = durationNs < 0n ? -durationNs : durationNs;
  if (ns < 1_000n) return `${sign}${ns}ns`;
  if (ns < 1_000_000n) return `${sign}${decimal(ns, 3)}\u00b5s`;
  if (ns < 1_000_000_000n) return `${sign}${decimal(ns, 6)}ms`;
  const minutes = ns / 60_000_000_000n;
  const seconds = `${decimal(ns % 60_000_000_000n, 9)}s`;
  if (minutes === 0n) return sign + seconds;
  const hours = minutes / 60n;
  return hours === 0n ? `${sign}${minutes}m${seconds}` : `${sign}${hours}h${minutes % 60n}m${seconds}`;
}

/** Prints `value / 10^digits` without trailing zeros. */
function decimal(value: bigint, digits: number): string {
  const text = value.toString().padStart(digits + 1, "0");
  const whole = text.slice(0, -digits);
  const fraction = text.slice(-digits).replace(/0+$/, "");
  return fraction === "" ? whole : `${whole}.${fraction}`;
}
