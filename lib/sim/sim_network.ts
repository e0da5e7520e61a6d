/** The simulated network. It delivers packets and TCP segments using timers on the virtual clock. */
import type { Address } from "../base/address.ts";
import { StateError, TransportError } from "../base/errors.ts";
import type { ExchangeSink, Transport, TransportSink } from "../base/ports.ts";
import { SeededRandom } from "../base/seeded_random.ts";
import { Timer } from "../base/timer_heap.ts";
import { SENDS_MAX, StreamBudget, streamLimits } from "../base/transport_limits.ts";
import { CutKind, Faults } from "./faults.ts";
import { NetworkCounters } from "./network_counters.ts";
import { ReplyFirewalls } from "./reply_firewalls.ts";
import type { SimClock } from "./sim_clock.ts";
import { SimExchange } from "./sim_exchange.ts";
import { type Listener, SimHost } from "./sim_host.ts";
import { SimProcess } from "./sim_process.ts";
import type { StreamWorld } from "./sim_segment.ts";
import { StreamDice } from "./stream_dice.ts";
import type { TraceHash } from "./trace_hash.ts";

/** The largest UDP payload over IPv4. */
const DATAGRAM_BYTES_MAX = 65_507;
/**
 * Maximum number of datagrams that wait in one socket buffer. About this many small datagrams fit into Linux's default
 * buffer.
 */
const WAITING_PACKETS_MAX = 256;

/** A simulated network. {@linkcode Faults} determines which packets are lost or delayed. */
export class SimNetwork implements StreamWorld {
  readonly clock: SimClock;
  readonly faults: Faults;
  readonly counters = new NetworkCounters();
  readonly replyFirewalls = new ReplyFirewalls();
  readonly dice: StreamDice;
  readonly trace: TraceHash | undefined;
  /** The stream limit for processes started from now on, like `ulimit -n`. Infinity selects an agent's usual limits. */
  streamsMax = Infinity;
  // The host at each address. Entries are never deleted.
  readonly #hosts = new Map<string, SimHost>();
  readonly #random: SeededRandom;
  // A pool of reusable packet objects. Its size is bounded by the peak number of packets in flight.
  readonly #pool: PacketInFlight[] = [];

  /** @param trace the hash to which every delivered packet is added. */
  constructor(clock: SimClock, seed: number, faults = new Faults(), trace?: TraceHash) {
    this.clock = clock;
    this.faults = faults;
    this.trace = trace;
    this.#random = new SeededRandom(seed, "faults");
    this.dice = new StreamDice(seed);
  }

  /**
   * Opens sockets for `process` at `address`. They receive nothing before `start` is called.
   * @throws {StateError} when a running process has sockets at this address.
   */
  attach(address: Address, process = new SimProcess(this.clock), streamsMax = this.streamsMax): SimTransport {
    const host = this.host(address);
    const old = host.listener;
    if (old !== undefined && old.process.alive) {
      throw new StateError(`listen tcp ${address}: bind: address already in use`);
    }
    const transport = new SimTransport(this, host, process, streamsMax);
    host.listener = transport;
    host.waitingPackets = 0;
    return transport;
  }

  /** Returns the host at an address, and creates it when needed. */
  host(address: Address): SimHost {
    const text = address.toString();
    let host = this.#hosts.get(text);
    if (host === undefined) {
      host = new SimHost(address, this.faults.indexOf(text));
      this.#hosts.set(text, host);
    }
    return host;
  }

  /**
   * Sends a packet. Always uses six random numbers, so that a fault does not change the later random decisions.
   *
   * @param senderDelayMs the time for which the sender's host delays the packet.
   */
  transmit(from: SimHost, to: SimHost, bytes: Uint8Array, senderDelayMs = 0): void {
    const random = this.#random;
    const lossDie = random.uniform();
    const duplicateDie = random.uniform();
    const reorderDie = random.uniform();
    const jitterDie = random.uniform();
    const reorderTimeDie = random.uniform();
    const copyJitterDie = random.uniform();
    const counters = this.counters;
    counters.packetsSent++;
    counters.packetBytesSent += bytes.length;
    const isDropped = this.faults.isCut(from.index, to.index, CutKind.datagrams) ||
      !this.replyFirewalls.pass(from.index, to.index, this.clock.nowMs());
    if (isDropped) {
      counters.packetsCut++;
      return;
    }
    const link = this.faults.conditions(from.index, to.index);
    if (lossDie < link.lossRatio || bytes.length > link.datagramBytesMax) {
      counters.packetsLost++;
      if (this.faults.isFromSetLink(link)) counters.packetsLostOnBadLinks++;
      return;
    }
    let delayMs = senderDelayMs + link.latencyMs + jitterDie * link.jitterMs;
    if (reorderDie < link.reorderRatio) {
      counters.packetsHeldBack++;
      delayMs += reorderTimeDie * link.reorderDelayMs;
    }
    this.#launch(from, to, bytes, delayMs);
    if (duplicateDie < link.duplicateRatio) {
      counters.packetsDuplicated++;
      const copyDelayMs = senderDelayMs + link.latencyMs +
        copyJitterDie * (link.jitterMs + link.reorderDelayMs);
      this.#launch(from, to, bytes, copyDelayMs);
    }
  }

