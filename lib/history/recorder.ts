/**
 * Records membership changes in the history. After a restart, the agent sees every member join again. These joins are
 * only recorded if the member's status or address changed.
 */
import { type Entry, isAlive } from "./entry.ts";
import type { Journal } from "./journal.ts";

interface Known {
  /** "" if the entry that contained the address has been dropped from the history. */
  readonly address: string;
  readonly state: "alive" | "failed" | "left";
}

export class MemberRecorder {
  readonly #journal: Pick<Journal, "add">;
  /** Each member's last recorded state. A member is deleted when it is removed from the member list. */
  readonly #known = new Map<string, Known>();

  /** @param past the entries from the agent's previous runs, oldest first. */
  constructor(journal: Pick<Journal, "add">, past: readonly Entry[]) {
    this.#journal = journal;
    for (const entry of past) this.#replay(entry);
  }

  /** Called when a member joins, returns or changes its address. */
  onAlive(name: string, address: string): void {
    const known = this.#known.get(name);
    this.#known.set(name, { address, state: "alive" });
    if (known === undefined || known.state === "left" && [address, ""].includes(known.address)) {
      this.#journal.add("joined", name, address);
    } else if (known.address !== address && known.address !== "") this.#journal.add("moved", name, address);
    else if (known.state === "failed") this.#journal.add("returned", name);
  }

  onGone(name: string, state: "failed" | "left", reason = ""): void {
    const known = this.#known.get(name);
    if (known?.state === state) return;
    this.#known.set(name, { address: known?.address ?? "", state });
    this.#journal.add(state, name, "", reason);
  }

  /** The member was removed from the member list. */
  onRemoved(name: string): void {
    if (this.#known.delete(name)) this.#journal.add("removed", name);
  }

  #replay({ kind, about, detail }: Entry): void {
    const address = detail === "" ? this.#known.get(about)?.address ?? "" : detail;
    if (isAlive(kind)) this.#known.set(about, { address, state: "alive" });
    else if (kind === "failed" || kind === "left") this.#known.set(about, { address, state: kind });
    else if (kind === "removed") this.#known.delete(about);
  }
}
