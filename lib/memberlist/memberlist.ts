/**
 * Creates and connects the parts of one node's memberlist. The algorithms are from the papers on SWIM and Lifeguard.
 */
import type { Address } from "../base/address.ts";
import { SizeLimitError, StateError, type TransportError } from "../base/errors.ts";
import {
  type CorePorts,
  type ExchangeStream,
  type FrameReader,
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
import { PushPull } from "./push_pull/push_pull.ts";
import { StreamFrames } from "./network/stream_frames.ts";
import { LinkTests } from "./diagnosis/link_tests.ts";
import { SlowLinks } from "./diagnosis/slow_links.ts";
import { Pinger } from "./ping/pinger.ts";
import { pingOverTcp, type PingTarget } from "./ping/stream_ping.ts";
import { StreamServer } from "./inbound/stream_server.ts";
import { ANY_REPLY, askUser, encodeUserFrame, sendUserRequest } from "./network/user_stream.ts";

/** The address that the local node announces, and the port on which it listens. */
export interface LocalEndpoint {
  /** The advertised address. An IPv4 address can have 4 or 16 bytes. Messages contain these bytes unchanged. */
  readonly address: Address;
  /**
   * The local gossip port. If a message gives a node the port 0, this port is used instead.
   * @default the port of `address`
   */
  readonly bindPort?: number;
}

/**
 * The memberlist of one node. It has these states:
 *
 * ```
 * new --start--> running --leave--> left --stop--> stopped
 *                   +---------------stop--------------^
 * ```
 * In the state `left`, the node still answers other members and gossips. In the states `new` and `stopped`, all input
 * is ignored. But {@linkcode ask} and {@linkcode linkTests} send messages in every state.
 */
export class Memberlist implements TransportSink {
  /** The keys of an encrypted cluster; undefined without encryption. A change applies to the next packet. */
  readonly keyring: Keyring | undefined;
  /** Pings a node by name, outside of the budget for repairs. */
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
   * @param options the caller must not change this object. Use {@linkcode change}.
   * @param keyring shared with the caller, which can change the keys.
   */
  constructor(
    options: MemberlistOptions,
    local: LocalEndpoint,
    ports: CorePorts,
    keyring?: Keyring,
  ) {
    const { clock, random, observer } = ports;
    const node = createLocalNode(options, local.address, clock.nowMs());
    const onQueued = (urgency: Urgency) => this.#gossiper.onBroadcastQueued(urgency);
    const engine = createEngine(options, node, local.bindPort ?? node.port, ports, onQueued);
    this.#engine = engine;
    const label = new Label(options.label);
    this.keyring = keyring;
    const frames = new StreamFrames({ label, compression: options.compression, keyring, random, observer });
    const sender = new PacketSender(engine, label, keyring);
    const membership = new Membership(engine, sender);
    const pinger = new Pinger({ engine, sender, frames });
    this.pinger = pinger;
    const parts = { engine, sender, frames, pinger, membership };
    this.#parts = parts;
    const catchUp = new CatchUp(engine, membership, {
      ask: (asked, persists) => nodeRepairs.onBehind("cutOff", asked, persists),
      isWaiting: () => this.#repairs.isWaiting("cutOff"),
    });
    engine.queue.isRelaying = () => !catchUp.isResuming;
    this.#pushPull = new PushPull(parts, catchUp);
    this.#repairs = new RepairScheduler(engine, pinger, this.#pushPull);
    const nodeRepairs = new NodeRepairs(parts, this.#repairs, this.#pushPull);
    const responder = new PingResponder(engine, sender, (caller) => nodeRepairs.onPing(caller));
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
    this.#gossiper = new Gossiper(engine, sender);
    this.#longGossiper = new LongGossiper(engine, frames);
    this.#server = new StreamServer(engine, frames, this.#pushPull, this.#deathWatch.streams);
  }

  /**
   * Announces the local node as alive and arms the timers.
   * @param meta the metadata of the local node, at most 512 bytes; copied.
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
   * Adds alive nodes without broadcasts. The simulator uses this method to begin with a complete cluster.
   * @param nodes must have names that are not in the table.
   */
  addKnown(nodes: Iterable<NodeState>): void {
    const { table, delegate } = this.#engine;
    this.#pushPull.isNew = false;
    for (const node of nodes) {
      table.add(node);
      delegate.nodeEvents.onJoin(node);
    }
    // The interval grows with the cluster, and the first one was drawn for a cluster of one member.
    this.#pushPull.start();
  }

  /**
   * Stops the memberlist at once, without a leave message. The callbacks of pending {@linkcode leave} and
   * {@linkcode updateMeta} calls are not called. Has no effect before {@linkcode start}, or if called again.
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
   * Begins a push/pull with each partner, at most eight at the same time.
   * @param done called once, after the last push/pull. Not always called if {@linkcode stop} ends a push/pull.
   */
  join(partners: readonly Partner[], done: (result: JoinResult) => void): void {
    joinAll(this.#engine, this.#pushPull, partners, done);
  }

  /**
   * Leaves the cluster. A second call has no effect, except that its `done` is called.
   * @param done called once, after this method has returned. If there are other live members, `done` is called when the
   *   leave message has reached its transmit limit. After the timeout, `done` gets an error, but the node has left.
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
   * Announces new metadata of the local node to the other members.
   * @param meta at most 512 bytes; copied.
   * @param done called once, as in {@linkcode leave}. After a SizeLimitError or StateError, nothing has changed. Any
   *   other Error is a timeout: the metadata has changed, but some members may not know the new metadata yet.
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
   * Changes the options in {@linkcode LIVE_OPTIONS}. The next packet, probe, suspicion or round of gossip uses the new
   * values. Other options do not change.
   */
  change(options: Readonly<MemberlistOptions>): void {
    for (const field of LIVE_OPTIONS) Object.assign(this.#engine.options, { [field]: options[field] });
  }

  /**
   * Sends a message of Serf in a separate datagram. A lost message is not sent again.
   * @param message begins with type byte 8.
   */
  sendUser(to: Address, message: Uint8Array, mayCompress = true): void {
    if (this.#state === "running") this.#parts.sender.sendAlone(to, message, mayCompress);
  }

  /**
   * Sends a message of Serf over TCP.
   * @param message begins with type byte 8; copied. Agents of this program accept at most 64 KiB.
   * @param done called once, when the peer has closed the stream, or after a failure. Never called if not running, or
   *   if the transport is closed first.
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

  /** Sends a message of Serf over TCP, and reads the reply. See {@linkcode askUser}. */
  askUser(to: Address, message: Uint8Array, done: (reply?: Uint8Array) => void): void {
    askUser(this.#parts, to, message, done);
  }

  /**
   * Sends a message of Serf that is too long for a packet to the other members, over TCP.
   * @param message without type byte 8; copied. Agents of this program accept at most 64 KiB.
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
   * Begins a push/pull. A partner with a name must first answer a ping to this name.
   * @param done called once, after the merge or a failure. Not always called if {@linkcode stop} ends the push/pull.
   */
  pushPullWith(partner: Partner, join: boolean, done: (error?: Error) => void): void {
    this.#pushPull.exchange(partner, join, done);
  }

  /** Suspects a node for a short time, because its process refuses connections. A running node refutes that. */
  suspect(name: string): void {
    const node = this.liveNode(name);
    if (node !== undefined && this.#state === "running") this.#parts.membership.suspectMissing(node);
  }

  /** Reports a request to the repair scheduler. */
  repair(request: RepairRequest): void {
    this.#repairs.report(request);
  }

  /**
   * Requests an agent report (lib/report/report.ts) from `node`, over TCP.
   * @param request 1 to {@linkcode ASK_BYTES_MAX} bytes.
   * @param done called once, after this method has returned. Never called if the transport is closed first. `answer` is
   *   the report, valid only during the call. If `error` and `answer` are both undefined, the agent is alive, but has
   *   sent no report. HashiCorp's agents never send reports.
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
   * Asks whether another node with the name of the local node runs at `address`. If not, the local node announces itself
   * again, so that the other members ask too.
   * @param done called once. Not called if {@linkcode stop} ends the check.
   */
  checkNamesake(address: Address, done: (isRunning: boolean) => void): void {
    if (this.#state === "running") this.#addressClaims.checkNamesake(address, done);
  }

  /** While `hasAddress` returns false, this member does not refute its failure. */
  watchAddress(hasAddress: () => boolean): void {
    this.#parts.membership.self.hasAddress = hasAddress;
  }

  /** Advertises another address, because the host has lost the old one. The others follow as after a restart. */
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

  /** @returns the node with that name if it is alive or suspect. Otherwise, returns undefined. */
  liveNode(name: string): NodeState | undefined {
    const node = this.node(name);
    return node === undefined || isGone(node) ? undefined : node;
  }

  /** The record of the local node. Its status is dead before {@linkcode start}. */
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

  /** True if a live node has not answered its latest direct ping. Other members may still reach that node. */
  get missesLiveNode(): boolean {
    return !this.#unreached.isEmpty;
  }

  /** True until this node has exchanged its state with a member. */
  get isNew(): boolean {
    return this.#pushPull.isNew;
  }

  get timings(): Readonly<Timings> {
    return this.#engine.options;
  }

  /** Lifeguard's health score of the local node, from 0 (healthy) to 7. */
  get healthScore(): number {
    return this.#engine.awareness.score;
  }

  /** True while news is being gossiped, or this process is short of CPU time. */
  get isBusy(): boolean {
    return this.#gossiper.isActive || this.#engine.lag.slackMs > 0;
  }

  /** The numbers of pending pings and of queued membership broadcasts. */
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

  onExchange(from: Address, request: Uint8Array, stream: ExchangeStream): Uint8Array | null {
    return this.#state === "running" ? this.#server.onExchange(from, request, stream) : null;
  }

  onExchangeFailed(from: Address, received: number, error: TransportError): void {
    if (this.#state === "running") this.#server.onExchangeFailed(from, received, error);
  }
}
