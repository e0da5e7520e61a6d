/** Splits and validates `host:port` addresses, with the same error messages as Go's `net` package. */
import { joinHostPort } from "./address.ts";
import { OptionError } from "./errors.ts";
import { RANGE_ERROR } from "./go_number.ts";
import { goQuote } from "./go_text.ts";

/** The two parts of `host:port`, without brackets around the host. Each part can be empty. */
export interface HostPortText {
  readonly host: string;
  readonly port: string;
}

const PORT_MAX = 65_535;
const MISSING_PORT = "missing port in address";

/**
 * Splits `host:port` or `[v6]:port`.
 * @throws {OptionError} `address X: missing port in address`, `... too many colons in address`,
 *   `... missing ']' in address`, `... unexpected '[' in address`, `... unexpected ']' in address`.
 */
export function splitHostPort(text: string): HostPortText {
  const colon = text.lastIndexOf(":");
  if (colon < 0) throw addressError(text, MISSING_PORT);
  const bracketed = text.startsWith("[");
  const close = bracketed ? text.indexOf("]") : -1;
  if (bracketed) {
    if (close < 0) throw addressError(text, "missing ']' in address");
    if (close + 1 !== colon) {
      throw addressError(text, text[close + 1] === ":" ? "too many colons in address" : MISSING_PORT);
    }
  } else if (text.indexOf(":") !== colon) {
    throw addressError(text, "too many colons in address");
  }
  if (text.includes("[", bracketed ? 1 : 0)) throw addressError(text, "unexpected '[' in address");
  if (text.includes("]", close + 1)) throw addressError(text, "unexpected ']' in address");
  return { host: bracketed ? text.slice(1, close) : text.slice(0, colon), port: text.slice(colon + 1) };
}

/** Whether `text` is a host without a port, such as `web1` or `[::1]`. */
export function lacksPort(text: string): boolean {
  try {
    splitHostPort(text);
    return false;
  } catch (error) {
    return (error as Error).message === `address ${text}: ${MISSING_PORT}`;
  }
}

/**
 * Parses a port. An empty text gives 0. Names such as `http` are not supported.
 * @throws {OptionError} `address tcp/abc: unknown port`, `address 99999: invalid port`.
 */
export function parsePort(text: string): number {
  if (text === "") return 0;
  if (!/^[+-]?[0-9]+$/.test(text)) throw addressError(`tcp/${text}`, "unknown port");
  const port = Number(text);
  if (port < 0 || port > PORT_MAX) throw addressError(text, "invalid port");
  return port;
}

/**
 * Splits a join address as HashiCorp's memberlist does: an IPv6 address needs no brackets, and a port has only digits.
 * @param defaultPort the port if `text` has none.
 * @throws {Error} the errors of {@linkcode splitHostPort}, `strconv.ParseUint: parsing "abc": invalid syntax`.
 */
export function splitJoinAddress(text: string, defaultPort: number): { host: string; port: number } {
  const colon = text.lastIndexOf(":");
  const hasPort = text.startsWith("[")
    ? colon > text.lastIndexOf("]")
    : colon >= 0 && text.indexOf(":") === colon;
  const whole = hasPort ? text : joinHostPort(text.replace(/^[[\]]+|[[\]]+$/g, ""), defaultPort);
  const { host, port } = splitHostPort(whole);
  const number = /^[0-9]+$/.test(port) ? Number(port) : NaN;
  if (number <= PORT_MAX) return { host, port: number };
  const why = number > PORT_MAX ? RANGE_ERROR : "invalid syntax";
  throw new Error(`strconv.ParseUint: parsing ${goQuote(port)}: ${why}`);
}

/**
 * Returns the path in the address of a Unix socket, such as `unix:/run/serf/rpc.sock`, or undefined for other
 * addresses.
 */
export function unixPath(address: string): string | undefined {
  return address.startsWith("unix:") ? address.slice("unix:".length) : undefined;
}

function addressError(address: string, what: string): OptionError {
  return new OptionError("address", `address ${address}: ${what}`);
}

/** Adds the loopback address to a port without a host: `:7380` becomes `127.0.0.1:7380`. */
export function withLoopback(address: string): string {
  return address.startsWith(":") ? `127.0.0.1${address}` : address;
}
