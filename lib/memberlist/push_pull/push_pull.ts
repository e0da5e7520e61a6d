/**
 * Push/pull: two members exchange their node tables and Serf's data over TCP. So members also receive what they missed
 * in gossip. A push/pull runs periodically with a random node, and at each join. See protocol.md B, C.8, C.9, C.13.
 *
 * ```
 * client     sends its table,  reads the reply
 * server     reads the request, sends its table            even if it does not merge the client's table
 * both       check versions, merge the nodes, pass Serf's data to Serf
 * ```
 * A large node table is merged in slices, and other messages are handled between the slices. These messages can be
 * about the same nodes. Incarnations and Lamport times make the result independent of the order.
 */
import { Address } from "../../base/address.ts";
import { SizeLimitError, StateError, TransportError, WireError } from "../../base/errors.ts";
import { LogLevel } from "../../base/ports.ts";
import { SlicedWork, type Steps } from "../../base/sliced_work.ts";
import { TimeShare } from "../../base/time_share.ts";
import { Timer } from "../../base/timer_heap.ts";
import type { Parts } from "../membership/parts.ts";
import type { MemberlistEngine } from "../engine.ts";
import { pushPullIntervalMs } from "../formulas.ts";
import type { Membership } from "../membership/membership.ts";
import { decodeErr, MessageType } from "../messages/messages.ts";
import { type NodeState, NodeStatus } from "../state/node_state.ts";
import { PushPullMessage } from "../messages/push_pull_messages.ts";
import { ExchangeSlot } from "./exchange_slot.ts";
import type { Partner } from "./partner.ts";
import { encodeState, type StateKind } from "./state_encoder.ts";
import type { StreamFrames } from "../network/stream_frames.ts";
import { findIncompatibility } from "../membership/version_check.ts";

/**
 * The maximum total size in bytes of the requests that are being merged. Above this limit, a request is answered, but
 * not merged. A later push/pull transfers the missing data.
 */
const MERGING_BYTES_MAX = 64 * 1024 * 1024;

/**
 * The maximum share of the event loop's time that this node uses to encode large push/pull replies. Above this limit,
 * it answers each request with its latest large reply, which can be out of date.
 */
const REPLY_TIME_SHARE = 0.1;
const REPLY_BURST_MS = 5;
/**
 * The maximum size of a reply that is not stored: about 900 members. Encoding such a reply takes only a millisecond.
 */
const SMALL_REPLY_BYTES = 64 * 1024;

/**
 * A node that knows at most this number of nodes has just started, and needs all others. It knows itself, and perhaps
 * those of the first gossip.
 */
const STARTING_NODES_MAX = 3;

/** A lagging member delays its periodic push/pull by this fraction of the interval. */
const POSTPONED_INTERVALS = 1 / 2;

/** Knows whether the node table can be trusted, see catch_up.ts. */
export interface TableReview {
  /** True if this node does not know which of the other nodes are alive. */
  readonly isOutdated: boolean;
  /** Called with the reply to a push/pull, after it was merged. */
  onReply(reply: PushPullMessage): Steps;
}

/** Exchanges the node table and Serf's data with other members over TCP. */
export class PushPull {
  /** True until the first push/pull, which makes this node a member of a cluster. */
  isNew = true;
  readonly review: TableReview;
  readonly slot: ExchangeSlot;
  readonly #parts: Parts;
  readonly #engine: MemberlistEngine;
  readonly #membership: Membership;
  readonly #frames: StreamFrames;
  readonly #merges: SlicedWork;
  readonly #timer = new Timer(() => this.#onTimer());
  #isRunning = false;
  /** True while the periodic push/pull runs. With a node that cannot be reached, it takes long. */
  #isExchanging = false;
  /** True if the periodic push/pull was put off because this process lags. That never happens twice in a row. */
  #isPostponed = false;
  /**
   * The latest large reply of each kind, with its encryption key. If encoding takes too much time, peers receive the
   * stored reply again.
   */
  readonly #lastReplies = new Map<string, { bytes: Uint8Array; key: Uint8Array | undefined }>();
  readonly #replyTime: TimeShare;
  /** The total size in bytes of the requests that are being merged. */
  #mergingBytes = 0;

  constructor(parts: Parts, review: TableReview) {
    const { engine, membership, frames } = parts;
    this.#parts = parts;
    this.#engine = engine;
    this.#membership = membership;
    this.#frames = frames;
    this.review = review;
    this.slot = new ExchangeSlot(engine);
    this.#merges = new SlicedWork(engine.clock);
    this.#replyTime = new TimeShare(engine.clock, REPLY_TIME_SHARE, REPLY_BURST_MS);
  }

  start(): void {
    this.#isRunning = true;
    this.#arm(this.#engine.random.uniform());
  }

  stop(): void {
    this.#isRunning = false;
    this.#engine.clock.disarm(this.#timer);
    this.#merges.stop();
  }

