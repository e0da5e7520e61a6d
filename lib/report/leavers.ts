/** Remembers how many copies each service had when a member left, until that member returns or is erased. */
import type { MemberReport } from "./report.ts";

type Counts = MemberReport["copiesAtLeave"];

interface Leaver {
  /** Increases with each leave. */
  readonly order: number;
  readonly counts: Map<string, number>;
  previous: Leaver | undefined;
  next: Leaver | undefined;
}

export class Leavers {
  /** The entries are also linked in the order in which the members left. */
  readonly #byName = new Map<string, Leaver>();
  /** By service: every leaver after `order` has at least this count. It saves a pass for each of many returns. */
  readonly #passed = new Map<string, { readonly order: number; readonly count: number }>();
  #last: Leaver | undefined;

  countsOf(member: string): Counts {
    const counts = this.#byName.get(member)?.counts;
    return counts && Object.fromEntries(counts);
  }

  /** @param member must not be listed yet. */
  onLeave(member: string, counts: Counts): void {
    if (counts === undefined) return;
    const previous = this.#last;
    const order = (previous?.order ?? 0) + 1;
    this.#last = { order, counts: new Map(Object.entries(counts)), previous, next: undefined };
    if (previous !== undefined) previous.next = this.#last;
    this.#byName.set(member, this.#last);
    this.#passed.clear();
  }

  /**
   * Passes the member's counts on to the members that left while it was away. Their own counts omit its copies, so it
   * would otherwise be mistaken for their replacement.
   */
  onReturn(member: string): void {
    const leaver = this.#byName.get(member);
    if (leaver === undefined) return;
    for (const [service, count] of leaver.counts) {
      const passed = this.#passed.get(service);
      if (passed !== undefined && passed.order < leaver.order && passed.count >= count) continue;
      this.#passed.set(service, { order: leaver.order, count });
      for (let later = leaver.next; later !== undefined; later = later.next) {
        if ((later.counts.get(service) ?? count) < count) later.counts.set(service, count);
      }
    }
    this.forget(member);
  }

  forget(member: string): void {
    const leaver = this.#byName.get(member);
    if (leaver === undefined) return;
    const { previous, next } = leaver;
    if (previous !== undefined) previous.next = next;
    if (next !== undefined) next.previous = previous;
    else this.#last = previous;
    this.#byName.delete(member);
  }
}
