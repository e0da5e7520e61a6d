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
 */
import type { AccessToken, AccessTokens } from "../access/access_tokens.ts";
import { type AuditLog, refusalText } from "../access/audit_log.ts";
import { roleIncludes } from "../access/roles.ts";
import { parseIp } from "../base/address.ts";
import { RPC_COMMANDS } from "../rpc/commands.ts";
import { HttpError } from "./http_error.ts";
import type { Route } from "./route.ts";

/** The rules for {@linkcode checkAccess}. */
export interface AccessRules {
  /** The configured tokens. If there are any, each request needs a token, except for public routes. */
  readonly access: AccessTokens;
  /**
   * The hostnames allowed in the `Host` header, in lowercase. IP addresses and `localhost` are always allowed. The
   * header is not checked if clients need a token, or for health checks.
   */
  readonly names: readonly string[];
  /** Logs refused tokens and requests. */
  readonly audit?: AuditLog;
}

/**
 * Checks whether a client may use a route.
 * @param remote the address of the client, for the audit log.
 * @returns the client's token; undefined if the route is public and the client has no valid token.
 * @throws {HttpError} 401 or 403 if the client may not use the route.
 */
export function checkAccess(
  headers: Headers,
  { access, names, audit }: AccessRules,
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
  const token = access.isOpen ? access.initial : access.find(sent);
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

/** True if a `Host` header names this server. @param host a name or an address, with or without a port. */
function isOwnName(host: string, names: readonly string[]): boolean {
  const name = host.replace(/:\d*$/, "").toLowerCase();
  return name === "localhost" || names.includes(name) ||
    parseIp(name.replace(/^\[(.*)\]$/, "$1")) !== undefined;
}
