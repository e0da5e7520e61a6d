/**
 * Searches for the members that were in the cluster before this member restarted. The join loop decides when to make an
 * attempt. This file decides whom to contact, and when to give up. See joining.md.
 *
 * An old address may belong to another cluster by now, so the search joins an address only if the expected name
 * answers, and ends soon after the first peer. Until then, it must go on: if this member left, nobody is looking for it.
 */
import { JoinError } from "../../base/errors.ts";
import { listNames } from "../../base/human_text.ts";
import { type Clock, type Logger, LogLevel } from "../../base/ports.ts";
import type { PingTarget } from "../../memberlist/ping/stream_ping.ts";
import type { JoinResult } from "../../memberlist/push_pull/joiner.ts";
import { MISSING_NAMES_MAX, type RejoinFault } from "../../report/report.ts";
import type { Serf } from "../../serf/serf.ts";
import { joinFaultText } from "../join_fault.ts";
import { outsiderFilter } from "./outsiders.ts";

/** How long a member that has peers keeps trying an IP address that has never answered. */
export const ADDRESS_SEARCH_MS = 15 * 60_000;
/** Each attempt contacts the members that are most likely to return, plus a few of the others in rotation. */
const LIKELY_MAX = 4;
const ROTATING_MAX = 4;

/**
 * How long to search:
 * - `full`: until {@linkcode ADDRESS_SEARCH_MS} after the first peer. For failed members, no longer than the longest
 *   `reconnect_timeout`
 * - `untilPeer`: until the first peer
 * - `none`: not at all. Serf still makes its single attempt at startup
 */
export type SearchExtent = "full" | "untilPeer" | "none";

export type SearchingSerf = Pick<Serf, "memberlist" | "members" | "missing" | "rejoin">;

export class SnapshotSearch {
  readonly #serf: SearchingSerf;
  readonly #extent: SearchExtent;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #startMs: number;
  #firstPeerMs: number | undefined = undefined;
  /** True once the longest `reconnect_timeout` has passed since startup. */
  #hasTimedOut = false;
  #isOver = false;
  #rotation = 0;
  /** Why the latest attempt failed. Undefined before the first attempt. */
  #error: string | undefined = undefined;

  constructor(serf: SearchingSerf, extent: SearchExtent, clock: Clock, logger: Logger) {
    this.#serf = serf;
    this.#extent = extent;
    this.#clock = clock;
    this.#logger = logger;
    this.#startMs = clock.nowMs();
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  /**
   * Undefined once a peer was found, because hosts routinely disappear while a member is down. Also undefined after
   * `reconnect_timeout`, so that the last host of a retired cluster doesn't warn forever.
   */
  get fault(): RejoinFault | undefined {
    const hasFoundPeer = this.#firstPeerMs !== undefined || this.#serf.memberlist.aliveCount > 1;
    if (this.#error === undefined || hasFoundPeer || this.#hasTimedOut) return undefined;
    const names = this.#missing().map(({ name }) => name);
    if (names.length === 0) return undefined;
    return { members: names.slice(0, MISSING_NAMES_MAX), count: names.length, error: this.#error };
  }

  /** Ends the search when its time is up. Call this regularly. */
  onTick(isAlone: boolean): void {
    if (this.#isOver) return;
    const nowMs = this.#clock.nowMs();
    if (!isAlone && this.#firstPeerMs === undefined) {
      this.#firstPeerMs = nowMs;
      // Failed members are only a last resort, because they may have been pruned while this member was down.
      this.#serf.missing?.forgetFailed();
    }
    const timeoutMs = this.#extent === "full" ? this.#serf.missing?.timeoutMs ?? 0 : Infinity;
    if (!this.#hasTimedOut && nowMs >= this.#startMs + timeoutMs) {
      this.#hasTimedOut = true;
      this.#logStop(this.#serf.missing?.forgetFailed() ?? []);
    }
    if (nowMs < this.#endMs) return;
    if (this.#extent === "full") this.#logStop(this.#missing().map(({ name }) => name));
    this.#isOver = true;
    // A member that never found a peer may have had no network at all, so its next run searches again.
    if (this.#firstPeerMs === undefined) this.#serf.missing?.forgetFailed();
    else this.#serf.missing?.abandon();
  }

  /** Contacts some of the missing members. */
  async attempt(): Promise<JoinResult> {
    if (!this.#isOver) this.#forgetExpired();
    const missing = this.#missing();
    this.#isOver ||= missing.length === 0;
    if (this.#isOver) return { contacted: 0, failures: [] };
    const isOutsider = outsiderFilter(this.#serf);
    const members = this.#choose(missing.filter(({ address }) => isOutsider(address)));
    this.#error ??= "no answer yet";
    const result = await new Promise<JoinResult>((done) => this.#serf.rejoin(members, done));
    const { failures } = result;
    if (failures.length > 0) this.#error = joinFaultText(new JoinError(failures));
    for (const { name, address } of members.filter((_, i) => !failures.some(({ index }) => index === i))) {
      this.#logger.log(LogLevel.info, `serf: Re-joined to previously known node: ${name}: ${address}`);
    }
    return result;
  }

  #logStop(names: readonly string[]): void {
    if (names.length === 0) return;
    this.#logger.log(LogLevel.info, `agent: Stopped looking for earlier members: ${listNames(names)}`);
  }

  #forgetExpired(): void {
    const names = this.#serf.missing?.forgetExpired() ?? [];
    if (names.length === 0) return;
    this.#logger.log(
      LogLevel.info,
      `agent: Stopped looking for members that failed more than reconnect_timeout ago: ${
        listNames(names)
      }. ` +
        "If they still belong to this cluster, run 'serf join' with one of their addresses",
    );
  }

  get #endMs(): number {
    if (this.#extent === "none") return this.#startMs;
    return (this.#firstPeerMs ?? Infinity) + (this.#extent === "full" ? ADDRESS_SEARCH_MS : 0);
  }

  #missing(): PingTarget[] {
    return this.#isOver ? [] : this.#serf.missing?.list() ?? [];
  }

  #choose(members: readonly PingTarget[]): PingTarget[] {
    if (LIKELY_MAX + this.#rotation >= members.length) this.#rotation = 0;
    const from = LIKELY_MAX + this.#rotation;
    this.#rotation += ROTATING_MAX;
    return [...members.slice(0, LIKELY_MAX), ...members.slice(from, from + ROTATING_MAX)];
  }
}
