/** Some of the members that have a set, or fetch it. They name each other in requests and replies. */
import type { Random } from "../base/ports.ts";
import { shuffle } from "../base/sampling.ts";
import type { Peer } from "./choice.ts";

const PEERS_MAX = 16;
/** The number of names in a reply. */
export const NAMED_MAX = 3;

export class PeerTable {
  readonly #random: Random;
  readonly #peers = new Map<string, Peer>();

  constructor(random: Random) {
    this.#random = random;
  }

  get all(): Peer[] {
    return [...this.#peers.values()];
  }

  /** In a full table, a new peer replaces a random one, but if possible none that gives pieces. */
  add(name: string, nowMs: number): void {
    if (this.#peers.has(name)) return;
    if (this.#peers.size >= PEERS_MAX) {
      const idle = this.all.filter(({ missedAtMs }) => missedAtMs > -Infinity);
      const replaceable = idle.length > 0 ? idle : this.all;
      this.#peers.delete(replaceable[this.#random.below(replaceable.length)]!.name);
    }
    this.#peers.set(name, { name, missedAtMs: nowMs });
  }

  /** See {@linkcode Peer.missedAtMs}. */
  note(name: string, missedAtMs: number): void {
    this.add(name, 0);
    this.#peers.set(name, { name, missedAtMs });
  }

  /** Random names for a reply to `asker`. */
  sample(asker: string): string[] {
    const names = [...this.#peers.keys()].filter((name) => name !== asker);
    shuffle(names, this.#random);
    return names.slice(0, NAMED_MAX);
  }
}
