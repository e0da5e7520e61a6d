/**
 * The HTTP server for the dashboard, the API, and the health and metrics endpoints. The agent loads this code only if
 * `http_addr` is set.
 *
 * ```
 * DenoHttpListener --> HttpServer --> routes.ts --> ClusterSource
 * ```
 *
 * HttpServer authorizes each request and reads its body.
 */
import type { AccessToken } from "../access/access_tokens.ts";
import type { HistoryPeriod } from "../agent/history/history_exchange.ts";
import { joinHostPort } from "../base/address.ts";
import { errorText } from "../base/error_text.ts";
import { guestView } from "../base/guest_view.ts";
import type { Clock } from "../base/ports.ts";
import { faultOf } from "../base/schema.ts";
import type { HttpListener, Platform } from "../platform/platform.ts";
import { type AccessRules, checkAccess, sentToken } from "./access.ts";
import type { ClusterSource } from "./cluster_source.ts";
import { EventFeed } from "./event_feed.ts";
import { HttpError } from "./http_error.ts";
import { historyPeriod } from "./parameters.ts";
import { reportMetrics } from "./report_metrics.ts";
import { readFields } from "./request_body.ts";
import { type ApiContext, EVENTS_TYPE, findRoute, JSON_TYPE, jsonResponse, textResponse } from "./route.ts";
import { ROUTES } from "./routes.ts";
import { ServerSentEvents } from "./server_sent_events.ts";

/** The timeout for receiving a request. Responses other than event streams get a separate timeout of the same length. */
const TIMEOUT_MS = 30_000;
/** How long the server caches a diagnosis, history or key list. Refreshing one requires requests to other members. */
const SHARED_MS = 10_000;
/** The maximum number of concurrent previews of a rollback. Each one queries every member. */
const PREVIEWS_MAX = 8;
/**
 * The maximum total size of unread responses, in bytes. Above this limit, the server disconnects the clients with the
 * oldest unread responses.
 */
const UNREAD_BYTES_MAX = 32 * 1024 * 1024;

/** Where the server listens, and which requests it accepts. */
export interface HttpServerOptions extends AccessRules {
  /** The port on which the server listens; 0 for any free port. */
  readonly port: number;
  /** Returns extra metrics to append to the `GET /metrics` response. */
  readonly metrics?: () => Promise<string>;
  /** Called with the token of a request before the token is checked. It can add the token to `access`. */
  readonly admit?: (token: string) => Promise<void>;
  /** Returns a more helpful text for an error of the source, if there is one. */
  readonly explain?: (error: unknown) => string | undefined;
  /** Returns the names of all configured event handlers, for `GET /metrics`. */
  readonly handlerNames?: () => readonly string[];
}

/** The part of the platform that the server uses. */
export type HttpPlatform = Pick<Platform, "serveHttp" | "clock" | "socketLimits" | "readDashboard">;

export class HttpServer {
  readonly #options: HttpServerOptions;
  readonly #feed: EventFeed;
  readonly #context: ApiContext;
  readonly #guestContext: ApiContext;
  /**
   * The maximum number of event streams. At the limit, a new stream evicts the oldest. Only a quarter of all
   * connections can be streams, because each stream can use a megabyte of memory.
   */
  readonly #streamsMax: number;
  /** Maps each open event stream to its client's token, oldest first. At most #streamsMax entries. */
  readonly #streams = new Map<ServerSentEvents, AccessToken>();
  #listener!: HttpListener;

  /**
   * Creates a server that accepts requests.
   * @throws {TransportError} `listen tcp 127.0.0.1:7380: bind: address already in use`.
   */
  static async start(
    source: ClusterSource,
    platform: HttpPlatform,
    options: HttpServerOptions,
  ): Promise<HttpServer> {
    const { httpClients: connectionsMax } = await platform.socketLimits();
    const server = new HttpServer(source, platform, options, Math.max(1, Math.floor(connectionsMax / 4)));
    const limits = { connectionsMax, timeoutMs: TIMEOUT_MS, unreadBytesMax: UNREAD_BYTES_MAX };
    server.#listener = await platform.serveHttp(
      options.host,
      options.port,
      limits,
      (request, drop, remote) => server.#answer(request, drop, remote),
    );
    options.access.onReplaced(() => server.#onTokensReplaced());
    return server;
  }

