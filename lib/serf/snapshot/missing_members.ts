/**
 * Tracks the members that this node knew before it restarted, and has not heard of since. The agent searches for them
 * (lib/agent/join/snapshot_search.ts). See joining.md.
 *
 * Failed members count too, until this node finds a peer. If the network goes down before the hosts do, every snapshot
 * lists all peers as failed.
 */
import type { Address } from "../../base/address.ts";
import type { PingTarget } from "../../memberlist/ping/stream_ping.ts";
import type { SerfEngine } from "../engine.ts";
import { reconnectTimeoutMs } from "../members/reaper.ts";
import type { Snapshot } from "./snapshot.ts";
import type { Partner } from "./snapshot_lines.ts";

/**
 * January 1, 2025. No version recorded failure times before this date, so a clock that shows an earlier one has not been
 * set. For example, a host without a battery boots in 1970 or 2000.
 */
const CLOCK_SET_MS = 1_735_689_600_000;

export class MissingMembers {
  readonly #engine: SerfEngine;
  readonly #snapshot: Snapshot;
  /** The wall clock minus the monotonic clock at startup. If the time is set later, no failure ages because of that. */
  #wallOffsetMs = 0;
  #startWallMs = 0;

  constructor(engine: SerfEngine, snapshot: Snapshot) {
    this.#engine = engine;
    this.#snapshot = snapshot;
  }

  /**
   * Gives the current time to each failure whose time is missing or came from an unset clock. A time in the future is
   * kept, because the present clock is more likely to be the wrong one.
   */
  start(): void {
    const { clock } = this.#engine;
    const { failed, failedAtMs, partners } = this.#snapshot.state;
    this.#startWallMs = clock.wallMs();
    this.#wallOffsetMs = this.#startWallMs - clock.nowMs();
    const earliestMs = clock.wallMs() < CLOCK_SET_MS ? 0 : CLOCK_SET_MS;
    for (const name of failed.keys()) {
      if ((failedAtMs.get(name) ?? -1) < earliestMs) this.#snapshot.stampFailure(name);
    }
    // A partner that was alive may have failed since. It counts as down from now until it is heard of.
    for (const partner of partners.values()) {
      const isDated = (partner.goneAtMs ?? -1) >= earliestMs;
      const dated = isDated ? partner : { ...partner, goneAtMs: Math.floor(this.#startWallMs) };
      const isOver = this.#engine.isFromImage || !this.#isAwaited(dated);
      this.#snapshot.setPartner(isOver ? { ...partner, tags: {} } : dated);
    }
  }

  /** The partners (partners.ts) that this node would list as failed if it had not restarted. */
  partners(): { readonly name: string; readonly tags: ReadonlyMap<string, string> }[] {
    return [...this.#snapshot.state.partners.values()]
      .filter((partner) => this.#engine.table.get(partner.name) === undefined && this.#isAwaited(partner))
      .map(({ name, tags }) => ({ name, tags: new Map(Object.entries(tags)) }));
  }

  /** A failure time in the future counts as the startup, so that an unset clock cannot make the wait endless. */
  #isAwaited({ tags, goneAtMs = Infinity }: Partner): boolean {
    const { clock, options } = this.#engine;
    const timeoutMs = reconnectTimeoutMs({ tags: new Map(Object.entries(tags)) }, options);
    return clock.nowMs() + this.#wallOffsetMs < Math.min(goneAtMs, this.#startWallMs) + timeoutMs;
  }

  /**
   * How long a failed member is worth searching for while this node has no peers. The search knows no tags, so this is
   * the longest timeout that any member can have.
   */
  get timeoutMs(): number {
    const { options } = this.#engine;
    return Math.max(
      options.reconnectTimeoutMs,
      ...options.reconnectTimeoutByTag.map(({ timeoutMs }) => timeoutMs),
    );
  }

  /** Lists the members that were alive before the failed ones. In each group, the newest entry comes first. */
  list(): PingTarget[] {
    const { alive, failed, ownNames, abandoned } = this.#snapshot.state;
    // An entry with this node's address is also a former name, even if the snapshot doesn't mark it as one.
    const own = this.#engine.memberlist.local.address;
    return [...this.#unknownIn(failed), ...this.#unknownIn(alive)]
      .filter(({ name, address }) => !abandoned.has(name) && !ownNames.has(name) && !address.equals(own))
      .reverse();
  }

  /**
   * Forgets the missing members that failed more than {@linkcode timeoutMs} ago, because they may be in another cluster
   * by now. With a key or label, contacting them is safe, so they don't expire.
   * @returns their names.
   */
  forgetExpired(): string[] {
    if (this.#engine.memberlist.hasKeyOrLabel) return [];
    const { clock, table } = this.#engine;
    const oldestMs = clock.nowMs() + this.#wallOffsetMs - this.timeoutMs;
    const names: string[] = [];
    for (const [name, atMs] of this.#snapshot.state.failedAtMs) {
      if (atMs <= oldestMs && table.get(name) === undefined) names.push(name);
    }
    for (const name of names) this.#snapshot.forgetAddress(name);
    return names;
  }

  /**
   * Forgets the missing members that had already failed. Without this, they would pile up from restart to restart.
   * @returns their names.
   */
  forgetFailed(): string[] {
    const names = this.#unknownIn(this.#snapshot.state.failed).map(({ name }) => name);
    for (const name of names) this.#snapshot.forgetAddress(name);
    return names;
  }

  /**
   * Excludes all missing members from future searches. Members that were alive stay in the snapshot, so that the single
   * attempt at each startup (rejoiner.ts) can still end a long split.
   */
  abandon(): void {
    this.forgetFailed();
    for (const { name } of this.#unknownIn(this.#snapshot.state.alive)) this.#snapshot.abandon(name);
  }

  #unknownIn(members: ReadonlyMap<string, Address>): PingTarget[] {
    const { table } = this.#engine;
    return [...members].flatMap(([name, address]) => table.get(name) === undefined ? { name, address } : []);
  }
}
