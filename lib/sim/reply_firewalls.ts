/** Simulates stateful firewalls, which allow inbound UDP packets only in reply to recent outbound traffic. */

/** Linux forgets a UDP exchange after this time without a packet (`nf_conntrack_udp_timeout`). */
const FORGET_MS = 30_000;

/**
 * Firewalls that only let replies in. A datagram reaches a protected host only if that host initiated the exchange, and
 * the exchange was recently active.
 */
export class ReplyFirewalls {
  /** Maps each protected host to its peers, and each peer to the time of the last datagram exchanged with it. */
  readonly #exchanges = new Map<number, Map<number, number>>();

  /** Puts a firewall in front of a host. @param host its index in `Faults`. */
  protect(host: number): void {
    this.#exchanges.set(host, new Map());
  }

  /** Handles a datagram. `from` and `to` are host indices. @returns false if a firewall drops the datagram. */
  pass(from: number, to: number, nowMs: number): boolean {
    if (this.#exchanges.size === 0) return true;
    const inbound = this.#exchanges.get(to);
    if (inbound !== undefined) {
      const lastMs = inbound.get(from);
      if (lastMs === undefined || nowMs - lastMs > FORGET_MS) return false;
      inbound.set(from, nowMs);
    }
    this.#exchanges.get(from)?.set(to, nowMs);
    return true;
  }
}
