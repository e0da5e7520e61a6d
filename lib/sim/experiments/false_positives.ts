/** Counts false positives: running members wrongly declared failed. See section V of the Lifeguard paper. */
import type { Roles, SimMember } from "./roles.ts";

/** False positive counts. If several members declare the same member failed, each declaration counts. */
export interface FalsePositives {
  /** How often a member without a simulated fault was declared failed. */
  readonly all: number;
  /**
   * How many of the declarations in `all` came from members that are not slow. The Lifeguard paper calls this number
   * FP-.
   */
  readonly atHealthy: number;
  /**
   * How often a slow member was declared failed. `all` does not include this number. A slow member looks like a dead
   * one while its process is stopped.
   */
  readonly aboutSlow: number;
  /**
   * Number of false positives that the partition causes. `all` does not include this number. During the partition, only
   * declarations about members on the other side count here. After the partition, every false positive counts here,
   * because the two sides still exchange outdated messages.
   */
  readonly byPartition: number;
}

/** The maximum number of false positives whose times are stored for the SVG chart. */
const TIMES_MAX = 1_000;

/** Counts false positives. {@linkcode onFailed} must be called for every `member-failed` event. */
export class FalsePositiveCounter {
  readonly #roles: Roles;
  readonly #partitionEndMs: number;
  readonly #counts = { all: 0, atHealthy: 0, aboutSlow: 0, byPartition: 0 };
  /**
   * The times of the false positives that `counts.all` counts. At most TIMES_MAX entries; later times are not stored.
   */
  readonly timesMs: number[] = [];

  constructor(roles: Roles, partitionMs: number) {
    this.#roles = roles;
    this.#partitionEndMs = partitionMs;
  }

  get counts(): FalsePositives {
    return { ...this.#counts };
  }

  /**
   * Counts a wrong declaration by `observer` that `subject` has failed. Ignores members that are killed or restarted,
   * because the declaration can be correct.
   */
  onFailed(observer: SimMember, subject: SimMember, atMs: number): void {
    const { slow } = this.#roles;
    if (!this.#roles.isPermanent(subject)) return;
    if (this.#isByPartition(observer, subject, atMs)) this.#counts.byPartition++;
    else if (slow.has(subject)) this.#counts.aboutSlow++;
    else {
      this.#counts.all++;
      if (!slow.has(observer)) this.#counts.atHealthy++;
      if (this.timesMs.length < TIMES_MAX) this.timesMs.push(atMs);
    }
  }

  #isByPartition(observer: SimMember, subject: SimMember, atMs: number): boolean {
    if (this.#roles.minority.size === 0) return false;
    return atMs > this.#partitionEndMs || this.#roles.areSeparated(observer, subject);
  }
}
