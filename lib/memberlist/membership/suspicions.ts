/**
 * Runs a timer for each node that is suspected of having failed, and pings the node before declaring it dead. See
 * precedence.ts for the state transitions. The deadlines (suspicion.ts) follow section IV-B of the Lifeguard paper.
 *
 * A running node refutes a suspicion through gossip, but this member may miss that gossip. The pings give the node
 * another chance:
 *
 * ```
 * event                  condition                   action
 * a ping is due          no ping has been answered   send a ping and a `suspect` message for the node to refute
 * a ping is due          a ping was answered         start a push/pull with the node
 * the deadline passes    a ping was answered         postpone by the minimum timeout, and start a push/pull
 * the deadline passes    no ping was sent recently   postpone by one probe timeout, and send a ping
 * the deadline passes    the timer fired late        postpone by one probe timeout
 * the deadline passes    otherwise                   declare the node dead
 * a refutation arrives                               end the suspicion
 * ```
 * The deadline can be postponed only once for each reason. A node that answers pings but never refutes the suspicion is
 * therefore still declared dead.
 *
 * UDP may be blocked, so every ping is also sent over TCP (node_repairs.ts). Without UDP, clearing a suspicion takes
 * two push/pulls. The first delivers the suspicion, and the second fetches the refutation.
 *
 * Inputs: `suspect` messages, refutations, acks, time. Output: the nodes whose suspicion timed out.
 */
import { LogLevel } from "../../base/ports.ts";
import type { MemberlistEngine } from "../engine.ts";
import { suspicionConfirmationsMax, suspicionMinMs } from "../formulas.ts";
import { isLate } from "../ping/lateness.ts";
import type { NodeState } from "../state/node_state.ts";
import type { PacketSender } from "../network/packet_sender.ts";
import { sendPing } from "../ping/send_ping.ts";
import { Suspicion } from "../state/suspicion.ts";
import type { MembershipListener } from "./listener.ts";

/** Manages the timeouts for suspected nodes. Each suspicion is stored in the node's {@linkcode NodeState}. */
export class Suspicions {
  readonly #engine: MemberlistEngine;
  readonly #sender: PacketSender;
  readonly #listener: MembershipListener;
  readonly #onSuspicionTimedOut: (node: NodeState) => void;

  /** @param onSuspicionTimedOut called when a node fails to refute a suspicion in time. It must call {@linkcode end}. */
  constructor(
    engine: MemberlistEngine,
    sender: PacketSender,
    listener: MembershipListener,
    onSuspicionTimedOut: (node: NodeState) => void,
  ) {
    this.#engine = engine;
    this.#sender = sender;
    this.#listener = listener;
    this.#onSuspicionTimedOut = onSuspicionTimedOut;
  }

  /** Starts the suspicion timer for a node. The node must not already be under suspicion. */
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
   * Shortens a node's suspicion timeout after another member declares the node dead. The goal is for both members to
   * report the failure at about the same time.
   *
   * The other member may have started its timer up to `probeTimeoutMs` earlier. The new timeout is therefore the usual
   * minimum minus `probeTimeoutMs`.
   * @param isVerdict true for a `dead` message. False for weaker evidence, such as a push/pull entry, which may be old.
   */
  onDeclaredDead({ name }: NodeState, isVerdict: boolean): void {
    const suspect = this.#engine.table.get(name)!;
    suspect.suspicion!.hasVerdict ||= isVerdict;
    suspect.suspicion!.shorten(this.#minTimeoutMs() - this.#engine.options.probeTimeoutMs);
    this.arm(suspect);
  }

  /** Cancels the node's suspicion timer and discards the related state. Does nothing if the node is not suspected. */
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

  /**
   * Computes when the timer should fire: at the next ping or at the deadline, whichever comes first. As a side effect,
   * extends the deadline if this process is overloaded.
   */
  #dueMs(suspicion: Suspicion): number {
    const { lag, options, table } = this.#engine;
    // A member that declared the node dead has already waited for it, so only this process's own delay remains.
    suspicion.extraMs = suspicion.hasVerdict
      ? lag.slackMs
      : suspicionMinMs(options.suspicionMult, table.clusterSize, lag.replySlackMs);
    const pingMs = options.finalPings ? suspicion.nextPingMs(options.probeTimeoutMs) : Infinity;
    return Math.min(pingMs, suspicion.deadlineMs);
  }

  /**
   * Arms the timer for the next ping or the deadline. Call this again whenever another member confirms the suspicion.
   */
  arm(node: NodeState): void {
    const { clock, options } = this.#engine;
    const suspicion = node.suspicion!;
    const waitMs = Math.max(0, this.#dueMs(suspicion) - clock.nowMs());
    // If the timeout was extended because this process is overloaded, recheck the load every probe interval.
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
    // If this process was paused, a refutation may still be in the socket buffer, so postpone the deadline.
    return isLate(clock, suspicion.timer, probeTimeoutMs) &&
      suspicion.postpone("late", nowMs + probeTimeoutMs);
  }

  #pingAgain(node: NodeState, suspicion: Suspicion, nowMs: number): void {
    suspicion.onPinged(nowMs);
    if (suspicion.isAnswered) return this.#listener.onRefutationMissing(node);
    suspicion.pingSeqNo ??= this.#engine.acks.register(suspicion);
    sendPing(this.#engine, this.#sender, node, suspicion.pingSeqNo);
    this.#listener.onSuspectPinged(node);
  }

  #onDeadline(node: NodeState, { confirmations, isConfirmed }: Suspicion): void {
    const { metrics, peerLog } = this.#engine;
    // Record a metric if too few members confirmed the suspicion. This may indicate a problem with the local network.
    if (!isConfirmed) metrics.counter("memberlist.degraded.timeout", 1);
    // It is fine if the rate limiter drops this log message, because the Serf layer also logs each failed member.
    peerLog.log(
      LogLevel.info,
      `memberlist: Marking ${node.name} as failed, suspect timeout reached (${confirmations} peer confirmations)`,
    );
    this.#onSuspicionTimedOut(node);
  }
}
