/**
 * Formats system errors the way Go does, because users and scripts search for the messages that HashiCorp's Serf
 * prints. A Go error message consists of the operation, the endpoint or path, the system call, and the OS error text in
 * lowercase.
 */
import { ListenError, TransportError, type TransportErrorKind } from "../base/errors.ts";

/** Go's error text for a call on a connection that this process has already closed. */
export const CLOSED_TEXT = "use of closed network connection";

/**
 * Linux's texts for Winsock's error numbers. Windows has other texts, in the user's language, but the doctor recognizes
 * errors by their text (error_kinds.ts). No other system has numbers in this range.
 */
const WINSOCK_TEXTS: Readonly<Record<string, string>> = {
  10013: "permission denied",
  10024: "too many open files",
  10048: "address already in use",
  10049: "cannot assign requested address",
  10050: "network is down",
  10051: "network is unreachable",
  // Windows reports this error for a write to a connection that the peer has closed.
  10053: "broken pipe",
  10054: "connection reset by peer",
  10060: "connection timed out",
  10061: "connection refused",
  10064: "host is down",
  10065: "no route to host",
};

/**
 * Returns the system's error text as Go prints it: `No such file or directory (os error 2): open '/x'` becomes `no such
 * file or directory`. On Windows, socket errors get Linux's texts, and other errors keep their first letter. The errors
 * from lib/platform/node have only the system's text.
 */
export function systemErrorText(error: unknown, os?: string): string {
  // Deno's error text suggests permission flags, which a compiled program does not accept.
  if (error instanceof Error && error.name === "NotCapable") return "permission denied";
  const message = error instanceof Error ? error.message : String(error);
  // These two errors come from Deno and not from the system.
  if (message.includes("unexpected NUL byte")) return "invalid argument";
  if (message.includes("shorter than SUN_LEN")) return "the path is too long for a socket";
  const system = /^(.*?) \(os error (\d+)\)/.exec(message);
  const translated = WINSOCK_TEXTS[system?.[2] ?? ""];
  if (translated !== undefined) return translated;
  const text = system === null ? message : system[1]!;
  // Only Deno's errors contain `(os error 2)`, so this line never accesses `Deno` on Node.js.
  if (system !== null && (os ?? Deno.build.os) === "windows") return text;
  return text.charAt(0).toLowerCase() + text.slice(1);
}

/** Converts a spawn error: `Failed to spawn 'x': No such file ...` becomes `no such file or directory`. */
export function startFailureText(error: unknown): string {
  return systemErrorText(error).replace(/^failed to spawn '[^']*': (.)/, (_, first) => first.toLowerCase());
}

/** True if a host name could not be resolved; false if the connection failed. */
function isLookupFailure(error: unknown): boolean {
  return error instanceof Error && error.message.includes("failed to lookup address information");
}

function transportErrorKind(error: unknown): TransportErrorKind {
  if (!(error instanceof Error)) return "local";
  const code = (error as { code?: unknown }).code;
  switch (code) {
    case "ECONNREFUSED":
      return "refused";
    case "ENETUNREACH":
    case "EHOSTUNREACH":
    case "ENETDOWN":
    case "EHOSTDOWN":
      return "unreachable";
    case "ETIMEDOUT":
      return "timeout";
    case "ECONNRESET":
    case "ECONNABORTED":
    case "EPIPE":
      return "closed";
  }
  return "local";
}

/** Creates an error such as `dial tcp 127.0.0.1:7946: connect: connection refused`. */
export function dialError(endpoint: string, cause: unknown, network: "tcp" | "unix" = "tcp"): TransportError {
  return new TransportError(
    transportErrorKind(cause),
    `dial ${network} ${endpoint}: connect: ${systemErrorText(cause)}`,
    { cause },
  );
}

/** Creates an error such as `dial tcp: lookup nohost: no such host`. */
export function dialLookupError(cause: unknown): TransportError {
  return new TransportError("local", `dial tcp: ${systemErrorText(cause)}`, { cause });
}

/** Creates an error such as `listen udp 127.0.0.1:7946: bind: address already in use`. */
export function listenError(network: "tcp" | "udp" | "unix", host: string, endpoint: string, cause: unknown) {
  const message = isLookupFailure(cause)
    ? `listen ${network}: lookup ${host}: no such host`
    : `listen ${network} ${endpoint}: bind: ${systemErrorText(cause)}`;
  return new ListenError(network, isAddressInUse(cause), message, { cause });
}

/** Deno identifies the error by its name, and Node.js by its code. */
function isAddressInUse(error: unknown): boolean {
  return error instanceof Error &&
    (error.name === "AddrInUse" || (error as { code?: unknown }).code === "EADDRINUSE");
}

/**
 * Creates an error such as `read tcp 127.0.0.1:40000->127.0.0.1:7946: read: connection reset by peer`.
 * @param path the local and the remote address, as `127.0.0.1:40000->127.0.0.1:7946`.
 */
export function streamError(operation: "read" | "write", path: string, cause: unknown): TransportError {
  return new TransportError(
    transportErrorKind(cause),
    `${operation} tcp ${path}: ${operation}: ${systemErrorText(cause)}`,
    { cause },
  );
}

/** Returns a text such as `write udp 10.0.0.2:7946: sendto: operation not permitted`. */
export function sendErrorText(endpoint: string, cause: unknown): string {
  return `write udp ${endpoint}: sendto: ${systemErrorText(cause)}`;
}

/**
 * Creates a timeout error: `read tcp 127.0.0.1:40000->127.0.0.1:7946: i/o timeout`.
 * @param endpoint the remote address, or the path of a connection as for {@linkcode streamError}.
 */
export function timeoutError(operation: "dial" | "read" | "write", endpoint: string): TransportError {
  return new TransportError("timeout", `${operation} tcp ${endpoint}: i/o timeout`);
}

/** Creates the error for a stream that the peer closed before the message was complete. */
export function endOfStream(): TransportError {
  return new TransportError("closed", "EOF");
}
