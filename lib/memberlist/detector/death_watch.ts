/**
 * Detects within three seconds that a member's process has exited. See protocol.md C.17.
 *
 * Members keep idle TCP streams open to each other (idle_streams.ts). When a stream closes unexpectedly, this member
 * tries to reconnect. If there is no answer within 1.5 s, this member probes the peer. The possible results are:
 *
 * ```
 * connection               probe          result
 * answered                 not needed     alive
 * refused                  failed         dead, once a final connection attempt also fails
 * failed in another way    failed         suspect
 * refused or failed        acknowledged   alive
 * ```
 * If the result is "dead", this member gossips a `dead` message with the `Refused` field set.
 *
 * The peer is marked as suspect instead of dead if any of the following happened after the stream closed:
 * - This member received no packets at all. The local network may be down.
 * - The peer announced a higher incarnation, which means that it restarted.
 * - The peer sent a ping, so it is still running. Only a proxy between the members (such as docker-proxy) is down.
 *
 * When a proxy fails, both members lose the stream. Each member pings the other to show that it is still running.
 *
 * A simpler design without idle streams was rejected. It would treat a refused connection as a failed probe, and probe
 * suspected nodes immediately. Compared with regular probing, that design would save only one second with 10 members,
 * and no time at all with 1,000.
 */
import { TransportError } from "../../base/errors.ts";
import { LogLevel } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";
import { TokenBucket } from "../../base/token_bucket.ts";
import type { Parts } from "../membership/parts.ts";
import { IdleStreams } from "./idle_streams.ts";
import type { Accusation } from "../messages/messages.ts";
import { isGone, type NodeState } from "../state/node_state.ts";
import { PROFILES } from "../options.ts";
import { Probe, ProbeOutcome, type ProbeTimes } from "./probe.ts";
import { suspectTarget } from "./prober.ts";
import { sendPing } from "../ping/send_ping.ts";
import { pingOverTcp } from "../ping/stream_ping.ts";

/**
 * The maximum number of peers that can be checked for a crash at the same time. This equals the maximum number of idle
 * streams, because a firewall can drop all the streams at once.
 */
const CHECKS_MAX = 32;
/** How long to wait after losing a stream before probing the peer. */
const PROBE_DELAY_MS = 1_500;
/**
 * How long to ignore a peer's pings after losing the stream to that peer. Pings that arrive during this period do not
 * prove that the peer is alive, because they may have been sent just before it exited.
 */
const IN_FLIGHT_MS = 500;
/**
 * How often to ping the peer after a stream breaks. The pings tell the peer that this member has not crashed. Pinging
 * stops after PROBE_DELAY_MS.
 */
const SIGN_OF_LIFE_MS = 400;
/** Timeouts for probing a peer after the stream to it is lost. Unlike regular probe timeouts, these are fixed. */
const PROBE_TIMES: ProbeTimes = {
  timeoutMs: PROFILES.lan.probeTimeoutMs,
  deadlineMs: PROFILES.lan.probeIntervalMs,
};
/**
 * The delay between connection attempts, and the maximum number of attempts per check. Retries are needed because an
 * exiting process can accept a connection and then close it without answering.
 */
const RECONNECT_MS = 5;
const CONNECTIONS_MAX = 10;
/** The timeout for connecting to a node that another member reported dead. */
const REPORT_TIMEOUT_MS = 500;
/** The timeout for the final connection attempt before a node is reported dead. */
const LAST_TIMEOUT_MS = 100;
/**
 * The rate limit for connections that verify a node's death. When the limit is exceeded, nodes that are reported dead
 * are only marked as suspect.
 */
const DEATH_REPORTS_BURST = 32;
const DEATH_REPORTS_PER_SECOND = 8;

/** Detects when another member's process exits. */
export class DeathWatch {
  readonly streams: IdleStreams;
  readonly #parts: Parts;
  /** The checks in progress, keyed by member name. At most CHECKS_MAX entries. */
  readonly #checks = new Map<string, DeathCheck>();
  /**
   * The names of nodes that were reported dead and are now being checked. The size of the set is bounded by
   * DEATH_REPORTS_BURST, DEATH_REPORTS_PER_SECOND and REPORT_TIMEOUT_MS.
   */
  readonly #reported = new Set<string>();
  readonly #deathReports: TokenBucket;

