/** Sends queries of the local node. See protocol.md D.5, interfaces.md 6.3. */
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

/** The options of a query: filters, acks, relays and timeout. */
export interface QueryParams {
  /**
   * The names of the nodes that the query is for; empty for all nodes. A query for a few modern members goes only to
   * them. Otherwise, a named member receives the query by gossip, and also directly in a datagram.
   */
  readonly filterNodes: readonly string[];
  /**
   * Regular expressions for the values of tags, by tag name. They have the syntax of RE2, and can match any part of a
   * value. All must match. A missing tag counts as an empty value.
   */
  readonly filterTags: ReadonlyMap<string, string>;
  /** True to request an ack from each node that matches. */
  readonly requestAck: boolean;
  /** Number of members that relay each ack and response, in addition to the direct datagram: 0..255. */
  readonly relayFactor: number;
  /** If 0, the default timeout is used. If negative, the query ends immediately. */
  readonly timeoutMs: number;
  /** True for a request. It names one live member. If it is direct, `queryBytesMax` does not limit it. */
  readonly isRequest?: boolean | undefined;
  /** True for one of more queries than gossip carries. In a small cluster, it is sent as if it named all live members. */
  readonly isBurst?: boolean | undefined;
}

export const QUERY_DEFAULTS: QueryParams = Object.freeze({
  filterNodes: [],
  filterTags: new Map<string, string>(),
  requestAck: false,
  relayFactor: 0,
  timeoutMs: 0,
});

/** The default timeout is this number of gossip intervals, multiplied by the number of digits of the node count. */
const TIMEOUT_ROUNDS = 16;
/** The first version of Serf's protocol that has queries. */
const PROTOCOL_MIN = 4;
/** Query IDs are below this bound, so that they fit into Go's type int32. */
const ID_BOUND = 2 ** 31;
/** A query for more members is gossiped. Up to this number, its sender sends no more packets than gossip would take. */
const DIRECT_MEMBERS_MAX = 8;
/** Up to this number of members, they respond without a delay anyway. A copy for each costs as much as their responses. */
export const BURST_MEMBERS_MAX = 64;
/** If more members than this are silent in a burst, the cause is likely overload, to which relays would only add. */
const RELAYED_MEMBERS_MAX = 2;
const NS_PER_MS = 1_000_000;

/** The default timeout of a query: long enough for gossip to reach all nodes. */
export function defaultQueryTimeoutMs(gossipIntervalMs: number, nodes: number): number {
  return gossipIntervalMs * TIMEOUT_ROUNDS * Math.ceil(Math.log10(nodes + 1));
}

/** Sends queries. The local node also handles them, like queries of other nodes. */
export class QuerySender {
  readonly #engine: SerfEngine;
  readonly #router: MessageRouter;
  readonly #writer = new MsgpackWriter(1024);
  /** It needs no stop of its own: at a shutdown all queries end, and it drops their copies. */
  readonly #streams: StreamQueue;
  /** Direct queries have consecutive IDs, because their receivers remember so many that random ones would collide. */
  #directId: number | undefined = undefined;

  constructor(engine: SerfEngine, router: MessageRouter) {
    this.#engine = engine;
    this.#router = router;
    this.#streams = new StreamQueue(engine);
  }

  /**
   * Sends a query. After an error, nothing was sent.
   * @param payload is copied; null for no payload.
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

  /** True if the query is for live members, and they and the local node know direct queries. */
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

  /** Sends a gossiped query to the named members too, because gossip can miss one. A long query goes to all anyway. */
  #assistGossip(message: Uint8Array, members: ReadonlySet<string>): void {
    const { broadcasts, memberlist } = this.#engine;
    if (broadcasts.isLong(message.length - 1)) return;
    for (const name of members) {
      const node = memberlist.liveNode(name);
      if (node !== undefined) memberlist.sendUser(node.address, message);
    }
  }

  /**
   * @returns a copy, because the receiver of the local query event can send the next query at once.
   * @throws {SizeLimitError} when the query is too long.
   */
  #encode(query: QueryMessage, bytesAllowed: number): Uint8Array {
    const { broadcasts } = this.#engine;
    encodeQuery(this.#writer.reset().byte(MessageType.user), query);
    const bytes = this.#writer.length - 1;
    const bytesMax = Math.min(bytesAllowed, LONG_MESSAGE_BYTES_MAX);
    if (bytes > bytesMax) throw new SizeLimitError(`query exceeds limit of ${bytesMax} bytes`);
    // HashiCorp's agents would queue a long query for gossip, and keep it for ever because it fits into no packet.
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
        // A member that has just been rolled back takes it for a usual query, and must not gossip it.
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
 * Returns true for an internal query. When no alive member can still respond, other queries end early. An internal
 * query continues, because `serf reachability` also waits for acks from members that are listed as failed.
 */
function isInternal(name: string): boolean {
  return name.startsWith(INTERNAL_PREFIX);
}
