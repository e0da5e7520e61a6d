/**
 * The entry point of memberlist, the layer that tracks cluster membership and detects failures. It creates the
 * components and wires them together. Based on the SWIM and Lifeguard papers.
 */
import type { Address } from "../base/address.ts";
import { SizeLimitError, StateError, type TransportError } from "../base/errors.ts";
import {
  type CorePorts,
  type ExchangeStream,
  type FrameReader,
  type LateReply,
  LogLevel,
  type TransportSink,
} from "../base/ports.ts";
import { isPrivate } from "../base/special_addresses.ts";
import { Label } from "../wire/label.ts";
import { refuseAddress } from "./network/address_filter.ts";
import { BroadcastWaits } from "./gossip/broadcast_wait.ts";
import { CatchUp } from "./repair/catch_up.ts";
import type { RepairRequest } from "./repair/repair_request.ts";
import { NodeRepairs } from "./repair/node_repairs.ts";
import { RepairScheduler } from "./repair/scheduler.ts";
import { TcpAnnouncer } from "./repair/tcp_announcer.ts";
import type { MemberlistCounters } from "./counters.ts";
import { AddressClaims } from "./membership/address_claims.ts";
import { DeathWatch } from "./detector/death_watch.ts";
import type { Parts } from "./membership/parts.ts";
import type { MemberlistDelegate } from "./delegate.ts";
import { createEngine, type MemberlistEngine } from "./engine.ts";
import { Gossiper } from "./gossip/gossiper.ts";
import { LongGossiper } from "./gossip/long_gossiper.ts";
import { joinAll, type JoinResult } from "./push_pull/joiner.ts";
import type { Partner } from "./push_pull/partner.ts";
import type { Keyring } from "./network/keyring.ts";
import { createLocalNode } from "./membership/local_member.ts";
import { Membership } from "./membership/membership.ts";
import type { Urgency } from "./state/broadcast_queue.ts";
import { isGone, META_BYTES_MAX, type NodeState } from "./state/node_state.ts";
import { ASK_BYTES_MAX } from "./messages/messages.ts";
import { LIVE_OPTIONS, type MemberlistOptions, type Timings } from "./options.ts";
import { PacketReceiver } from "./inbound/packet_receiver.ts";
import { PacketSender } from "./network/packet_sender.ts";
import { PingResponder } from "./detector/ping_responder.ts";
import { Prober } from "./detector/prober.ts";
import { UnreachedNodes } from "./detector/unreached_nodes.ts";
import { ExchangeSlot } from "./push_pull/exchange_slot.ts";
import { PushPull } from "./push_pull/push_pull.ts";
import { StreamFrames } from "./network/stream_frames.ts";
import { LinkTests } from "./diagnosis/link_tests.ts";
import { SlowLinks } from "./diagnosis/slow_links.ts";
import { Pinger } from "./ping/pinger.ts";
import { pingOverTcp, type PingTarget } from "./ping/stream_ping.ts";
import { StreamServer } from "./inbound/stream_server.ts";
import { ANY_REPLY, askUser, encodeUserFrame, sendUserRequest } from "./network/user_stream.ts";

/** The local node's advertised address and listening port. */
export interface LocalEndpoint {
  /** The advertised address. IPv4 addresses may be in 4-byte or 16-byte form, and are sent exactly as given. */
  readonly address: Address;
  /**
   * The local gossip port. Also used as the default when a message lists a node's port as 0.
   * @default the port of `address`
   */
  readonly bindPort?: number;
}

/**
 * A single node's memberlist. Its lifecycle is:
 *
 * ```
 * new --start--> running --leave--> left --stop--> stopped
 *                   +---------------stop--------------^
 * ```
 * In the `left` state, the node still gossips and answers other members. In the `new` and `stopped` states, it ignores
 * all input. However, {@linkcode ask} and {@linkcode linkTests} can send messages in any state.
 */