  private constructor(
    source: ClusterSource,
    platform: HttpPlatform,
    options: HttpServerOptions,
    streamsMax: number,
  ) {
    const { clock } = platform;
    this.#options = options;
    this.#streamsMax = streamsMax;
    this.#feed = new EventFeed(source, clock);
    this.#context = {
      source,
      diagnose: sharedDiagnosis(clock, source, false),
      history: sharedHistory(clock, source),
      previewRollback: sharedPreviews(source),
      keys: shared(clock, () => source.keys()),
      metrics: async () => {
        const isReady = await source.readiness() === "";
        const text = reportMetrics(
          await (source.overview?.() ?? source.report()),
          isReady,
          options.handlerNames?.(),
        );
        return text + (await options.metrics?.() ?? "");
      },
      page: () => platform.readDashboard(),
      follow: (stream) => this.#feed.add(stream),
    };
    this.#guestContext = { ...this.#context, diagnose: sharedDiagnosis(clock, source, true) };
  }

  get port(): number {
    return this.#listener.port;
  }

  /** The address of the server, such as `http://127.0.0.1:7380`. */
  get url(): string {
    return `http://${joinHostPort(this.#options.host, this.port)}`;
  }

  /** Ends all streams and connections. Idempotent. */
  close(): void {
    for (const stream of [...this.#streams.keys()]) stream.close();
    this.#listener.close();
  }

  /** Closes the streams of clients whose token is no longer valid. */
  #onTokensReplaced(): void {
    for (const [stream, token] of [...this.#streams]) {
      if (!this.#options.access.isValid(token)) stream.abort();
    }
  }

  async #answer(request: Request, drop: () => void, remote: string): Promise<Response> {
    let response: Response;
    try {
      response = await this.#route(request, drop, remote);
    } catch (error) {
      const status = error instanceof HttpError ? error.status : 500;
      response = jsonResponse({ error: this.#options.explain?.(error) ?? errorText(error) }, status);
    }
    // `no-transform` stops Deno from compressing answers. Compression would block the agent.
    response.headers.set("cache-control", "no-store, no-transform");
    response.headers.set("x-content-type-options", "nosniff");
    return response;
  }

  async #route(request: Request, drop: () => void, remote: string): Promise<Response> {
    // Replace the host, because `new URL` would throw if the client sent an invalid one.
    const { pathname, searchParams } = new URL(request.url.replace(/^https?:\/\/[^/]*/, "http://localhost"));
    const isRead = request.method === "GET" || request.method === "HEAD";
    if (isRead && (pathname === "/" || pathname === "/ui")) return dashboardRedirect();
    const { route, path } = findRoute(ROUTES, request.method, pathname);
    if (route.isPublic !== true) await this.#options.admit?.(sentToken(request.headers));
    const token = checkAccess(request.headers, this.#options, route, remote);
    // The answer to HEAD has no body, so it needs no stream.
    if (request.method === "HEAD" && route.type === EVENTS_TYPE) return textResponse("", 200, EVENTS_TYPE);
    const fields = route.body === undefined ? {} : await readFields(request);
    const fault = route.body === undefined ? undefined : faultOf(route.body, fields, "The body");
    if (fault !== undefined) throw new HttpError(400, fault);
    // checkAccess() returns a token for every route that is not public. Public routes open no streams.
    const openStream = (onEnd: (stream: ServerSentEvents) => void) => this.#openStream(token!, drop, onEnd);
    const isGuest = token?.role === "guest";
    const context = isGuest ? this.#guestContext : this.#context;
    const response = await route.answer({ context, path, query: searchParams, fields, openStream });
    if (!isGuest || response.headers.get("content-type") !== JSON_TYPE) return response;
    return jsonResponse(guestView(route.schema!, await response.json()), response.status);
  }

  /** Evicts the oldest stream, since its client may be gone. Guests go first, and can only evict other guests. */
  #makeRoomFor(token: AccessToken): void {
    const streams = [...this.#streams];
    const ofGuest = streams.find(([, { role }]) => role === "guest");
    if (ofGuest === undefined && token.role === "guest") {
      throw new HttpError(503, "Too many streams are open. Try again.");
    }
    const [oldest] = ofGuest ?? streams[0]!;
    oldest.abort();
  }

  #openStream(
    token: AccessToken,
    drop: () => void,
    onEnd: (stream: ServerSentEvents) => void,
  ): ServerSentEvents {
    if (this.#streams.size >= this.#streamsMax) this.#makeRoomFor(token);
    const stream = new ServerSentEvents(drop, () => {
      this.#streams.delete(stream);
      this.#feed.remove(stream);
      onEnd(stream);
    });
    this.#streams.set(stream, token);
    return stream;
  }
}

/** Redirects `/` and `/ui` to `/ui/`. The relative path also works behind a proxy that adds a prefix. */
function dashboardRedirect(): Response {
  const response = textResponse("", 302);
  response.headers.set("location", "ui/");
  return response;
}

/**
 * Wraps `make` in a function that caches each result for {@linkcode SHARED_MS} from the start of the call. Failures are
 * not cached.
 */
function shared<T>(clock: Pick<Clock, "nowMs">, make: () => Promise<T>): () => Promise<T> {
  let madeAtMs = -Infinity;
  let result: Promise<T> | undefined;
  return () => {
    if (result !== undefined && clock.nowMs() < madeAtMs + SHARED_MS) return result;
    const fresh = make();
    madeAtMs = clock.nowMs();
    result = fresh;
    fresh.catch(() => {
      result = undefined;
    });
    return fresh;
  };
}

function sharedDiagnosis(
  clock: Pick<Clock, "nowMs">,
  source: Pick<ClusterSource, "diagnose">,
  forGuest: boolean,
): ApiContext["diagnose"] {
  const ofSomeLinks = shared(clock, () => source.diagnose(false, { forGuest }));
  const ofAllLinks = shared(clock, () => source.diagnose(true, { forGuest }));
  return (all) => all ? ofAllLinks() : ofSomeLinks();
}

/**
 * Like {@linkcode shared}, but caches only the most recent query. After an agent restart, all open dashboards send the
 * same one.
 */
function sharedHistory(
  clock: Pick<Clock, "nowMs" | "wallMs">,
  source: Pick<ClusterSource, "history">,
): ApiContext["history"] {
  let last: string | undefined;
  let period: HistoryPeriod;
  let find: () => ReturnType<ApiContext["history"]>;
  return (query) => {
    period = historyPeriod(query, clock.wallMs());
    const wanted = String(query);
    if (wanted !== last) find = shared(clock, () => source.history(period));
    last = wanted;
    return find();
  };
}

function sharedPreviews(source: Pick<ClusterSource, "previewRollback">): ApiContext["previewRollback"] {
  const running = new Map<string, ReturnType<ApiContext["previewRollback"]>>();
  return (name) => {
    if (!running.has(name)) {
      if (running.size >= PREVIEWS_MAX) {
        throw new HttpError(503, "Too many rollbacks are being checked. Try again.");
      }
      running.set(name, source.previewRollback(name).finally(() => running.delete(name)));
    }
    return running.get(name)!;
  };
}
