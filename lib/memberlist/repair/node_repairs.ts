/**
 * Requests repairs (extra pings or push/pulls) when there are signs that membership gossip was missed. See
 * member_repairs.ts for the equivalent in the Serf layer.
 */
import type { Parts } from "../membership/parts.ts";
import { refuseAddress } from "../network/address_filter.ts";
import type { PingTarget } from "../ping/stream_ping.ts";
import type { PushPull } from "../push_pull/push_pull.ts";
import { type NodeState, NodeStatus } from "../state/node_state.ts";
import type { RepairScheduler } from "./scheduler.ts";

/** For this long after a node leaves, reports that the node failed are ignored because they may be stale. */
const SETTLED_MS = 1_000;
/** When a node that left is reported as failed, about this many members ping it, even in a very large cluster. */
const CHECKERS = 50;

export class NodeRepairs {
  readonly #parts: Parts;
  readonly #repairs: RepairScheduler;
  readonly #pushPull: PushPull;

  constructor(parts: Parts, repairs: RepairScheduler, pushPull: PushPull) {
    this.#parts = parts;
    this.#repairs = repairs;
    this.#pushPull = pushPull;
  }

  /**
   * Requests a push/pull when a ping shows that the sender knows this node, but this node does not know the sender.
   * This happens when many agents start together and gossip misses some of them, or when this node restarts without
   * rejoining.
   * @param about the sender, whose identity may be forged.
   */
  onCaller(about: PingTarget): void {
    const { engine } = this.#parts;
    const { name, address } = about;
    if (!this.#isStranger(name) || refuseAddress(engine, address.ip, "Packet")) return;
    const pushPull = (done: () => void) => {
      const { callers } = engine.delegate;
      if (!this.#isAlone || callers === undefined) return false;
      callers.join(address, done);
      return true;
    };
    this.#repairs.report({ reason: "stranger", about, persists: () => this.#isStranger(name), pushPull });
  }

  /**
   * Requests a push/pull with a random live member, to catch up on missed gossip.
   * @param persists called before the push/pull starts, to check whether it is still needed.
   * @returns the name of the chosen member.
   */
  onBehind(
    reason: "cutOff" | "moved",
    asked?: ReadonlySet<string>,
    persists = () => true,
  ): string | undefined {
    const about = this.#pushPull.randomPartner(asked) ?? this.#pushPull.randomPartner();
    if (about !== undefined) this.#repairs.report({ reason, about, persists });
    return about?.name;
  }

  /**
   * True if this node has no live peers or has never completed a push/pull. Gossip is not enough to join a cluster,
   * because only a push/pull delivers the full node table and Serf's clocks.
   */
  get #isAlone(): boolean {
    return this.#pushPull.isNew || this.#parts.engine.table.aliveCount === 1;
  }

  #isStranger(name: string): boolean {
    const status = this.#statusOf(name);
    return status === undefined || this.#isAlone && status !== NodeStatus.left;
  }

  /** Starts a push/pull with a suspected node that answers pings, to fetch its refutation. */
  onRefutationMissing(about: NodeState): void {
    const persists = () => this.#statusOf(about.name) !== NodeStatus.alive;
    const suspicion = about.suspicion!;
    this.#repairs.report({
      reason: "unrefuted",
      about,
      persists,
      deadlineMs: () => suspicion.answeredDeadlineMs,
    });
  }

  /**
   * Called after each UDP ping to a suspected node that has not answered yet. Follows up with a TCP ping. As with
   * regular probes, a TCP ack counts as proof that the node is alive.
   */
  onSuspectPinged(about: NodeState): void {
    const { options, table } = this.#parts.engine;
    const suspicion = about.suspicion!;
    if (!options.tcpPings) return;
    this.#repairs.report({
      reason: "unanswered",
      about,
      persists: () => table.get(about.name)?.suspicion === suspicion,
      deadlineMs: () => suspicion.answeredDeadlineMs,
      onPinged: (error) => suspicion.isAnswered ||= error === undefined,
    });
  }

  /**
   * Announces a node's departure again, so that members who missed the news do not report the node as failed. Pings the
   * node first to make sure that it has not rejoined.
   */
  onLeaveMissed(about: NodeState): void {
    const { engine: { clock, local, random, table }, membership } = this.#parts;
    const { name } = about;
    // Do nothing if the node table is outdated, because the node may since have rejoined at another address.
    if (about === local || this.#pushPull.review.isOutdated) return;
    if (clock.nowMs() - about.statusChangeMs < SETTLED_MS || random.below(table.aliveCount) >= CHECKERS) {
      return;
    }
    this.#repairs.report({
      reason: "missedLeave",
      about,
      persists: () => this.#statusOf(name) === NodeStatus.left,
      onPinged: (error) =>
        error === undefined ? membership.onPingFrom(name) : membership.repeatLeave(table.get(name)!),
    });
  }

  #statusOf(name: string): NodeStatus | undefined {
    return this.#parts.engine.table.get(name)?.status;
  }
}
