/** The faults that stories cause in a simulated network. Several can be active, while hosts change their addresses. */
import { ANY_HOST, type Faults } from "../../../lib/sim/faults.ts";

interface Host {
  readonly host: string;
}

export class StoryNetwork {
  readonly #faults: Faults;
  readonly #hosts: () => readonly Host[];
  // The group of each host that is cut off, and the share of its packets that each host loses.
  readonly #groups = new Map<Host, readonly Host[]>();
  readonly #losses = new Map<Host, number>();

  constructor(faults: Faults, hosts: () => readonly Host[]) {
    this.#faults = faults;
    this.#hosts = hosts;
  }

  isSameSide(one: Host, other: Host): boolean {
    return this.#groups.get(one) === this.#groups.get(other);
  }

  /** Cuts a group off from all others. @returns a function that ends the fault, as the following methods do. */
  cut(group: readonly Host[]): () => void {
    for (const each of group) this.#groups.set(each, group);
    this.apply();
    return () => {
      for (const each of group) this.#groups.delete(each);
      this.apply();
    };
  }

  /** Drops all packets to a host, or all packets from it. */
  cutOneWay({ host }: Host, direction: "to" | "from"): () => void {
    const [from, to] = direction === "to" ? [ANY_HOST, host] : [host, ANY_HOST];
    this.#faults.cut(from, to);
    return () => this.#faults.repair(from, to);
  }

  /** Drops a share of the packets to and from a host. */
  lose(lossy: Host, lossRatio: number): () => void {
    this.#losses.set(lossy, lossRatio);
    this.apply();
    return () => {
      this.#losses.set(lossy, 0);
      this.apply();
      this.#losses.delete(lossy);
    };
  }

  /** Applies the faults to the current addresses. */
  apply(): void {
    const hosts = this.#hosts();
    const groups = Map.groupBy(hosts, (each) => this.#groups.get(each));
    this.#faults.partition([...groups.values()].map((group) => group.map(({ host }) => host)));
    for (const [lossy, own] of this.#losses) {
      for (const other of hosts) {
        const lossRatio = Math.max(own, this.#losses.get(other) ?? 0);
        this.#setLoss(lossy.host, other.host, lossRatio);
        this.#setLoss(other.host, lossy.host, lossRatio);
      }
    }
  }

  #setLoss(from: string, to: string, lossRatio: number): void {
    if (lossRatio === 0) this.#faults.clearLink(from, to);
    else this.#faults.setLink(from, to, { lossRatio });
  }
}
