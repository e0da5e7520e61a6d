/**
 * What a leader saves before its own run restarts it. The next process can be of version 1.4.0, as after a rollback of
 * the agent itself. That version discards a saved roll-out with an unknown field. So the records get only the fields
 * that it knows, and `SNAPSHOT.extra` gets all.
 */
import { attempt } from "../../base/attempt.ts";
import { FLAG, listOf, NUMBER, objectOf, type Of, readStored, type Schema, TEXT } from "../../base/schema.ts";
import type { ExtraFile } from "../../support/extra_file.ts";
import { EVENT_FIELDS } from "../model/entry.ts";
import { retainsWith } from "./planner.ts";
import { HOST_RESULT, ROLLOUT_PLAN, SKIPPED_HOST } from "../model/progress.ts";
import { SETTINGS } from "../model/request.ts";

const KEY = "leading";

const RELEASED_FIELDS = {
  event: objectOf(EVENT_FIELDS),
  skipped: listOf(SKIPPED_HOST),
  /** When the leader's own run began, by the wall clock. */
  atMs: NUMBER,
  isStopped: FLAG,
  fault: TEXT,
};

const SAVED_ROLLOUT = objectOf({
  ...RELEASED_FIELDS,
  settings: SETTINGS,
  plan: ROLLOUT_PLAN,
  results: listOf(HOST_RESULT),
  /** The id of its leases, which an automatic rollback has from its roll-out; 0 if it is that of the plan. */
  leaseId: NUMBER,
  batchClaims: listOf(TEXT),
});
export type SavedRollout = Of<typeof SAVED_ROLLOUT>;

const RELEASED_ROLLOUT = objectOf({
  ...RELEASED_FIELDS,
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

export interface SaveParts {
  readonly extras: Pick<ExtraFile, "get" | "set" | "save">;
  /** Keeps a text in the records. @returns why it has not, or "". */
  save(text: string): Promise<string>;
}

/** @param saved undefined if the roll-out has ended. @returns why it is not saved, or "". */
export async function saveRollout(
  { extras, save }: SaveParts,
  saved: SavedRollout | undefined,
): Promise<string> {
  const settings = saved && { ...saved.settings, retain: retainsWith(saved.settings, saved.plan) };
  extras.set(KEY, saved);
  const text = saved === undefined
    ? ""
    : JSON.stringify(readStored(RELEASED_ROLLOUT, { ...saved, settings }));
  const faults = await Promise.all([save(text), extras.save()]);
  return faults[0] || faults[1];
}

/** @param text what the records have kept. @returns undefined if it is damaged. */
export function readRollout({ extras }: SaveParts, text: string): SavedRollout | undefined {
  const released = readStored(SAVED_ROLLOUT, attempt(() => JSON.parse(text)));
  const whole = extras.get(KEY, SAVED_ROLLOUT);
  // The whole form counts only if it is about the same run. Version 1.4.0 can have saved another one since, and does
  // not change `SNAPSHOT.extra`.
  if (released === undefined || whole?.plan.id !== released.plan.id || whole.atMs !== released.atMs) {
    return released;
  }
  return { ...whole, isStopped: released.isStopped, fault: released.fault };
}

/** The schema with only these fields. */
function only({ properties, required, ...schema }: Schema, names: string): Schema {
  const kept = names.split(" ");
  return {
    ...schema,
    properties: Object.fromEntries(kept.map((name) => [name, properties![name]!])),
    required: required!.filter((name) => kept.includes(name)),
  };
}
