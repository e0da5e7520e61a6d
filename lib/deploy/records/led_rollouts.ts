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

export function ledRollouts(extras: ExtraFile): LedRollout[] {
  return extras.keys(PREFIX).flatMap((key) => extras.get(key, LED_ROLLOUT) ?? []);
}

/**
 * Adds or replaces an entry. Saves it immediately, because the restart may be caused by a power failure.
 * @param rollout undefined to delete the entry.
 */
export function saveLedRollout(extras: ExtraFile, id: number, rollout: LedRollout | undefined): void {
  extras.set(PREFIX + id, rollout);
  void extras.save();
}
