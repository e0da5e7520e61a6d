/**
 * Push/pull: two members exchange their node tables and Serf state over TCP, to catch up on any gossip they missed.
 * This happens on every join, and periodically with a random node. See protocol.md B, C.8, C.9, C.13.
 *
 * 1. The client sends its table.
 * 2. The server replies with its own table, even if it rejects the client's table.
 * 3. Each side checks protocol versions, merges the nodes and passes the Serf state to the Serf layer.
 *
 * A large table is merged in batches, so other messages about the same nodes may be handled in between. Incarnation
 * numbers and Lamport times ensure that the order does not affect the result.
 */
import { Address } from "../../base/address.ts";
import { SizeLimitError, StateError, TransportError, WireError } from "../../base/errors.ts";
import { type LateReply, LogLevel } from "../../base/ports.ts";
import { SlicedWork, type Steps } from "../../base/sliced_work.ts";
import { Timer } from "../../base/timer_heap.ts";
import type { Parts } from "../membership/parts.ts";
import type { MemberlistEngine } from "../engine.ts";
import { pushPullIntervalMs } from "../formulas.ts";
import type { Membership } from "../membership/membership.ts";
import { decodeErr, MessageType } from "../messages/messages.ts";
import { type NodeState, NodeStatus } from "../state/node_state.ts";
import { PushPullMessage } from "../messages/push_pull_messages.ts";
import type { ExchangeSlot } from "./exchange_slot.ts";
import { OutgoingStates } from "./outgoing_states.ts";
import type { Partner } from "./partner.ts";
import type { StreamFrames } from "../network/stream_frames.ts";
import { findIncompatibility } from "../membership/version_check.ts";

/**
 * The maximum total size, in bytes, of requests being merged at any one time. Requests over the limit are answered but
 * not merged. A later push/pull will deliver the missing data.
 */
const MERGING_BYTES_MAX = 64 * 1024 * 1024;

/**
 * A peer that knows this many nodes or fewer is assumed to have just started. Replies normally omit live peers while
 * the local node table is outdated. A peer that has just started gets the full table anyway, because it knows only
 * itself and a few nodes from gossip.
 */
const STARTING_NODES_MAX = 3;

/** An overloaded member postpones its periodic push/pull by this fraction of the interval. */
const POSTPONED_INTERVALS = 1 / 2;

/** Tracks whether the node table is up to date. See catch_up.ts. */
export interface TableReview {
  /** True if this node may have missed membership changes, for example during a network partition. */
  readonly isOutdated: boolean;
  /** Called after a push/pull reply has been merged. */
  onReply(reply: PushPullMessage): Steps;
}

/** Exchanges the node table and Serf's data with other members over TCP. */
export class PushPull {
  /** True until this node completes its first push/pull and thereby joins a cluster. */
  isNew = true;
  readonly review: TableReview;
  readonly slot: ExchangeSlot;
  readonly #parts: Parts;
  readonly #engine: MemberlistEngine;
  readonly #membership: Membership;
  readonly #frames: StreamFrames;
  readonly #outgoing: OutgoingStates;
  readonly #merges: SlicedWork;
  readonly #timer = new Timer(() => this.#onTimer());
  #isRunning = false;
  /** True while a periodic push/pull is in progress, which can be a long time if the peer is unreachable. */
  #isExchanging = false;
  /** True if the periodic push/pull was postponed due to overload. It is never postponed twice in a row. */
  #isPostponed = false;
  /** The total size in bytes of the requests that are being merged. */
  #mergingBytes = 0;

  constructor(parts: Parts, review: TableReview, slot: ExchangeSlot) {
    const { engine, membership, frames } = parts;
    this.#parts = parts;
    this.#engine = engine;
    this.#membership = membership;
    this.#frames = frames;
    this.review = review;
    this.slot = slot;
    this.#merges = new SlicedWork(engine.clock);
    this.#outgoing = new OutgoingStates(engine, frames, this.slot);
  }

  start(): void {
    this.#isRunning = true;
    this.#arm(this.#engine.random.uniform());
  }

  stop(): void {
    this.#isRunning = false;
    this.#engine.clock.disarm(this.#timer);
    this.#merges.stop();
    this.#outgoing.stop();
  }

