/** Gossip to nodes that have died recently, so that they can refute. See protocol.md C.11 and C.16. */
import { Timer } from "../../base/timer_heap.ts";
import { TokenBucket } from "../../base/token_bucket.ts";
import { pingGone } from "../ping/send_ping.ts";
import type { MemberlistEngine } from "../engine.ts";
import type { NodeState } from "../state/node_state.ts";
import type { PacketSender } from "../network/packet_sender.ts";

/** The maximum burst and rate of pings. An agent of another cluster logs each one that it gets. */
const PINGS_BURST = 6, PINGS_PER_SECOND = 3;

/**
 * A gossip packet names no recipient, and another cluster may have the address of a dead node by now. So the node gets a
 * ping to its name, and the packet only after its ack.
 *
 * A packet without an ack counts as a transmission, like a lost one. Otherwise a member that is cut off would keep its
 * messages about the death of all others, and spread them after the cut.
 */
export class DeadGossip {
  readonly #engine: MemberlistEngine;
  readonly #sender: PacketSender;
  readonly #onAnswer: (name: string) => void;
  readonly #pings: TokenBucket;
  /** For each ping, its timeout of one probe interval, and the function that stops waiting. The rate bounds their number. */
  readonly #pending = new Map<Timer, () => void>();

  /** @param onAnswer tells the node that it has to refute its death, because the packet may say nothing about that. */
  constructor(engine: MemberlistEngine, sender: PacketSender, onAnswer: (name: string) => void) {
    this.#engine = engine;
    this.#sender = sender;
    this.#onAnswer = onAnswer;
    this.#pings = new TokenBucket(PINGS_BURST, PINGS_PER_SECOND, engine.clock.nowMs());
  }

  /** @returns the number of messages in the packet. */
  send(node: NodeState): number {
    return this.#sender.sendGossip(node, (sendPacket) => this.#ping(node, sendPacket));
  }

  stop(): void {
    for (const timeout of this.#pending.keys()) this.#end(timeout);
  }

  #ping(node: NodeState, sendPacket: () => void): void {
    const engine = this.#engine;
    if (!this.#pings.has(engine.clock.nowMs())) return;
    this.#pings.take(1);
    const timeout: Timer = new Timer(() => this.#end(timeout));
    engine.clock.arm(timeout, engine.options.probeIntervalMs);
    const endPing = pingGone(engine, this.#sender, node, () => {
      sendPacket();
      this.#onAnswer(node.name);
    });
    this.#pending.set(timeout, endPing);
  }

  #end(timeout: Timer): void {
    this.#engine.clock.disarm(timeout);
    this.#pending.get(timeout)!();
    this.#pending.delete(timeout);
  }
}
