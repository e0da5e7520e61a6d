/** Fakes of memberlist's ports, and a memberlist that uses these fakes. */
import { Address } from "../../../lib/base/address.ts";
import type { TransportError } from "../../../lib/base/errors.ts";
import type {
  ExchangeSink,
  ExchangeStream,
  IdleStream,
  IdleStreamSink,
  Transport,
} from "../../../lib/base/ports.ts";
import { LogLimiter } from "../../../lib/base/log_limiter.ts";
import { NO_METRICS } from "../../../lib/base/metrics.ts";
import { RecordingMetrics } from "../recording_metrics.ts";
import { RecordingLogger } from "../recording_logger.ts";
import { SeededRandom } from "../../../lib/base/seeded_random.ts";
import { AckRegistry } from "../../../lib/memberlist/state/ack_registry.ts";
import { Awareness } from "../../../lib/memberlist/state/awareness.ts";
import { Lag } from "../../../lib/memberlist/state/lag.ts";
import { BroadcastQueue } from "../../../lib/memberlist/state/broadcast_queue.ts";
import { MemberlistCounters } from "../../../lib/memberlist/counters.ts";
import type { MemberlistEngine } from "../../../lib/memberlist/engine.ts";
import type { MemberlistDelegate } from "../../../lib/memberlist/delegate.ts";
import type { BroadcastSink } from "../../../lib/memberlist/state/broadcast_queue.ts";
import type { Keyring } from "../../../lib/memberlist/network/keyring.ts";
import { type LocalEndpoint, Memberlist } from "../../../lib/memberlist/memberlist.ts";
import {
  type Accusation,
  type Ack,
  type Alive,
  createAck,
  createAlive,
  createPing,
  decodeAccusation,
  decodeAck,
  decodeAlive,
  decodeIndirectPing,
  decodeNack,
  decodePing,
  decompressMessage,
  encodeAccusation,
  encodeAck,
  encodeAlive,
  encodeIndirectPing,
  encodeNack,
  encodePing,
  encodePushPullHeader,
  encodePushPullNode,
  type IndirectPing,
  MessageType,
  type Ping,
  type PushPullNode,
  sharedVersions,
} from "../../../lib/memberlist/messages/messages.ts";
import { NodeState, NodeStatus } from "../../../lib/memberlist/state/node_state.ts";
import type { NodeTable } from "../../../lib/memberlist/state/node_table.ts";
import { Timer } from "../../../lib/base/timer_heap.ts";
import { type MemberlistOptions, resolveMemberlistOptions } from "../../../lib/memberlist/options.ts";
import { SimProcess } from "../../../lib/sim/sim_process.ts";
import { SimClock } from "../../../lib/sim/sim_clock.ts";
import { decodeCompound, encodeCompound } from "../../../lib/wire/compound.ts";
import { checkCrcHeader } from "../../../lib/wire/crc32.ts";
import { MsgpackWriter } from "../../../lib/wire/msgpack_writer.ts";

/** The version bytes of a Serf agent. */
export const SERF_VSN = Uint8Array.of(1, 5, 2, 2, 5, 5);

export { RecordingLogger };

/** A sent datagram. */
export interface SentPacket {
  readonly to: string;
  readonly bytes: Uint8Array;
}

/** An outbound exchange. */
export interface OpenedExchange {
  readonly to: string;
  readonly request: Uint8Array;
  readonly timeoutMs: number;
  readonly sink: ExchangeSink;
}

/** Stores packets and exchanges instead of sending them. */
export class FakeTransport implements Transport {
  readonly packets: SentPacket[] = [];
  readonly exchanges: OpenedExchange[] = [];
  /** If true, all packets are refused. */
  isRefusing = false;
  /** Called for each packet after it was stored. */
  onSent: ((packet: SentPacket) => void) | undefined;
  /** Called for each exchange. If it returns true, the exchange is not stored. */
  onOpened: ((exchange: OpenedExchange) => boolean) | undefined;

