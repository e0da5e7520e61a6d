/** Some of the members that have a set, or fetch it. They name each other in requests and replies. */
import type { Random } from "../base/ports.ts";
import { shuffle } from "../base/sampling.ts";
import type { Peer } from "./choice.ts";

const PEERS_MAX = 16;
const SUPPLIED_MAX = 4;
/** The number of names in a reply. */
export const NAMED_MAX = 3;

export class PeerTable {
  readonly #random: Random;
  readonly #peers = new Map<string, Peer>();
  /** The last members to which this one has sent a piece. */
  #supplied: readonly string[] = [];

  constructor(random: Random) {
    this.#random = random;
  }

  get all(): Peer[] {
    return [...this.#peers.values()];
  }

  /** In a full table, a new peer replaces a random one, but if possible none that gives pieces. */
  add(name: string, missedAtMs: number): void {
    if (this.#peers.has(name)) return;
    if (this.#peers.size >= PEERS_MAX) {
      const idle = this.all.filter((peer) => peer.missedAtMs > -Infinity);
      const replaceable = idle.length > 0 ? idle : this.all;
      this.#peers.delete(replaceable[this.#random.below(replaceable.length)]!.name);
    }
    this.#peers.set(name, { name, missedAtMs });
  }

  /** See {@linkcode Peer.missedAtMs}. */
  note(name: string, missedAtMs: number): void {
    this.add(name, missedAtMs);
    this.#peers.set(name, { name, missedAtMs });
  }

  onSupplied(name: string): void {
    this.#supplied = [...this.#supplied, name].slice(-SUPPLIED_MAX);
  }

  /** Random names for a reply to `asker`. If possible, the first has a piece: at the start, few of a large fleet do. */
  sample(asker: string): string[] {
    const [supplied, others] = [[...this.#supplied], [...this.#peers.keys()]];
    shuffle(supplied, this.#random);
    shuffle(others, this.#random);
    return [...new Set([...supplied.slice(0, 1), ...others])].filter((name) => name !== asker).slice(
      0,
      NAMED_MAX,
    );
  }
}
