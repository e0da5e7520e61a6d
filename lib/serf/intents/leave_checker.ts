/** Ends a leave whose end this node has missed: the member has refuted it, or is gone. See protocol.md D.3. */
import { TransportError } from "../../base/errors.ts";
import { Timer } from "../../base/timer_heap.ts";
import type { SerfEngine } from "../engine.ts";
import { MemberStatus } from "../members/member.ts";

/** A member is normally leaving for a shorter time: until its leave message was sent as often as the limit says. */
const LEAVING_MS = 2_000;
/** The pause between two checks doubles up to this time, because some members cannot refute a leave. */
const PAUSE_MS_MAX = 60_000;
/** In larger clusters, the checks of all members are spread over more time. */
const CHECKS_PER_SECOND = 50;

/**
 * Contacts members that stay in the status leaving. A running member then refutes the leave, or repeats its newer join
 * message. Without this, the next failure of the member would be reported as a leave. If the member's address refuses the
 * connection, or another agent has the address, the member is suspected, so that its leave ends soon.
 */
export class LeaveChecker {
  readonly #engine: SerfEngine;
  readonly #timer = new Timer(() => this.#check());
  #pauseMs = LEAVING_MS;

  constructor(engine: SerfEngine) {
    this.#engine = engine;
  }

  /** Call this after a member became leaving. */
  onLeaving(): void {
    if (!this.#timer.armed) this.#arm();
  }

  stop(): void {
    this.#engine.clock.disarm(this.#timer);
  }

  #arm(): void {
    const { clock, random, table } = this.#engine;
    const spreadMs = random.uniform() * table.count(MemberStatus.alive) / CHECKS_PER_SECOND * 1_000;
    clock.arm(this.#timer, this.#pauseMs + spreadMs);
  }

  /** Exchanges the state with one random member that is leaving. If many leave, this bounds the work of each node. */
  #check(): void {
    const { table, random, memberlist, localName } = this.#engine;
    if (table.count(MemberStatus.leaving) === 0) {
      this.#pauseMs = LEAVING_MS;
      return;
    }
    const leaving = table.all.filter(({ name, status }) =>
      status === MemberStatus.leaving && name !== localName
    );
    if (leaving.length === 0) return;
    const { name, address } = leaving[random.below(leaving.length)]!;
    memberlist.pushPullWith({ name, address }, false, (error) => {
      const kind = error instanceof TransportError ? error.kind : undefined;
      if (kind === "refused" || kind === "closed") memberlist.doubt(name);
    });
    this.#pauseMs = Math.min(2 * this.#pauseMs, PAUSE_MS_MAX);
    this.#arm();
  }
}
