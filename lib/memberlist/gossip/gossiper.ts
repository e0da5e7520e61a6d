/** Sends queued broadcasts to random members. See SWIM section 4.1 and protocol.md C.11. */
import type { Metric } from "../../base/metrics.ts";
import { Timer } from "../../base/timer_heap.ts";
import { TokenBucket } from "../../base/token_bucket.ts";
import type { MemberlistEngine } from "../engine.ts";
import { transmitLimit } from "../formulas.ts";
import type { Urgency } from "../state/broadcast_queue.ts";
import { type NodeState, NodeStatus } from "../state/node_state.ts";
import type { PacketSender } from "../network/packet_sender.ts";

/**
 * The minimum time between two early rounds (see {@linkcode Gossiper}). Messages that are queued during this time are
 * sent in the same packets.
 */
const EARLY_GAP_MS = 10;
/** The maximum rate of early rounds (see {@linkcode Gossiper}), and their maximum number in a burst. */
const EARLY_PER_SECOND = 20;
const EARLY_BURST = 10;
/**
 * The maximum number of messages in each packet of an early round that counts as one round. With more messages, the
 * round counts as more than one round for the limit EARLY_PER_SECOND.
 */
const MESSAGES_PER_ROUND = 5;

/**
 * An **early round** sends new messages at once. **Ticks** repeat each message every `gossipIntervalMs`, until the
 * transmit limit is reached. HashiCorp's agents have ticks only.
 *
 * ```
 * round                                         number of members that receive a packet
 * early round with a message of this member     transmit limit - `gossipNodes` - 1, but at least `gossipNodes`
 * other early rounds, and ticks                 `gossipNodes`
 * ```
 * Each packet counts as one transmission. The early round leaves some transmissions of a new message for the next one
 * or two ticks. If all packets of the early round are lost, only this member can repeat the message.
 *
 * Early rounds change when a message is sent, but not how often. The rate of early rounds is limited. Above the limit,
 * a message waits for the next round, and shares its packets with other messages. Early rounds are useful at a high
 * rate of messages too: without them, at 200 messages per second, 2 % of the messages missed one of ten members.
 * At a few messages per second they need more packets than ticks, because fewer messages share one. So while ticks are
 * running, news of another member's join waits for the next one. Otherwise, a cluster that is forming would send twice as
 * many packets, just when its hosts are busy starting.
 *
 * While this process lags (lag.ts), ticks are further apart, and only its own messages get an early round. Each message
 * is still sent equally often, but in fewer and fuller packets.
 *
 * Two ways to send fewer packets are not worth it, measured with 30 members:
 * - To hold messages back until there is more to send. Under packet loss, a single event then reaches 99 % of the
 *   members after 660 ms instead of 350 ms.
 * - To send to one member instead of three at 20 events per second. This saves 41 % of the packets, but only 4 % of
 *   the CPU time, and an event reaches all members after 103 ms instead of 31 ms.
 *
 * The timers stop when the queues are empty, or when no other member is known. The next queued message arms the timers
 * again, for example the alive message of a new member.
 */
