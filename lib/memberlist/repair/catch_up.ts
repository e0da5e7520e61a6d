/**
 * Brings the node table up to date after this node was paused or partitioned from much of the cluster. During that
 * time, members may have left, crashed or rejoined without this node noticing.
 *
 * ```
 *          most probes fail, many dead nodes return, or the process pauses
 * up to date ---------------------------------------------> outdated
 *      ^                                                       | at most one push/pull per probe interval
 *      +-------------------------------------------------------+
 *      two up-to-date members reply, or ten push/pulls have been tried
 * ```
 * While the table is outdated, this node omits live peers from its push/pulls (state_encoder.ts). This keeps new
 * members from adding nodes that no longer exist.
 *
 * A peer's reply may be missing a node that is in the local table. What happens depends on the node's local status:
 * - Alive: mark the node as suspect. Peers forget dead nodes after 30 s, so the node may be missing because it died.
 *   Skip nodes that joined in the last 30 s, because the news may not have reached the peer yet.
 * - Dead: keep asking other members, up to the limit of ten push/pulls. A member that has been running longer may know
 *   that the node actually left gracefully.
 */
import type { Steps } from "../../base/sliced_work.ts";
import type { MemberlistEngine } from "../engine.ts";
import type { Membership } from "../membership/membership.ts";
import { isGone, type NodeState, NodeStatus } from "../state/node_state.ts";
import type { PushPullMessage } from "../messages/push_pull_messages.ts";
import type { TableReview } from "../push_pull/push_pull.ts";

/** The table is considered outdated once failed probes outnumber successful ones by this much. */
const LEAD_OUTDATED = 3;
/**
 * The maximum value of `#lead` (failed probes minus successful probes). The cap lets the count return to zero quickly
 * after a partition heals.
 */
const LEAD_MAX = 6;
/**
 * The threshold for detecting a healed partition, as a fraction of the live nodes. For example, with 100 live nodes, 25
 * dead nodes must come back within one probe interval. The node table is then marked as outdated.
 */
const RETURNED_PART = 1 / 4;
const RETURNED_MIN = 2;
/**
 * If the probe timer has not fired for this many probe intervals, the process is assumed to have been paused. The
 * threshold is raised under load.
 */
const PAUSE_INTERVALS = 3;
/**
 * The maximum number of push/pulls to try when looking for a member with an up-to-date node table. After a network-wide
 * outage there is no such member, so the search needs a limit.
 */
const EXCHANGES = 10;
/**
 * The number of push/pull replies needed before the node table is considered up to date again. One reply is not enough,
 * because the sender may have missed the same changes as this node.
 */
const REPLIES = 2;
/** The maximum number of nodes to mark as suspect based on a single reply. */
const SUSPECTED_MAX = 128;

/** The callbacks that {@linkcode CatchUp} uses to request push/pulls. */
interface Asker {
  /** Requests a push/pull with a random live member, preferably one not in `asked`. @returns the member's name. */
  ask(asked: ReadonlySet<string>, persists: () => boolean): string | undefined;
  /** True if the most recently requested push/pull has not started yet. */
  isWaiting(): boolean;
}

export class CatchUp implements TableReview {
  readonly #engine: MemberlistEngine;
  readonly #membership: Membership;
  readonly #asker: Asker;
  /** The number of failed probes minus the number of successful ones, from 0 to LEAD_MAX. */
  #lead = 0;
  #exchangesLeft = 0;
  #repliesLeft = 0;
  /** True once no more push/pulls are needed. Any that are still queued will be dropped. */
  #isFinished = false;
  /** The members chosen for a push/pull since the node table became outdated. At most EXCHANGES entries. */
  readonly #asked = new Set<string>();
  #tickMs = Infinity;
  #resumedMs = -Infinity;
  /** The last time at which the node table was up to date and probes were succeeding. */
  #inTouchMs = Infinity;
  /** The counter values from the previous call to `onTick`. */
  #before = { received: 0, probes: 0, probesFailed: 0, returns: 0 };

