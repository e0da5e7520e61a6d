/** Runs a health check once, by opening a TCP connection, sending an HTTP request or running a command. */
import { encodeText } from "../base/byte_text.ts";
import { NO_BYTES } from "../base/bytes.ts";
import { errorText } from "../base/error_text.ts";
import { parsePort, splitHostPort } from "../base/host_port.ts";
import type { ClientStream, Platform } from "../platform/platform.ts";
import { explainFailure } from "../support/last_line.ts";
import { OutputTail } from "../support/output_tail.ts";
import { type BodyDiscarder, responseText } from "./body_discarder.ts";
import type { CheckSpec } from "./check_spec.ts";

/**
 * If these runtimes find an X.509 v1 or malformed certificate in a chain, they only compare the issuers' names with the
 * authorities that the caller supplied. The public roots are not affected.
 */
const TRUSTS_FORGERIES = /^deno 2\.9\.[0-7]$/;

export type ProbePlatform = Pick<Platform, "clock" | "runtime" | "dialStream" | "startTls" | "runScript">;

/** How much of the end of a command's output to keep. Only the last line is needed. */
const OUTPUT_BYTES_MAX = 2_048;
/** Maximum number of bytes that a server may send before its final status. */
const ANSWER_BYTES_MAX = 65_536;
/** A certificate error can be long, because it may list every name in the certificate. */
const REASON_LENGTH_MAX = 200;

/** The statuses that Django, Rails and RFC 9110 use to reject a request for an unknown domain. */
const WRONG_HOST_STATUSES = [400, 403, 421];
/** Changing this text changes the `cause` label of `serf_check_failure_info`. */
const HOST_ADVICE = "If it needs its domain in the header Host, repeat 'serf app add' with -host=DOMAIN";

/** Matches interim answers such as `103 Early Hints`, which come before the status. See RFC 9110, 15.2. */
const INTERIM = /^(?:HTTP\/1\.[01] 1(?!01)\d\d\b[^\n]*\n(?:[^\r\n][^\n]*\n)*\r?\n)+/;
const STATUS = /^HTTP\/1\.[01] (\d{3})[ \r\n]/;

/**
 * @param canceled closes the connection, or kills the command's processes.
 * @param bodies takes over the connection of an HTTP check once the status has arrived.
 * @returns the failure reason, without any secrets from the check's target, or "" if the check passed. Never rejects.
 */
export function probe(
  spec: CheckSpec,
  platform: ProbePlatform,
  canceled: AbortSignal,
  bodies: BodyDiscarder,
): Promise<string> {
  return PROBES[spec.kind](spec, platform, canceled, bodies).catch((error) =>
    errorText(error).slice(0, REASON_LENGTH_MAX)
  );
}

interface Endpoint {
  readonly host: string;
  readonly port: number;
}

/** Where a TCP or HTTP check connects. */
export function endpointOf({ kind, target }: Pick<CheckSpec, "kind" | "target">): Endpoint {
  if (kind === "tcp") {
    const { host, port } = splitHostPort(target);
    return { host, port: parsePort(port) };
  }
  const { hostname, port, protocol } = new URL(target);
  return { host: hostname.replace(/^\[|\]$/g, ""), port: Number(port || (protocol === "https:" ? 443 : 80)) };
}

/** Opens a connection and closes it immediately. Returns the error text, or "" on success. */
export async function connectionFault(
  { host, port }: Endpoint,
  timeoutMs: number,
  platform: Pick<Platform, "dialStream">,
): Promise<string> {
  try {
    (await platform.dialStream(host, port, timeoutMs)).close();
    return "";
  } catch (error) {
    return errorText(error);
  }
}

