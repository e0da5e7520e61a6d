/**
 * Probes one member per probe interval. If a probe fails, its target is marked as suspect. Each outcome can also change
 * this node's health score. See SWIM section 4.3, Lifeguard IV-A and protocol.md C.10.
 *
 * ```
 *              timer                     the probe ends
 *   waiting ----------> probing -----------------------------> waiting
 *                        |   ^   timer
 *                        +---+   the next probe starts as soon as this one ends
 *
 *   outcome    health score (lower is better)
 *   acked      decreases by 1, even if only the TCP ping was answered
 *   late       increases by 1
 *   failed     increases by the number of missing nacks (probe.ts)
 * ```
 * Only one probe runs at a time. Each round probes every node once, in random order. If a node is added mid-round, that
 * round may skip the new node and probe another node twice.
 */
import { LogLimiter } from "../../base/log_limiter.ts";
import { LogLevel } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";
import type { Parts } from "../membership/parts.ts";
import type { MemberlistEngine } from "../engine.ts";
import { INCARNATION_FORGED, isGone, type NodeState, NodeStatus } from "../state/node_state.ts";
import { Probe, ProbeOutcome } from "./probe.ts";

/** Rate limit for log lines about members that answer only over TCP. */
const TCP_ONLY_LINES_BURST = 3;
const TCP_ONLY_LINES_PER_SECOND = 0.1;

/** A listener that is notified of each probe interval and of probe results. */
interface ProbeListener {
  /** Called once per probe interval, so that listeners do not need their own timers. */
  onTick?(): void;
  /** Called with the round-trip time whenever a member answers a probe directly over UDP. */
  onRoundTrip?(name: string, tookMs: number): void;
  /**
   * Called when a probe's direct ping goes unanswered.
   * @param isAlive true if the node answered an indirect ping or a TCP ping instead.
   */
  onPingLost?(node: NodeState, isAlive: boolean): void;
  /** Called after each probe that was answered only over TCP. */
  onAckedOverTcp?(node: NodeState): void;
}

/** Probes the other members one at a time. */
export class Prober {
  readonly #engine: MemberlistEngine;
  readonly #parts: Parts;
  readonly #probe: Probe;
  readonly #tcpOnlyLines: LogLimiter;
  readonly #tickTimer = new Timer(() => this.onTimer());
  readonly #listeners: readonly ProbeListener[];
  #nextTickMs = 0;
  /** True if the next probe is already due, but has to wait for the current probe to finish. */
  #isTickPending = false;
  /** The index of the next node in the probe order. */
  #index = 0;

