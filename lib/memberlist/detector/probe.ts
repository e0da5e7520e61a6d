/**
 * The state machine for probing a single member. See SWIM sections 3.1 and 4, Lifeguard IV-A and protocol.md C.10.
 *
 * ```
 *           begin            timeout, or the ping could not be sent            deadline
 *  resting -------> direct ----------------------------------------> indirect ----------> resting
 *     ^               | ack                                              | ack
 *     +---------------+--------------------------------------------------+
 *
 *   resting    no probe is running
 *   direct     the member was pinged
 *   indirect   indirect pings and a TCP ping were sent. A late ack to the direct ping still counts
 * ```
 * Indirect pings go through randomly chosen members, which the code calls helpers.
 *
 * If this process was paused, an ack may still be waiting in the socket buffer. A probe whose timer fires late is
 * therefore inconclusive, and ends with the outcome `late`.
 *
 * Inputs: acks, nacks, the TCP reply, time. Output: a {@linkcode ProbeOutcome}.
 */
import type { Address } from "../../base/address.ts";
import { TransportError } from "../../base/errors.ts";
import { LogLevel } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import type { AckSink } from "../state/ack_registry.ts";
import type { Parts } from "../membership/parts.ts";
import { isLate } from "../ping/lateness.ts";
import { type Accusation, encodeIndirectPing, pingFrom } from "../messages/messages.ts";
import { type NodeState, NodeStatus } from "../state/node_state.ts";
import { sendPing } from "../ping/send_ping.ts";
import { pingOverTcp } from "../ping/stream_ping.ts";

/** The first memberlist protocol version that supports nacks. */
const NACK_VERSION = 4;
/** The first memberlist protocol version that supports TCP pings. */
const TCP_PING_VERSION = 3;

/** How a probe ended. */
export const ProbeOutcome = {
  /** The target's ack arrived, either directly or through another member. */
  acked: 0,
  /** Only the TCP ping was answered. */
  ackedOverTcp: 1,
  /** This process was paused, so the probe is inconclusive. */
  late: 2,
  /** No answer came before the deadline. */
  failed: 3,
} as const;
export type ProbeOutcome = typeof ProbeOutcome[keyof typeof ProbeOutcome];

/** Probe timeouts in milliseconds, measured from the start of the probe. */
export interface ProbeTimes {
  /** The time until other members are asked to ping the target. */
  readonly timeoutMs: number;
  /** The time until the probe fails. */
  readonly deadlineMs: number;
}

// Only one message is encoded at a time, so all probes can share the writer.
const writer = new MsgpackWriter();

/** Probes a member. An instance can be reused, but runs only one probe at a time. */
export class Probe implements AckSink {
  readonly #parts: Parts;
  readonly #onEnd: (outcome: ProbeOutcome) => void;
  readonly #timer = new Timer(() => this.#onTimer());
  readonly #isHelper = (node: NodeState) =>
    node.status === NodeStatus.alive && node !== this.#parts.engine.local && node.name !== this.#target!.name;

  #stage: "resting" | "direct" | "indirect" = "resting";
  #target: NodeState | undefined;
  /** The target's address and incarnation at the start of the probe. */
  #address: Address | undefined;
  #incarnation = 0;
  #times: ProbeTimes | undefined;
  #startMs = 0;
  /** The sequence number shared by all pings in this probe. */
  #seqNo = 0;
  #isAnsweredOverTcp = false;
  /** True if the TCP connection was refused. This shows that the target is down, rather than just losing packets. */
  #isRefused = false;
  #nacksExpected = 0;
  #nacksReceived = 0;
  /**
   * The probe's round-trip time in milliseconds. Undefined if the target did not answer directly over UDP, or if this
   * process was paused.
   */
  roundTripMs: number | undefined = undefined;
  /** The sequence number of the last probe that was acknowledged over UDP. */
  #ackedSeqNo = -1;

  /** @param onEnd called when each probe finishes, unless {@linkcode stop} cancels it. */
  constructor(parts: Parts, onEnd: (outcome: ProbeOutcome) => void) {
    this.#parts = parts;
    this.#onEnd = onEnd;
  }

  /** The target of the current probe, or of the previous probe if no probe is running. */
  get target(): NodeState {
    const target = this.#target!;
    return this.#parts.engine.table.get(target.name) ?? target;
  }

  /** True if no probe is running. */
  get isResting(): boolean {
    return this.#stage === "resting";
  }

  /**
   * How much a failed probe counts against this node's own health (Lifeguard IV-A).
   *
   * During an indirect ping, each relaying member sends back a nack if the target does not answer. If the nacks do not
   * arrive either, the problem is probably local. The result is therefore the number of missing nacks, or 1 if no
   * nacks were expected.
   */
  get missingNacks(): number {
    return this.#nacksExpected === 0 ? 1 : Math.max(0, this.#nacksExpected - this.#nacksReceived);
  }