const PROBES: Readonly<Record<CheckSpec["kind"], typeof probe>> = {
  async tcp(spec, platform, canceled) {
    const { host, port } = endpointOf(spec);
    (await platform.dialStream(host, port, spec.timeoutMs, canceled)).close();
    return "";
  },

  async command({ target }, platform, abort) {
    const output = new OutputTail(OUTPUT_BYTES_MAX);
    const onOutput = (chunk: Uint8Array) => output.write(chunk);
    const { failure } = await platform.runScript(target, {
      env: {},
      input: NO_BYTES,
      onOutput,
      abort,
      isUnlisted: true,
    });
    return failure === undefined ? "" : explainFailure(failure, output.bytes(), target);
  },

  // We can't use `fetch`: it honors HTTP_PROXY, blocks some ports, and cannot skip certificate verification.
  async http(spec, platform, canceled, bodies) {
    const { target, timeoutMs, headers, skipsVerify, serverName, authorities } = spec;
    const { version } = platform.runtime;
    if (authorities && !skipsVerify && TRUSTS_FORGERIES.test(version)) {
      return `tls_ca_file cannot be used on ${version}, which accepts forged certificates. ` +
        "Run the agent on Deno 2.9.9 or later";
    }
    const url = new URL(target);
    const { host, port } = endpointOf({ kind: "http", target });
    const isTls = url.protocol === "https:";
    const connection = await platform.dialStream(host, port, timeoutMs, canceled);
    canceled.addEventListener("abort", () => connection.close());
    let stream: ClientStream = connection;
    try {
      canceled.throwIfAborted();
      if (isTls) {
        stream = await platform.startTls(connection, { host: serverName || host, skipsVerify, authorities });
      }
      stream.write(requestFor(url, headers));
      const { status, text } = await readStatus(stream);
      void bodies.discard(stream, text);
      return status >= 200 && status < 300 ? "" : statusFailure(status, headers);
    } catch (error) {
      stream.close();
      throw error;
    }
  },
};

function statusFailure(status: number, headers: CheckSpec["headers"]): string {
  const isRedirect = status >= 300 && status < 400;
  const failure = `HTTP status ${status}${isRedirect ? ": health checks don't follow redirects" : ""}`;
  // A check that imitates a proxy, like the `serf app` checks, may also have to name the domain.
  const names = Object.keys(headers).map((name) => name.toLowerCase());
  const lacksHost = names.includes("x-forwarded-proto") && !names.includes("host");
  return lacksHost && (isRedirect || WRONG_HOST_STATUSES.includes(status))
    ? `${failure}. ${HOST_ADVICE}`
    : failure;
}

function requestFor(
  { host, pathname, search, username, password }: URL,
  own: CheckSpec["headers"],
): Uint8Array {
  // A URL contains only ASCII. Decode each escape to a single character, because btoa() expects one per byte.
  const user = `${username}:${password}`
    .replace(/%([0-9a-f]{2})/gi, (_, hex) => String.fromCharCode(parseInt(hex, 16)));
  const usual = {
    "Host": host,
    "User-Agent": "serf-check",
    "Accept": "*/*",
    "Connection": "close",
    ...user !== ":" && { Authorization: `Basic ${btoa(user)}` },
  };
  const lines = new Map(
    [usual, own].flatMap(Object.entries).map(([name, value]) => [name.toLowerCase(), `${name}: ${value}`]),
  );
  return encodeText([`GET ${pathname}${search} HTTP/1.1`, ...lines.values(), "\r\n"].join("\r\n"));
}

/** Also returns what was read of the final response. @throws {Error} if the server sends no status. */
async function readStatus(stream: ClientStream): Promise<{ status: number; text: string }> {
  let text = "";
  for (let total = 0; total <= ANSWER_BYTES_MAX;) {
    const bytes = await stream.read();
    if (bytes === null) throw new Error("the connection was closed without an answer");
    total += bytes.length;
    text = (text + responseText(bytes)).replace(INTERIM, "");
    const status = Number(STATUS.exec(text)?.[1]);
    if (status >= 200 || status === 101) return { status, text };
    if (!"HTTP/1.".startsWith(text.slice(0, 7)) || Number.isNaN(status) && text.includes("\n")) break;
  }
  throw new Error("the answer is not HTTP/1");
}
