/** Sends queued broadcasts to random members. See SWIM section 4.1 and protocol.md C.11. */
import type { Metric } from "../../base/metrics.ts";
import { Timer } from "../../base/timer_heap.ts";
import { TokenBucket } from "../../base/token_bucket.ts";
import type { MemberlistEngine } from "../engine.ts";
import { transmitLimit } from "../formulas.ts";
import type { Urgency } from "../state/broadcast_queue.ts";
import { type NodeState, NodeStatus } from "../state/node_state.ts";
import type { PacketSender } from "../network/packet_sender.ts";
import type { BroadcastWaits } from "./broadcast_wait.ts";

/**
 * The minimum time between early gossip rounds. An early round sends new messages without waiting for the regular
 * interval. Messages that are queued between two rounds are sent together.
 */
const EARLY_GAP_MS = 10;
/** Rate limit for early rounds, which gossip new messages without waiting for the regular interval. */
const EARLY_PER_SECOND = 20;
const EARLY_BURST = 10;
/**
 * The number of messages per rate limiter token. For example, a gossip round whose fullest packet contains 10
 * messages costs two tokens. The minimum cost is one token.
 */
const MESSAGES_PER_ROUND = 5;

/**
 * Sends queued messages in two kinds of gossip rounds:
 * - An **early round** sends new messages immediately. HashiCorp's agents do not have early rounds.
 * - A **tick** runs every `gossipIntervalMs`, and resends messages that have not reached the transmit limit.
 *
 * ```
 * round                                         number of members that receive a packet
 * early round with a locally created message    transmit limit - `gossipNodes` - 1, but at least `gossipNodes`
 * other early rounds, and ticks                 `gossipNodes`
 * ```
 * Each packet counts toward the transmit limit, so early rounds send a message sooner but not more often. A few
 * transmissions are always saved for the next tick or two, because all packets of the early round could be lost.
 *
 * Early rounds help even under heavy load. When they were disabled in a test with ten members and 200 messages per
 * second, 2% of messages failed to reach every member. The drawback of early rounds is less batching: at a few messages
 * per second, more packets are sent.
 *
 * A message does not trigger an early round in these cases:
 * - The rate limit for early rounds has been reached.
 * - The message announces another member's join, and a tick is already scheduled. This halves the number of packets
 *   while the hosts of a new cluster are busy starting up.
 * - The message is from another member, and this process is overloaded (lag.ts).
 *
 * An overloaded process also runs ticks less often, so the same messages go out in fewer, fuller packets. However,
 * ticks keep their normal interval while a caller is waiting for a broadcast, as in a leave, because the wait has a
 * fixed timeout.
 *
 * Two other ways of reducing the packet count were measured with 30 members and rejected:
 * - Delaying messages until there is more to send. Under packet loss, a single event takes 660 ms instead of 350 ms to
 *   reach 99% of members.
 * - Sending to one member instead of three. At 20 events per second, this saves 41% of packets but only 4% of CPU time.
 *   An event takes 103 ms instead of 31 ms to reach all members.
 *
 * The timers stop when the queues are empty or no other member is known. They restart when a message is queued.
 */
export class Gossiper {
  readonly #engine: MemberlistEngine;
  readonly #sender: PacketSender;
  readonly #waits: BroadcastWaits | undefined;
  readonly #tick = new Timer(() => this.#onTick());
  readonly #early = new Timer(() => this.#onEarly());
  readonly #earlyRounds: TokenBucket;
  readonly #roundMs: Metric;
  /**
   * True if `node` can be picked as a gossip target.
   *
   * Recently failed nodes can be picked, but their packets are discarded instead of sent:
   * - Picking these nodes lets the queue drain during a network partition. Otherwise, an isolated member would spread
   *   stale `dead` messages when the partition healed.
   * - The packets are discarded because a failed node's address may now belong to another cluster (protocol.md C.16).
   */
  readonly #isTarget = (node: NodeState) => {
    const { clock, local, options } = this.#engine;
    if (node === local || node.status === NodeStatus.left) return false;
    return node.status !== NodeStatus.dead ||
      clock.nowMs() - node.statusChangeMs <= options.gossipToTheDeadMs;
  };
  /** The start time from which regular gossip rounds are scheduled. Undefined while the gossiper is stopped. */
  #phaseMs: number | undefined = undefined;
  #lastEarlyMs = -Infinity;
  /** True if the upcoming gossip round includes a message that originated on this member. */
  #isSource = false;

  constructor(engine: MemberlistEngine, sender: PacketSender, waits?: BroadcastWaits) {
    this.#waits = waits;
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
    // Delay the first regular round by a random amount, so that members do not all send at the same time.
    this.#phaseMs = clock.nowMs() + random.uniform() * options.gossipIntervalMs;
    if (this.#isWaiting()) this.onBroadcastQueued("own");
  }

  stop(): void {
    this.#phaseMs = undefined;
    this.#engine.clock.disarm(this.#tick);
    this.#engine.clock.disarm(this.#early);
  }

  /** Schedules the next gossip rounds. Call this whenever memberlist or Serf queues a message. */
  onBroadcastQueued(urgency: Urgency): void {
    if (this.#phaseMs === undefined || urgency === "routine" && this.#tick.armed) return;
    this.#armTick(this.#phaseMs);
    const { lag, options } = this.#engine;
    const isEager = options.eagerGossip && (urgency === "own" || lag.slackMs === 0);
    if (isEager && !this.#early.armed) this.#armEarly();
    if (this.#early.armed) this.#isSource ||= urgency === "own";
  }

  #armTick(phaseMs: number): void {
    const { clock, lag, options: { gossipIntervalMs } } = this.#engine;
    const isAwaited = this.#isAwaited();
    if (this.#tick.armed && !(isAwaited && this.#tick.deadlineMs > clock.nowMs() + gossipIntervalMs)) return;
    const sinceMs = (clock.nowMs() - phaseMs) % gossipIntervalMs;
    const dueMs = sinceMs < 0 ? -sinceMs : gossipIntervalMs - sinceMs;
    clock.arm(this.#tick, isAwaited ? dueMs : dueMs + lag.slackMs);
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
    const { clock, lag, options: { gossipIntervalMs, gossipNodes } } = this.#engine;
    lag.onTimer(this.#tick);
    // The caller's timeout kept running while this process was stalled, so make up for the missed tick.
    if (clock.nowMs() - this.#tick.deadlineMs >= gossipIntervalMs && this.#isAwaited()) {
      this.#sendRound(gossipNodes);
    }
    const messages = this.#sendRound(gossipNodes);
    if (messages > 0 && this.#phaseMs !== undefined && this.#isWaiting()) this.#armTick(this.#phaseMs);
  }

  /**
   * Picks random members and sends each one a gossip packet.
   * @param nodes how many members to pick.
   * @returns the number of messages in the fullest packet.
   */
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

  #isAwaited(): boolean {
    return this.#waits?.isActive === true || this.#engine.delegate.broadcasts.isAwaited === true;
  }

  #isWaiting(): boolean {
    return this.#engine.queue.size > 0 || this.#engine.delegate.broadcasts.waiting;
  }
}
