/** Lets deployments control the handler runs for user events. */
import type { UserEvent } from "../serf/events.ts";
import type { EventHandler } from "./event_handler.ts";
import type { ScriptRun } from "./script_queue.ts";

export type AdmittedRun = Pick<ScriptRun, "handler" | "watcher">;

/** Attaches watchers to the runs for a user event. A watcher can delay or skip its run. */
export interface RunAdmitter {
  /** @param isRestored true for a run that was admitted before a restart. */
  admit(
    event: UserEvent,
    handlers: readonly EventHandler[],
    isRestored: boolean,
  ): AdmittedRun[];
  /** Called after a reload has replaced the handlers. */
  onReplaced(): void;
}

export const ADMIT_ALL: RunAdmitter = {
  admit: (_, handlers) => handlers.map((handler) => ({ handler })),
  onReplaced() {},
};
