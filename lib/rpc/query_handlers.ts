/** Handles the RPC commands for user events, queries and encryption keys. */
import { queryLimitText } from "../base/recognized_texts.ts";
import { isLiteral } from "../support/regex/re2_engine.ts";
import { errorText } from "../base/error_text.ts";
import type { KeyResult } from "../serf/keys/key_manager.ts";
import type { Seq } from "./headers.ts";
import { type RequestOf, RPC_COMMANDS } from "./commands.ts";
import type { KeyReply } from "./messages.ts";
import { QueryStream } from "./query_stream.ts";
import type { KeyCommands } from "./rpc_backend.ts";
import { RpcErrorText } from "./rpc_error.ts";
import type { RpcSession } from "./rpc_session.ts";
import { REASON_LENGTH_MAX } from "../serf/queries/request_faults.ts";
import type { Handlers } from "./served_commands.ts";

/** The maximum number of unfinished queries per connection. HashiCorp's agents have no limit. */
const QUERIES_MAX = 512;
const NS_PER_MS = 1e6;

export const QUERY_HANDLERS = {
  event(session, seq, { name, payload, coalesce }) {
    session.eventReplies.add(seq, (done) => session.context.backend.userEvent(name, payload, coalesce, done));
  },

  query(session, seq, request) {
    if (![...request.filterTags.values()].every(isLiteral)) return checkAndStart(session, seq, request);
    return void session.reply(seq, startQuery(session, seq, request));
  },

  respond(session, seq, { id, payload, decline }) {
    const pending = session.pendingQueries.get(id);
    if (pending === undefined) return void session.reply(seq, RpcErrorText.noSuchQuery);
    if (decline && pending.isRequest) pending.reportUnsent?.(decline.slice(0, REASON_LENGTH_MAX));
    const error = decline === undefined ? errorOf(() => pending.respond(payload)) : "";
    // Remove finished queries immediately. Otherwise they could fill the list and cause an unanswered query to be
    // evicted.
    if (decline !== undefined || pending.isRequest && error === "") session.pendingQueries.release(id);
    // To match HashiCorp's agents, the error message always says "key query", even for other kinds of query.
    session.reply(seq, error === "" ? "" : `failed to respond to key query: ${error}`);
  },

  "install-key": (session, seq, key) =>
    replyKeys(session, seq, "install-key", (keys, done) => keys.install(key, done)),
  "use-key": (session, seq, key) => replyKeys(session, seq, "use-key", (keys, done) => keys.use(key, done)),
  "remove-key": (session, seq, key) =>
    replyKeys(session, seq, "remove-key", (keys, done) => keys.remove(key, done)),
  "list-keys": (session, seq) => replyKeys(session, seq, "list-keys", (keys, done) => keys.list(done)),
} satisfies Partial<Handlers>;

/** @returns the error message, or "" on success. */
function startQuery(
  session: RpcSession,
  seq: Seq,
  { name, payload, timeoutNs, progress, ...filters }: RequestOf<"query">,
): string {
  const params = { ...filters, timeoutMs: Number(timeoutNs) / NS_PER_MS };
  return errorOf(() => {
    if (session.queries.size >= QUERIES_MAX) throw new Error(queryLimitText(QUERIES_MAX));
    const onEnd = (ended: QueryStream) => session.queries.delete(ended);
    const stream = new QueryStream(seq, session.outbox, session.context.clock, progress, onEnd);
    // Outbox.compose() ensures that the reply to this request is sent before any query results.
    stream.begin(session.context.backend.query(name, payload?.slice() ?? null, params, stream));
    session.queries.add(stream);
  });
}

/** Starts the query, or replies with an error if a filter's regular expression is invalid or too large. */
async function checkAndStart(
  session: RpcSession,
  seq: Seq,
  request: RequestOf<"query">,
): Promise<void> {
  const fault = await session.context.expressions.check(request.filterTags).then(() => "", errorText);
  session.resume(() => session.reply(seq, fault || startQuery(session, seq, request)));
}

/** Replies to an encryption key request. The reply includes a body even if the request fails. */
async function replyKeys(
  session: RpcSession,
  seq: Seq,
  command: "install-key" | "use-key" | "remove-key" | "list-keys",
  ask: (keys: KeyCommands, done: (result: KeyResult) => void) => void,
): Promise<void> {
  const { reply } = RPC_COMMANDS[command];
  let result: KeyReply & Pick<KeyResult, "error">;
  try {
    result = await new Promise<KeyResult>((done) => ask(session.context.backend.keys, done));
  } catch (cause) {
    result = { ...reply.none(), error: errorText(cause) };
  }
  session.resume(() => reply.write(session.reply(seq, result.error), result));
}

/** Runs `work`. @returns the error message, or "" on success. */
function errorOf(work: () => void): string {
  try {
    work();
    return "";
  } catch (cause) {
    return errorText(cause);
  }
}