  constructor(parts: Parts) {
    const { engine } = parts;
    this.#parts = parts;
    this.streams = new IdleStreams(parts, (name) => this.#onStreamLost(name));
    this.#deathReports = new TokenBucket(DEATH_REPORTS_BURST, DEATH_REPORTS_PER_SECOND, engine.clock.nowMs());
  }

  /** Closes all idle streams and cancels all checks. */
  stop(): void {
    this.streams.stop();
    for (const check of this.#checks.values()) check.stop();
    this.#checks.clear();
    this.#reported.clear();
  }

  /** Called when a UDP ping arrives from member `name`. */
  onPingFrom(name: string): void {
    this.#checks.get(name)?.onPing();
  }

  /** @returns true if this member verifies the report itself. See `MembershipListener`. */
  onProcessEndReported(report: Readonly<Accusation>): boolean {
    return this.#parts.engine.options.deathWatch && this.#verifyDeath(report, REPORT_TIMEOUT_MS);
  }

  #onStreamLost(name: string): void {
    const { table, logger } = this.#parts.engine;
    const node = table.get(name);
    if (node === undefined || isGone(node) || this.#checks.size >= CHECKS_MAX) return;
    const earlier = this.#checks.get(name);
    if (earlier?.isAnswered === false) return;
    earlier?.stop();
    logger.log(LogLevel.debug, `memberlist: Connection to ${name} closed unexpectedly`);
    const check = new DeathCheck(this.#parts, node, (death) => {
      this.#checks.delete(name);
      if (death === undefined) return;
      // The process may have restarted since the connection was refused, so try one more time.
      if (!this.#verifyDeath(death, LAST_TIMEOUT_MS)) this.#parts.membership.onProcessEnded(death);
    });
    this.#checks.set(name, check);
    check.connect();
  }

  /**
   * Verifies a report that a node is dead by trying to connect to the node once.
   * @returns false if verification was skipped because of the rate limit.
   */
  #verifyDeath(report: Readonly<Accusation>, timeoutMs: number): boolean {
    const { incarnation, node, from } = report;
    const { engine: { clock, table }, membership } = this.#parts;
    const target = table.get(node);
    if (target === undefined || this.#reported.has(node)) return true;
    if (!this.#deathReports.has(clock.nowMs())) return false;
    this.#deathReports.take(1);
    this.#reported.add(node);
    const ping = pingOverTcp(this.#parts, target, { timeoutMs }, (error) => {
      // Ignore results that arrive after stop() has cleared the set.
      if (!this.#reported.delete(node)) return;
      const isAccepted = ping.isAccepted || !(error instanceof TransportError && error.remote);
      if (isAccepted) membership.onDead({ incarnation, node, from, refused: false });
      else membership.onProcessEnded({ incarnation, node, from, refused: true });
    });
    return true;
  }
}

/** Checks whether a peer has died. A check starts when the idle TCP connection to that peer closes unexpectedly. */
class DeathCheck {
  /** True once the peer has answered. This member then keeps pinging, so that the peer does not suspect a crash. */
  isAnswered = false;
  readonly #parts: Parts;
  readonly #node: NodeState;
  readonly #onEnd: (death?: Accusation) => void;
  readonly #probe: Probe;
  readonly #timer = new Timer(() => this.#onTimer());
  readonly #lostMs: number;
  readonly #packetsBefore: number;
  readonly #incarnationBefore: number;
  #connections = 0;
  #isRefused = false;
  #hasPinged = false;

  /** @param onEnd called when the check finishes. Receives a `dead` message if the node appears to have died. */
  constructor(parts: Parts, node: NodeState, onEnd: (death?: Accusation) => void) {
    const { clock, counters } = parts.engine;
    this.#parts = parts;
    this.#node = node;
    this.#onEnd = onEnd;
    this.#probe = new Probe(parts, (outcome) => this.#onOutcome(outcome));
    this.#lostMs = clock.nowMs();
    this.#packetsBefore = counters.packetsReceived;
    this.#incarnationBefore = node.incarnation;
  }

  stop(): void {
    this.#parts.engine.clock.disarm(this.#timer);
    this.#probe.stop();
  }

  onPing(): void {
    this.#hasPinged ||= this.#parts.engine.clock.nowMs() - this.#lostMs >= IN_FLIGHT_MS;
  }

  get #probeMs(): number {
    return this.#lostMs + PROBE_DELAY_MS;
  }

  connect(): void {
    const { clock } = this.#parts.engine;
    const timeoutMs = Math.max(0, this.#probeMs - clock.nowMs());
    this.#connections++;
    clock.arm(this.#timer, timeoutMs);
    pingOverTcp(this.#parts, this.#node, { timeoutMs }, (error) => {
      // Ignore the result if the probe has already begun, or if the check was stopped.
      if (!this.#timer.armed) return;
      const kind = error instanceof TransportError ? error.kind : undefined;
      if (error === undefined) this.#onAnswer();
      else if (kind === "refused") this.#isRefused = true;
      else if (kind === "closed" && this.#connections < CONNECTIONS_MAX) clock.arm(this.#timer, RECONNECT_MS);
    });
  }

  #onAnswer(): void {
    this.isAnswered = true;
    this.#parts.engine.clock.arm(this.#timer, SIGN_OF_LIFE_MS);
  }

  #onTimer(): void {
    const { clock, table } = this.#parts.engine;
    const node = table.get(this.#node.name);
    if (node === undefined || isGone(node)) this.#end();
    else if (this.isAnswered) this.#showLife(node);
    else if (clock.nowMs() < this.#probeMs) this.connect();
    else this.#probe.begin(node, PROBE_TIMES);
  }

  #showLife(node: NodeState): void {
    const { engine, sender } = this.#parts;
    if (engine.clock.nowMs() > this.#probeMs) return this.#end();
    sendPing(engine, sender, node, 0); // Nobody waits for the ack.
    engine.clock.arm(this.#timer, SIGN_OF_LIFE_MS);
  }

  #onOutcome(outcome: ProbeOutcome): void {
    const { accusation } = this.#probe;
    if (outcome !== ProbeOutcome.failed || accusation === undefined) return this.#end();
    // A ping or a higher incarnation proves that the peer is running, even if the connection was refused.
    const isRunning = this.#hasPinged || accusation.incarnation > this.#incarnationBefore;
    if (this.#isRefused && !isRunning && this.#isConnected()) this.#end({ ...accusation, refused: true });
    else {
      this.#end();
      suspectTarget(this.#parts, this.#probe);
    }
  }

  /**
   * True if this member's network appears to work, meaning that packets have arrived since the check started. Always
   * true in a two-node cluster, where there is no third member to send packets.
   */
  #isConnected(): boolean {
    const { table, counters } = this.#parts.engine;
    return table.aliveCount <= 2 || counters.packetsReceived > this.#packetsBefore;
  }

  #end(death?: Accusation): void {
    this.stop();
    this.#onEnd(death);
  }
}
