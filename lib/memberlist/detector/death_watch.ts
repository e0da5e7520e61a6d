/**
 * Detects within three seconds that the process of a member has ended. See protocol.md C.17.
 *
 * When an idle stream (idle_streams.ts) ends, and the other member has not closed it on purpose, this member connects
 * to the other member. If there is no answer, a probe follows 1.5 s after the end of the stream:
 *
 * ```
 * connection               probe          result
 * answered                 not needed     alive
 * refused                  failed         dead, with the field `Refused`, if one more connection fails
 * failed in another way    failed         suspect
 * refused or failed        acknowledged   alive
 * ```
 * In three cases, the result is suspect and not dead:
 * - This member has received no packets since the end of the stream. Then its own network can be the cause.
 * - The other member has announced a higher incarnation since the end of the stream. Then it has started again.
 * - The other member has sent a ping since the end of the stream. Then it runs, and a forwarder in front of it, such as
 *   docker-proxy, is away. Its end of the stream is lost too. So a member that has lost a stream pings the other one.
 *
 * It is not enough to end a normal probe at a refused connection, and to probe the suspects of others at once: this
 * saves a second among ten members, but nothing among a thousand.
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
 * The maximum number of checks at the same time. It equals the maximum number of streams, because a firewall can end
 * all streams at the same time.
 */
const CHECKS_MAX = 32;
/** The time from the end of a stream to the probe of the member. */
const PROBE_DELAY_MS = 1_500;
/** A ping that arrives this long after the end of a stream was not on its way when a process ended. */
const IN_FLIGHT_MS = 500;
/** The pause between the pings which show that this member runs. They end when the probe would begin. */
const SIGN_OF_LIFE_MS = 400;
/**
 * The timeouts of the probe that follows the end of a stream. They do not depend on the profile or the health score.
 */
const PROBE_TIMES: ProbeTimes = {
  timeoutMs: PROFILES.lan.probeTimeoutMs,
  deadlineMs: PROFILES.lan.probeIntervalMs,
};
/**
 * The pause between two connections of one check, and the maximum number of these connections. A process that is ending
 * can accept a connection and close it without an answer. After such a connection, the check opens another one.
 */
const RECONNECT_MS = 5;
const CONNECTIONS_MAX = 10;
/** The timeout of the connection to a node that another member has reported as dead. */
const REPORT_TIMEOUT_MS = 500;
/** The timeout of the last connection before this member itself reports a node as dead. The report waits for it. */
const LAST_TIMEOUT_MS = 100;
/**
 * The maximum burst and rate of reports of dead nodes that this member checks. Above it, a report begins a suspicion.
 */
const DEATH_REPORTS_BURST = 32;
const DEATH_REPORTS_PER_SECOND = 8;

/** Detects that the process of another member has ended. */
export class DeathWatch {
  readonly streams: IdleStreams;
  readonly #parts: Parts;
  /** The running checks, by member name. At most CHECKS_MAX entries. */
  readonly #checks = new Map<string, DeathCheck>();
  /**
   * The names of nodes that another member has reported as dead, and to which this member is connecting.
   * DEATH_REPORTS_BURST, DEATH_REPORTS_PER_SECOND and REPORT_TIMEOUT_MS limit their number.
   */
  readonly #reported = new Set<string>();
  readonly #deathReports: TokenBucket;

  constructor(parts: Parts) {
    const { engine, membership } = parts;
    this.#parts = parts;
    this.streams = new IdleStreams(parts, (name) => this.#onStreamLost(name));
    this.#deathReports = new TokenBucket(DEATH_REPORTS_BURST, DEATH_REPORTS_PER_SECOND, engine.clock.nowMs());
    if (engine.options.deathWatch) membership.onProcessEndReported = (report) => this.#onDeathReport(report);
  }

  /** Closes all idle streams, and ends all checks. */
  stop(): void {
    this.streams.stop();
    for (const check of this.#checks.values()) check.stop();
    this.#checks.clear();
    this.#reported.clear();
  }

  /** A UDP ping has arrived from the member `name`. */
  onPingFrom(name: string): void {
    this.#checks.get(name)?.onPing();
  }

  #onStreamLost(name: string): void {
    const { table, logger } = this.#parts.engine;
    const node = table.get(name);
    if (node === undefined || isGone(node) || this.#checks.size >= CHECKS_MAX) return;
    const earlier = this.#checks.get(name);
    if (earlier?.isAnswered === false) return;
    earlier?.stop();
    logger.log(LogLevel.debug, `memberlist: Connection to ${name} has ended without a goodbye`);
    const check = new DeathCheck(this.#parts, node, (death) => {
      this.#checks.delete(name);
      if (death === undefined) return;
      // The process can have started again since the refused connection. So connect once more.
      if (!this.#onDeathReport(death, LAST_TIMEOUT_MS)) this.#parts.membership.onProcessEnded(death);
    });
    this.#checks.set(name, check);
    check.connect();
  }

  /**
   * A member has reported that a node is dead. Checks the report with one attempt to connect to the node.
   * @returns false if there are too many reports. Then this report is not checked.
   */
  #onDeathReport(report: Readonly<Accusation>, timeoutMs = REPORT_TIMEOUT_MS): boolean {
    const { incarnation, node, from } = report;
    const { engine: { clock, table }, membership } = this.#parts;
    const target = table.get(node);
    if (target === undefined || this.#reported.has(node)) return true;
    if (!this.#deathReports.has(clock.nowMs())) return false;
    this.#deathReports.take(1);
    this.#reported.add(node);
    const ping = pingOverTcp(this.#parts, target, { timeoutMs }, (error) => {
      // Ignore the result after stop(), which has cleared the set.
      if (!this.#reported.delete(node)) return;
      const isAccepted = ping.isAccepted || !(error instanceof TransportError && error.remote);
      if (isAccepted) membership.onDead({ incarnation, node, from, refused: false });
      else membership.onProcessEnded({ incarnation, node, from, refused: true });
    });
    return true;
  }
}

/** Checks whether another member is dead, after the idle stream to the other member has ended. */
class DeathCheck {
  /** True if the node has answered. The check then only shows that this member runs. */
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

  /** @param onEnd called at the end of the check. If the node seems to be dead, `death` is the dead message. */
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
    // A ping or a higher incarnation shows that a process runs. Then the refused connection proves nothing.
    const isRunning = this.#hasPinged || accusation.incarnation > this.#incarnationBefore;
    if (this.#isRefused && !isRunning && this.#isConnected()) this.#end({ ...accusation, refused: true });
    else {
      this.#end();
      suspectTarget(this.#parts, this.#probe);
    }
  }

  /**
   * True if the network of this member seems to work: packets have arrived since the start of the check. In a cluster
   * of two, no third member could send packets, so this test is not possible. Then the result is always true.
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
