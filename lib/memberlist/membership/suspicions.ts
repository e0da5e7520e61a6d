/**
 * Runs the timers of all suspicions, and pings suspects before they are declared dead. The rules are in precedence.ts,
 * the deadlines in suspicion.ts. See Lifeguard IV-B.
 *
 * A refutation is gossiped a limited number of times, so some members can miss it. Therefore a member pings a suspect
 * before it declares the suspect dead:
 *
 * ```
 * running --ping due---------------------> ping and suspect message, so that the suspect can refute --> running
 *         --ping due, a ping was acked---> push/pull with the suspect --> running
 *         --deadline, a ping was acked---> deadline postponed once, by the minimum timeout; push/pull --> running
 *         --deadline, timer fires late---> deadline postponed once, by a probe timeout --> running
 *         --deadline, no recent ping-----> ping; deadline postponed once, by a probe timeout --> running
 *         --deadline---------------------> ended: the node is dead
 *         --refutation-------------------> ended
 * ```
 * Each ping also goes over TCP (node_repairs.ts), in case UDP is blocked. The suspect then learns of the suspicion in one
 * push/pull, and its refutation arrives with the next.
 *
 * A dead node acknowledges no ping, so its deadline moves only if the timer fires late. A node that acknowledges pings
 * but never refutes is declared dead one minimum timeout after its first deadline.
 *
 * Inputs: suspect messages, refutations, acks, time. Output: the nodes that have not refuted in time.
 */
import { LogLevel } from "../../base/ports.ts";
import type { MemberlistEngine } from "../engine.ts";
import { suspicionConfirmationsMax, suspicionMinMs } from "../formulas.ts";
import { isLate } from "../ping/lateness.ts";
import type { NodeState } from "../state/node_state.ts";
import type { PacketSender } from "../network/packet_sender.ts";
import { sendPing } from "../ping/send_ping.ts";
import { Suspicion } from "../state/suspicion.ts";

/** Begins and ends suspicions. Each suspicion is in the {@linkcode NodeState} of the suspect. */
export class Suspicions {
  readonly #engine: MemberlistEngine;
  readonly #sender: PacketSender;
  readonly #onTimedOut: (node: NodeState) => void;
  /** Called with a suspect that acknowledges pings, but does not refute the suspicion. */
  onRefutationMissing: ((node: NodeState) => void) | undefined = undefined;
  /** Called after each UDP ping to a suspect that has not answered yet. */
  onPinged: ((node: NodeState) => void) | undefined = undefined;

  /** @param onTimedOut called with a node that has not refuted in time. The callback must call {@linkcode end}. */
  constructor(engine: MemberlistEngine, sender: PacketSender, onTimedOut: (node: NodeState) => void) {
    this.#engine = engine;
    this.#sender = sender;
    this.#onTimedOut = onTimedOut;
  }

  /** Begins a suspicion. Call this method only for a node that has no suspicion. */
  begin(node: NodeState, accuser: string): void {
    const { options, table, clock } = this.#engine;
    const n = table.clusterSize;
    const minMs = this.#minTimeoutMs();
    const maxMs = options.suspicionMaxTimeoutMult * minMs;
    const k = options.lifeguard.suspicion ? suspicionConfirmationsMax(options.suspicionMult, n) : 0;
    const onTimer = () => this.#onTimer(table.get(node.name)!);
    const suspicion = new Suspicion(accuser, k, minMs, maxMs, clock.nowMs(), onTimer);
    this.arm(table.change(node, { suspicion }));
  }

