/** Completes the deployment records at startup, if they come from old files or have lost their extra fields. */
import type { EventHandler } from "../../handlers/event_handler.ts";
import type { Revision } from "../../retained/revision.ts";
import { type Cause, checkTimeoutText, FIXED_TEXTS } from "../model/failure.ts";
import { withCursors } from "./handler_cursors.ts";
import type { NameRecord, RecordedRun } from "./record.ts";

const CAUSES: readonly (readonly [Cause, RegExp])[] = [
  ["ended", new RegExp(`^${FIXED_TEXTS.ended}$`)],
  ["away", new RegExp(`^${FIXED_TEXTS.away}`)],
  ["killed", new RegExp(`^${FIXED_TEXTS.killed} (by|from) `)],
  ["checks", new RegExp(`^${checkTimeoutText("\\S+", FIXED_TEXTS.check)} `)],
  ["replaced", new RegExp(`^${FIXED_TEXTS.replaced}$`)],
  ["relapse", new RegExp(`^${FIXED_TEXTS.relapse}`)],
];

/** Infers the cause of a failure from its text, unless the run has a cause. */
export function withCause(run: RecordedRun): RecordedRun {
  if (run.cause !== undefined) return run;
  const [cause] = CAUSES.find(([, pattern]) => pattern.test(run.failure)) ?? [];
  return cause === undefined ? run : { ...run, cause };
}

/**
 * Creates the cursors for a host whose files have no deployment records, but only the last event that it delivered. The
 * handlers may have been added after the delivery, so the cursors are placed just before that event.
 */
export function recordOfDelivery(
  name: string,
  { stamp, log, number }: Revision,
  handlers: readonly EventHandler[],
): NameRecord {
  const revision = { stamp, log, number: Math.max(0, number - 1) };
  return withCursors({ name, cursors: [], runs: [] }, handlers, { revision, lTime: "0" });
}
