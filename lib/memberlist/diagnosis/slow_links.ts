/**
 * Notices that acks regularly take longer than the probe timeout, and logs what to change. Such acks still end the
 * probe, but each probe then also costs indirect pings.
 *
 * ```
 * most of the last ACKS acks are late           most links are slow: the log names the profile that fits
 * one member's last LATE_IN_A_ROW acks are late   only this member is slow: the log names it
 * ```
 */
import { LogLevel } from "../../base/ports.ts";
import type { MemberlistEngine } from "../engine.ts";
import { type ProfileName, PROFILES } from "../options.ts";

const ACKS = 8;
const LATE_IN_A_ROW = 3;
/** The minimum time between two log lines. */
const LINE_INTERVAL_MS = 3_600_000;
/** The profiles, the one with the shortest probe timeout first. */
const BY_TIMEOUT: readonly ProfileName[] = ["local", "lan", "wan"];

export class SlowLinks {
  readonly #engine: MemberlistEngine;
  /** The latest round trips, at most ACKS entries. */
  readonly #latest: { readonly name: string; readonly tookMs: number }[] = [];
  /** The number of late acks in a row, for members whose last ack was late. At most one entry for each member. */
  readonly #late = new Map<string, number>();
  #nextLineMs = -Infinity;

  constructor(engine: MemberlistEngine) {
    this.#engine = engine;
  }

  /** Call this method after each probe that the member `name` has answered itself. */
  onRoundTrip(name: string, tookMs: number): void {
    const { lag, options: { probeTimeoutMs }, table } = this.#engine;
    // A process that is short of CPU time reads its acks late, which says nothing about the network.
    if (lag.slackMs > 0) return;
    const latest = this.#latest;
    if (latest.push({ name, tookMs }) > ACKS) latest.shift();
    if (tookMs <= probeTimeoutMs) {
      this.#late.delete(name);
      return;
    }
    // Members that are gone can still have an entry.
    if (this.#late.size >= table.size) this.#late.clear();
    const inARow = 1 + (this.#late.get(name) ?? 0);
    this.#late.set(name, inARow);
    if (latest.length < ACKS) return;
    const late = latest.filter((ack) => ack.tookMs > probeTimeoutMs);
    // In a cluster of three, most of the latest acks can come from the one slow member.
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
    : `use the profile ${profile} on all members`;
}
