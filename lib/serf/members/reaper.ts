/** Erases members that left or failed long ago. See protocol.md D.11. */
import { Timer } from "../../base/timer_heap.ts";
import { eraseMember, type SerfEngine } from "../engine.ts";
import type { SerfOptions } from "../options.ts";
import { MemberStatus } from "./member.ts";
import type { MemberRecord } from "./member_table.ts";

/** Erases failed and departed members after a timeout. The timer runs only while there are such members. */
export class Reaper {
  readonly #engine: SerfEngine;
  readonly #timer = new Timer(() => this.onTimer());
  #running = false;

  constructor(engine: SerfEngine) {
    this.#engine = engine;
  }

  start(): void {
    this.#running = true;
    this.rearm();
  }

  stop(): void {
    this.#running = false;
    this.#engine.clock.disarm(this.#timer);
  }

  /** Schedules the removal of a member that failed or left. */
  onGone(member: MemberRecord): void {
    this.#armBy(this.#expiryMs(member));
  }

  onTimer(): void {
    const { table } = this.#engine;
    this.#reap(table.failed);
    this.#reap(table.left);
    this.rearm();
  }

  #reap(members: readonly MemberRecord[]): void {
    const nowMs = this.#engine.clock.nowMs();
    // Iterate backwards, because erasing a member moves the last entry into its position.
    for (let i = members.length - 1; i >= 0; i--) {
      const member = members[i]!;
      if (this.#expiryMs(member) <= nowMs) eraseMember(this.#engine, member, false);
    }
  }

  /** Arms the timer for the next expiry. Must also be called after the options change. */
  rearm(): void {
    const { table } = this.#engine;
    for (const member of table.failed) this.#armBy(this.#expiryMs(member));
    for (const member of table.left) this.#armBy(this.#expiryMs(member));
  }

  /**
   * Schedules a scan for expired members at `atMs`, unless an earlier scan is already scheduled. The delay is always at
   * least `reapIntervalMs`.
   */
  #armBy(atMs: number): void {
    if (!this.#running) return;
    const { clock, options } = this.#engine;
    const nowMs = clock.nowMs();
    const delayMs = Math.max(options.reapIntervalMs, atMs - nowMs);
    if (this.#timer.armed && this.#timer.deadlineMs <= nowMs + delayMs) return;
    clock.arm(this.#timer, delayMs);
  }

  /** Returns the time at which a failed or departed member should be erased. */
  #expiryMs(member: MemberRecord): number {
    const { options } = this.#engine;
    const hasFailed = member.status === MemberStatus.failed;
    return member.goneMs + (hasFailed ? reconnectTimeoutMs(member, options) : options.tombstoneTimeoutMs);
  }
}

/** How long a failed member is kept. */
export function reconnectTimeoutMs(
  member: Pick<MemberRecord, "tags">,
  { reconnectTimeoutMs, reconnectTimeoutByTag }: SerfOptions,
): number {
  if (reconnectTimeoutByTag.length === 0) return reconnectTimeoutMs;
  const { tags } = member; // Each access decodes the tags.
  return reconnectTimeoutByTag.find(({ tag, value }) => tags.get(tag) === value)?.timeoutMs ??
    reconnectTimeoutMs;
}
