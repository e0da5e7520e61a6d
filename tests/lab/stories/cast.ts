/** Who takes part in which story. A member is in one story at a time. */
import type { Actor, Stage } from "./stage.ts";

export class Cast {
  /** Names that no host has now. A story can take one, and must give it back. */
  readonly spares: Actor[];
  readonly #world: Stage;
  // Actors that take part in a story now. Bounded: the members.
  readonly #busy: Set<Actor>;
  // Bounded: the stories of the run.
  readonly #entries: { readonly atMs: number; readonly name: string; readonly story: string }[] = [];

  /** @param spares members that take part in a story only under a new name. */
  constructor(world: Stage, spares: readonly Actor[]) {
    this.#world = world;
    this.spares = [...spares];
    this.#busy = new Set(spares);
  }

  /** Running members that take part in no story. */
  get idle(): readonly Actor[] {
    const { cluster, record } = this.#world;
    return cluster.running.filter((member) =>
      !this.#busy.has(member) && record.fateOf(member.name) === "running"
    );
  }

  enter(member: Actor, story: string): void {
    this.#busy.add(member);
    this.#entries.push({ atMs: this.#world.nowMs, name: member.name, story });
  }

  release(member: Actor): void {
    this.#busy.delete(member);
  }

  /** The latest story in which a member took part until `atMs`. */
  storyOf(name: string, atMs = Infinity): string {
    return this.#entries.findLast((entry) => entry.name === name && entry.atMs <= atMs)?.story ?? "none";
  }
}
