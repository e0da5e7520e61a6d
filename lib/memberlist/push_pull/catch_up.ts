/**
 * Brings the node table up to date after this node was cut off from many other members. Meanwhile members have left,
 * crashed and returned, and this node has not heard of it.
 *
 * ```
 *              most probes fail, or many dead nodes return
 * up to date ---------------------------------------------> outdated
 *      ^                                                       | one push/pull per probe interval
 *      +-------------------------------------------------------+
 *        two replies of members that are up to date, or ten push/pulls
 * ```
 * While the table is outdated, this node sends others only the nodes that it is sure of (state_encoder.ts). Otherwise
 * members that have started since then would list nodes that are gone. After each reply, this node asks all members
 * about the nodes that the other member does not know: it suspects them. A running node refutes that, and a member that
 * knows about a leave repeats it (missed_leaves.ts).
 */
import type { Steps } from "../../base/sliced_work.ts";
import type { MemberlistEngine } from "../engine.ts";
import type { Membership } from "../membership/membership.ts";
import { NodeStatus } from "../state/node_state.ts";
import type { PushPullMessage } from "../messages/push_pull_messages.ts";

/** The table is outdated when failed probes are ahead of successful ones by this number. */
const LEAD_OUTDATED = 3;
/** The lead does not grow further, so that it is soon lost after the end of a long cut. */
const LEAD_MAX = 6;
/** The table is outdated when this part of the alive nodes returned from the dead in one probe interval. */
const RETURNED_PART = 1 / 4;
const RETURNED_MIN = 2;
/** The number of push/pulls. After a failure of the whole network, nobody is up to date. */
const EXCHANGES = 10;
/** The part of them that one reply of a member that is up to date replaces. It can have missed the same changes. */
const EXCHANGES_PER_REPLY = 5;
/** The maximum number of nodes about which this node asks after one reply. Each can cause a suspicion. */
const ASKED_MAX = 128;

export class CatchUp {
  readonly #engine: MemberlistEngine;
  readonly #membership: Membership;
  readonly #exchange: () => void;
  /** The number of failed probes minus the number of successful ones, from 0 to LEAD_MAX. */
  #lead = 0;
  #exchangesLeft = 0;
  /** The counters at the previous tick. */
  #before = { packetsReceived: 0, probes: 0, probesFailed: 0, returns: 0 };

  /** @param exchange begins a push/pull with a random member. */
  constructor(engine: MemberlistEngine, membership: Membership, exchange: () => void) {
    this.#engine = engine;
    this.#membership = membership;
    this.#exchange = exchange;
  }

  /** True if this node does not know which of the other nodes are alive. */
  get isOutdated(): boolean {
    return this.#exchangesLeft > 0;
  }

  /** Called once per probe interval. */
  onTick(): void {
    const { counters: { packetsReceived, probes, probesFailed, returns }, table } = this.#engine;
    const before = this.#before;
    this.#before = { packetsReceived, probes, probesFailed, returns };
    const failed = probesFailed - before.probesFailed, succeeded = probes - before.probes - failed;
    this.#lead = Math.min(LEAD_MAX, Math.max(0, this.#lead + failed - succeeded));
    const returned = returns - before.returns;
    const isHealed = returned >= Math.max(RETURNED_MIN, table.aliveCount * RETURNED_PART);
    if (isHealed || this.#lead >= LEAD_OUTDATED) this.#exchangesLeft = EXCHANGES;
    if (!this.isOutdated || packetsReceived === before.packetsReceived) return;
    this.#exchangesLeft--;
    this.#exchange();
  }

  /** Compares the node table with the reply to a push/pull, after the reply was merged. */
  *onReply(reply: PushPullMessage): Steps {
    if (!this.isOutdated) return;
    const known = new Set<string>();
    let alive = 0;
    yield* reply.visitNodes(({ name, state }) => {
      known.add(name);
      if (state === NodeStatus.alive) alive++;
    });
    // The other member is outdated too, and has sent only itself.
    if (alive < 2) return;
    const { table, local } = this.#engine;
    const unknown = table.nodes.filter((node) =>
      !known.has(node.name) && node !== local && node.status !== NodeStatus.left
    );
    for (const node of unknown.slice(0, ASKED_MAX)) this.#membership.doubt(node);
    this.#exchangesLeft = Math.max(0, this.#exchangesLeft - EXCHANGES_PER_REPLY);
  }
}
