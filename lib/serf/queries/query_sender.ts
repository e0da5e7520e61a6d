/** Sends queries from the local node. See protocol.md D.5, interfaces.md 6.3. */
import { SizeLimitError, StateError } from "../../base/errors.ts";
import { MessageType } from "../../memberlist/messages/message_type.ts";
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import type { SerfEngine } from "../engine.ts";
import type { MessageRouter } from "../gossip/message_router.ts";
import { LONG_MESSAGE_BYTES_MAX } from "../options.ts";
import { DirectDelivery } from "./direct_delivery.ts";
import { INTERNAL_PREFIX } from "./internal_queries.ts";
import type { CollectedQuery, QuerySink, RunningQuery } from "./query_collector.ts";
import { QueryEndDetector } from "./query_end.ts";
import { TAG_FILTERS_MAX } from "./query_filters.ts";
import { encodeFilter, encodeQuery, QueryFlag, type QueryMessage } from "./query_messages.ts";
import { StreamQueue } from "./stream_queue.ts";

/** Query options: filters, acks, relays and timeout. */
export interface QueryParams {
  /**
   * Names of the target nodes, or empty for all nodes. A query with only a few targets bypasses gossip, provided that
   * they all support direct queries. Any other query is gossiped, and also sent to each named member over UDP.
   */
  readonly filterNodes: readonly string[];
  /**
   * Maps tag names to regular expressions, all of which must match. The expressions use RE2 syntax and can match any
   * part of the tag value. A missing tag is treated as an empty value.
   */
  readonly filterTags: ReadonlyMap<string, string>;
  /** True to request an ack from each node that matches. */
  readonly requestAck: boolean;
  /** How many other members forward each ack and response, as a backup for the direct path: 0..255. */
  readonly relayFactor: number;
  /** If 0, the default timeout is used. If negative, the query ends immediately. */
  readonly timeoutMs: number;
  /**
   * True for a request, which is a query to exactly one live member. `queryBytesMax` does not apply if the request is
   * sent directly rather than gossiped.
   */
  readonly isRequest?: boolean | undefined;
  /**
   * True if the caller is sending more queries in quick succession than gossip can carry. In a small cluster, the query
   * is then sent directly to each live member.
   */
  readonly isBurst?: boolean | undefined;
}

export const QUERY_DEFAULTS: QueryParams = Object.freeze({
  filterNodes: [],
  filterTags: new Map<string, string>(),
  requestAck: false,
  relayFactor: 0,
  timeoutMs: 0,
});

/** The default query timeout is this many gossip intervals for each decimal digit in the node count. */
const TIMEOUT_ROUNDS = 16;
/** The first Serf protocol version that supports queries. */
const PROTOCOL_MIN = 4;
/** Exclusive upper bound for query IDs, so that they fit in a Go int32. */
const ID_BOUND = 2 ** 31;
/**
 * Queries with more targets than this are gossiped. Up to this limit, sending directly takes no more packets than
 * gossip would.
 */
const DIRECT_MEMBERS_MAX = 8;
/**
 * In clusters up to this size, queries marked `isBurst` are sent directly to each member instead of being gossiped.
 * Members of such a small cluster all respond immediately anyway, and sending one packet to each costs no more than
 * receiving their responses.
 */
export const BURST_MEMBERS_MAX = 64;
/**
 * Retries are normally also relayed through other members. During a burst of queries, relaying is skipped if more than
 * this many members have not replied. The likely cause is overload, which relaying would make worse.
 */
const RELAYED_MEMBERS_MAX = 2;
const NS_PER_MS = 1_000_000;

/** Returns the default query timeout, which is long enough for gossip to reach all nodes. */
export function defaultQueryTimeoutMs(gossipIntervalMs: number, nodes: number): number {
  return gossipIntervalMs * TIMEOUT_ROUNDS * Math.ceil(Math.log10(nodes + 1));
}

/** Sends queries. The local node also handles its own queries, just as it handles those from peers. */
export class QuerySender {
  readonly #engine: SerfEngine;
  readonly #router: MessageRouter;
  readonly #writer = new MsgpackWriter(1024);
  /** This queue does not need to be stopped: shutdown ends all queries, so their queued messages are discarded. */
  readonly #streams: StreamQueue;
  /**
   * The ID of the last query sent without gossip. These IDs are sequential: receivers remember thousands of them to
   * detect duplicates, so random IDs would sometimes collide.
   */
  #directId: number | undefined = undefined;

  constructor(engine: SerfEngine, router: MessageRouter) {
    this.#engine = engine;
    this.#router = router;
    this.#streams = new StreamQueue(engine);
  }