  sendPacket(to: Address, bytes: Uint8Array): boolean {
    if (this.isRefusing) return false;
    const packet = { to: to.toString(), bytes: bytes.slice() };
    this.packets.push(packet);
    this.onSent?.(packet);
    return true;
  }

  openExchange(to: Address, request: Uint8Array, timeoutMs: number, sink: ExchangeSink): void {
    const exchange = { to: to.toString(), request, timeoutMs, sink };
    if (this.onOpened?.(exchange) !== true) this.exchanges.push(exchange);
  }

  /** The packets since the last call. */
  take(): SentPacket[] {
    return this.packets.splice(0);
  }
}

/** The connection of an exchange. */
export class FakeStream implements ExchangeStream, IdleStream {
  #sink: IdleStreamSink | undefined;
  isClosed = false;

  keepOpen(sink: IdleStreamSink): IdleStream {
    this.#sink = sink;
    return this;
  }

  close(): void {
    this.isClosed = true;
  }

  /** True if the stream is held and still open. */
  get isKeptOpen(): boolean {
    return this.#sink !== undefined && !this.isClosed;
  }

  /** The other member closes the stream. */
  end(isGoodbye: boolean): void {
    const sink = this.isKeptOpen ? this.#sink : undefined;
    this.isClosed = true;
    sink?.onEnd(isGoodbye);
  }
}

/** Stores every event, for example `"join n1"`. */
export class RecordingDelegate implements MemberlistDelegate {
  // One object takes the place of all of Serf's.
  readonly router = this;
  readonly broadcasts = this;
  readonly states = this;
  readonly coordinates = this;
  readonly nodeEvents = this;
  readonly conflicts = this;
  readonly events: string[] = [];
  /** Messages that are gossiped once. Each begins with the type byte 8. */
  readonly queue: Uint8Array[] = [];
  readonly userMessages: Uint8Array[] = [];
  readonly remoteStates: { state: Uint8Array; join: boolean }[] = [];
  readonly pings: { name: string; rttMs: number; payload: Uint8Array }[] = [];
  meta: Uint8Array = Uint8Array.of(0xff, 0x80);
  localState: Uint8Array = new Uint8Array(0);
  ackPayload: Uint8Array = Uint8Array.of(1, 0x80);
  /** The answer to report requests of other agents. */
  report: Uint8Array | null = null;
  /** The error that merge() throws. */
  remoteStateError: Error | undefined;

  fill(sink: BroadcastSink): void {
    while (this.queue.length > 0 && sink.reserve(this.queue[0]!.length)) sink.add(this.queue.shift()!);
  }
  get waiting(): boolean {
    return this.queue.length > 0;
  }
  onMessage(message: Uint8Array): void {
    this.userMessages.push(message.slice());
  }
  encode(): Uint8Array {
    return this.localState;
  }
  merge(state: Uint8Array, join: boolean): undefined[] {
    if (this.remoteStateError !== undefined) throw this.remoteStateError;
    this.remoteStates.push({ state: state.slice(), join });
    return [];
  }
  payload(): Uint8Array {
    return this.ackPayload;
  }
  onPing(name: string, rttMs: number, payload: Uint8Array): void {
    this.pings.push({ name, rttMs, payload: payload.slice() });
  }
  onJoin(node: NodeState): void {
    this.events.push(`join ${node.name}`);
  }
  onLeave(node: NodeState): void {
    this.events.push(`leave ${node.name}`);
  }
  onUpdate(node: NodeState): void {
    this.events.push(`update ${node.name}`);
  }
  onEvicted(node: NodeState): void {
    this.events.push(`evict ${node.name}`);
  }
  onConflict(existing: NodeState, otherIp: Uint8Array, otherPort: number): void {
    this.events.push(`conflict ${existing.name} ${otherIp.join(".")}:${otherPort}`);
  }

  /** The events since the last call. */
  take(): string[] {
    return this.events.splice(0);
  }
}

