/**
 * Serves one client connection to the RPC server.
 *
 * ```
 * state             event                                       next state
 * new               handshake, if no tokens are configured      ready
 * new               handshake, if tokens are configured         unauthenticated
 * new               any other command or an invalid request     closing
 * unauthenticated   auth with a configured token                ready
 * unauthenticated   invalid request                             closing
 * ready             unknown command or invalid request          closing
 * ready             leave, after the reply is sent              closed
 * ready             reload that revokes the client's token      closing
 * closing           all queued data is sent                     closed
 * any               client closes its side of the connection    closing
 * any               server closes the connection                closed
 * ```
 * Requests are handled one at a time and answered in order. If too much unsent data builds up, the session waits for
 * the client to read all of it before handling the next request.
 *
 * If the client is not allowed to use a command, the session replies with an error and ignores the request body.
 * Some published clients send a body after a command that takes none. The session ignores that body too.
 */
import type { AccessToken } from "../access/access_tokens.ts";
import { refusalText } from "../access/audit_log.ts";
import { type Role, roleIncludes } from "../access/roles.ts";
import { waitAtMost } from "../support/timing.ts";
import { WireError } from "../base/errors.ts";
import { errorText } from "../base/error_text.ts";
import type { StreamConnection } from "../platform/platform.ts";
import type { MsgpackWriter } from "../wire/msgpack_writer.ts";
import type { BudgetedClient, ClientAccount } from "./client_budget.ts";
import type { EvictableClient } from "./client_eviction.ts";
import { EventReplies } from "./event_replies.ts";
import type { EventStream } from "./event_stream.ts";
import { FrameDecoder } from "./frame_decoder.ts";
import type { LogStream } from "./log_stream.ts";
import { decodeRequestHeader, encodeResponseHeader, type RequestHeader, type Seq } from "./headers.ts";
import type { CommandSpec } from "./commands.ts";
import { Outbox } from "./outbox.ts";
import { PendingQueries } from "./pending_queries.ts";
import type { QueryStream } from "./query_stream.ts";
import type { RpcContext } from "./rpc_context.ts";
import { RpcErrorText } from "./rpc_error.ts";

/** The maximum size of a request header or body, in bytes. HashiCorp's agents have no limit. */
export const REQUEST_BYTES_MAX = 1 << 20;
/** The maximum size of a request from a client that is not authenticated yet, in bytes. */
export const EARLY_REQUEST_BYTES_MAX = 1 << 16;
/** How long the server waits for a client to read its final replies before closing the connection. */
const LINGER_MS = 2_000;

type SessionState = "new" | "unauthenticated" | "ready" | "closing" | "closed";
/** What the session expects the client to send next. */
type Expected = "header" | "body" | "ignored body";

/** A command with its handler. */
export interface ServedCommand extends CommandSpec {
  /** Returns the audit log entry for a request, or undefined if the request is not audited. */
  auditText(request: unknown): string | undefined;
  handle(session: RpcSession, seq: Seq, request: unknown): void | Promise<void>;
}

/** State that command handlers keep between the requests of one client. */
export interface SessionAttachment {
  /** True if the client has work in progress. A full server evicts idle clients first. */
  readonly isBusy: boolean;
  /**
   * The number of bytes buffered for this client's file upload. These bytes count toward the server's memory limit.
   * While the value is nonzero, the session keeps its receive buffer allocated for the next piece of the upload.
   */
  readonly bufferedBytes: number;
  /** Called when the session closes. */
  close(): void;
}

