/**
 * Implements the batch lease. A rollout must hold this lock before draining or rebooting a batch of hosts.
 *
 * The lease is granted by the _arbiters_, which are the first few cluster members sorted by name. All rollouts ask the
 * same arbiters, so conflicts are detected even between rollouts that update different hosts. See protocol.md D.15.
 */
import { compareBytewise } from "../../base/go_text.ts";
import { Capability, capabilityOf } from "../model/capability.ts";
import { type HostFacts, NO_STAMP, PLAN, RETURN_LEASE } from "../peers/calls.ts";
import { type Cluster, isCallable } from "../peers/cluster.ts";
import { decodeLease, encodeLease, encodeLeaseId, type Lease, LEASE_MS, type LeaseOwner } from "./lease.ts";

/**
 * The number of members that give the lease. With several, it outlasts the reboot of one of them, and two leaders with
 * slightly different member lists still ask a common one.
 */
const ARBITERS = 3;
/** The search for arbiters ends after this many members. Library members and version 1.3.0 give no lease. */
const CANDIDATES_MAX = 16;
const ANSWER_MS = 2_000;
/** A renewal also tells whether another roll-out waits. */
const RENEW_MS = 2_000;

/** What the holder knows about its lease. */
export interface BatchLeaseState {
  /** Empty while it has no lease. */
  readonly claims: readonly string[];
  /** True if a host has started with it. */
  readonly isUsed: boolean;
  /** True if another roll-out waits for it. */
  readonly isWanted: boolean;
  /**
   * True if no further host may start with it: a waiting roll-out could start a host, or the lease may have expired.
   */
  readonly isOver: boolean;
}

export const NO_BATCH_LEASE: BatchLeaseState = { claims: [], isUsed: false, isWanted: false, isOver: false };

/** The leader's side of the lease. granted_leases.ts has the side of the arbiters. */
export class BatchLease {
  readonly #cluster: Cluster;
  /** The members that may have the lease, or may have it in their queue. */
  readonly #asked = new Set<string>();
  #lease: Lease;
  #state = NO_BATCH_LEASE;
  #renewedMs = -Infinity;
  /** The requests run one after the other, so that the return of the lease never overtakes a request for it. */
  #requests: Promise<unknown> = Promise.resolve();

  constructor(cluster: Cluster, { ownerId, name, version, by, from }: LeaseOwner) {
    this.#cluster = cluster;
    this.#lease = {
      kind: "batch",
      ownerId,
      name,
      version,
      by,
      from,
      claims: [],
      reserves: [],
      restarting: [],
      awayMs: 0,
    };
  }

  /** After half of its time without a renewal, the lease counts as over. */
  get state(): BatchLeaseState {
    const isOld = this.#state.claims.length > 0 &&
      this.#cluster.clock.nowMs() - this.#renewedMs > LEASE_MS / 2;
    return isOld ? { ...this.#state, isOver: true } : this.#state;
  }

  /**
   * Gets the lease from all arbiters, or from none.
   * @param canStart false if no host is spare, so that the lease would be of no use yet.
   * @returns the conflicting lease, if there is one. This one then waits in the queue behind it.
   */
  acquire(claims: readonly string[], canStart: boolean): Promise<Lease | undefined> {
    return this.#serially(async () => {
      this.#lease = { ...this.#lease, claims, canStart };
      const answers = await this.#askArbiters(true);
      const [member, refusal] = [...answers].find(([, facts]) => isRefusal(facts)) ?? [];
      if (refusal === undefined) {
        this.#state = { ...NO_BATCH_LEASE, claims };
        this.#renewedMs = this.#cluster.clock.nowMs();
        return undefined;
      }
      await this.#returnToArbiters(refusal.isLost ? undefined : member);
      return refusal.holder && decodeLease(refusal.holder);
    });
  }

  /** Continues with the lease that this agent had before its restart. */
  restore(claims: readonly string[]): void {
    this.#lease = { ...this.#lease, claims };
    this.#state = { ...NO_BATCH_LEASE, claims, isOver: claims.length > 0 };
  }

  /** Call it when a host starts. See {@linkcode BatchLeaseState.isUsed}. */
  onStarted(): void {
    if (this.#state.claims.length > 0) this.#state = { ...this.#state, isUsed: true };
  }

  /** Call it often while the lease is held. */
  renewIfDue(): void {
    const { isOver } = this.state;
    if (this.#state.claims.length === 0 || this.#cluster.clock.nowMs() - this.#renewedMs < RENEW_MS) return;
    this.#state = { ...this.#state, isOver };
    void this.#renew();
  }

  /** Makes the lease outlast a restart of this agent. */
  extend(awayMs: number): Promise<void> {
    this.#lease = { ...this.#lease, awayMs };
    return this.#renew();
  }

  /** Gives the lease back, or leaves its queue. */
  giveBack(): Promise<void> {
    this.#state = NO_BATCH_LEASE;
    return this.#serially(() => this.#returnToArbiters());
  }

  #renew(): Promise<void> {
    this.#renewedMs = this.#cluster.clock.nowMs();
    return this.#serially(async () => {
      if (this.#state.claims.length === 0) return;
      const answers = [...(await this.#askArbiters(false)).values()];
      if (this.#state.claims.length === 0) return;
      // An arbiter of version 1.4.0 does not know whether the other roll-out could start a host.
      const isOver = answers.some((facts) => isRefusal(facts) || (facts.isWantedToStart ?? facts.isWanted));
      const isWanted = answers.some(({ isWanted }) => isWanted);
      this.#state = { ...this.#state, isWanted, isOver: this.#state.isOver || isOver };
    });
  }

  /**
   * Asks the arbiters in the order of their names, so that the first arbiter decides between two leaders.
   * @returns the answers by their names.
   */
  async #askArbiters(stopsAtRefusal: boolean): Promise<Map<string, HostFacts>> {
    const { roster, calls } = this.#cluster;
    const { name, version } = this.#lease;
    const candidates = roster.members().filter(isCallable).map(({ name }) => name).sort(compareBytewise);
    const answers = new Map<string, HostFacts>();
    for (const member of candidates.slice(0, CANDIDATES_MAX)) {
      this.#asked.add(member);
      const facts = await calls.ask(
        member,
        PLAN,
        { name, version, stamp: NO_STAMP, lease: encodeLease(this.#lease) },
        ANSWER_MS,
      );
      if (facts === undefined || capabilityOf(facts) < Capability.records) continue;
      answers.set(member, facts);
      if (answers.size === ARBITERS || stopsAtRefusal && isRefusal(facts)) break;
    }
    return answers;
  }

  /** @param waitingAt a member in whose queue the lease stays. */
  async #returnToArbiters(waitingAt?: string): Promise<void> {
    const members = [...this.#asked].filter((member) => member !== waitingAt);
    for (const member of members) this.#asked.delete(member);
    await Promise.all(
      members.map((member) =>
        this.#cluster.calls.ask(member, RETURN_LEASE, { id: encodeLeaseId(this.#lease) }, ANSWER_MS)
      ),
    );
  }

  #serially<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#requests.then(work);
    this.#requests = result;
    return result;
  }
}

function isRefusal({ holder, isLost }: HostFacts): boolean {
  return holder !== undefined || isLost;
}