  /**
   * Sends a query. If this method throws, nothing was sent.
   * @param payload the bytes to send, or null for no payload. The bytes are copied.
   * @throws {SizeLimitError} `query exceeds limit of N bytes`, or too many tag filters.
   * @throws {StateError} `Feature not supported` with Serf protocol 3 and below; `too many queries are running`;
   *   `There is no live member NAME` for a request.
   */
  send(name: string, payload: Uint8Array | null, params: QueryParams, sink: QuerySink): RunningQuery {
    const { collector, memberlist, options } = this.#engine;
    if (options.memberlist.delegateProtocol < PROTOCOL_MIN) throw new StateError("Feature not supported");
    if (params.filterTags.size > TAG_FILTERS_MAX) {
      throw new SizeLimitError(`query has more than ${TAG_FILTERS_MAX} tag filters; use fewer`);
    }
    const nodes = memberlist.aliveCount;
    const timeoutMs = params.timeoutMs === 0
      ? defaultQueryTimeoutMs(options.memberlist.gossipIntervalMs, nodes)
      : params.timeoutMs;
    const isBurst = params.isBurst === true && nodes <= BURST_MEMBERS_MAX;
    const named = new Set(
      isBurst && params.filterNodes.length === 0 ? this.#liveNames() : params.filterNodes,
    );
    const isDirect = (isBurst || named.size <= DIRECT_MEMBERS_MAX) && this.#isDirect(named);
    if (params.isRequest && (named.size !== 1 || !memberlist.liveNode(params.filterNodes[0]!))) {
      throw new StateError(`There is no live member ${params.filterNodes.join(" and ")}`);
    }
    const query = this.#compose(name, payload, { ...params, timeoutMs }, isDirect);
    const message = this.#encode(query, params.isRequest && isDirect ? Infinity : options.queryBytesMax);
    const end = isInternal(name) ? undefined : new QueryEndDetector(this.#engine, sink);
    const running = collector.begin(query, nodes, timeoutMs, end ?? sink);
    named.delete(query.sourceNode);
    if (isDirect) this.#deliver(query, running, named);
    this.#router.onOwnQuery(message.subarray(1));
    if (!isDirect) this.#assistGossip(message, named);
    end?.start(running, params.filterNodes, params.filterTags);
    return running;
  }

  #liveNames(): string[] {
    const { table, memberlist } = this.#engine;
    return table.all.map(({ name }) => name).filter((name) => memberlist.liveNode(name) !== undefined);
  }

  /** True if all named members are live, and both they and the local node support direct queries. */
  #isDirect(named: ReadonlySet<string>): boolean {
    const { table, memberlist, localName } = this.#engine;
    return named.size > 0 &&
      [localName, ...named].every((name) =>
        table.get(name)?.isModern && memberlist.liveNode(name) !== undefined
      );
  }

  #deliver(query: QueryMessage, running: CollectedQuery, members: ReadonlySet<string>): void {
    const kept = { ...query, payload: query.payload && new Uint8Array(query.payload) };
    const mayRelay = () =>
      members.size <= DIRECT_MEMBERS_MAX ||
      [...members].filter((name) => !running.hasReached(name)).length <= RELAYED_MEMBERS_MAX;
    const deliveries = [...members].map((name) =>
      new DirectDelivery(this.#engine, this.#streams, kept, running, name, mayRelay)
    );
    running.onEnded = () => deliveries.forEach((delivery) => delivery.stop());
    for (const delivery of deliveries) delivery.send();
  }

  /**
   * Also sends a gossiped query straight to the named members, in case gossip misses one. Skips large queries, which
   * are sent to every member anyway.
   */
  #assistGossip(message: Uint8Array, members: ReadonlySet<string>): void {
    const { broadcasts, memberlist } = this.#engine;
    if (broadcasts.isLong(message.length - 1)) return;
    for (const name of members) {
      const node = memberlist.liveNode(name);
      if (node !== undefined) memberlist.sendUser(node.address, message);
    }
  }

  /**
   * @returns a copy of the encoded query, because a local handler may immediately send another query and reuse the
   *   buffer.
   * @throws {SizeLimitError} when the query is too long.
   */
  #encode(query: QueryMessage, bytesAllowed: number): Uint8Array {
    const { broadcasts } = this.#engine;
    encodeQuery(this.#writer.reset().byte(MessageType.user), query);
    const bytes = this.#writer.length - 1;
    const bytesMax = Math.min(bytesAllowed, LONG_MESSAGE_BYTES_MAX);
    if (bytes > bytesMax) throw new SizeLimitError(`query exceeds limit of ${bytesMax} bytes`);
    // Set `noBroadcast` on a query that does not fit in a packet. HashiCorp's agents could never forward it, so it
    // would stay in their gossip queues forever.
    if (broadcasts.isLong(bytes)) {
      encodeQuery(this.#writer.reset().byte(MessageType.user), {
        ...query,
        flags: query.flags | QueryFlag.noBroadcast,
      });
    }
    return this.#writer.copy();
  }

  #nextId(isDirect: boolean): number {
    const { random } = this.#engine;
    if (!isDirect) return random.below(ID_BOUND);
    this.#directId = ((this.#directId ?? random.below(ID_BOUND)) + 1) % ID_BOUND;
    return this.#directId;
  }

  #compose(name: string, payload: Uint8Array | null, params: QueryParams, isDirect: boolean): QueryMessage {
    const { queryClock, memberlist: { local } } = this.#engine;
    const filters: Uint8Array[] = [];
    if (params.filterNodes.length > 0) {
      filters.push(encodeFilter({ kind: "nodes", names: params.filterNodes }));
    }
    for (const [tag, expr] of params.filterTags) filters.push(encodeFilter({ kind: "tag", tag, expr }));
    return {
      lTime: queryClock.time,
      id: this.#nextId(isDirect),
      addr: local.ip,
      port: local.port,
      sourceNode: local.name,
      filters,
      flags: (params.requestAck ? QueryFlag.ack : 0) | (isInternal(name) ? 0 : QueryFlag.extended) |
        (params.isRequest ? QueryFlag.request : 0) |
        // The target may have just been downgraded to a version that ignores the `direct` flag. `noBroadcast` stops
        // that version from gossiping the query.
        (isDirect ? QueryFlag.direct | QueryFlag.noBroadcast : 0),
      relayFactor: params.relayFactor,
      timeoutNs: Math.max(
        -Number.MAX_SAFE_INTEGER,
        Math.min(Number.MAX_SAFE_INTEGER, Math.round(params.timeoutMs * NS_PER_MS)),
      ),
      name,
      payload,
    };
  }
}

/**
 * True for an internal query. Unlike other queries, internal queries do not end early once all live members have
 * answered, because `serf reachability` also waits for acks from members marked as failed.
 */
function isInternal(name: string): boolean {
  return name.startsWith(INTERNAL_PREFIX);
}
