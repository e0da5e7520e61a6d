/** Tells random stories about the members, at random times, several at once. */
import type { SeededRandom } from "../../../lib/base/seeded_random.ts";
import { drawMs } from "./draw.ts";
import type { Cast } from "./cast.ts";
import type { Actor, Stage } from "./stage.ts";
import { STORIES, type StoryName } from "./stories.ts";

/** Pause of a member between two stories. */
const PAUSE_MIN_MS = 500;
const PAUSE_MAX_MS = 30_000;

export class Storyteller {
  readonly told = new Map<StoryName, number>();
  /** Number of stories that have not ended. */
  running = 0;
  readonly #world: Stage;
  readonly #cast: Cast;
  readonly #names: readonly StoryName[];
  #isEnded = false;

  constructor(world: Stage, cast: Cast, names: readonly StoryName[]) {
    this.#world = world;
    this.#cast = cast;
    this.#names = names;
  }

  /** Tells stories with this lead, one after the other, until {@linkcode end}. */
  begin(lead: Actor, random: SeededRandom): void {
    this.#world.later(drawMs(random, PAUSE_MIN_MS, PAUSE_MAX_MS), () => {
      if (this.#isEnded) return;
      if (this.#cast.idle.includes(lead)) this.#tell(lead, random);
      else this.begin(lead, random);
    });
  }

  end(): void {
    this.#isEnded = true;
  }

  #tell(lead: Actor, random: SeededRandom): void {
    const world = this.#world;
    const cast = this.#cast;
    const name = this.#names[random.below(this.#names.length)]!;
    world.note(`story of ${lead.name}: ${name}`, lead);
    cast.enter(lead, name);
    this.running++;
    const steps = STORIES[name]({ world, cast, lead, random });
    const next = () => {
      const { done, value } = steps.next();
      if (!done) return world.later(value, next);
      this.running--;
      cast.release(lead);
      this.told.set(name, (this.told.get(name) ?? 0) + 1);
      this.begin(lead, random);
    };
    next();
  }
}
