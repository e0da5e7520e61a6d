/**
 * Handles most RPC commands. The rest are in query_handlers.ts (events, queries and keys), report_handlers.ts and
 * deploy_handlers.ts.
 *
 * Handlers encode each reply in one step, so that replies are never interleaved with events or log lines.
 */
import { errorText } from "../base/error_text.ts";
import { parseEventFilters } from "../handlers/event_filter.ts";
import { parseLogLevel } from "../agent/log/log_format.ts";
import { sleep } from "../support/timing.ts";
import { loadRe2 } from "../support/regex/re2_engine.ts";
import { runToEnd } from "../base/sliced_work.ts";
import type { ListedMember } from "../serf/members/member.ts";
import { DEPLOY_HANDLERS } from "./deploy_handlers.ts";
import { EventStream } from "./event_stream.ts";
import type { Seq } from "./headers.ts";
import { LogStream } from "./log_stream.ts";
import { isLiteralRequest } from "./member_filter.ts";
import { RPC_COMMANDS } from "./commands.ts";
import { type MembersFilter, RPC_VERSION } from "./messages.ts";
import { QUERY_HANDLERS } from "./query_handlers.ts";
import { REPORT_HANDLERS } from "./report_handlers.ts";
import { RpcErrorText } from "./rpc_error.ts";
import type { RpcSession, ServedCommand } from "./rpc_session.ts";
import { type Handlers, servedCommands } from "./served_commands.ts";

/** The maximum number of event streams per connection. HashiCorp's agents have no limit. */
const STREAMS_MAX = 1024;
/**
 * The maximum number of addresses in a `join` request. Each address costs a connection attempt and may add a line to
 * the error message.
 */
const JOIN_ADDRESSES_MAX = 1024;

/** The empty `event_handlers` section that non-admin clients see in the `stats` reply. */
const NO_HANDLERS = {};

const HANDLERS: Handlers = {
  ...QUERY_HANDLERS,
  ...REPORT_HANDLERS,
  ...DEPLOY_HANDLERS,

  handshake(session, seq, version) {
    if (version !== RPC_VERSION) session.reply(seq, RpcErrorText.unsupportedVersion);
    else if (session.isHandshakeDone) session.reply(seq, RpcErrorText.handshakeRepeated);
    else {
      session.onHandshake();
      session.reply(seq, "");
    }
  },

  auth(session, seq, secret) {
    const { access, audit } = session.context;
    const token = access.find(secret);
    if (token === undefined) {
      audit.onWrongToken(session.remote);
      session.reply(seq, RpcErrorText.invalidToken);
    } else {
      session.onAuthenticated(token);
      session.reply(seq, "");
    }
  },

  members: (session, seq) => replyMembers(session, seq, "", session.context.backend.members()),

  "members-filtered"(session, seq, filter) {
    if (!isLiteralRequest(filter)) return replyMatching(session, seq, filter);
    const { backend, memberFilter } = session.context;
    return replyMembers(session, seq, "", runToEnd(memberFilter.select(filter, backend.members())));
  },

  async join(session, seq, { addresses, replay }) {
    let count = 0;
    let error = "";
    try {
      if (addresses.length > JOIN_ADDRESSES_MAX) throw new Error(`more than ${JOIN_ADDRESSES_MAX} addresses`);
      count = addresses.length === 0 ? 0 : await session.context.backend.join(addresses, replay);
    } catch (cause) {
      error = errorText(cause);
    }
    session.resume(() => RPC_COMMANDS.join.reply.write(session.reply(seq, error), count));
  },

  async leave(session, seq) {
    const { backend, log } = session.context;
    log.leaveTriggered();
    const error = await outcomeOf(backend.leave());
    if (error !== "") log.leaveFailed(error);
    session.resume(() => session.reply(seq, error));
    await session.sent();
    backend.shutdown();
    session.close();
  },

  "force-leave": (session, seq, { node, prune }) =>
    replyWhenDone(session, seq, session.context.backend.forceLeave(node, prune)),

  tags: (session, seq, { set, remove }) =>
    replyWhenDone(session, seq, session.context.backend.setTags(set, remove)),

  drain: (session, seq, isOff) => drain(session, seq, isOff, []),
  "drain-services": (session, seq, { isOff, targets }) => drain(session, seq, isOff, targets),

  invitation: ({ context }) => context.backend.invitation(),

  reload: (session, seq) =>
    session.replyBeforeRevocation(async () => {
      const result = await session.context.backend.reload()
        .catch((cause) => ({ faults: [errorText(cause)], notes: [] }));
      const error = result.faults.length > 0 ? RpcErrorText.reloadRefused : "";
      session.resume(() => RPC_COMMANDS.reload.reply.write(session.reply(seq, error), result));
    }),

  /**
   * Replies with the agent's statistics. Event handler command lines may contain secrets, so only admins see them here.
   * However, the command line of a slow or failed handler is also logged, and any authenticated client can read the
   * log.
   */
  stats(session, seq) {
    const { backend, stats } = session.context;
    const all = backend.stats();
    stats.encode(
      session.reply(seq, ""),
      session.hasRole("admin") ? all : { ...all, event_handlers: NO_HANDLERS },
    );
  },

  "get-coordinate"(session, seq, node) {
    const coordinate = session.context.backend.coordinateOf(node);
    const { reply } = RPC_COMMANDS["get-coordinate"];
    reply.write(session.reply(seq, ""), { coordinate, isKnown: coordinate !== undefined });
  },

  stream(session, seq, { types, ...extras }) {
    const filters = parseEventFilters(types);
    if (filters === undefined) session.reply(seq, RpcErrorText.invalidFilter);
    else if (session.streams.has(seq)) session.reply(seq, RpcErrorText.streamExists);
    else if (session.streams.size >= STREAMS_MAX) session.reply(seq, `More than ${STREAMS_MAX} streams`);
    else {
      session.reply(seq, "");
      const { outbox, pendingQueries } = session;
      const stream = new EventStream(
        seq,
        filters,
        outbox,
        pendingQueries,
        session.hasRole(RPC_COMMANDS.respond.role),
        extras,
      );
      session.streams.set(seq, stream);
      session.context.events.add(stream);
    }
  },

  monitor(session, seq, levelName) {
    const name = levelName.toUpperCase();
    const level = parseLogLevel(name);
    if (level === undefined) session.reply(seq, `Unknown log level: ${name}`);
    else if (session.monitor !== undefined) session.reply(seq, RpcErrorText.monitorExists);
    else {
      session.reply(seq, "");
      session.monitor = new LogStream(seq, session.outbox);
      session.monitor.start(session.context.backend.logRing, level);
    }
  },

  /** Stops the stream or monitor with the given sequence number. An unknown number is not an error. */
  stop(session, seq, stopped) {
    if (session.monitor?.seq === stopped) session.stopMonitor();
    const stream = session.streams.get(stopped);
    if (stream !== undefined) {
      session.streams.delete(stopped);
      session.context.events.remove(stream);
    }
    session.reply(seq, "");
  },
};