  /**
   * Shortens the suspicion, because another member has declared the node dead. The new timeout is the minimum timeout
   * minus one probe timeout, because the other member can have begun its suspicion that much earlier. So both members
   * report the failure at nearly the same time.
   */
  onDeclaredDead({ name }: NodeState): void {
    const suspect = this.#engine.table.get(name)!;
    suspect.suspicion!.shorten(this.#minTimeoutMs() - this.#engine.options.probeTimeoutMs);
    this.arm(suspect);
  }

  /** Ends the node's suspicion, if it has one. */
  end(node: NodeState): void {
    const { clock, acks, table } = this.#engine;
    const { suspicion } = table.get(node.name) ?? node;
    if (suspicion === undefined) return;
    if (suspicion.pingSeqNo !== undefined) acks.release(suspicion.pingSeqNo);
    table.change(node, { suspicion: undefined });
    clock.disarm(suspicion.timer);
  }

  #minTimeoutMs(): number {
    const { options, table } = this.#engine;
    return suspicionMinMs(options.suspicionMult, table.clusterSize, options.probeIntervalMs);
  }

  /** Adjusts the suspicion to the current lag. @returns the time of its next ping, or else of its deadline. */
  #dueMs(suspicion: Suspicion): number {
    const { lag, options, table } = this.#engine;
    suspicion.extraMs = suspicionMinMs(options.suspicionMult, table.clusterSize, lag.replySlackMs);
    const pingMs = options.finalPings ? suspicion.nextPingMs(options.probeTimeoutMs) : Infinity;
    return Math.min(pingMs, suspicion.deadlineMs);
  }

  /**
   * Arms the node's timer for the next ping to the node, or for the deadline. Call this method after a confirmation.
   */
  arm(node: NodeState): void {
    const { clock, options } = this.#engine;
    const suspicion = node.suspicion!;
    const waitMs = Math.max(0, this.#dueMs(suspicion) - clock.nowMs());
    // The extra time shrinks when the lag ends.
    clock.arm(suspicion.timer, suspicion.extraMs > 0 ? Math.min(waitMs, options.probeIntervalMs) : waitMs);
  }

  #onTimer(node: NodeState): void {
    const suspicion = node.suspicion!;
    const nowMs = this.#engine.clock.nowMs();
    const isAdjusted = suspicion.extraMs > 0 || this.#engine.lag.slackMs > 0;
    if (isAdjusted && nowMs < this.#dueMs(suspicion)) return this.arm(node);
    if (nowMs >= suspicion.deadlineMs && !this.#isPostponed(suspicion, nowMs)) {
      this.#onDeadline(node, suspicion);
      return;
    }
    if (this.#engine.options.finalPings) this.#pingAgain(node, suspicion, nowMs);
    this.arm(node);
  }

  #isPostponed(suspicion: Suspicion, nowMs: number): boolean {
    const { clock, options: { probeTimeoutMs, finalPings, suspicionMult } } = this.#engine;
    if (suspicion.isAnswered && suspicion.postpone("answered", nowMs + this.#minTimeoutMs())) return true;
    const isUnasked = finalPings && suspicionMult > 0 && suspicion.isUnasked(nowMs, probeTimeoutMs);
    if (isUnasked && suspicion.postpone("unasked", nowMs + probeTimeoutMs)) return true;
    // After a pause of this process, a refutation may still be unread in the socket. So postpone the deadline.
    return isLate(clock, suspicion.timer, probeTimeoutMs) &&
      suspicion.postpone("late", nowMs + probeTimeoutMs);
  }

  #pingAgain(node: NodeState, suspicion: Suspicion, nowMs: number): void {
    suspicion.onPinged(nowMs);
    if (suspicion.isAnswered) return this.onRefutationMissing?.(node);
    suspicion.pingSeqNo ??= this.#engine.acks.register(suspicion);
    sendPing(this.#engine, this.#sender, node, suspicion.pingSeqNo);
    this.onPinged?.(node);
  }

  #onDeadline(node: NodeState, { confirmations, isConfirmed }: Suspicion): void {
    const { metrics, peerLog } = this.#engine;
    // The metric counts suspicions with few confirmations. Their cause can be the network of this member.
    if (!isConfirmed) metrics.counter("memberlist.degraded.timeout", 1);
    // `peerLog` may drop this line. That does no harm: Serf also logs each failure.
    peerLog.log(
      LogLevel.info,
      `memberlist: Marking ${node.name} as failed, suspect timeout reached (${confirmations} peer confirmations)`,
    );
    this.#onTimedOut(node);
  }
}