  /** Picks a random live node. Prefers nodes that have answered a ping, because unverified entries could be forged. */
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
    this.#outgoing.clearCache();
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
   * Runs a push/pull.
   *
   * If `partner` includes a node name, the node is pinged first to verify its identity. The ping uses TCP, so it tests
   * the same network path as the push/pull. If a different agent is at the address, the push/pull fails with a "closed"
   * TransportError.
   *
   * @param done called at most once, after the merge or on failure. May be called synchronously if the request cannot
   *   be sent. Never called if the transport closes, or if memberlist stops during the ping, encoding or merge.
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

  /** Runs a push/pull with the agent at `address`. @param name the peer's name, for logging only. May be empty. */
  #exchangeAt(
    address: Address,
    name: string,
    cause: "periodic" | "join" | "repair",
    done: (error?: Error) => void,
  ): void {
    const join = cause === "join";
    if (!this.#isRunning) return done(new StateError("memberlist is not running"));
    const isBrief = cause === "periodic" && this.#engine.delegate.states.mayBeBrief === true;
    this.#outgoing.request({ join, isBrief, isSure: !this.review.isOutdated, to: address }, (request) => {
      if (request instanceof SizeLimitError) done(request);
      else this.#send(address, name, join, request, done);
    });
  }

  /** Sends an encoded request, and merges the reply. */
  #send(
    address: Address,
    name: string,
    join: boolean,
    request: Uint8Array,
    done: (error?: Error) => void,
  ): void {
    const { clock, counters, logger, metrics, transport, options } = this.#engine;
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
        // Merge this reply ahead of queued requests from other members, because a join may be waiting for it.
        this.#merges.run(this.#mergeReply(remote, join, address), true, onEnd);
      },
      onError,
    });
  }

  /**
   * Answers a push/pull.
   *
   * @param message starts with the type byte. Must not be modified afterwards, because the merge may still be running.
   * @returns the reply, or null when the reply would be too large.
   * @throws {WireError} when the message is malformed, in which case nothing is merged.
   */
  serve(from: Address, message: Uint8Array): Uint8Array | LateReply | null {
    const { counters, local, metrics } = this.#engine;
    metrics.sample("memberlist.size.remote", message.length);
    const remote = new PushPullMessage(message);
    const isSure = remote.nodeCount <= STARTING_NODES_MAX || !this.review.isOutdated;
    const reply = this.#outgoing.reply({ join: remote.join, isBrief: remote.isBrief, isSure });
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

  /** @returns why a request of this size cannot be merged right now, or undefined if it can. */
  #findOverload(bytes: number): string | undefined {
    if (this.#mergingBytes === 0 || this.#mergingBytes + bytes <= MERGING_BYTES_MAX) return undefined;
    return `${this.#mergingBytes} bytes of other states are being merged`;
  }

  /** Merges a request from another member. Its size counts towards {@linkcode MERGING_BYTES_MAX}. */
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
    yield* this.#merge(remote, join, from, from);
    // If the peer had wrong information about this node, send the peer an `alive` message directly. The merge already
    // queued one for gossip, but this node may still consider the peer dead, and dead peers receive no gossip.
    const hasRefuted = local.incarnation > incarnation && local.status === NodeStatus.alive;
    if (hasRefuted) this.#parts.sender.sendAlone(from, this.#membership.self.encodeAlive());
    yield* this.review.onReply(remote);
  }

  *#merge(remote: PushPullMessage, join: boolean, from: Address, dialed?: Address): Steps {
    const { counters, delegate } = this.#engine;
    yield* remote.visitNodes((node) => this.#membership.mergeNode(node, from));
    counters.pushPulls++;
    this.isNew = false;
    try {
      if (remote.userState.length > 0) yield* delegate.states.merge(remote.userState, join, dialed);
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      counters.malformed++;
      this.#reportMerge(error.message, from);
    }
  }

  #reportMerge(text: string, from: Address): void {
    this.#engine.peerLog.log(LogLevel.error, `memberlist: Failed push/pull merge: ${text} from=${from}`);
  }

  /** Arms the timer. @param fraction the delay as a fraction of the push/pull interval, from 0 to 1. */
  #arm(fraction: number): void {
    const { clock, options, table } = this.#engine;
    if (options.pushPullIntervalMs === 0) return;
    clock.arm(this.#timer, fraction * pushPullIntervalMs(options.pushPullIntervalMs, table.clusterSize));
  }
}