/** All RPC commands, by name. */
export const SERVED_COMMANDS: ReadonlyMap<string, ServedCommand> = servedCommands(HANDLERS);

/**
 * Replies with the members that match a regex filter, or with an error if the filter is invalid. The search yields
 * periodically to avoid blocking the agent.
 */
async function replyMatching(session: RpcSession, seq: Seq, filter: MembersFilter): Promise<void> {
  const { backend, clock, log, memberFilter } = session.context;
  let accepted: readonly ListedMember[] = [];
  let error = "";
  try {
    await loadRe2();
    const steps = memberFilter.select(filter, [...backend.members()]);
    let step = steps.next();
    for (; step.done !== true && session.isOpen; step = steps.next()) await sleep(clock, memberFilter.waitMs);
    accepted = step.value ?? [];
  } catch (cause) {
    error = errorText(cause);
    log.badRequest(error);
  }
  session.resume(() => replyMembers(session, seq, error, accepted));
}

function replyMembers(session: RpcSession, seq: Seq, error: string, members: readonly ListedMember[]): void {
  session.context.members.encodeList(session.reply(seq, error), members);
}

async function replyWhenDone(session: RpcSession, seq: Seq, work: Promise<void>): Promise<void> {
  const error = await outcomeOf(work);
  session.resume(() => session.reply(seq, error));
}

/** Resolves to the error message, or to "" if `work` succeeds. */
function outcomeOf(work: Promise<void>): Promise<string> {
  return work.then(() => "", errorText);
}

async function drain(
  session: RpcSession,
  seq: Seq,
  isOff: boolean,
  targets: readonly string[],
): Promise<void> {
  let notes: readonly string[] = [];
  let error = "";
  try {
    notes = await session.context.backend.hostServices.drain(!isOff, targets);
  } catch (cause) {
    error = errorText(cause);
  }
  session.resume(() => RPC_COMMANDS.drain.reply.write(session.reply(seq, error), notes));
}