  /** A random alive node. Nodes that have answered a ping are preferred, because a hostile peer can forge many others. */
  randomPartner(except?: ReadonlySet<string>): NodeState | undefined {
    const { local, table } = this.#engine;
    const fits = (node: NodeState) =>
      node.status === NodeStatus.alive && node !== local && !except?.has(node.name);
    return table.sample(1, (node) => node.hasAnswered && fits(node))[0] ?? table.sample(1, fits)[0];
  }

  #onTimer(): void {
    this.#isPostponed = !this.#isPostponed && this.#engine.lag.slackMs > 0;
    if (this.#isPostponed) return this.#arm(POSTPONED_INTERVALS);
    this.#arm(1);
    // Frees the memory of the stored replies, which can have megabytes.
    this.#lastReplies.clear();
    const node = this.#isExchanging ? undefined : this.randomPartner();
    if (node === undefined) return;
    this.#isExchanging = true;
    this.#exchangeAt(node.address, node.name, "periodic", (error) => {
      this.#isExchanging = false;
      if (error === undefined || !this.#isRunning) return;
      this.#engine.logger.log(
        LogLevel.error,
        `memberlist: Push/Pull with ${node.name} failed: ${error.message}`,
      );
    });
  }

  /**
   * Runs a push/pull. If the partner has a name, a ping to this name comes first. The ping uses TCP, so that it arrives
   * wherever the push/pull would. An agent with another name closes the connection: a TransportError "closed".
   *
   * @param done called at most once, after the merge or a failure. If nothing can be sent, `done` is called before this
   *   method returns. Not called if the memberlist stops during the ping or the merge, or if the transport is closed.
   */
  exchange(partner: Partner, join: boolean, done: (error?: Error) => void): void {
    const cause = join ? "join" : "repair";
    if (partner instanceof Address) return this.#exchangeAt(partner, "", cause, done);
    if (!this.#isRunning) return done(new StateError("memberlist is not running"));
    const { name, address } = partner;
    this.#parts.pinger.ping(partner, { effort: "stream" }, (error) => {
      if (error === undefined) return this.#exchangeAt(address, name, cause, done);
      this.#engine.counters.pushPullsFailed++;
      done(error);
    });
  }

  /** @param name for the log; can be empty. */
  #exchangeAt(
    address: Address,
    name: string,
    cause: "periodic" | "join" | "repair",
    done: (error?: Error) => void,
  ): void {
    const join = cause === "join";
    const { clock, counters, delegate, logger, metrics, transport, options } = this.#engine;
    if (!this.#isRunning) {
      done(new StateError("memberlist is not running"));
      return;
    }
    let request: Uint8Array;
    try {
      const isBrief = cause === "periodic" && delegate.states.mayBeBrief === true;
      const isSure = !this.review.isOutdated;
      request = this.#frames.encode(this.#localState({ join, isBrief, isSure, to: address }), "request");
    } catch (error) {
      if (!(error instanceof SizeLimitError)) throw error;
      done(error);
      return;
    }
    const startMs = clock.nowMs();
    const use = this.slot.occupy();
    const onEnd = (error?: Error) => {
      metrics.sample("memberlist.pushPullNode", clock.nowMs() - startMs);
      use.onEnd(error === undefined);
      done(error);
    };
    const onError = (error: Error) => {
      counters.pushPullsFailed++;
      onEnd(error);
    };
    metrics.counter("memberlist.tcp.sent", request.length);
    transport.openExchange(address, request, options.tcpTimeoutMs, {
      newFrameReader: () => {
        use.onConnected();
        metrics.counter("memberlist.tcp.connect", 1);
        logger.log(LogLevel.debug, `memberlist: Initiating push/pull sync with: ${name} ${address}`);
        return this.#frames.newFrameReader("reply");
      },
      onReply: (reply) => {
        let remote: PushPullMessage;
        try {
          remote = this.#readReply(reply, address);
        } catch (error) {
          if (!(error instanceof WireError || error instanceof TransportError)) throw error;
          onError(error);
          return;
        }
        // Merge this reply before the queued requests of other members, because a join waits for its merges.
        this.#merges.run(this.#mergeReply(remote, join, address), true, onEnd);
      },
      onError,
    });
  }

  /**
   * Answers a push/pull.
   *
   * @param message begins with its type byte. Must not change after this call, because the merge can continue later.
   * @returns the reply, or null when the reply would be too large.
   * @throws {WireError} when the message is malformed. Nothing is merged then.
   */
  serve(from: Address, message: Uint8Array): Uint8Array | null {
    const { counters, local, logger, metrics } = this.#engine;
    metrics.sample("memberlist.size.remote", message.length);
    const remote = new PushPullMessage(message);
    let reply: Uint8Array | null = null;
    try {
      reply = this.#encodeReply(remote);
    } catch (error) {
      if (!(error instanceof SizeLimitError)) throw error;
      logger.log(LogLevel.error, `memberlist: Failed to push local state: ${error.message}`);
    }
    const fault = findIncompatibility(remote, local) ?? this.#findOverload(message.length);
    if (fault !== undefined) {
      counters.pushPullsFailed++;
      this.#reportMerge(fault, from);
    } else this.#merges.run(this.#mergeRequest(remote, message.length, from), false, () => {});
    return reply;
  }

  /**
   * @throws {TransportError} when there is no reply.
   * @throws {WireError} when the reply is malformed or incompatible.
   */
  #readReply(reply: Uint8Array | null, from: Address): PushPullMessage {
    if (reply === null) throw new TransportError("closed", "EOF");
    if (!this.#isRunning) throw new WireError("memberlist was stopped");
    const message = this.#frames.decode(reply, "reply", from);
    const type = message[0]!;
    if (type === MessageType.err) {
      throw new WireError(`remote error: ${decodeErr(message, 1, message.length)}`);
    }
    if (type !== MessageType.pushPull) {
      throw new WireError(`received invalid msgType (${type}), expected pushPullMsg (6) from=${from}`);
    }
    this.#engine.metrics.sample("memberlist.size.remote", message.length);
    const remote = new PushPullMessage(message);
    const fault = findIncompatibility(remote, this.#engine.local);
    if (fault !== undefined) throw new WireError(fault);
    return remote;
  }

  /**
   * @returns the reply to a push/pull. If the previous replies took too much time to encode, the latest large reply is
   *   returned again. So the caller must not change the returned bytes.
   * @throws {SizeLimitError} when the reply is too large.
   */
  #encodeReply({ join, isBrief, nodeCount }: PushPullMessage): Uint8Array {
    const isSure = nodeCount <= STARTING_NODES_MAX || !this.review.isOutdated;
    const kind = `${join} ${isBrief} ${isSure}`;
    const { sealingKey: key } = this.#frames;
    const last = this.#lastReplies.get(kind);
    if (last !== undefined && last.key === key && this.#replyTime.waitMs > 0) return last.bytes;
    const bytes = this.#replyTime.spend(() =>
      this.#frames.encode(this.#localState({ join, isBrief, isSure }), "reply")
    );
    if (bytes.length > SMALL_REPLY_BYTES) this.#lastReplies.set(kind, { bytes, key });
    else this.#lastReplies.delete(kind);
    return bytes;
  }

  /** Encodes the local node table and Serf's data, and updates the metrics about them. See {@linkcode encodeState}. */
  #localState(kind: StateKind): Uint8Array {
    const { metrics, table } = this.#engine;
    const message = encodeState(this.#engine, kind);
    metrics.gauge("memberlist.size.local", message.length);
    for (const [name, status] of Object.entries(NodeStatus)) {
      metrics.gauge(`memberlist.node.instances.${name}`, table.countOf(status));
    }
    return message;
  }

  /** @returns the reason why a request of `bytes` bytes cannot be merged now, or undefined if it can be merged. */
  #findOverload(bytes: number): string | undefined {
    if (this.#mergingBytes === 0 || this.#mergingBytes + bytes <= MERGING_BYTES_MAX) return undefined;
    return `${this.#mergingBytes} bytes of other states are being merged`;
  }

  /** Merges the request of another member. Its size counts towards {@linkcode MERGING_BYTES_MAX}. */
  *#mergeRequest(remote: PushPullMessage, bytes: number, from: Address): Steps {
    this.#mergingBytes += bytes;
    try {
      yield* this.#merge(remote, remote.join, from);
    } finally {
      this.#mergingBytes -= bytes;
    }
  }

  *#mergeReply(remote: PushPullMessage, join: boolean, from: Address): Steps {
    const { local } = this.#engine;
    const { incarnation } = local;
    yield* this.#merge(remote, join, from);
    // This node has refuted the reply. Gossip may not bring that to the partner, which can be dead in this table.
    const hasRefuted = local.incarnation > incarnation && local.status === NodeStatus.alive;
    if (hasRefuted) this.#parts.sender.sendAlone(from, this.#membership.self.encodeAlive());
    yield* this.review.onReply(remote);
  }

  *#merge(remote: PushPullMessage, join: boolean, from: Address): Steps {
    const { counters, delegate } = this.#engine;
    yield* remote.visitNodes((node) => this.#membership.mergeNode(node, from));
    counters.pushPulls++;
    this.isNew = false;
    try {
      if (remote.userState.length > 0) yield* delegate.states.merge(remote.userState, join);
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      counters.malformed++;
      this.#reportMerge(error.message, from);
    }
  }

  #reportMerge(text: string, from: Address): void {
    this.#engine.peerLog.log(LogLevel.error, `memberlist: Failed push/pull merge: ${text} from=${from}`);
  }

  /** Arms the timer. @param fraction the part of the push/pull interval to wait, from 0 to 1. */
  #arm(fraction: number): void {
    const { clock, options, table } = this.#engine;
    if (options.pushPullIntervalMs === 0) return;
    clock.arm(this.#timer, fraction * pushPullIntervalMs(options.pushPullIntervalMs, table.clusterSize));
  }
}