  constructor(parts: Parts, listeners: readonly ProbeListener[]) {
    const { clock, logger } = parts.engine;
    this.#engine = parts.engine;
    this.#parts = parts;
    this.#listeners = listeners;
    this.#tcpOnlyLines = new LogLimiter(clock, logger, TCP_ONLY_LINES_BURST, TCP_ONLY_LINES_PER_SECOND);
    this.#probe = new Probe(parts, (outcome) => {
      this.#onOutcome(outcome);
      if (this.#isTickPending) this.#probeNext();
    });
  }

  start(): void {
    const { clock, random, options } = this.#engine;
    this.#nextTickMs = clock.nowMs() + random.uniform() * options.probeIntervalMs;
    this.#armTick();
  }

  stop(): void {
    this.#engine.clock.disarm(this.#tickTimer);
    this.#probe.stop();
  }

  /** Called once per probe interval. Starts the next probe, or defers it until the current probe finishes. */
  onTimer(): void {
    this.#engine.lag.onTimer(this.#tickTimer);
    this.#nextTickMs += this.#engine.options.probeIntervalMs;
    this.#armTick();
    if (this.#probe.isResting) this.#probeNext();
    else this.#isTickPending = true;
    for (const listener of this.#listeners) listener.onTick?.();
  }

  /** Arms the timer for the next probe interval, skipping any intervals missed while the process was paused. */
  #armTick(): void {
    const { clock, options } = this.#engine;
    const nowMs = clock.nowMs();
    while (this.#nextTickMs < nowMs) this.#nextTickMs += options.probeIntervalMs;
    clock.arm(this.#tickTimer, Math.max(0, this.#nextTickMs - nowMs));
  }

  #probeNext(): void {
    this.#isTickPending = false;
    const target = this.#nextTarget();
    if (target === undefined) return;
    const { awareness, lag, options: { probeIntervalMs, probeTimeoutMs }, metrics } = this.#engine;
    const deadlineMs = awareness.scaleMs(probeIntervalMs) + lag.replySlackMs + lag.slackMs;
    if (deadlineMs > probeIntervalMs) metrics.counter("memberlist.degraded.probe", 1);
    this.#probe.begin(target, { timeoutMs: probeTimeoutMs + lag.replySlackMs, deadlineMs });
  }

  #onOutcome(outcome: ProbeOutcome): void {
    const { awareness, local } = this.#engine;
    const { roundTripMs, target } = this.#probe;
    if (roundTripMs !== undefined) {
      for (const listener of this.#listeners) listener.onRoundTrip?.(target.name, roundTripMs);
    } else if (outcome !== ProbeOutcome.late) {
      for (const listener of this.#listeners) listener.onPingLost?.(target, outcome !== ProbeOutcome.failed);
    }
    if (outcome === ProbeOutcome.failed) {
      suspectTarget(this.#parts, this.#probe);
      awareness.apply(this.#probe.missingNacks);
      return;
    }
    awareness.apply(outcome === ProbeOutcome.late ? 1 : -1);
    if (outcome !== ProbeOutcome.ackedOverTcp) return;
    for (const listener of this.#listeners) listener.onAckedOverTcp?.(target);
    // Either UDP is blocked or the advertised address is wrong. There is no way to tell which, so mention both.
    this.#tcpOnlyLines.log(
      LogLevel.warn,
      `memberlist: Was able to connect to ${target.name} over TCP but UDP probes failed: UDP is blocked, or this ` +
        `agent is not reachable at its advertised address ${local.address}`,
    );
  }

  /** @returns the next alive or suspect node, or undefined if there is none. */
  #nextTarget(): NodeState | undefined {
    const { table, local } = this.#engine;
    let isNewRound = false;
    for (;;) {
      if (this.#index >= table.size) {
        if (isNewRound) return undefined;
        isNewRound = true;
        this.#beginRound();
      }
      const node = table.at(this.#index++);
      if (node !== local && !isGone(node)) return node;
    }
  }

  /** Removes nodes that died or left long ago, and shuffles the others. */
  #beginRound(): void {
    const { table, clock, options, local } = this.#engine;
    const nowMs = clock.nowMs();
    const { gossipToTheDeadMs, leftMemoryMs } = options;
    const leftMs = Math.max(gossipToTheDeadMs, leftMemoryMs);
    table.removeWhere((node) => {
      if (!isGone(node) || node === local) return false;
      const hasLeft = node.status === NodeStatus.left && node.incarnation < INCARNATION_FORGED;
      return nowMs - node.statusChangeMs > (hasLeft ? leftMs : gossipToTheDeadMs);
    });
    table.shuffle();
    this.#index = 0;
  }
}

/**
 * Marks the target of a failed probe as suspect. If another live member has the same address, both names are logged. A
 * shared address usually means that one member has the wrong `-advertise` setting.
 */
export function suspectTarget({ engine, membership }: Parts, { target, accusation }: Probe): void {
  const { name, address } = target;
  const other = engine.table.nodes.find((node) =>
    node.name !== name && !isGone(node) && node.address.equals(address)
  );
  const note = other === undefined ? "" : ` (${name} and ${other.name} both advertise ${address})`;
  engine.logger.log(LogLevel.info, `memberlist: Suspect ${name} has failed, no acks received${note}`);
  if (accusation !== undefined) membership.onSuspect(accusation);
}
