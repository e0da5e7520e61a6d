/**
 * Brings the node table up to date after this node was paused or partitioned from much of the cluster. During that
 * time, members may have left, crashed or rejoined without this node noticing.
 *
 * ```
 *            most probes fail, many dead nodes return, or a pause
 * up to date ---------------------------------------------> outdated
 *      ^                                                       | at most one push/pull per probe interval
 *      +-------------------------------------------------------+
 *        two replies from up-to-date members, or ten push/pulls
 * ```
 * While the table is outdated, this node shares only the entries that it is sure of (state_encoder.ts). Otherwise,
 * recently started members would add nodes that no longer exist. If a node in the local table is missing from a reply:
 * - A node that is listed here as alive may have died, because dead nodes are dropped from push/pulls after 30 s. It is
 *   marked as suspect. Nodes that joined within that time are exempt, since the peer probably just has not heard of
 *   them yet.
 * - A node that is listed here as dead may actually have left gracefully before the peer started. To find out, this
 *   node runs all ten push/pulls, each with a different member.
 */
import type { Steps } from "../../base/sliced_work.ts";
import type { MemberlistEngine } from "../engine.ts";
import type { Membership } from "../membership/membership.ts";
import { isGone, type NodeState, NodeStatus } from "../state/node_state.ts";
import type { PushPullMessage } from "../messages/push_pull_messages.ts";
import type { TableReview } from "../push_pull/push_pull.ts";

/** The table is considered outdated once failed probes outnumber successful ones by this much. */
const LEAD_OUTDATED = 3;
/** The cap on `#lead` (failed probes minus successful ones), so that it drops to zero soon after a partition heals. */
const LEAD_MAX = 6;
/**
 * When many dead nodes come back within one probe interval, a partition has probably healed and the node table is
 * outdated. This is the threshold, as a fraction of the live nodes.
 */
const RETURNED_PART = 1 / 4;
const RETURNED_MIN = 2;
/** If the probe timer does not fire for this many intervals (more under load), assume that the process was paused. */
const PAUSE_INTERVALS = 3;
/**
 * The maximum number of push/pulls to try when looking for a member with an up-to-date node table. After a network-wide
 * outage there is no such member, so the search needs a limit.
 */
const EXCHANGES = 10;
/**
 * How many members must send their node table before this node trusts its own again. One is not enough, because that
 * member may have missed the same changes.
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
   * True just after the process resumes from a pause, while it works through the stale packets that piled up. This
   * lasts one probe timeout. The getter detects the pause itself, because those packets may be read before `onTick`
   * runs.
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
    // A peer whose own table is outdated lists only itself as alive. Its reply says nothing about missing nodes.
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
   * True if the node joined or came back only recently. Peers remember dead nodes for a while, so a peer that does not
   * list such a node simply has not heard of it yet. Updates that arrived during a pause or partition may have been
   * delayed, so their age is measured from the start of the outage.
   */
  #isNewcomer({ statusChangeMs }: NodeState): boolean {
    const { clock, options } = this.#engine;
    return clock.nowMs() - Math.min(statusChangeMs, this.#inTouchMs) < options.gossipToTheDeadMs;
  }
}