  constructor(engine: MemberlistEngine, membership: Membership, asker: Asker) {
    this.#engine = engine;
    this.#membership = membership;
    this.#asker = asker;
  }

  get isOutdated(): boolean {
    return this.isResuming || this.#exchangesLeft > 0 && this.#repliesLeft > 0;
  }

  /**
   * True if the process has just resumed from a pause, which means that incoming packets may be stale. Stays true for
   * one probe timeout.
   *
   * This getter also detects the pause. `onTick` would be too late, because packets may be read before it runs.
   */
  get isResuming(): boolean {
    const { clock, lag, options: { probeIntervalMs, probeTimeoutMs } } = this.#engine;
    const nowMs = clock.nowMs();
    if (nowMs - this.#tickMs > PAUSE_INTERVALS * probeIntervalMs + lag.replySlackMs) {
      this.#tickMs = nowMs;
      this.#resumedMs = nowMs;
    }
    return nowMs - this.#resumedMs < probeTimeoutMs;
  }

  /** Called once per probe interval. */
  onTick(): void {
    const { counters, clock, table } = this.#engine;
    const { probes, probesFailed, returns } = counters;
    // Count TCP requests too: if UDP is blocked, they are the only sign that the network has recovered.
    const received = counters.packetsReceived + counters.streamsServed;
    const before = this.#before;
    this.#before = { received, probes, probesFailed, returns };
    const failed = probesFailed - before.probesFailed;
    const succeeded = probes - before.probes - failed;
    this.#lead = Math.min(LEAD_MAX, Math.max(0, this.#lead + failed - succeeded));
    const returned = returns - before.returns;
    const isHealed = returned >= Math.max(RETURNED_MIN, table.aliveCount * RETURNED_PART);
    const wasPaused = this.isResuming;
    this.#tickMs = clock.nowMs();
    if (wasPaused || isHealed || this.#lead >= LEAD_OUTDATED) {
      this.#exchangesLeft = EXCHANGES;
      this.#repliesLeft = REPLIES;
      this.#isFinished = false;
      this.#asked.clear();
    }
    if (this.#lead === 0 && !this.isOutdated) this.#inTouchMs = this.#tickMs;
    if (this.#exchangesLeft === 0 || received === before.received || this.#asker.isWaiting()) return;
    this.#exchangesLeft--;
    const name = this.#asker.ask(this.#asked, () => !this.#isFinished);
    if (name !== undefined) this.#asked.add(name);
  }

  *onReply(reply: PushPullMessage): Steps {
    if (this.#exchangesLeft === 0) return;
    const known = new Set<string>();
    let alive = 0;
    yield* reply.visitNodes(({ name, state }) => {
      known.add(name);
      if (state === NodeStatus.alive) alive++;
    });
    // A peer that is still catching up reports only itself as alive, so ignore its reply.
    if (alive < 2) return;
    const { table, local } = this.#engine;
    const lacking = table.nodes.filter((node) => !known.has(node.name) && node !== local);
    const live = this.isOutdated ? lacking.filter((node) => !isGone(node) && !this.#isNewcomer(node)) : [];
    for (const node of live.slice(0, SUSPECTED_MAX)) this.#membership.suspectMissing(node);
    this.#repliesLeft--;
    const mayHaveLeft = lacking.some(({ status }) => status === NodeStatus.dead);
    this.#isFinished = !this.isOutdated && !mayHaveLeft;
    if (this.#isFinished) this.#exchangesLeft = 0;
  }

  /**
   * True if the node joined or rejoined within the last `gossipToTheDeadMs`. If such a node is missing from a peer's
   * reply, the peer has simply not heard of it yet. Even if the node had died right after joining, the peer would not
   * have removed it from the node table this soon.
   *
   * News of a join can be delayed by a pause or partition. Any join reported during an outage is therefore backdated to
   * the start of the outage.
   */
  #isNewcomer({ statusChangeMs }: NodeState): boolean {
    const { clock, options } = this.#engine;
    return clock.nowMs() - Math.min(statusChangeMs, this.#inTouchMs) < options.gossipToTheDeadMs;
  }
}