export class RpcSession implements BudgetedClient, EvictableClient {
  /** The client's event streams, keyed by sequence number. At most STREAMS_MAX entries (rpc_handlers.ts). */
  readonly streams = new Map<Seq, EventStream>();
  attachment: SessionAttachment | undefined = undefined;
  monitor: LogStream | undefined;
  /** The client's unfinished queries. At most QUERIES_MAX entries (query_handlers.ts). */
  readonly queries = new Set<QueryStream>();
  /** The queries that were streamed to this client and can still be answered. */
  readonly pendingQueries: PendingQueries;
  readonly outbox: Outbox;
  readonly eventReplies: EventReplies = new EventReplies((replies) => {
    if (this.#state === "closed") return;
    this.outbox.compose(() => replies.forEach(({ seq, error }) => this.reply(seq, error!)));
  });

  readonly #commands: ReadonlyMap<string, ServedCommand>;
  readonly #connection: StreamConnection;
  readonly #decoder = new FrameDecoder();
  readonly #header: RequestHeader = { command: "", seq: 0 };
  readonly #account: ClientAccount;
  readonly #handleRequests = () => this.#handleBufferedRequests();
  #state: SessionState = "new";
  /** The client's token, which determines its permissions. Undefined until the state is `ready`. */
  #token: AccessToken | undefined;
  #delaysRevocation = false;
  #expected: Expected = "header";
  #command: ServedCommand | undefined;
  /** The name of the last command, if it takes no body and nothing has followed it yet. */
  #bodilessCommand: string | undefined;
  /** Resolves when the current request completes. Undefined if no request is in progress. */
  #pending: Promise<void> | undefined;
  /** True if the client must read all queued output before its next request is handled. */
  #isWaitingForOutbox = false;
  /** True if the current request must wait until all earlier `event` requests have been answered. */
  #isHeaderDeferred = false;
  #receivedBytes = 0;
  #lastRequest: number;

  constructor(
    readonly context: RpcContext,
    commands: ReadonlyMap<string, ServedCommand>,
    connection: StreamConnection,
  ) {
    this.#commands = commands;
    this.#connection = connection;
    this.#account = context.budget.open(this);
    this.#lastRequest = context.counters.commands;
    this.pendingQueries = new PendingQueries(context.clock);
    this.outbox = new Outbox(connection, context, () => {
      if (this.#isWaitingForOutbox) this.outbox.compose(this.#handleRequests);
    }, () => this.#account.update());
  }

  get bufferedBytes(): number {
    return this.outbox.bufferedBytes + this.#decoder.ownBytes + this.#attachedBytes;
  }

  get transferredBytes(): number {
    return this.#receivedBytes + this.outbox.sentBytes;
  }

  drop(): void {
    if (this.#state === "closed") return;
    this.context.counters.clientsDropped++;
    this.context.log.clientDropped(this.#connection.remote, this.bufferedBytes);
    this.close();
  }

  get remote(): string {
    return this.#connection.remote;
  }

  get isUnauthenticated(): boolean {
    return this.#state !== "ready" || this.isGuest;
  }

  get isGuest(): boolean {
    return this.#token?.role === "guest";
  }

  get isBusy(): boolean {
    // Always treat guests (clients without a token) as idle, because a full server evicts idle clients first.
    // Otherwise, busy guests could fill the server and cause new clients to be evicted before logging in.
    if (this.isGuest) return false;
    return this.streams.size > 0 || this.monitor !== undefined ||
      this.queries.size > 0 || this.attachment?.isBusy === true ||
      this.#pending !== undefined || this.eventReplies.idle !== undefined || this.outbox.bufferedBytes > 0;
  }

  get lastRequest(): number {
    return this.#lastRequest;
  }

  get isHandshakeDone(): boolean {
    return this.#state !== "new";
  }

  /** Serves the client until either side closes the connection. Never rejects. */
  async run(): Promise<void> {
    try {
      await this.#serve();
      if (this.#state === "closing") await this.sent();
    } catch (error) {
      this.context.log.badRequest(errorText(error));
    } finally {
      this.close();
    }
  }

  /** Closes the connection, and stops its streams, monitor and queries. Idempotent. */
  close(): void {
    if (this.#state === "closed") return;
    this.#state = "closed";
    this.stopMonitor();
    this.attachment?.close();
    for (const stream of this.streams.values()) this.context.events.remove(stream);
    this.streams.clear();
    for (const query of this.queries) query.stop();
    this.queries.clear();
    this.pendingQueries.clear();
    this.outbox.close();
    this.#connection.close();
    this.#account.close();
  }

  /** Handles a chunk of received bytes. Do not modify the chunk until all of its requests have been handled. */
  onBytes(chunk: Uint8Array): void {
    this.#receivedBytes += chunk.length;
    this.#decoder.push(chunk);
    this.outbox.compose(this.#handleRequests);
  }

  /**
   * Called after a valid handshake. Sets the state to `unauthenticated` if a token is required, or to `ready`
   * otherwise.
   */
  onHandshake(): void {
    this.#token = this.context.access.initial;
    this.#state = this.#token === undefined ? "unauthenticated" : "ready";
  }

  /** Grants the client the token's permissions, and moves to the `ready` state. */
  onAuthenticated(token: AccessToken): void {
    this.#token = token;
    this.#state = "ready";
  }

  /** Closes the connection if the client's token is no longer valid. */
  onTokensReplaced(): void {
    if (this.#isRevoked && !this.#delaysRevocation) this.close();
  }

  /**
   * Runs a handler that may revoke this client's token. The revocation is delayed so that the client still gets the
   * reply. If the token was revoked, the session then closes without handling any more requests.
   */
  async replyBeforeRevocation(handle: () => Promise<void>): Promise<void> {
    this.#delaysRevocation = true;
    try {
      await handle();
    } finally {
      this.#delaysRevocation = false;
      if (this.isOpen && this.#isRevoked) this.#state = "closing";
    }
  }

  get #isRevoked(): boolean {
    return this.#token !== undefined && !this.context.access.isValid(this.#token);
  }

  stopMonitor(): void {
    this.monitor?.stop();
    this.monitor = undefined;
  }

  /**
   * Appends a reply header. After an `await`, a handler must wrap this call in {@linkcode resume}.
   * @returns the writer for the reply body.
   */
  reply(seq: Seq, error: string): MsgpackWriter {
    const { replies } = this.context;
    encodeResponseHeader(replies, seq, error);
    return replies;
  }

  /**
   * Sends the reply of an asynchronous handler.
   * @param encodeReply writes the reply. Not called if the session has begun to close.
   */
  resume(encodeReply: () => void): void {
    if (this.isOpen) this.outbox.compose(encodeReply);
  }

  /** Resolves when all replies are sent, or when the client takes too long to read them. */
  async sent(): Promise<void> {
    await waitAtMost(this.context.clock, this.#connection.drained(), LINGER_MS);
  }

  /** True if the client has this role or a higher one. */
  hasRole(needed: Role): boolean {
    return this.#token !== undefined && roleIncludes(this.#token.role, needed);
  }

  /**
   * True until the session starts closing or a write fails. Requests are handled only while the session is open. A
   * disconnected client can leave thousands of requests behind, and handling them could block the agent for minutes.
   */
  get isOpen(): boolean {
    return this.#state !== "closing" && this.#state !== "closed" && !this.#connection.isClosed;
  }

  async #serve(): Promise<void> {
    while (this.isOpen) {
      const chunk = await this.#connection.read();
      if (chunk === null) return this.#onEndOfStream();
      this.onBytes(chunk);
      // Wait for the current request even if the session has closed, so that any error it throws is caught.
      for (;;) {
        this.#pending ??= this.eventReplies.idle;
        if (this.#pending === undefined && !(this.isOpen && this.outbox.isFull)) break;
        await this.#waitUntilFree();
        this.outbox.compose(this.#handleRequests);
      }
      this.#decoder.retain(this.#attachedBytes > 0);
      this.#account.update();
    }
  }

  get #attachedBytes(): number {
    return this.attachment?.bufferedBytes ?? 0;
  }

  /** Waits for the current request to complete. If no request is in progress, waits for the outbox to drain. */
  async #waitUntilFree(): Promise<void> {
    if (this.#pending === undefined) {
      this.#isWaitingForOutbox = true;
      await this.outbox.drained;
      this.#isWaitingForOutbox = false;
      return;
    }
    try {
      await this.#pending;
    } catch (error) {
      this.#failRequest(error);
    }
    this.#pending = undefined;
  }

  #handleBufferedRequests(): void {
    while (this.isOpen && this.#pending === undefined && !this.outbox.isFull) {
      const bytesMax = this.#state === "ready" ? REQUEST_BYTES_MAX : EARLY_REQUEST_BYTES_MAX;
      const replied = this.context.replies.length;
      try {
        if (this.#isHeaderDeferred) this.#onHeader();
        else if (this.#decoder.next(bytesMax)) this.#onValue();
        else return;
      } catch (error) {
        this.context.replies.truncate(replied); // discard a partial reply
        if (this.#expected === "header") this.#failHeader(error);
        else this.#failRequest(error);
      }
      this.outbox.onReplyComposed();
    }
  }

  #onValue(): void {
    const reader = this.context.reader.reset(this.#decoder.bytes, this.#decoder.start, this.#decoder.end);
    if (this.#expected === "header") {
      const previous = this.#bodilessCommand;
      this.#bodilessCommand = undefined;
      if (decodeRequestHeader(reader, this.#header) || previous === undefined) this.#onHeader();
      else this.#ignoreBody(previous);
    } else if (this.#expected === "body") this.#handle(this.#command!);
    else this.#expected = "header";
  }

  #ignoreBody(command: string): void {
    this.context.counters.bodiesIgnored++;
    this.context.log.bodyIgnored(command, this.remote);
  }

  #onHeader(): void {
    const { command: name, seq } = this.#header;
    if (name !== "event") this.#pending = this.eventReplies.idle;
    this.#isHeaderDeferred = this.#pending !== undefined;
    if (this.#isHeaderDeferred) return;
    this.#lastRequest = ++this.context.counters.commands;
    this.context.commands.record(1);
    const command = this.#commands.get(name);
    if (command !== undefined && command.request === undefined) this.#bodilessCommand = name;
    if (this.#state === "new" && name !== "handshake") {
      this.#refuse(seq, RpcErrorText.handshakeRequired, RpcErrorText.handshakeRequired);
    } else if (this.#state === "unauthenticated" && name !== "handshake" && name !== "auth") {
      this.context.log.commandBeforeAuth();
      this.reply(seq, RpcErrorText.authRequired);
      if (command?.request !== undefined) this.#expected = "ignored body";
    } else if (command === undefined) {
      this.#refuse(seq, RpcErrorText.unsupportedCommand, `command '${name}' not recognized`);
    } else if (this.#token !== undefined && !this.hasRole(command.role)) {
      this.#deny(command, command.role);
      if (command.request !== undefined) this.#expected = "ignored body";
    } else {
      this.#expected = "body";
      this.#command = command;
      if (command.request === undefined) this.#handle(command);
    }
  }

  #handle(command: ServedCommand): void {
    const { seq } = this.#header;
    const request = command.request?.read(this.context.reader);
    const needed = command.roleOf?.(request);
    if (needed !== undefined && !this.hasRole(needed)) this.#deny(command, needed);
    else {
      const audited = command.auditText(request);
      if (audited !== undefined) this.context.audit.onCommand(audited, this.#token!, this.remote);
      const pending = command.handle(this, seq, request);
      if (pending !== undefined) this.#pending = pending;
    }
    this.#expected = "header";
  }

  /** Refuses a command that the client's role does not allow. */
  #deny(command: ServedCommand, needed: Role): void {
    const { command: name, seq } = this.#header;
    this.context.audit.onRefused(name, needed, this.#token!, this.remote);
    const reply = this.reply(seq, refusalText(name, needed, this.#token!));
    if (command.reply !== undefined) reply.mapHeader(0);
  }

  /** Replies with an error. The connection is closed after the reply is sent. */
  #refuse(seq: Seq, error: string, logged: string): void {
    this.reply(seq, error);
    this.context.log.badRequest(logged);
    this.#state = "closing";
  }

  #failHeader(error: unknown): void {
    this.context.counters.malformed++;
    this.context.log.badHeader(errorText(error));
    this.#state = "closing";
  }

  #failRequest(error: unknown): void {
    if (!this.isOpen) return;
    this.context.counters.malformed++;
    const cause = errorText(error);
    this.context.log.badRequest(error instanceof WireError ? `decode failed: ${cause}` : cause);
    this.#state = "closing";
  }

  #onEndOfStream(): void {
    if (this.#state === "closed") return;
    const isCutShort = this.#decoder.unreadBytes > 0;
    const cause = new WireError(isCutShort ? "unexpected EOF" : "EOF");
    if (this.#expected !== "header") this.#failRequest(cause);
    else if (isCutShort) this.#failHeader(cause);
    else this.#state = "closing"; // The client can still read its replies.
  }
}
