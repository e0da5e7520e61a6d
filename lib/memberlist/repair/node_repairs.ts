/** Reports the requests of the memberlist to the scheduler. Serf's member_repairs.ts reports the others. */
import type { Parts } from "../membership/parts.ts";
import { refuseAddress } from "../network/address_filter.ts";
import type { PingTarget } from "../ping/stream_ping.ts";
import type { PushPull } from "../push_pull/push_pull.ts";
import { type NodeState, NodeStatus } from "../state/node_state.ts";
import type { RepairScheduler } from "./scheduler.ts";

/** Older messages about a node still arrive in this time after its leave. */
const SETTLED_MS = 1_000;
/** In a larger cluster, only about this number of members look into a missed leave. */
const CHECKERS = 50;

export class NodeRepairs {
  readonly #parts: Parts;
  readonly #repairs: RepairScheduler;
  readonly #pushPull: PushPull;

  constructor(parts: Parts, repairs: RepairScheduler, pushPull: PushPull) {
    this.#parts = parts;
    this.#repairs = repairs;
    this.#pushPull = pushPull;
    parts.membership.onRefutationMissing = (node) => this.#onRefutationMissing(node);
    parts.membership.onSuspectPinged = (node) => this.#onSuspectPinged(node);
    parts.membership.onLeaveMissed = (node) => this.#onLeaveMissed(node);
  }

  /**
   * A node has pinged this one by name, so it lists it as a member. When many agents start at once, gossip does not
   * bring all of them to all others. And after a restart without a join, the others know this node, which knows nobody.
   * @param about the sender. It can be forged.
   */
  onPing(about: PingTarget): void {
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
   * This node has missed gossip, which any live member can replace.
   * @param persists asked before the push/pull starts.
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

  /** Gossip alone does not make this node a member: only a push/pull brings all nodes, and Serf's clocks. */
  get #isAlone(): boolean {
    return this.#pushPull.isNew || this.#parts.engine.table.aliveCount === 1;
  }

  #isStranger(name: string): boolean {
    const status = this.#statusOf(name);
    return status === undefined || this.#isAlone && status !== NodeStatus.left;
  }

  #onRefutationMissing(about: NodeState): void {
    const persists = () => this.#statusOf(about.name) !== NodeStatus.alive;
    const suspicion = about.suspicion!;
    this.#repairs.report({
      reason: "unrefuted",
      about,
      persists,
      deadlineMs: () => suspicion.answeredDeadlineMs,
    });
  }

  /** A probe that is answered over TCP begins no suspicion. So an answer over TCP must be able to end one, too. */
  #onSuspectPinged(about: NodeState): void {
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

  /** Without the repeated leave, the other member would report a failure. A node that answers has returned instead. */
  #onLeaveMissed(about: NodeState): void {
    const { engine: { clock, local, random, table }, membership } = this.#parts;
    const { name } = about;
    // A member that was cut off may have missed a return at another address.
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
