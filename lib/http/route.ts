/** Defines the `Route` type for the HTTP API, with helpers for matching requests and building responses. */
import type { RollbackPreview } from "../report/deployments.ts";
import type { Schema } from "../base/schema.ts";
import type { Diagnosis } from "../doctor/finding.ts";
import type { ClusterHistory } from "../history/schema.ts";
import type { RpcCommand } from "../rpc/commands.ts";
import type { ClusterSource, KeyUse } from "./cluster_source.ts";
import { HttpError } from "./http_error.ts";
import type { Fields } from "./request_body.ts";
import type { ServerSentEvents } from "./server_sent_events.ts";

/** The data and the functions that all routes of a server share. */
export interface ApiContext {
  readonly source: ClusterSource;
  /**
   * Searches for problems in the cluster.
   * @param all see {@linkcode ClusterSource.diagnose}.
   * @returns the previous diagnosis if it is recent, else a new one.
   */
  diagnose(all: boolean): Promise<Diagnosis>;
  /**
   * @param query the parameters `since`, `until` and `member`.
   * @returns the previous history for the same parameters if it is recent, else a new one.
   * @throws {HttpError} 400.
   */
  history(query: URLSearchParams): Promise<ClusterHistory>;
  /** Concurrent requests for one name share a result. @throws {HttpError} 503. */
  previewRollback(name: string): Promise<RollbackPreview>;
  /** @returns the previous list of keys if it is recent, else a new one. */
  keys(): Promise<KeyUse>;
  /** @returns all metrics in the Prometheus text format. */
  metrics(): Promise<string>;
  /** @returns the dashboard as HTML. */
  page(): Promise<Uint8Array<ArrayBuffer>>;
  /** Forwards all new cluster events to the stream. */
  follow(stream: ServerSentEvents): Promise<void>;
}

/** A request to the HTTP API that has passed all checks. */
export interface ApiCall {
  readonly context: ApiContext;
  /** The path parameters, such as `name` in `/v1/members/{name}`. */
  readonly path: Readonly<Record<string, string>>;
  readonly query: URLSearchParams;
  /** The fields of the body. They match the schema {@linkcode Route.body}. Empty for a route without a body. */
  readonly fields: Fields;
  /**
   * Answers the request with a stream of events.
   * @param onEnd called when the client has disconnected, or the stream is closed.
   */
  openStream(onEnd: (stream: ServerSentEvents) => void): ServerSentEvents;
}

/** A route of the HTTP API. The OpenAPI document is also made from these fields. */
export interface Route {
  readonly method: "GET" | "POST" | "DELETE";
  /** Such as `/v1/members/{name}`. */
  readonly path: string;
  readonly summary: string;
  /** True if the route needs no token. */
  readonly isPublic?: true;
  /** True for a health check. It reveals no secrets, so the `Host` header may have any name, such as a load balancer's. */
  readonly isProbe?: true;
  /**
   * The RPC command that most closely matches this route. The client's role must allow that command. If omitted, the
   * route requires the `admin` role. Ignored for public routes, which require no role.
   */
  readonly command?: RpcCommand;
  /** Descriptions of the path and query parameters, keyed by name. */
  readonly parameters?: Readonly<Record<string, string>>;
  readonly body?: Schema;
  /** Additional status codes of this route, with their meaning. */
  readonly statuses?: Readonly<Record<number, string>>;
  /** The content type of the response. Defaults to JSON. */
  readonly type?: string;
  /** The schema of a JSON response. It determines which parts guests can see (guest_view.ts). */
  readonly schema?: Schema;
  answer(call: ApiCall): Response | Promise<Response>;
}

export const JSON_TYPE = "application/json";
export const TEXT_TYPE = "text/plain; charset=utf-8";
export const EVENTS_TYPE = "text/event-stream";

export function jsonResponse(value: unknown, status = 200): Response {
  return textResponse(JSON.stringify(value), status, JSON_TYPE);
}

export function textResponse(text: string, status = 200, type: string = TEXT_TYPE): Response {
  const body = new TextEncoder().encode(text);
  // Set `content-length`, because the server relies on it to limit the total size of unread responses (deno_http.ts).
  return new Response(body, {
    status,
    headers: { "content-type": type, "content-length": `${body.length}` },
  });
}

export interface RouteMatch {
  readonly route: Route;
  readonly path: Readonly<Record<string, string>>;
}

/**
 * Finds the route of a request.
 * @throws {HttpError} 404 for an unknown path, 405 for a method that the path does not have, 400 for an invalid escape
 *   sequence in the path.
 */
export function findRoute(routes: readonly Route[], method: string, path: string): RouteMatch {
  const wanted = method === "HEAD" ? "GET" : method;
  const matches = routes.flatMap((route) => {
    const values = matchPath(route.path, path);
    return values === undefined ? [] : [{ route, path: values }];
  });
  const match = matches.find(({ route }) => route.method === wanted);
  if (match !== undefined) return match;
  if (matches.length === 0) {
    throw new HttpError(
      404,
      "Path not found. The dashboard is at /ui/, and /v1/openapi.json lists all paths.",
    );
  }
  throw new HttpError(405, `This path accepts ${matches.map(({ route }) => route.method).join(" and ")}.`);
}

function matchPath(pattern: string, path: string): Record<string, string> | undefined {
  const wanted = pattern.split("/");
  const given = path.split("/");
  if (wanted.length !== given.length) return undefined;
  const values: Record<string, string> = {};
  for (const [index, part] of wanted.entries()) {
    const text = given[index]!;
    if (!part.startsWith("{")) {
      if (part !== text) return undefined;
    } else if (text === "") return undefined;
    else values[part.slice(1, -1)] = decodePart(text);
  }
  return values;
}

function decodePart(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw new HttpError(400, "The path has an invalid escape sequence.");
  }
}
