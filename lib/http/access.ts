/**
 * Access control for the HTTP server. Any web page open in an operator's browser can send requests to the operator's
 * machine, so the server needs protection even if it listens only on 127.0.0.1:
 *
 * | attack                                                 | defense                                              |
 * | ------------------------------------------------------ | ---------------------------------------------------- |
 * | a page on another site sends a request                 | the `Origin` header must name this server            |
 * | a site points its domain at 127.0.0.1                  | `Host` must be an IP address or an allowed hostname  |
 * | a link or an image on a page points to this server     | GET changes nothing; POST needs a JSON body          |
 * | another user of the machine or network sends a request | a token is required, if configured                   |
 * | another host sends a request, and there are no tokens  | it is a guest, and can only read                     |
 */
import { type AccessToken, type AccessTokens, REMOTE_GUEST } from "../access/access_tokens.ts";
import { type AuditLog, refusalText } from "../access/audit_log.ts";
import { roleIncludes } from "../access/roles.ts";
import { parseIp } from "../base/address.ts";
import { bytesEqual } from "../base/bytes.ts";
import { splitHostPort } from "../base/host_port.ts";
import { isLoopback } from "../base/special_addresses.ts";
import { RPC_COMMANDS } from "../rpc/commands.ts";
import { HttpError } from "./http_error.ts";
import type { Route } from "./route.ts";

/** A proxy connects from this host, but adds one of these headers to the requests that it passes on. */
const PROXY_HEADERS = ["forwarded", "x-forwarded-for", "x-real-ip"];

/** With only a `write` token, nobody could reload the agent or change its tags anymore. */
const TOKEN_STEP =
  "Add a token to the agent's 'admin_tokens' and another to its 'write_tokens', and send the second one";

/** The rules for {@linkcode checkAccess}. */
export interface AccessRules {
  /** The IP address on which the server listens. */
  readonly host: string;
  /** The configured tokens. If there are any, each request needs a token, except for public routes. */
  readonly access: AccessTokens;
  /**
   * The hostnames allowed in the `Host` header, in lowercase. IP addresses and `localhost` are always allowed. The
   * header is not checked if clients need a token, or for health checks.
   */
  readonly names: readonly string[];
  /** How to get and send a token that can write, if not with `write_tokens`. */
  readonly tokenStep?: string;
  /** Logs refused tokens and requests. */
  readonly audit?: AuditLog;
}

/**
 * Checks whether a client may use a route.
 * @param remote the IP address and port of the client.
 * @returns the client's token; undefined if the route is public and the client has no valid token.
 * @throws {HttpError} 401 or 403 if the client may not use the route.
 */
export function checkAccess(
  headers: Headers,
  { host: listening, access, names, audit, tokenStep = TOKEN_STEP }: AccessRules,
  { isPublic, isProbe, command }: Pick<Route, "isPublic" | "isProbe" | "command">,
  remote: string,
): AccessToken | undefined {
  const host = headers.get("host") ?? "";
  const isFromOwnPage = [null, `http://${host}`, `https://${host}`].includes(headers.get("origin"));
  // Browsers omit `Origin` when they load an image or follow a link, but most of them do send `Sec-Fetch-Site`.
  const isFromOwnSite = ["same-origin", "none", null].includes(headers.get("sec-fetch-site"));
  if (!isFromOwnPage || !isFromOwnSite && isPublic !== true) {
    throw new HttpError(403, "Cross-site requests are not allowed.");
  }
  const sent = sentToken(headers);
  const isRemote = access.isOpen && !isFromThisHost(headers, remote, listening);
  const token = isRemote ? REMOTE_GUEST : access.find(access.isOpen ? "" : sent);
  // Only check the `Host` header of clients that get in without a token, because a cross-site page cannot have one.
  // Accept requests with no `Host` header, because they do not come from a browser.
  if (token?.token === "" && isProbe !== true && host !== "" && !isOwnName(host, names)) {
    throw new HttpError(403, "The Host header must be an IP address, localhost, or the name in http_addr.");
  }
  if (isPublic === true) return token;
  if (token === undefined) {
    if (sent !== "") audit?.onWrongToken(remote);
    throw new HttpError(401, "Send the header 'Authorization: Bearer TOKEN' with one of the agent's tokens.");
  }
  const needed = command === undefined ? "admin" : RPC_COMMANDS[command].role;
  if (!roleIncludes(token.role, needed)) {
    const name = command ?? "this route";
    audit?.onRefused(name, needed, token, remote);
    if (isRemote) {
      throw new HttpError(
        401,
        "Without a token, a client can only read, unless it connects over loopback and without a proxy. " +
          `${tokenStep} in the header 'Authorization: Bearer TOKEN'. ` +
          "Then 'serf' commands need a token too, as does every other client, including Prometheus.",
      );
    }
    if (token.role === "guest") {
      throw new HttpError(
        401,
        "Send the header 'Authorization: Bearer TOKEN' with a token from the agent's 'token_dir'.",
      );
    }
    throw new HttpError(403, `${refusalText(name, needed, token)}.`);
  }
  return token;
}

/** Returns the token from the `Authorization` header, or "" if there is none. */
export function sentToken(headers: Headers): string {
  return /^Bearer +(.*)$/i.exec(headers.get("authorization") ?? "")?.[1] ?? "";
}

/**
 * Other addresses of this host don't count, because a container's published port can make any client appear to have
 * one. A server that listens on a single address is an exception, since local clients cannot reach it over loopback.
 */
function isFromThisHost(headers: Headers, remote: string, listening: string): boolean {
  if (PROXY_HEADERS.some((name) => headers.has(name))) return false;
  const [client, own] = [splitHostPort(remote).host, listening].map((text) => parseIp(text));
  return client !== undefined && (isLoopback(client) || own !== undefined && bytesEqual(client, own));
}

/** True if a `Host` header names this server. @param host a name or an address, with or without a port. */
function isOwnName(host: string, names: readonly string[]): boolean {
  const name = host.replace(/:\d*$/, "").toLowerCase();
  return name === "localhost" || names.includes(name) ||
    parseIp(name.replace(/^\[(.*)\]$/, "$1")) !== undefined;
}
