/**
 * Logs advice when acks regularly take longer than the probe timeout. Probes still succeed on a slow link, but each
 * probe triggers unnecessary indirect pings.
 *
 * - If the majority of the latest acks were late, the whole network is slow. The log line suggests a more suitable
 *   timing profile. The constant ACKS sets the sample size.
 * - If one member was late LATE_IN_A_ROW times in a row, the log line names that member.
 */
import { LogLevel } from "../../base/ports.ts";
import type { MemberlistEngine } from "../engine.ts";
import { type ProfileName, PROFILES } from "../options.ts";

const ACKS = 8;
const LATE_IN_A_ROW = 3;
/** The minimum time between two log lines. */
const LINE_INTERVAL_MS = 3_600_000;
/** The profiles in ascending order of probe timeout. */
const BY_TIMEOUT: readonly ProfileName[] = ["local", "lan", "wan"];

export class SlowLinks {
  readonly #engine: MemberlistEngine;
  /** The latest round trips, at most ACKS entries. */
  readonly #latest: { readonly name: string; readonly tookMs: number }[] = [];
  /** The number of consecutive late acks from each member. An ack that arrives on time removes the member's entry. */
  readonly #late = new Map<string, number>();
  #nextLineMs = -Infinity;

  constructor(engine: MemberlistEngine) {
    this.#engine = engine;
  }

  /** Records a round-trip time. Call this whenever a member answers a probe directly over UDP. */
  onRoundTrip(name: string, tookMs: number): void {
    const { lag, options: { probeTimeoutMs }, table } = this.#engine;
    // Ignore samples while this process is overloaded. The delay may be local rather than in the network.
    if (lag.slackMs > 0) return;
    const latest = this.#latest;
    if (latest.push({ name, tookMs }) > ACKS) latest.shift();
    if (tookMs <= probeTimeoutMs) {
      this.#late.delete(name);
      return;
    }
    // Clear the map when it reaches the size of the node table, so that entries for former members do not pile up.
    if (this.#late.size >= table.size) this.#late.clear();
    const inARow = 1 + (this.#late.get(name) ?? 0);
    this.#late.set(name, inARow);
    if (latest.length < ACKS) return;
    const late = latest.filter((ack) => ack.tookMs > probeTimeoutMs);
    // In a three-node cluster, most of the acks may come from one slow member. Don't report that as a slow network.
    const isOnlyThisMember = table.size > 2 && late.every((ack) => ack.name === name);
    if (late.length > ACKS / 2 && !isOnlyThisMember) {
      const longestMs = Math.max(...late.map((ack) => ack.tookMs));
      this.#log("most members", longestMs, adviceFor(longestMs));
    } else if (inARow >= LATE_IN_A_ROW) {
      this.#log(name, tookMs, "its host is overloaded, or the network to it is slow");
    }
  }

  #log(who: string, ms: number, advice: string): void {
    const { clock, logger, options: { probeTimeoutMs } } = this.#engine;
    if (clock.nowMs() < this.#nextLineMs) return;
    this.#nextLineMs = clock.nowMs() + LINE_INTERVAL_MS;
    const fact = `Round trips to ${who} take up to ${Math.ceil(ms)} ms`;
    logger.log(
      LogLevel.warn,
      `memberlist: ${fact}, but the probe timeout is ${probeTimeoutMs} ms: ${advice}`,
    );
  }
}

function adviceFor(roundTripMs: number): string {
  const profile = BY_TIMEOUT.find((name) => roundTripMs < PROFILES[name].probeTimeoutMs);
  return profile === undefined
    ? "set a longer probe_timeout on all members"
    : `use the ${profile} profile on all members`;
}