export class Memberlist implements TransportSink {
  /** The encryption keys, or undefined if encryption is off. Key changes take effect with the next packet. */
  readonly keyring: Keyring | undefined;
  /** True if this node can tell its own cluster from another one. */
  readonly hasKeyOrLabel: boolean;
  /** Pings a node by name. Unlike pings requested with {@linkcode repair}, these are not rate-limited. */
  readonly pinger: Pick<Pinger, "ping">;
  readonly linkTests: LinkTests;
  readonly #repairs: RepairScheduler;
  readonly #engine: MemberlistEngine & { delegate: MemberlistDelegate };
  readonly #parts: Parts;
  readonly #receiver: PacketReceiver;
  readonly #responder: PingResponder;
  readonly #prober: Prober;
  readonly #unreached: UnreachedNodes;
  readonly #deathWatch: DeathWatch;
  readonly #addressClaims: AddressClaims;
  readonly #gossiper: Gossiper;
  readonly #longGossiper: LongGossiper;
  readonly #pushPull: PushPull;
  readonly #server: StreamServer;
  readonly #waits: BroadcastWaits;
  #state: "new" | "running" | "stopped" = "new";

  /**
   * Connects all components. A component reports events only through the listener that it gets here.
   * @param options must not be modified directly. Use {@linkcode change} instead.
   * @param keyring the encryption keys. The keyring is not copied, so the caller can change the keys later.
   */
  constructor(
    options: MemberlistOptions,
    local: LocalEndpoint,
    ports: CorePorts,
    keyring?: Keyring,
  ) {
    const { clock, random, observer } = ports;
    const node = createLocalNode(options, local.address, clock.nowMs());
    const engine = createEngine(options, node, local.bindPort ?? node.port, ports, {
      onBroadcastQueued: (urgency) => this.#gossiper.onBroadcastQueued(urgency),
      isRelaying: () => !catchUp.isResuming,
    });
    this.#engine = engine;
    const label = new Label(options.label);
    this.keyring = keyring;
    this.hasKeyOrLabel = keyring !== undefined || options.label !== "";
    const frames = new StreamFrames({ label, compression: options.compression, keyring, random, observer });
    const sender = new PacketSender(engine, label, keyring);
    const membership = new Membership(engine, sender, {
      onSuspectPinged: (node) => nodeRepairs.onSuspectPinged(node),
      onRefutationMissing: (node) => nodeRepairs.onRefutationMissing(node),
      onLeaveMissed: (node) => nodeRepairs.onLeaveMissed(node),
      onProcessEndReported: (report) => this.#deathWatch.onProcessEndReported(report),
      onAddressClaimed: (node, alive, port) => this.#addressClaims.onAddressClaimed(node, alive, port),
    });
    const pinger = new Pinger({ engine, sender, frames });
    this.pinger = pinger;
    const parts = { engine, sender, frames, pinger, membership };
    this.#parts = parts;
    const catchUp: CatchUp = new CatchUp(engine, membership, {
      ask: (asked, persists) => nodeRepairs.onBehind("cutOff", asked, persists),
      isWaiting: () => this.#repairs.isWaiting("cutOff"),
    });
    const slot = new ExchangeSlot(engine, () => this.#repairs.onSlotReleased());
    this.#pushPull = new PushPull(parts, catchUp, slot);
    this.#repairs = new RepairScheduler(engine, pinger, this.#pushPull);
    const nodeRepairs: NodeRepairs = new NodeRepairs(parts, this.#repairs, this.#pushPull);
    const responder = new PingResponder(engine, sender, (caller) => nodeRepairs.onCaller(caller));
    this.#responder = responder;
    this.#deathWatch = new DeathWatch(parts);
    this.#receiver = new PacketReceiver(engine, label, keyring, membership, responder, this.#deathWatch);
    this.#waits = new BroadcastWaits(clock);
    this.#addressClaims = new AddressClaims(parts, () => nodeRepairs.onBehind("moved"));
    this.linkTests = new LinkTests(parts);
    const announcer = new TcpAnnouncer(engine, this.#repairs);
    this.#unreached = new UnreachedNodes(parts);
    const listeners = [this.#deathWatch.streams, catchUp, new SlowLinks(engine), announcer, this.#unreached];
    this.#prober = new Prober(parts, listeners);
    this.#gossiper = new Gossiper(engine, sender, this.#waits);
    this.#longGossiper = new LongGossiper(engine, frames);
    this.#server = new StreamServer(engine, frames, this.#pushPull, this.#deathWatch.streams);
  }

  /**
   * Announces the local node as alive and arms the timers.
   * @param meta the local node's metadata, at most 512 bytes. The bytes are copied.
   * @throws {StateError} when called twice.
   */
  start(delegate: MemberlistDelegate, meta: Uint8Array): void {
    if (this.#state !== "new") throw new StateError("memberlist has already been started");
    const { local, logger } = this.#engine;
    this.#engine.delegate = delegate;
    local.meta = meta.slice();
    this.#state = "running";
    if (this.keyring === undefined && !isPrivate(local.ip)) {
      logger.log(LogLevel.warn, "memberlist: Binding to public address without encryption!");
    }
    this.#parts.membership.self.announceAlive();
    this.#prober.start();
    this.#gossiper.start();
    this.#pushPull.start();
  }

  /**
   * Adds live nodes without broadcasting them. The simulator uses this to start with a fully formed cluster.
   * @param nodes must not already be in the table.
   */
  addKnown(nodes: Iterable<NodeState>): void {
    const { table, delegate } = this.#engine;
    this.#pushPull.isNew = false;
    for (const node of nodes) {
      table.add(node);
      delegate.nodeEvents.onJoin(node);
    }
    // Reschedule the periodic push/pull, because its interval depends on the cluster size, which just changed.
    this.#pushPull.start();
  }

  /**
   * Stops the memberlist immediately, without announcing a leave. Pending {@linkcode leave} and {@linkcode updateMeta}
   * callbacks are never called. Does nothing if the memberlist has not started or has already stopped.
   */
  stop(): void {
    if (this.#state !== "running") return;
    this.#state = "stopped";
    this.#prober.stop();
    this.#deathWatch.stop();
    this.#addressClaims.stop();
    this.#repairs.stop();
    this.#parts.pinger.stop();
    this.linkTests.stop();
    this.#gossiper.stop();
    this.#longGossiper.stop();
    this.#pushPull.stop();
    this.#responder.stop();
    this.#parts.membership.stop();
    this.#waits.stop();
  }

  /**
   * Joins a cluster by exchanging state (a push/pull) with each of `partners`, up to eight at a time.
   * @param done called once, after the last push/pull. May never be called if {@linkcode stop} interrupts the join.
   */
  join(partners: readonly Partner[], done: (result: JoinResult) => void): void {
    joinAll(this.#engine, this.#pushPull, partners, done);
  }

  /**
   * Leaves the cluster. Subsequent calls do nothing except invoke `done`.
   * @param done called once, asynchronously, after the departure has been gossiped. There is no wait if this is the
   *   only live member. On timeout, `done` receives an error, but the node still leaves.
   */
  leave(timeoutMs: number, done: (error?: Error) => void): void {
    const end = this.#waits.begin(timeoutMs, "timeout waiting for leave broadcast", done);
    if (this.#state !== "running" || isGone(this.local)) return end();
    this.#deathWatch.stop();
    const isAlone = this.aliveCount === 1;
    this.#parts.membership.self.announceLeave(end);
    if (isAlone) end();
  }

  /**
   * Updates the local node's metadata and announces it to the other members.
   * @param meta at most 512 bytes. The bytes are copied.
   * @param done called once, as in {@linkcode leave}. A SizeLimitError or StateError means that nothing changed. Any
   *   other error is a timeout: the metadata was updated, but some members may not have received it yet.
   */
  updateMeta(meta: Uint8Array, timeoutMs: number, done: (error?: Error) => void): void {
    const end = this.#waits.begin(timeoutMs, "timeout waiting for update broadcast", done);
    if (meta.length > META_BYTES_MAX) {
      end(new SizeLimitError("Node meta data provided is longer than the limit"));
    } else if (this.#state !== "running" || isGone(this.local)) {
      end(new StateError("memberlist is not running, or has left"));
    } else {
      this.#parts.membership.self.announceMeta(meta, end);
      if (this.aliveCount === 1) end();
    }
  }

  /**
   * Updates the options listed in {@linkcode LIVE_OPTIONS} and ignores the rest. The new values take effect with the
   * next packet, probe, suspicion or gossip round.
   */
  change(options: Readonly<MemberlistOptions>): void {
    for (const field of LIVE_OPTIONS) Object.assign(this.#engine.options, { [field]: options[field] });
  }

  /**
   * Sends a Serf message in its own datagram, without retries.
   * @param message begins with type byte 8.
   */
  sendUser(to: Address, message: Uint8Array, mayCompress = true): void {
    if (this.#state === "running") this.#parts.sender.sendAlone(to, message, mayCompress);
  }

  /**
   * Sends a Serf message over TCP.
   * @param message the message, including its type byte (8). The bytes are copied. Peers that run this implementation
   *   of Serf reject messages larger than 64 KiB.
   * @param done called once, when the peer closes the stream or the send fails. Never called if the memberlist is not
   *   running or the transport closes first.
   */
  sendLongUser(to: Address, message: Uint8Array, done: (error?: Error) => void): void {
    const { engine, frames } = this.#parts;
    if (this.#state !== "running") return;
    sendUserRequest(
      engine,
      to,
      encodeUserFrame(frames, message.subarray(1), "request", true),
      done,
      () => ANY_REPLY,
    );
  }

  /** Sends a Serf message over TCP and reads the reply. See {@linkcode askUser}. */
  askUser(to: Address, message: Uint8Array, done: (reply?: Uint8Array) => void): void {
    askUser(this.#parts, to, message, done);
  }

  /**
   * Uses TCP to gossip a Serf message that is too long for a packet.
   * @param message the message without its type byte (8). The bytes are copied. Peers that run this implementation of
   *   Serf reject messages larger than 64 KiB.
   * @param startsHere true if the local node created the message, and false if it came from another member.
   */
  gossipLong(message: Uint8Array, startsHere: boolean): void {
    if (this.#state === "running") this.#longGossiper.send(message, startsHere);
  }

  /** Arms the gossip timers. Call this method after Serf has queued a broadcast. */
  onBroadcastQueued(urgency: Urgency): void {
    this.#gossiper.onBroadcastQueued(urgency);
  }

  /**
   * Starts a push/pull. If `partner` includes a node name, a ping first checks that the node is at that address.
   * @param done called once, after the merge or on failure. May never be called if {@linkcode stop} interrupts it.
   */
  pushPullWith(partner: Partner, join: boolean, done: (error?: Error) => void): void {
    this.#pushPull.exchange(partner, join, done);
  }

  /** Marks a node as suspect after a refused connection. The node gets a short time to prove that it is alive. */
  suspect(name: string): void {
    const node = this.liveNode(name);
    if (node !== undefined && this.#state === "running") this.#parts.membership.suspectMissing(node);
  }

  /** Asks the repair scheduler to ping a node or exchange state with it, to make up for missed gossip. */
  repair(request: RepairRequest): void {
    this.#repairs.report(request);
  }

  /**
   * Requests a diagnostic report (lib/report/report.ts) from `node`, over TCP.
   * @param request the encoded request, which must be 1 to {@linkcode ASK_BYTES_MAX} bytes long.
   * @param done called once, asynchronously, unless the transport closes first. `answer` is the report, valid only
   *   during the call. If `error` and `answer` are both undefined, the agent is alive but sent no report. HashiCorp's
   *   agents never send reports.
   * @throws {SizeLimitError} when the request is empty or too long.
   */
  ask(
    node: PingTarget,
    request: Uint8Array,
    timeoutMs: number,
    done: (error?: Error, answer?: Uint8Array) => void,
  ): void {
    if (request.length === 0 || request.length > ASK_BYTES_MAX) {
      throw new SizeLimitError(`A report request has 1 to ${ASK_BYTES_MAX} bytes`);
    }
    pingOverTcp(this.#parts, node, { timeoutMs, ask: request }, (error, _, answer) => {
      done(error, answer);
    });
  }

  /**
   * Checks whether another node with this node's name is running at `address`. If nothing answers, this node
   * broadcasts an `alive` message so that the other members learn its current address.
   * @param done called once, unless {@linkcode stop} cancels the check.
   */
  checkNamesake(address: Address, done: (isRunning: boolean) => void): void {
    if (this.#state === "running") this.#addressClaims.checkNamesake(address, done);
  }

  /**
   * Registers a callback that reports whether this host still has its advertised address. While the callback returns
   * false, this node is unreachable and lets other members declare it dead.
   */
  watchAddress(hasAddress: () => boolean): void {
    this.#parts.membership.self.hasAddress = hasAddress;
  }

  /** Advertises a new address after the host loses its old one. Peers treat this like a restart at a new address. */
  moveTo(address: Address): void {
    const { local, delegate } = this.#engine;
    const old = local.address;
    local.address = address;
    delegate.nodeEvents.onUpdate(local);
    this.checkNamesake(old, () => {});
  }

  /** All nodes in the table, including dead nodes and nodes that left. Valid until the table changes. */
  get nodes(): readonly NodeState[] {
    return this.#engine.table.nodes;
  }

  node(name: string): NodeState | undefined {
    return this.#engine.table.get(name);
  }

  /** @returns the named node if it is alive or suspect, otherwise undefined. */
  liveNode(name: string): NodeState | undefined {
    const node = this.node(name);
    return node === undefined || isGone(node) ? undefined : node;
  }

  /** The local node's record. Its status is `dead` until {@linkcode start} is called. */
  get local(): NodeState {
    return this.#engine.local;
  }

  /** The number of nodes in the table, including dead nodes and nodes that left. */
  get nodeCount(): number {
    return this.#engine.table.size;
  }

  /** The number of alive and suspect nodes, including the local node. */
  get aliveCount(): number {
    return this.#engine.table.aliveCount;
  }

  /** The live nodes that failed to answer their latest direct ping. Other members may still be able to reach them. */
  get unreached(): Pick<UnreachedNodes, "isEmpty" | "has" | "hasRecentLoss"> {
    return this.#unreached;
  }

  /** True until this node has exchanged its state with a member. */
  get isNew(): boolean {
    return this.#pushPull.isNew;
  }

  get timings(): Readonly<Timings> {
    return this.#engine.options;
  }

  /** This node's health score, as defined in the Lifeguard paper: from 0 (healthy) to 7. */
  get healthScore(): number {
    return this.#engine.awareness.score;
  }

  /** True while there are messages to gossip or this process is short of CPU time. */
  get isBusy(): boolean {
    return this.#gossiper.isActive || this.#engine.lag.slackMs > 0;
  }

  /** Counts of pending pings and queued membership broadcasts. */
  get sizes(): { readonly pings: number; readonly broadcasts: number } {
    const { acks, queue } = this.#engine;
    return { pings: acks.size, broadcasts: queue.size };
  }

  get counters(): Readonly<MemberlistCounters> {
    return this.#engine.counters;
  }

  onPacket(from: Address, bytes: Uint8Array): void {
    if (this.#state !== "running" || refuseAddress(this.#engine, from.ip, "Packet")) return;
    this.#receiver.onPacket(from, bytes);
  }

  newFrameReader(from: Address): FrameReader | null {
    if (refuseAddress(this.#engine, from.ip, "Stream")) return null;
    return this.#parts.frames.newFrameReader("request");
  }

  onExchange(from: Address, request: Uint8Array, stream: ExchangeStream): Uint8Array | LateReply | null {
    return this.#state === "running" ? this.#server.onExchange(from, request, stream) : null;
  }

  onExchangeFailed(from: Address, received: number, error: TransportError): void {
    if (this.#state === "running") this.#server.onExchangeFailed(from, received, error);
  }
}
