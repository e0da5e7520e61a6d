/** Lets several faults change the same links of a simulated network. */
import { type Faults, QUIET_LINK } from "../../../lib/sim/faults.ts";

/** How a fault changes a link, in one direction. */
export interface LinkEffect {
  readonly lossRatio?: number;
  /** Added to the latency. */
  readonly delayMs?: number;
  readonly datagramBytesMax?: number;
  readonly messageBytesMax?: number;
}

interface AppliedEffect extends LinkEffect {
  readonly applies: (from: string, to: string) => boolean;
}

/** The effects of all faults on the links between the known hosts. */
export class LinkEffects {
  readonly #faults: Faults;
  /** The addresses of all hosts, also of those that have moved away. A run has a few dozen. */
  readonly #hosts = new Set<string>();
  readonly #effects: AppliedEffect[] = [];

  constructor(faults: Faults) {
    this.#faults = faults;
  }

  addHost(host: string): void {
    this.#hosts.add(host);
    this.#update();
  }

  /** Changes all links from and to a host. */
  changeHost(host: string, effect: LinkEffect): void {
    this.change(effect, (from, to) => from === host || to === host);
  }

  /** Changes the link between two hosts, in both directions. */
  changeLink(a: string, b: string, effect: LinkEffect): void {
    this.change(effect, (from, to) => from === a && to === b || from === b && to === a);
  }

  /** Changes all links for which `applies` returns true, also those of later hosts. */
  change(effect: LinkEffect, applies: AppliedEffect["applies"]): void {
    this.#effects.push({ ...effect, applies });
    this.#update();
  }

  #update(): void {
    for (const from of this.#hosts) {
      for (const to of this.#hosts) {
        const effects = this.#effects.filter(({ applies }) => applies(from, to));
        if (from === to || effects.length === 0) continue;
        this.#faults.setLink(from, to, {
          lossRatio: 1 - effects.reduce((passed, { lossRatio = 0 }) => passed * (1 - lossRatio), 1),
          latencyMs: effects.reduce((sum, { delayMs = 0 }) => sum + delayMs, QUIET_LINK.latencyMs),
          datagramBytesMax: Math.min(...effects.map(({ datagramBytesMax = Infinity }) => datagramBytesMax)),
          messageBytesMax: Math.min(...effects.map(({ messageBytesMax = Infinity }) => messageBytesMax)),
        });
      }
    }
  }
}
