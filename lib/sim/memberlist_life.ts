/** A simulated node that runs memberlist without Serf, and records events, messages and pings. */
import type { Address } from "../base/address.ts";
import type { JoinFailure } from "../base/errors.ts";
import type { CorePorts } from "../base/ports.ts";
import { BroadcastQueue } from "../memberlist/state/broadcast_queue.ts";
import type { MemberlistDelegate } from "../memberlist/delegate.ts";
import type { BroadcastSink } from "../memberlist/state/broadcast_queue.ts";
import type { Keyring } from "../memberlist/network/keyring.ts";
import { Memberlist } from "../memberlist/memberlist.ts";
import type { NodeState } from "../memberlist/state/node_state.ts";
import { type MemberlistOptions, resolveMemberlistOptions } from "../memberlist/options.ts";
import type { SimLife, SimNode } from "./sim_node.ts";

/** The timeout for broadcasting a leave or an update. */
const BROADCAST_TIMEOUT_MS = 5000;

/** The options of one simulated node. */
export interface MemberlistLifeOptions {
  readonly options?: Partial<MemberlistOptions> | undefined;
  readonly keyring?: Keyring | undefined;
  /** The node's initial metadata. */
  readonly meta?: Uint8Array | undefined;
  /** The address that the node advertises. @default {the node's address} */
  readonly advertise?: Address | undefined;
}

/** The memberlist instance of a simulated node. Each start of the node creates a new instance. */
export class MemberlistLife implements SimLife {
  readonly memberlist: Memberlist;
  readonly delegate: RecordingDelegate;
  readonly #meta: Uint8Array;

  constructor(node: SimNode<MemberlistLife>, ports: CorePorts, chosen: MemberlistLifeOptions) {
    this.delegate = new RecordingDelegate(node);
    this.#meta = chosen.meta ?? new Uint8Array(0);
    const options = resolveMemberlistOptions({ ...chosen.options, name: node.name });
    const local = { address: chosen.advertise ?? node.address };
    this.memberlist = new Memberlist(options, local, ports, chosen.keyring);
  }

  start(): void {
    this.memberlist.start(this.delegate, this.#meta);
  }

  stop(): void {
    this.memberlist.stop();
  }

  join(
    addresses: readonly Address[],
    done: (contacted: number, failures: readonly JoinFailure[]) => void,
  ): void {
    this.memberlist.join(addresses, (result) => done(result.contacted, result.failures));
  }

  leave(done: (error?: Error) => void): void {
    this.memberlist.leave(BROADCAST_TIMEOUT_MS, done);
  }

  updateMeta(meta: Uint8Array, done: (error?: Error) => void = () => {}): void {
    this.memberlist.updateMeta(meta, BROADCAST_TIMEOUT_MS, done);
  }

  /**
   * Queues a user message for gossip.
   * @param startsHere false for a message that was received from another node.
   */
  broadcast(message: Uint8Array, startsHere = true): void {
    this.delegate.queue.queue(message, undefined, undefined, startsHere ? "own" : "relayed");
  }
}

/**
 * Records events and user messages. Passes each new user message on to other nodes. In a push/pull, sends only the
 * node's name.
 */
export class RecordingDelegate implements MemberlistDelegate {
  // This object stands in for all the delegates that Serf would provide.
  readonly router = this;
  readonly broadcasts = this;
  readonly states = this;
  readonly coordinates = this;
  readonly nodeEvents = this;
  readonly conflicts = this;
  readonly #node: SimNode<MemberlistLife>;
  /** How often each user message has arrived, by its text. One entry for each message that the simulation sends. */
  readonly heard = new Map<string, number>();
  /** How many push/pull messages have arrived from each node. One entry for each node. */
  readonly statesHeard = new Map<string, number>();
  readonly queue: BroadcastQueue;
  /** How many direct pings each node has answered in time. One entry for each node. */
  readonly pings = new Map<string, number>();

  constructor(node: SimNode<MemberlistLife>) {
    this.#node = node;
    this.queue = new BroadcastQueue({
      retransmitMult: 4,
      nodeCount: () => node.memberlist.nodeCount,
      onBroadcastQueued: (urgency) => node.memberlist.onBroadcastQueued(urgency),
      first: "oldest",
    });
  }

  fill(sink: BroadcastSink): void {
    this.queue.fill(sink);
  }

  get waiting(): boolean {
    return this.queue.size > 0;
  }

  onMessage(message: Uint8Array): void {
    const text = new TextDecoder().decode(message);
    const before = this.heard.get(text) ?? 0;
    this.heard.set(text, before + 1);
    if (before > 0) return;
    const again = new Uint8Array(message.length + 1);
    again[0] = 8;
    again.set(message, 1);
    this.#node.record("message", text);
    this.#node.life.broadcast(again, false);
  }

  encode(): Uint8Array {
    return new TextEncoder().encode(this.#node.name);
  }

  merge(state: Uint8Array): undefined[] {
    const name = new TextDecoder().decode(state);
    this.statesHeard.set(name, (this.statesHeard.get(name) ?? 0) + 1);
    return [];
  }

  payload(): Uint8Array {
    return new Uint8Array(0);
  }

  onPing(name: string): void {
    this.pings.set(name, (this.pings.get(name) ?? 0) + 1);
  }

  onJoin(node: NodeState): void {
    this.#node.record("join", node.name);
  }

  onLeave(node: NodeState): void {
    this.#node.record("leave", node.name);
  }

  onUpdate(node: NodeState): void {
    this.#node.record("update", node.name);
  }

  onEvicted(node: NodeState): void {
    this.#node.record("evict", node.name);
  }

  onConflict(existing: NodeState): void {
    this.#node.record("conflict", existing.name);
  }
}
