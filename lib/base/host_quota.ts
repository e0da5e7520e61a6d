/**
 * Shares a limited resource, such as buffer memory, among remote hosts so that no host can starve the others.
 *
 * There is no per-host limit while capacity remains. When the resource runs out, the host with the highest usage loses
 * its least recently active connection.
 */

/** A connection that uses a part of a limited resource. */
export interface QuotaUser {
  /** Identifies the remote host. Connections with the same value belong to the same host. */
  readonly host: string;
  /** Must close the connection. Called when another connection needs the resource. */
  onEvicted(): void;
}

/** Limits a resource that the connections of all remote hosts share: a number of connections or of bytes. */
export class HostQuota<User extends QuotaUser> {
  readonly #max: number;
  /**
   * How much of the resource each connection uses. The least recently active connection is first. At most `#max`
   * entries, because each connection uses at least 1.
   */
  readonly #used = new Map<User, number>();
  /** How much of the resource each host uses. At most one entry for each host that has a connection. */
  readonly #usedByHost = new Map<string, number>();
  #total = 0;

  /** @param max how much of the resource all connections can use together. */
  constructor(max: number) {
    this.#max = max;
  }

  /** How much of the resource all connections use together. */
  get total(): number {
    return this.#total;
  }

  /**
   * Sets how much of the resource the connection `user` uses, and marks this connection as active. Closes other
   * connections if the limit requires it.
   *
   * @returns true if `user` has the new amount. False if `user` keeps its previous amount, because not enough other
   *   connections can be closed.
   */
  set(user: User, amount: number): boolean {
    const more = amount - (this.#used.get(user) ?? 0);
    if (more > 0) {
      if (amount > this.#max) return false;
      while (this.#total + more > this.#max) {
        const victim = this.#idlestOfLargest(user, more);
        if (victim === undefined) return false;
        this.#move(victim, 0);
        victim.onEvicted();
      }
    }
    this.#move(user, amount);
    return true;
  }

  /** Marks the connection `user` as the most recently active one. */
  touch(user: User): void {
    const amount = this.#used.get(user);
    if (amount === undefined) return;
    this.#used.delete(user);
    this.#used.set(user, amount);
  }

  /**
   * Finds the host with the largest share of the resource, and returns the least recently active connection of this
   * host. Never returns `requester`.
   *
   * @param more the additional amount that `requester` needs. It counts as already used by the requester's host.
   * @returns undefined if the requester's host would have the largest share, but has no other connection.
   */
  #idlestOfLargest(requester: User, more: number): User | undefined {
    const wanted = (this.#usedByHost.get(requester.host) ?? 0) + more;
    let found: User | undefined;
    let most = 0;
    for (const user of this.#used.keys()) {
      if (user === requester) continue;
      const used = user.host === requester.host ? wanted : this.#usedByHost.get(user.host)!;
      if (used <= most) continue;
      found = user;
      most = used;
    }
    return most >= wanted ? found : undefined;
  }

  #move(user: User, amount: number): void {
    const change = amount - (this.#used.get(user) ?? 0);
    this.#used.delete(user);
    if (amount > 0) this.#used.set(user, amount);
    this.#total += change;
    const ofHost = (this.#usedByHost.get(user.host) ?? 0) + change;
    if (ofHost === 0) this.#usedByHost.delete(user.host);
    else this.#usedByHost.set(user.host, ofHost);
  }
}