/** An engine with the name "me" at 127.0.0.1:7946, for tests of a single part. */
export function createEngine(
  table: NodeTable,
): MemberlistEngine & { clock: SimClock; transport: FakeTransport } {
  const clock = new SimClock();
  const logger = new RecordingLogger();
  const versions = sharedVersions(SERF_VSN);
  const address = Address.fromHost("127.0.0.1", 7946);
  const local = new NodeState("me", address, NodeStatus.dead, 0, { versions });
  return {
    clock,
    logger,
    random: new SeededRandom(1),
    transport: new FakeTransport(),
    options: resolveMemberlistOptions({ name: "me" }),
    delegate: new RecordingDelegate(),
    local,
    bindPort: 7946,
    table,
    queue: new BroadcastQueue({
      retransmitMult: 4,
      nodeCount: () => table.size,
      onBroadcastQueued: () => {},
      first: "newest",
    }),
    awareness: new Awareness(8),
    lag: new Lag(clock, true),
    acks: new AckRegistry(0),
    counters: new MemberlistCounters(),
    metrics: NO_METRICS,
    peerLog: new LogLimiter(clock, logger, 10, 1),
    refusalLog: new LogLimiter(clock, logger, 10, 1),
  };
}

/** Options of a {@linkcode World}. */
export interface WorldOptions {
  readonly name?: string;
  readonly options?: Partial<MemberlistOptions>;
  readonly local?: LocalEndpoint;
  readonly keyring?: Keyring;
  readonly seed?: number;
  /** True if the test calls start() itself. */
  readonly isNew?: boolean;
  /** True if every ping is acknowledged after a millisecond, until {@linkcode World.stopAnswering}. */
  readonly isAnswering?: boolean;
  /** True if the test calls {@linkcode World.pause}. The world's clock then has one timer for all those of the member. */
  readonly canPause?: boolean;
}

/** One memberlist with its ports, and methods that deliver messages to it. */
export class World {
  readonly clock = new SimClock();
  readonly #process = new SimProcess(this.clock);
  readonly random: SeededRandom;
  readonly logger = new RecordingLogger();
  readonly transport = new FakeTransport();
  readonly delegate = new RecordingDelegate();
  readonly metrics = new RecordingMetrics();
  /** Nodes that answer only the TCP ping of a probe. So this member adds no suspicion to those that a test sends. */
  readonly silent = new Set<string>();
  readonly memberlist: Memberlist;

  /** Starts a memberlist without compression and held streams. Its default name is "me", its address 127.0.0.1:7946. */
  constructor(chosen: WorldOptions = {}) {
    this.random = new SeededRandom(chosen.seed ?? 1);
    const { random, logger, transport, delegate, metrics } = this;
    const clock = chosen.canPause === true ? this.#process : this.clock;
    this.memberlist = new Memberlist(
      resolveMemberlistOptions({
        compression: false,
        deathWatch: false,
        ...chosen.options,
        name: chosen.name ?? "me",
      }),
      chosen.local ?? { address: Address.fromHost("127.0.0.1", 7946) },
      { clock, random, logger, transport, metrics, onReportRequest: () => delegate.report },
      chosen.keyring,
    );
    if (chosen.isAnswering === true) {
      transport.onSent = (packet) => this.answer(packet);
      transport.onOpened = (exchange) => this.answerStream(exchange);
    }
    if (chosen.isNew !== true) this.start();
  }

  start(): void {
    this.memberlist.start(this.delegate, this.delegate.meta);
  }

  /** Announces the delegate's metadata. */
  updateMeta(done: (error?: Error) => void): void {
    this.memberlist.updateMeta(this.delegate.meta, 5000, done);
  }

  /** Delivers a datagram. */
  receive(packet: Uint8Array, from = "127.0.0.9", port = 7946): void {
    this.memberlist.onPacket(Address.fromHost(from, port), packet);
  }