  /** The `suspect` message to send if the probe fails. Undefined if the target's address has changed. */
  get accusation(): Accusation | undefined {
    const { table, local } = this.#parts.engine;
    const node = this.#target!.name;
    if (table.get(node)?.address.equals(this.#address!) === false) return undefined;
    return { incarnation: this.#incarnation, node, from: local.name, refused: false };
  }

  /** Cancels the current probe without calling `onEnd`. */
  stop(): void {
    const { clock, acks } = this.#parts.engine;
    clock.disarm(this.#timer);
    if (this.#stage !== "resting") acks.release(this.#seqNo);
    this.#stage = "resting";
  }

  /** Starts a probe. Must not be called while another probe is running. */
  begin(target: NodeState, times: ProbeTimes): void {
    const { engine, sender } = this.#parts;
    const { clock, acks, counters } = engine;
    counters.probes++;
    this.#stage = "direct";
    this.#target = target;
    this.#address = target.address;
    this.#incarnation = target.incarnation;
    this.#times = times;
    this.#startMs = clock.nowMs();
    this.#isAnsweredOverTcp = false;
    this.#isRefused = false;
    this.#nacksExpected = 0;
    this.#nacksReceived = 0;
    this.roundTripMs = undefined;
    this.#seqNo = acks.register(this);
    clock.arm(this.#timer, times.timeoutMs);
    if (!sendPing(engine, sender, target, this.#seqNo)) this.#askHelpers(target);
  }

  onAck(payload: Uint8Array): void {
    const { clock, counters, delegate, observer, table } = this.#parts.engine;
    const { target } = this;
    const tookMs = clock.nowMs() - this.#startMs;
    if (!target.hasAnswered && target.address === this.#address) table.change(target, { hasAnswered: true });
    this.#ackedSeqNo = this.#seqNo;
    const isPause = tookMs > this.#times!.deadlineMs;
    // Record the round-trip time only if the ack came directly from the target. In the indirect stage, another member
    // may have relayed the ack. Relayed acks never have a payload, so an ack with a payload must be direct.
    const isFromTarget = this.#stage === "direct" || payload.length > 0;
    if (isFromTarget && !isPause) {
      this.roundTripMs = tookMs;
      counters.roundTripMs.record(tookMs);
      delegate.coordinates.onPing(target.name, tookMs, payload);
      observer?.onRoundTrip(target.name, tookMs);
    }
    this.#end(isPause ? ProbeOutcome.late : ProbeOutcome.acked);
  }

  onNack(): void {
    if (this.#stage === "indirect") this.#nacksReceived++;
  }

  #onTimer(): void {
    const { clock, logger } = this.#parts.engine;
    const { target } = this;
    if (isLate(clock, this.#timer, this.#times!.timeoutMs)) this.#end(ProbeOutcome.late);
    else if (this.#stage === "indirect") {
      this.#end(this.#isAnsweredOverTcp ? ProbeOutcome.ackedOverTcp : ProbeOutcome.failed);
    } else {
      logger.log(LogLevel.debug, `memberlist: Failed UDP ping: ${target.name} (timeout reached)`);
      this.#askHelpers(target);
    }
  }

  /** Asks other members to ping the target, and also pings it over TCP. */
  #askHelpers(target: NodeState): void {
    const { clock, table, options } = this.#parts.engine;
    const leftMs = Math.max(0, this.#startMs + this.#times!.deadlineMs - clock.nowMs());
    this.#stage = "indirect";
    clock.arm(this.#timer, leftMs);
    const helpers = table.sample(options.indirectChecks, this.#isHelper);
    for (const helper of helpers) this.#askHelper(helper, target);
    if (options.tcpPings && target.versions.pMax >= TCP_PING_VERSION && leftMs > 0) {
      this.#pingOverTcp(target, leftMs);
    }
  }

  #askHelper(helper: NodeState, target: NodeState): void {
    const { local, options } = this.#parts.engine;
    const nack = helper.versions.pMax >= NACK_VERSION && options.lifeguard.probe;
    if (nack) this.#nacksExpected++;
    const ping = pingFrom(local, this.#seqNo, target.name);
    encodeIndirectPing(writer.reset(), { ...ping, target: target.ip, port: target.port, nack });
    this.#parts.sender.sendDirect(helper.address, writer.view());
  }

  #pingOverTcp(target: NodeState, timeoutMs: number): void {
    const seqNo = this.#seqNo;
    pingOverTcp(this.#parts, target, { timeoutMs, seqNo }, (error) => {
      // Ignore the TCP result if the target already answered over UDP. On a slow link, the TCP ping can time out even
      // though nothing is wrong.
      if (seqNo === this.#ackedSeqNo) return;
      if (error !== undefined) {
        const { logger, observer } = this.#parts.engine;
        logger.log(LogLevel.error, `memberlist: Failed fallback TCP ping: ${error.message}`);
        observer?.onTcpFailure(target.name, error.message);
        if (seqNo === this.#seqNo) {
          this.#isRefused = error instanceof TransportError && error.kind === "refused";
        }
      } else if (seqNo === this.#seqNo) this.#isAnsweredOverTcp = true;
    });
  }

  #end(outcome: ProbeOutcome): void {
    const { clock, acks, metrics, counters, observer } = this.#parts.engine;
    clock.disarm(this.#timer);
    acks.release(this.#seqNo);
    metrics.sample("memberlist.probeNode", clock.nowMs() - this.#startMs);
    if (outcome === ProbeOutcome.failed) counters.probesFailed++;
    if (outcome !== ProbeOutcome.late && this.roundTripMs === undefined && !this.#isRefused) {
      observer?.onPingLost(this.#target!.name);
    }
    if (outcome === ProbeOutcome.failed || outcome === ProbeOutcome.ackedOverTcp) {
      observer?.onUdpFailure(this.#target!.name);
    }
    this.#stage = "resting";
    this.#onEnd(outcome);
  }
}
