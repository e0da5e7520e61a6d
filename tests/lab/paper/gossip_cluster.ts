/**
 * Measures how messages spread by gossip alone. It runs the agent's own queue, gossiper and packet code, without probes
 * and push/pull. All nodes share one member table, in which all are alive. So ten thousand nodes fit into memory.
 *
 * A *message* in this file is a broadcast of one node. Each receiver queues the message again.
 */
import { LogLimiter } from "../../../lib/base/log_limiter.ts";
import { NO_METRICS } from "../../../lib/base/metrics.ts";
import type { Logger } from "../../../lib/base/ports.ts";
import { SeededRandom } from "../../../lib/base/seeded_random.ts";
import { AckRegistry } from "../../../lib/memberlist/state/ack_registry.ts";
import { Awareness } from "../../../lib/memberlist/state/awareness.ts";
import { Lag } from "../../../lib/memberlist/state/lag.ts";
import { BroadcastQueue, type Urgency } from "../../../lib/memberlist/state/broadcast_queue.ts";
import { MemberlistCounters } from "../../../lib/memberlist/counters.ts";
import type { MemberlistDelegate } from "../../../lib/memberlist/delegate.ts";
import type { BroadcastSink } from "../../../lib/memberlist/state/broadcast_queue.ts";
import type { MemberlistEngine } from "../../../lib/memberlist/engine.ts";
import { Gossiper } from "../../../lib/memberlist/gossip/gossiper.ts";
import { Membership } from "../../../lib/memberlist/membership/membership.ts";
import { MessageType } from "../../../lib/memberlist/messages/message_type.ts";
import { type LocalNode, NodeState, NodeStatus } from "../../../lib/memberlist/state/node_state.ts";
import { NodeTable } from "../../../lib/memberlist/state/node_table.ts";
import { type MemberlistOptions, resolveMemberlistOptions } from "../../../lib/memberlist/options.ts";
import { PacketReceiver } from "../../../lib/memberlist/inbound/packet_receiver.ts";
import { PacketSender } from "../../../lib/memberlist/network/packet_sender.ts";
import { PingResponder } from "../../../lib/memberlist/detector/ping_responder.ts";
import { Label } from "../../../lib/wire/label.ts";
import { SimNetwork } from "../../../lib/sim/sim_network.ts";
import { SimWorld } from "../../../lib/sim/sim_world.ts";
import { NO_LISTENER } from "./no_listener.ts";

/** The simulated cluster. */
export interface GossipClusterOptions {
  readonly seed: number;
  readonly size: number;
  readonly options: Partial<MemberlistOptions>;
}

/** The results for the messages of one measurement. */
export interface GossipOutcome {
  /** Number of expected deliveries: messages times receivers. */
  readonly pairs: number;
  /** The time of each delivery since the broadcast, in milliseconds, ascending. Missed deliveries have no entry. */
  readonly timesMs: Float64Array;
  /** The mean number of datagrams that a node sent. */
  readonly packetsPerNode: number;
  /** The mean number of bytes in these datagrams, without the headers of IP and UDP. */
  readonly bytesPerNode: number;
  /** The mean number of messages in these datagrams. */
  readonly messagesPerNode: number;
}

/** The size of a message with memberlist's type byte. A user event with a short name and payload has this size. */
const MESSAGE_BYTES = 48;
/** Time after which all queues are empty. */
const REST_MS = 5_000;

const SILENT: Logger = { enabled: () => false, log: () => {} };
const NOTHING = new Uint8Array(0);

/** A cluster that only gossips. Its records are bounded by the number of messages. */
export class GossipCluster {
  readonly #world: SimWorld;
  readonly #network: SimNetwork;
  readonly #gossips: Gossip[] = [];
  readonly #random: SeededRandom;
  /** The time of each message's broadcast. */
  readonly #sentMs: number[] = [];
  #timesMs: number[] = [];
  #messagesSent = 0;

