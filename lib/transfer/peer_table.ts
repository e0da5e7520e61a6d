/**
 * A bounded table of peers to download from. Each peer either has the files or is also downloading them. Members
 * discover more peers through the names included in requests and replies.
 */
import type { Random } from "../base/ports.ts";
import { shuffle } from "../base/sampling.ts";
import { Peer } from "./peer.ts";

export const PEERS_MAX = 16;
/** Maximum number of peers listed in a reply. */
export const NAMED_MAX = 3;
const RECEIVERS_MAX = 4;
/**
 * How many of the peers that most recently delivered a piece are protected from eviction. Behind a firewall, they may
 * be the only reachable peers.
 */
const PROVEN_MAX = 4;

export class PeerTable {
  readonly #random: Random;
  readonly #peers = new Map<string, Peer>();
  /** The members that we most recently sent a piece to. */
  #receivers: readonly string[] = [];

  constructor(random: Random) {
    this.#random = random;
  }

  get all(): Peer[] {
    return [...this.#peers.values()];
  }

  /** Finds or adds a peer. A new peer starts with `emptyAtMs`, and evicts another peer if the table is full. */
  add(name: string, emptyAtMs: number): Peer {
    const known = this.#peers.get(name);
    if (known !== undefined) return known;
    if (this.#peers.size >= PEERS_MAX) this.#peers.delete(this.#chooseReplaced().name);
    const peer = new Peer(name, emptyAtMs);
    this.#peers.set(name, peer);
    return peer;
  }

  /** Adds a peer that has the set. It ranks first among the peers that are not currently delivering pieces. */
  addHolder(name: string): void {
    const peer = this.add(name, -Infinity);
    peer.isHolder = true;
    peer.emptyAtMs = -Infinity;
  }

  onPieceSent(receiver: string): void {
    this.#receivers = [...this.#receivers, receiver].slice(-RECEIVERS_MAX);
  }

  /**
   * Picks random peers to list in a reply to `requester`. If possible, the first is a member that has received a piece,
   * because few members of a large cluster have any pieces early in a transfer.
   */
  sample(requester: string): string[] {
    const receivers = [...this.#receivers];
    const others = [...this.#peers.keys()];
    shuffle(receivers, this.#random);
    shuffle(others, this.#random);
    const names = new Set([...receivers.slice(0, 1), ...others]);
    names.delete(requester);
    return [...names].slice(0, NAMED_MAX);
  }

  /** Picks a random peer to evict, excluding the peers that most recently delivered a piece. */
  #chooseReplaced(): Peer {
    const delivered = this.all.filter(({ deliveredAtMs }) => deliveredAtMs > -Infinity);
    const proven = delivered.sort((a, b) => b.deliveredAtMs - a.deliveredAtMs).slice(0, PROVEN_MAX);
    const unproven = this.all.filter((peer) => !proven.includes(peer));
    return unproven[this.#random.below(unproven.length)]!;
  }
}
