/** The leases that this member has given to leaders. See protocol.md D.15. */
import type { Clock } from "../../base/ports.ts";
import { type Lease, WATCH } from "../calls.ts";
import { LIMITS_MAX } from "../limits.ts";
import type { PeerCalls } from "../peer_calls.ts";

export const LEASE_MS = 15_000;
/** A leader that waits keeps its place in the queue if it asks again within this time. */
const QUEUED_MS = 3_000;
const LEASES_MAX = 128;

interface Given {
  readonly lease: Lease;
  atMs: number;
  isAsking?: boolean;
}

export const nameClaim = (name: string): string => `name:${name}`;
export const serviceClaim = (service: string): string => `service:${service}`;

export class Leases {
  readonly #clock: Pick<Clock, "nowMs">;
  readonly #calls: Pick<PeerCalls, "ask">;
  /** By their ids. */
  readonly #given = new Map<number, Given>();
  /** The refused ones, in the order of their first requests. */
  readonly #queue = new Map<number, Given>();

  constructor(clock: Pick<Clock, "nowMs">, calls: Pick<PeerCalls, "ask">) {
    this.#clock = clock;
    this.#calls = calls;
  }

  /** The roll-outs that this member knows to be running. */
  get running(): Lease[] {
    return [...this.#given.values()].filter((given) => !this.#isExpired(given)).map(({ lease }) => lease);
  }

  /** Gives or renews a lease. @returns the one that stands in its way, if any. */
  request(lease: Lease): Lease | undefined {
    const atMs = this.#clock.nowMs();
    const conflicts = (other: Given) => excludes(lease, other.lease);
    for (const [id, queued] of this.#queue) if (atMs - queued.atMs > QUEUED_MS) this.#queue.delete(id);
    const holder = this.#given.values().find(conflicts);
    if (holder !== undefined) void this.#confirm(holder);
    const first = this.#queue.values().find((other) => other.lease.id === lease.id || conflicts(other));
    const obstacle = holder ?? (first && conflicts(first) && !this.#given.has(lease.id) ? first : undefined);
    if (obstacle === undefined) this.release(lease.id);
    const list = obstacle === undefined ? this.#given : this.#queue;
    list.set(lease.id, { lease, atMs });
    if (list.size > LEASES_MAX) list.delete(list.keys().next().value!);
    return obstacle?.lease;
  }

  isWanted(lease: Lease): boolean {
    return this.#queue.values().some((queued) => excludes(lease, queued.lease));
  }

  release(id: number): void {
    this.#given.delete(id);
    this.#queue.delete(id);
  }

  /**
   * The leader of a large fleet renews only some leases in time, because its traffic would otherwise grow with the square
   * of the fleet. So a member asks it before it gives an expired lease to another one.
   */
  async #confirm(given: Given): Promise<void> {
    const { id, from } = given.lease;
    if (given.isAsking || this.#clock.nowMs() - given.atMs < LEASE_MS) return;
    given.isAsking = true;
    const reply = await this.#calls.ask(from, WATCH, { id, known: Number.MAX_SAFE_INTEGER });
    given.isAsking = false;
    if (reply?.view?.hasLease) given.atMs = this.#clock.nowMs();
    else if (this.#given.get(id) === given && (reply !== undefined || this.#isExpired(given))) {
      this.release(id);
    }
  }

  #isExpired({ lease, atMs }: Given): boolean {
    return this.#clock.nowMs() - atMs >= LEASE_MS + Math.min(LIMITS_MAX.restartMs, lease.awayMs);
  }
}

function excludes(a: Lease, b: Lease): boolean {
  const meet = (some: readonly string[], others: readonly string[]) =>
    !new Set(some).isDisjointFrom(new Set(others));
  return a.id !== b.id && (meet(a.claims, [...b.claims, ...b.reserves]) || meet(a.reserves, b.claims));
}