  #launch(from: SimHost, to: SimHost, bytes: Uint8Array, delayMs: number): void {
    const packet = this.#pool.pop() ?? new PacketInFlight((arrived) => this.#onArrival(arrived));
    packet.load(from, to, bytes);
    this.clock.armFlightAt(packet.timer, this.clock.nowMs() + delayMs);
  }

  #onArrival(packet: PacketInFlight): void {
    const host = packet.to;
    const receiver = host.receiver;
    const socket = packet.socket;
    if (socket !== undefined) {
      packet.socket = undefined;
      host.waitingPackets--;
    }
    // A waiting packet is lost if its socket was closed. A later socket at the same address does not receive it.
    if (receiver === undefined || (socket !== undefined && socket !== receiver)) {
      this.counters.packetsToClosedPorts++;
    } else if (receiver.process.cannotReceive) {
      if (this.#wait(packet, receiver)) return;
    } else {
      this.#deliver(packet, receiver);
    }
    this.#pool.push(packet);
  }

  /**
   * Queues the packet in the socket buffer.
   * @returns false if the packet was dropped because the buffer is full.
   */
  #wait(packet: PacketInFlight, socket: Listener): boolean {
    if (packet.to.waitingPackets >= WAITING_PACKETS_MAX) {
      this.counters.packetsOverflowed++;
      return false;
    }
    this.counters.packetsDelayed++;
    packet.to.waitingPackets++;
    packet.socket = socket;
    this.clock.armFlightAt(packet.timer, socket.process.receivesAgainMs);
    return true;
  }

  #deliver(packet: PacketInFlight, receiver: Listener): void {
    this.counters.packetsDelivered++;
    const trace = this.trace;
    if (trace !== undefined) {
      trace.arrival(this.clock.nowMs(), packet.from, packet.to);
      trace.bytes(packet.buffer, packet.length);
    }
    receiver.sink!.onPacket(packet.from.address, packet.buffer.subarray(0, packet.length));
    receiver.process.onHandled();
  }
}

/** A packet in flight. The object is reused after delivery. */
class PacketInFlight {
  readonly timer: Timer;
  from!: SimHost;
  to!: SimHost;
  buffer = new Uint8Array(256);
  length = 0;
  /** The socket in which the packet waits. Undefined for a packet that has not arrived yet. */
  socket: Listener | undefined = undefined;

  constructor(onArrival: (packet: PacketInFlight) => void) {
    this.timer = new Timer(() => onArrival(this));
  }

  load(from: SimHost, to: SimHost, bytes: Uint8Array): void {
    this.from = from;
    this.to = to;
    this.length = bytes.length;
    if (this.buffer.length < bytes.length) this.buffer = new Uint8Array(bytes.length * 2);
    this.buffer.set(bytes);
  }
}

/**
 * The sockets of one simulated process. They enforce the real limits on datagrams and outbound streams. Inbound streams
 * never pile up, because a simulated process handles requests instantly.
 */
export class SimTransport implements Transport, Listener {
  readonly #network: SimNetwork;
  readonly #host: SimHost;
  #sink: TransportSink | undefined = undefined;
  #closed = false;
  readonly #outbound: StreamBudget;
  /** The time of the latest datagram, and the number of datagrams that were sent at this time. */
  #sentAtMs = -1;
  #sends = 0;

  constructor(network: SimNetwork, host: SimHost, readonly process: SimProcess, streamsMax: number) {
    this.#outbound = new StreamBudget(streamLimits(streamsMax));
    this.#network = network;
    this.#host = host;
  }

  get bound(): Address {
    return this.#host.address;
  }

  get sink(): TransportSink | undefined {
    return this.#sink;
  }

  start(sink: TransportSink): void {
    if (!this.#closed) this.#sink = sink;
  }

  /** Closes the sockets and all connections. The process then receives nothing more. */
  close(): void {
    if (!this.#closed) this.process.dropConnections();
    this.#closed = true;
    this.#sink = undefined;
    if (this.#host.listener === this) this.#host.listener = undefined;
  }

  sendPacket(to: Address, bytes: Uint8Array): boolean {
    if (this.#unusable() || bytes.length > DATAGRAM_BYTES_MAX || to.port === 0 || !this.#sameFamily(to)) {
      this.#network.counters.packetsRefused++;
      return false;
    }
    const nowMs = this.#network.clock.nowMs();
    this.#sends = nowMs === this.#sentAtMs ? this.#sends + 1 : 1;
    this.#sentAtMs = nowMs;
    if (this.#sends > SENDS_MAX) this.#network.counters.packetsOverflowed++;
    else this.#network.transmit(this.#host, this.#network.host(to), bytes, this.process.packetDelayMs);
    return true;
  }

  openExchange(to: Address, request: Uint8Array, timeoutMs: number, sink: ExchangeSink): void {
    this.#network.counters.exchangesOpened++;
    if (this.#unusable()) return this.#failSoon(to, "local", "use of closed network connection", sink);
    if (!this.#sameFamily(to)) return this.#failSoon(to, "unreachable", "network is unreachable", sink);
    const refuse = () => this.#failSoon(to, "local", "too many open exchanges", sink);
    const share = this.#outbound.admit(to, () => {
      exchange.abandon();
      refuse();
    });
    if (!share.beginWrite(request.length)) {
      share.close();
      return refuse();
    }
    const ends = { opener: this, share, from: this.#host, to: this.#network.host(to) };
    const exchange = new SimExchange(this.#network, ends, request, timeoutMs, sink);
  }

  #failSoon(to: Address, kind: "local" | "unreachable", why: string, sink: ExchangeSink): void {
    const error = new TransportError(kind, `dial tcp ${to}: connect: ${why}`);
    this.process.arm(new Timer(() => sink.onError(error)), 0);
  }

  #unusable(): boolean {
    return this.#closed || !this.process.alive;
  }

  #sameFamily(to: Address): boolean {
    return to.isIpv6 === this.bound.isIpv6;
  }
}