  /** Delivers a request on a stream. @returns the reply. */
  exchange(from: Address, request: Uint8Array, stream = new FakeStream()) {
    return this.memberlist.onExchange(from, request, stream);
  }

  /** Adds an alive node at 127.0.0.`host`. */
  addNode(name: string, host: number, incarnation = 1): NodeState {
    this.receive(alive({ node: name, addr: Uint8Array.of(127, 0, 0, host), incarnation }));
    return this.node(name);
  }

  /** @returns a known node. Its fields always show the newest record. */
  node(name: string): NodeState {
    let record = this.memberlist.node(name);
    if (record === undefined) throw new Error(`${name} is not known`);
    return new Proxy(record, {
      get: (_, field) => Reflect.get(record = this.memberlist.node(name) ?? record!, field),
    });
  }

  /** Advances the clock. */
  runFor(ms: number): void {
    this.clock.runFor(ms);
  }

  /** Advances the clock while the member's timers wait. They fire at the next {@linkcode runFor}. */
  pause(ms: number): void {
    this.#process.blockFor(ms + 1);
    this.clock.runFor(ms);
  }

  /** All messages of the packets sent since the last call. */
  takeMessages(): Message[] {
    return this.transport.take().flatMap(({ to, bytes }) => messagesOf(bytes).map((m) => ({ ...m, to })));
  }

  /** Acknowledges the pings of a packet after a millisecond. */
  answer({ bytes }: SentPacket): void {
    for (const { ping } of messagesOf(bytes)) {
      if (ping === undefined || this.silent.has(ping.node)) continue;
      this.clock.arm(new Timer(() => this.receive(ack(ping.seqNo))), 1);
    }
  }

  /** Acknowledges a ping over TCP after a millisecond. @returns false if the exchange is not a ping. */
  answerStream({ request, sink }: OpenedExchange): boolean {
    if (request[0] !== MessageType.ping) return false;
    const [message] = messagesOf(request);
    const { node, seqNo } = message!.ping!;
    const isProbe = seqNo !== 0;
    const reply = this.silent.has(node) && !isProbe ? null : ack(seqNo);
    this.clock.arm(new Timer(() => sink.onReply(reply)), 1);
    return true;
  }

  /** From now on, no node answers. Drops the stored packets. */
  stopAnswering(): void {
    this.runFor(1);
    this.transport.onSent = undefined;
    this.transport.onOpened = undefined;
    this.transport.take();
  }

  /** Advances the clock by `limitMs`. @returns the alive, suspect and dead messages about a node that were sent. */
  gossipAbout(name: string, limitMs = 1000): Message[] {
    this.transport.take();
    this.runFor(limitMs);
    return this.takeMessages().filter((message) => {
      const about = message.alive?.node ?? message.suspect?.node ?? message.dead?.node;
      return about === name;
    });
  }
}

/** A decoded message. Exactly one of the optional fields is present. */
export interface Message {
  readonly type: number;
  readonly to?: string;
  readonly ping?: Ping;
  readonly indirectPing?: IndirectPing;
  readonly ack?: Ack;
  readonly nack?: number;
  readonly alive?: Alive;
  readonly suspect?: Accusation;
  readonly dead?: Accusation;
  readonly user?: Uint8Array;
}

/** Decodes the messages of a plain packet. */
export function messagesOf(packet: Uint8Array): Message[] {
  const messages: Message[] = [];
  const start = checkCrcHeader(packet, 0, packet.length);
  collect(packet, start, packet.length, messages);
  return messages;
}