export class Gossiper {
  readonly #engine: MemberlistEngine;
  readonly #sender: PacketSender;
  readonly #tick = new Timer(() => this.#onTick());
  readonly #early = new Timer(() => this.#onEarly());
  readonly #earlyRounds: TokenBucket;
  readonly #roundMs: Metric;
  /**
   * True if `node` takes a turn in gossip. The packet for a dead node is not sent, because another cluster may have its
   * address (protocol.md C.16). It counts as lost. Otherwise a member that is cut off would keep its messages about the
   * death of all others, and spread them after the cut.
   */
  readonly #isTarget = (node: NodeState) => {
    const { clock, local, options } = this.#engine;
    if (node === local || node.status === NodeStatus.left) return false;
    return node.status !== NodeStatus.dead ||
      clock.nowMs() - node.statusChangeMs <= options.gossipToTheDeadMs;
  };
  /** Ticks come at this time plus whole multiples of the gossip interval. Undefined while the gossiper is stopped. */
  #phaseMs: number | undefined = undefined;
  #lastEarlyMs = -Infinity;
  /** True if the next early round sends a message that this member has created. */
  #isSource = false;

  constructor(engine: MemberlistEngine, sender: PacketSender) {
    this.#engine = engine;
    this.#sender = sender;
    this.#earlyRounds = new TokenBucket(EARLY_BURST, EARLY_PER_SECOND, engine.clock.nowMs());
    this.#roundMs = engine.metrics.named("sample", "memberlist.gossip");
  }

  /** True while there are messages to send, and members to send them to. */
  get isActive(): boolean {
    return this.#tick.armed;
  }

  start(): void {
    const { clock, random, options } = this.#engine;
    // The first tick comes after a random time, so that members do not all send at the same time.
    this.#phaseMs = clock.nowMs() + random.uniform() * options.gossipIntervalMs;
    if (this.#isWaiting()) this.onBroadcastQueued("own");
  }

  stop(): void {
    this.#phaseMs = undefined;
    this.#engine.clock.disarm(this.#tick);
    this.#engine.clock.disarm(this.#early);
  }

  /** Arms the timers for the next rounds. Call this method after a message was queued, in memberlist or in Serf. */
  onBroadcastQueued(urgency: Urgency): void {
    if (this.#phaseMs === undefined || urgency === "routine" && this.#tick.armed) return;
    this.#armTick(this.#phaseMs);
    const { lag, options } = this.#engine;
    const isEager = options.eagerGossip && (urgency === "own" || lag.slackMs === 0);
    if (isEager && !this.#early.armed) this.#armEarly();
    if (this.#early.armed) this.#isSource ||= urgency === "own";
  }

  #armTick(phaseMs: number): void {
    if (this.#tick.armed) return;
    const { clock, lag, options: { gossipIntervalMs } } = this.#engine;
    const sinceMs = (clock.nowMs() - phaseMs) % gossipIntervalMs;
    const dueMs = sinceMs < 0 ? -sinceMs : gossipIntervalMs - sinceMs;
    clock.arm(this.#tick, dueMs + lag.slackMs);
  }

  #armEarly(): void {
    const { clock } = this.#engine;
    const nowMs = clock.nowMs();
    if (!this.#earlyRounds.has(nowMs)) return;
    clock.arm(this.#early, Math.max(0, this.#lastEarlyMs + EARLY_GAP_MS - nowMs));
  }

  #onEarly(): void {
    const { clock, options, table } = this.#engine;
    const limit = transmitLimit(options.retransmitMult, table.clusterSize);
    const first = Math.max(options.gossipNodes, limit - options.gossipNodes - 1);
    const messages = this.#sendRound(this.#isSource ? first : options.gossipNodes);
    this.#earlyRounds.take(Math.max(1, messages / MESSAGES_PER_ROUND));
    this.#lastEarlyMs = clock.nowMs();
    this.#isSource = false;
  }

  #onTick(): void {
    this.#engine.lag.onTimer(this.#tick);
    const messages = this.#sendRound(this.#engine.options.gossipNodes);
    if (messages > 0 && this.#phaseMs !== undefined && this.#isWaiting()) this.#armTick(this.#phaseMs);
  }

  /** Sends a packet to each of `nodes` random members. @returns the number of messages in the fullest packet. */
  #sendRound(nodes: number): number {
    const { clock, table } = this.#engine;
    const startMs = clock.nowMs();
    let messages = 0;
    for (const node of table.sample(nodes, this.#isTarget)) {
      messages = Math.max(messages, this.#sender.sendGossip(node));
    }
    this.#roundMs.record(clock.nowMs() - startMs);
    return messages;
  }

  #isWaiting(): boolean {
    return this.#engine.queue.size > 0 || this.#engine.delegate.broadcasts.waiting;
  }
}
