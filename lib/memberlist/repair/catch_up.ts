/**
 * Brings the node table up to date after this node was cut off from many other members, or was paused. Meanwhile
 * members have left, crashed and returned, and this node has not heard of it.
 *
 * ```
 *            most probes fail, many dead nodes return, or a pause
 * up to date ---------------------------------------------> outdated
 *      ^                                                       | at most one push/pull per probe interval
 *      +-------------------------------------------------------+
 *        two replies of members that are up to date, or ten push/pulls
 * ```
 * While the table is outdated, this node sends others only the nodes that it is sure of (state_encoder.ts). Otherwise
 * members that have started since then would list nodes that are gone. A reply can lack nodes of this table:
 * - A live node is merged as if it were listed as dead, because dead nodes leave push/pulls after 30 s. But if it has
 *   joined within that time, the other member has probably just not heard of it yet.
 * - A dead node may have left before the other member started. So all ten push/pulls run, each with another member.
 */
import type { Steps } from "../../base/sliced_work.ts";
import type { MemberlistEngine } from "../engine.ts";
import type { Membership } from "../membership/membership.ts";
import { isGone, type NodeState, NodeStatus } from "../state/node_state.ts";
import type { PushPullMessage } from "../messages/push_pull_messages.ts";
import type { TableReview } from "../push_pull/push_pull.ts";

/** The table is outdated when failed probes are ahead of successful ones by this number. */
const LEAD_OUTDATED = 3;
/** The lead does not grow further, so that it is soon lost after the end of a long cut. */
const LEAD_MAX = 6;
/** The table is outdated when this part of the alive nodes returned from the dead in one probe interval. */
const RETURNED_PART = 1 / 4;
const RETURNED_MIN = 2;
/** This process was paused if no tick has come for this number of probe intervals, plus what its lag explains. */
const PAUSE_INTERVALS = 3;
/** The number of push/pulls. After a failure of the whole network, nobody is up to date. */
const EXCHANGES = 10;
/** The number of replies of members that are up to date. One alone can have missed the same changes. */
const REPLIES = 2;
/** The maximum number of nodes that this node suspects after one reply. */
const SUSPECTED_MAX = 128;

/** How a catch-up gets its push/pulls. */
interface Asker {
  /** Reports a request about a random live member, if possible one that is not in `asked`. @returns its name. */
  ask(asked: ReadonlySet<string>, persists: () => boolean): string | undefined;
  /** True if the push/pull for the previous request has not started yet. */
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
  /** True if the replies have made further push/pulls unnecessary, even one that is already waiting. */
  #isFinished = false;
  /** The members that were asked since the table became outdated. At most EXCHANGES. */
  readonly #asked = new Set<string>();
  #tickMs = Infinity;
  #resumedMs = -Infinity;
  /** The last tick at which the table was up to date, and probes were answered. */
  #inTouchMs = Infinity;
  /** The counters at the previous tick. */
  #before = { received: 0, probes: 0, probesFailed: 0, returns: 0 };

  constructor(engine: MemberlistEngine, membership: Membership, asker: Asker) {
    this.#engine = engine;
    this.#membership = membership;
    this.#asker = asker;
  }

  get isOutdated(): boolean {
    return this.isResuming || this.#exchangesLeft > 0 && this.#repliesLeft > 0;
  }

  /** True in the probe timeout after a pause, in which old packets are read. They can come before the next tick. */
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
    // Where UDP is blocked, only requests over TCP show that the network works again.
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
    // The other member is outdated too, and has sent only itself.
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
   * True if the node was alive so recently that the others would still list it even if it had died since. News that
   * arrived while the table was outdated can be as old as the start of the pause or the partition.
   */
  #isNewcomer({ statusChangeMs }: NodeState): boolean {
    const { clock, options } = this.#engine;
    return clock.nowMs() - Math.min(statusChangeMs, this.#inTouchMs) < options.gossipToTheDeadMs;
  }
}
