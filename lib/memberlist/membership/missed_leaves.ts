/**
 * Repeats the leave of a node for members that have missed it. Such a member suspects the node, and would report it as
 * failed. The node may have returned since it left, so this node first asks the node's address.
 */
import { AddressCheck } from "../ping/address_check.ts";
import type { Parts } from "./parts.ts";
import { TokenBucket } from "../../base/token_bucket.ts";
import { type NodeState, NodeStatus } from "../state/node_state.ts";

/** The maximum burst and rate of the checks, because any host can cause them. */
const CHECKS_BURST = 32, CHECKS_PER_SECOND = 8;
/** In a larger cluster, only about this number of members check a node. */
const CHECKERS = 50;
/** Older messages about a node still arrive in this time after its leave. */
const SETTLED_MS = 1_000;

export class MissedLeaves {
  readonly #parts: Parts;
  readonly #isOutdated: () => boolean;
  /** By the name of the node. Bounded: a check takes about a second, and their rate is limited. */
  readonly #checks = new Map<string, AddressCheck>();
  readonly #allowance: TokenBucket;

  /** @param isOutdated true if this node may have missed the return of nodes that left. */
  constructor(parts: Parts, isOutdated: () => boolean) {
    this.#parts = parts;
    this.#isOutdated = isOutdated;
    this.#allowance = new TokenBucket(CHECKS_BURST, CHECKS_PER_SECOND, parts.engine.clock.nowMs());
    parts.membership.onLeaveMissed = (node) => this.#check(node);
  }

  stop(): void {
    for (const check of this.#checks.values()) check.stop();
    this.#checks.clear();
  }

  #check(node: NodeState): void {
    const { engine: { clock, local, random, table } } = this.#parts;
    const { name, statusChangeMs } = node, nowMs = clock.nowMs();
    if (node === local || this.#isOutdated() || nowMs - statusChangeMs < SETTLED_MS) return;
    if (this.#checks.has(name) || !this.#allowance.has(nowMs)) return;
    if (random.below(table.aliveCount) >= CHECKERS) return;
    this.#allowance.take(1);
    const check = new AddressCheck(this.#parts, node, true, (isAnswered) => {
      this.#checks.delete(name);
      this.#onChecked(name, isAnswered);
    });
    this.#checks.set(name, check);
  }

  #onChecked(name: string, isAnswered: boolean): void {
    const { engine: { table }, membership } = this.#parts;
    const node = table.get(name);
    if (node?.status !== NodeStatus.left) return;
    if (isAnswered) membership.onPingFrom(name);
    else membership.repeatLeave(node);
  }
}