function collect(bytes: Uint8Array, start: number, end: number, into: Message[]): void {
  const type = bytes[start]!;
  const at = start + 1;
  switch (type) {
    case MessageType.compound:
      decodeCompound(bytes, at, end, (from, to) => collect(bytes, from, to, into));
      return;
    case MessageType.compress: {
      const inner = decompressMessage(bytes, at, end, 65536);
      collect(inner, 0, inner.length, into);
      return;
    }
    case MessageType.ping: {
      const ping = createPing();
      decodePing(bytes, at, end, ping);
      into.push({ type, ping });
      return;
    }
    case MessageType.indirectPing: {
      into.push({ type, indirectPing: decodeIndirectPing(bytes, at, end) });
      return;
    }
    case MessageType.ack: {
      const ack = createAck();
      decodeAck(bytes, at, end, ack);
      into.push({ type, ack });
      return;
    }
    case MessageType.nack:
      into.push({ type, nack: decodeNack(bytes, at, end) });
      return;
    case MessageType.alive: {
      const alive = createAlive();
      decodeAlive(bytes, at, end, alive);
      into.push({ type, alive });
      return;
    }
    case MessageType.suspect:
    case MessageType.dead: {
      const accusation = decodeAccusation(bytes, at, end);
      into.push(type === MessageType.suspect ? { type, suspect: accusation } : { type, dead: accusation });
      return;
    }
    case MessageType.user:
      into.push({ type, user: bytes.slice(at, end) });
      return;
    default:
      throw new Error(`a message of type ${type} was sent`);
  }
}

/** Encodes with a new writer. */
export function encode(write: (writer: MsgpackWriter) => void): Uint8Array {
  const writer = new MsgpackWriter();
  write(writer);
  return writer.copy();
}

/** An alive message. The default is node "other" at 127.0.0.2:7946 with incarnation 1. */
export function alive(fields: Partial<Alive> = {}): Uint8Array {
  const message: Alive = {
    ...createAlive(),
    node: "other",
    incarnation: 1,
    addr: Uint8Array.of(127, 0, 0, 2),
    port: 7946,
    vsn: SERF_VSN,
    ...fields,
  };
  return encode((writer) => encodeAlive(writer, message));
}

export function suspect(node: string, incarnation: number, from: string): Uint8Array {
  return encode((writer) =>
    encodeAccusation(writer, MessageType.suspect, { incarnation, node, from, refused: false })
  );
}

export function dead(node: string, incarnation: number, from: string, refused = false): Uint8Array {
  return encode((writer) => encodeAccusation(writer, MessageType.dead, { incarnation, node, from, refused }));
}

export function ping(fields: Partial<Ping> = {}): Uint8Array {
  return encode((writer) => encodePing(writer, { ...createPing(), ...fields }));
}

/** An indirect ping without values. */
const NO_FIELDS: IndirectPing = decodeIndirectPing(Uint8Array.of(0x80), 0, 1);

export function indirectPing(fields: Partial<IndirectPing> = {}): Uint8Array {
  return encode((writer) => encodeIndirectPing(writer, { ...NO_FIELDS, ...fields }));
}

export function ack(seqNo: number, payload: Uint8Array | null = null): Uint8Array {
  return encode((writer) => encodeAck(writer, seqNo, payload));
}

export function nack(seqNo: number): Uint8Array {
  return encode((writer) => encodeNack(writer, seqNo));
}

export function compound(...parts: Uint8Array[]): Uint8Array {
  return encode((writer) => encodeCompound(writer, parts));
}

/** A plain push/pull message. */
export function pushPull(
  nodes: Partial<PushPullNode>[],
  join = false,
  userState: Uint8Array = new Uint8Array(0),
): Uint8Array {
  return encode((writer) => {
    encodePushPullHeader(writer, { join, nodes: nodes.length, userStateLen: userState.length });
    for (const node of nodes) {
      encodePushPullNode(writer, {
        name: "other",
        addr: Uint8Array.of(127, 0, 0, 2),
        port: 7946,
        meta: new Uint8Array(0),
        incarnation: 1,
        state: 0,
        vsn: SERF_VSN,
        ...node,
      });
    }
    writer.raw(userState);
  });
}

/** Lets an exchange fail, as the transport does. */
export function failExchange(exchange: OpenedExchange, error: TransportError): void {
  exchange.sink.onError(error);
}