  constructor({ seed, size, options }: GossipClusterOptions) {
    this.#world = new SimWorld(seed);
    // The network of the world is not used, because it adds every delivery to the trace hash.
    this.#network = new SimNetwork(this.#world.clock, seed, this.#world.faults);
    this.#random = new SeededRandom(seed, "rumours");
    const table = new NodeTable(this.#random);
    for (let index = 0; index < size; index++) {
      const address = this.#world.address(index);
      const node = new NodeState(`n${index}`, address, NodeStatus.alive, 0);
      table.add(node);
      this.#gossips.push(new Gossip(this, this.#network, node, table, options, seed));
    }
    this.#world.clock.runFor(REST_MS);
  }

  /** Sets the share of datagrams that are lost from now on. */
  set lossRatio(lossRatio: number) {
    this.#world.faults.setEverywhere({ lossRatio });
  }

  /** Runs the simulation for `ms` of virtual time. */
  runFor(ms: number): void {
    this.#world.clock.runFor(ms);
  }

  /** Broadcasts `count` messages from one node at once. @param origin the index of the node. The default is random. */
  broadcast(count = 1, origin = this.#random.below(this.#gossips.length)): void {
    for (let i = 0; i < count; i++) {
      const id = this.#sentMs.length;
      this.#sentMs.push(this.#world.clock.nowMs());
      this.#gossips[origin]!.broadcast(id, true);
    }
  }

  /** Runs until all queues are empty. @returns the results for the messages since the previous call. */
  settle(): GossipOutcome {
    this.#world.clock.runFor(REST_MS);
    const size = this.#gossips.length;
    const { counters } = this.#network;
    const outcome = {
      pairs: this.#sentMs.length * (size - 1),
      timesMs: Float64Array.from(this.#timesMs).sort(),
      packetsPerNode: counters.packetsSent / size,
      bytesPerNode: counters.packetBytesSent / size,
      messagesPerNode: this.#messagesSent / size,
    };
    this.#timesMs = [];
    this.#sentMs.length = 0;
    counters.packetsSent = counters.packetBytesSent = this.#messagesSent = 0;
    for (const gossip of this.#gossips) gossip.forget();
    return outcome;
  }

  /** Called by {@linkcode Gossip} when a node has received a message for the first time. */
  onReceived(id: number): void {
    this.#timesMs.push(this.#world.clock.nowMs() - this.#sentMs[id]!);
  }

  /** Called by {@linkcode Gossip} when a message was added to a packet. */
  onSent(): void {
    this.#messagesSent++;
  }
}

/** One node. */
class Gossip implements MemberlistDelegate {
  // One object takes the place of all of Serf's.
  readonly router = this;
  readonly broadcasts = this;
  readonly states = this;
  readonly coordinates = this;
  readonly nodeEvents = this;
  readonly conflicts = this;
  readonly #cluster: GossipCluster;
  readonly #queue: BroadcastQueue;
  /** The messages that the node has. Bounded: the number of messages. */
  readonly #received = new Set<number>();

  constructor(
    cluster: GossipCluster,
    network: SimNetwork,
    local: NodeState,
    table: NodeTable,
    chosen: Partial<MemberlistOptions>,
    seed: number,
  ) {
    this.#cluster = cluster;
    const transport = network.attach(local.address);
    const options = resolveMemberlistOptions({ ...chosen, name: local.name });
    (local as LocalNode).versions = { ...local.versions, pMax: 5 };
    const nodeCount = () => table.size;
    const { retransmitMult } = options;
    const onBroadcastQueued = (urgency: Urgency) => gossiper.onBroadcastQueued(urgency);
    this.#queue = new BroadcastQueue({ retransmitMult, nodeCount, onBroadcastQueued, first: "oldest" });
    const clock = transport.process;
    const engine: MemberlistEngine = {
      clock,
      random: new SeededRandom(seed, local.name),
      transport,
      logger: SILENT,
      options,
      delegate: this,
      local,
      bindPort: local.port,
      table,
      queue: new BroadcastQueue({ retransmitMult, nodeCount, onBroadcastQueued, first: "newest" }),
      metrics: NO_METRICS,
      awareness: new Awareness(options.awarenessMaxMultiplier),
      lag: new Lag(clock, true),
      acks: new AckRegistry(0),
      counters: new MemberlistCounters(),
      peerLog: new LogLimiter(clock, SILENT, 1, 1),
      refusalLog: new LogLimiter(clock, SILENT, 1, 1),
    };
    const label = new Label("");
    const sender = new PacketSender(engine, label, undefined);
    const gossiper = new Gossiper(engine, sender);
    const responder = new PingResponder(engine, sender, () => {});
    const membership = new Membership(engine, sender, NO_LISTENER);
    const receiver = new PacketReceiver(engine, label, undefined, membership, responder);
    transport.start({
      onPacket: (from, bytes) => receiver.onPacket(from, bytes),
      newFrameReader: () => ({ scan: () => 0 }),
      onExchange: () => null,
      onExchangeFailed: () => {},
    });
    gossiper.start();
  }

  /** Queues a message. @param startsHere false for a message that was received. */
  broadcast(id: number, startsHere: boolean): void {
    const message = new Uint8Array(MESSAGE_BYTES).fill(id * 31 & 0xff, 5);
    message[0] = MessageType.user;
    new DataView(message.buffer).setUint32(1, id);
    this.#received.add(id);
    this.#queue.queue(message, undefined, undefined, startsHere ? "own" : "relayed");
  }

  forget(): void {
    this.#received.clear();
  }

  onMessage(message: Uint8Array): void {
    const id = new DataView(message.buffer, message.byteOffset).getUint32(0);
    if (this.#received.has(id)) return;
    this.#cluster.onReceived(id);
    this.broadcast(id, false);
  }

  fill(sink: BroadcastSink): void {
    this.#queue.fill({
      reserve: (messageBytes) => sink.reserve(messageBytes),
      add: (message) => {
        this.#cluster.onSent();
        sink.add(message);
      },
    });
  }

  get waiting(): boolean {
    return this.#queue.size > 0;
  }

  encode(): Uint8Array {
    return NOTHING;
  }
  payload(): Uint8Array {
    return NOTHING;
  }
  merge(): undefined[] {
    return [];
  }
  onPing(): void {}
  onJoin(): void {}
  onLeave(): void {}
  onUpdate(): void {}
  onEvicted(): void {}
  onConflict(): void {}
}
