/**
 * Helps the others to take over the new address of the local node, after its start at another address.
 *
 * - They have sent gossip to the old address until then. So one push/pull follows.
 * - HashiCorp's agents ignore a new address while they list the node at the old one. They forget a dead node after
 *   `gossipToTheDeadMs` and one round of probes. So the local node repeats its alive message until then.
 */
import { Timer } from "../../base/timer_heap.ts";
import type { MemberlistEngine } from "../engine.ts";
import type { LocalMember } from "./local_member.ts";
import { isGone } from "../state/node_state.ts";

const REPEAT_MS = 5_000;

export class MoveAnnouncer {
  readonly #engine: MemberlistEngine;
  readonly #self: LocalMember;
  readonly #exchange: () => void;
  readonly #timer = new Timer(() => this.#onTimer());
  #endMs: number | undefined = undefined;
  #hasExchanged = false;

  /** @param exchange begins a push/pull with a random member. */
  constructor(engine: MemberlistEngine, self: LocalMember, exchange: () => void) {
    this.#engine = engine;
    this.#self = self;
    this.#exchange = exchange;
  }

  /** Nobody answers at the old address of the local node. Only the first call has an effect. */
  begin(): void {
    const { clock, options, table } = this.#engine;
    if (this.#endMs !== undefined) return;
    const forgetMs = options.gossipToTheDeadMs + table.size * options.probeIntervalMs;
    this.#endMs = clock.nowMs() + options.gossipToTheDeadMs + forgetMs;
    clock.arm(this.#timer, options.probeTimeoutMs);
  }

  stop(): void {
    this.#engine.clock.disarm(this.#timer);
  }

  #onTimer(): void {
    const { clock, local } = this.#engine;
    if (isGone(local)) return;
    if (!this.#hasExchanged) this.#exchange();
    this.#hasExchanged = true;
    this.#self.announceAgain();
    if (clock.nowMs() < this.#endMs!) clock.arm(this.#timer, REPEAT_MS);
  }
}
