/**
 * Saves and restores a rollout's state, so that the rollout can continue even if it restarts the coordinating agent.
 *
 * The rollout might downgrade that agent to Serf 1.4.0, which discards saved rollouts that contain unknown fields. The
 * state is therefore saved in two places:
 * - The deployment records contain only the fields that 1.4.0 supports.
 * - The `<snapshot path>.extra` file contains the full state.
 */
import { attempt } from "../../base/attempt.ts";
import {
  FLAG,
  listOf,
  NUMBER,
  objectOf,
  type Of,
  readStored,
  type Schema,
  TEXT,
  toStored,
} from "../../base/schema.ts";
import { EVENT_FIELDS } from "../model/entry.ts";
import { HOST_RESULT, type HostResult, ROLLOUT_PLAN, SKIPPED_HOST } from "../model/progress.ts";
import { RELEASE } from "../model/release.ts";
import { SETTINGS } from "../model/request.ts";
import type { LeaderContext } from "./leader_context.ts";
import { retainsWith } from "./planner.ts";

const KEY = "leading";

const LEGACY_FIELDS = {
  event: objectOf(EVENT_FIELDS),
  skipped: listOf(SKIPPED_HOST),
  /** When the leader's own run began, by the wall clock. */
  atMs: NUMBER,
  isStopped: FLAG,
  fault: TEXT,
};

const SAVED_ROLLOUT = objectOf({
  ...LEGACY_FIELDS,
  settings: SETTINGS,
  plan: ROLLOUT_PLAN,
  results: listOf(HOST_RESULT),
  /** The owner ID in the leases, or 0 to use the plan's ID. The two IDs differ for an automatic rollback. */
  leaseId: NUMBER,
  batchClaims: listOf(TEXT),
  /** Missing for repairs and rollbacks. */
  release: RELEASE,
}, ["release"]);
export type SavedRollout = Of<typeof SAVED_ROLLOUT>;

const LEGACY_ROLLOUT = objectOf({
  ...LEGACY_FIELDS,
  settings: only(
    SETTINGS,
    "name payload version by batch maxFailures minHealthy waitMs checkMs observeMs restartMs retain skipCurrent retainMinority",
  ),
  plan: only(
    ROLLOUT_PLAN,
    "targets failing batch interrupted down silent older left withOnce id current outside restartsLeader isMinority previous warnings",
  ),
  results: listOf(only(HOST_RESULT, "member status durationMs failure output")),
});

/**
 * @param saved undefined if the rollout has ended.
 * @returns why saving failed, or "" on success.
 */
export function saveRollout(
  { extras, records }: LeaderContext,
  saved: SavedRollout | undefined,
): Promise<string> {
  const legacy = saved &&
    { ...saved, settings: { ...saved.settings, retain: retainsWith(saved.settings, saved.plan) } };
  extras.set(KEY, toStored(SAVED_ROLLOUT, saved));
  const text = legacy === undefined ? "" : JSON.stringify(toStored(LEGACY_ROLLOUT, legacy));
  return records.saveLeading(text);
}

/**
 * @param text the saved rollout, as stored in the deployment records.
 * @returns undefined if the text is corrupt.
 */
export function readRollout({ extras }: LeaderContext, text: string): SavedRollout | undefined {
  const legacy = readStored(SAVED_ROLLOUT, attempt(() => JSON.parse(text)));
  const whole = extras.get(KEY, SAVED_ROLLOUT);
  // Use the full state only if it describes the same run. Version 1.4.0 may have saved another rollout since, without
  // updating the `.extra` file.
  if (legacy === undefined || whole?.plan.id !== legacy.plan.id || whole.atMs !== legacy.atMs) {
    return legacy;
  }
  return { ...whole, isStopped: legacy.isStopped, fault: legacy.fault };
}

/** Narrows a schema to the given space-separated fields. */
function only({ properties, required, ...schema }: Schema, names: string): Schema {
  const kept = names.split(" ");
  return {
    ...schema,
    properties: Object.fromEntries(kept.map((name) => [name, properties![name]!])),
    required: required!.filter((name) => kept.includes(name)),
  };
}

/** Strips the output and explanation from a result before it is saved. */
export function withoutOutput({ explanation: _, ...result }: HostResult): HostResult {
  return { ...result, output: [] };
}
