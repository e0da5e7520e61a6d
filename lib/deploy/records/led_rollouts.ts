/**
 * Records the rollouts that this agent is coordinating, so that interrupted rollouts can be detected after a restart.
 * The list is stored in the `<snapshot path>.extra` file. The limit on concurrent rollouts keeps the list small.
 */
import { FLAG, NUMBER, objectOf, type Of, TEXT } from "../../base/schema.ts";
import type { ExtraFile } from "../../support/extra_file.ts";
import { REVISION } from "../../retained/revision.ts";

const PREFIX = "leads ";

const LED_ROLLOUT = objectOf({
  id: NUMBER,
  name: TEXT,
  version: TEXT,
  by: TEXT,
  isRollback: FLAG,
  /** The revision of the rollout's release. Missing for repairs and rollbacks. */
  release: REVISION,
}, ["release"]);
export type LedRollout = Of<typeof LED_ROLLOUT>;

export class LedRollouts {
  readonly #extras: ExtraFile;

  constructor(extras: ExtraFile) {
    this.#extras = extras;
  }

  get all(): LedRollout[] {
    return this.#extras.keys(PREFIX).flatMap((key) => this.#extras.get(key, LED_ROLLOUT) ?? []);
  }

  /** Adds or replaces an entry. Saves it immediately, because the restart may be caused by a power failure. */
  put(rollout: LedRollout): void {
    this.#extras.set(PREFIX + rollout.id, rollout);
    void this.#extras.save();
  }

  delete(id: number): void {
    this.#extras.set(PREFIX + id, undefined);
    void this.#extras.save();
  }
}
