/** Holds back a `once` run until it is known whether another member took it. See once_runs.ts. */
import { LogLevel } from "../base/ports.ts";
import type { UserEvent } from "../serf/events.ts";
import type { EventHandler } from "./event_handler.ts";
import { onceKeyOf } from "./once_runs.ts";
import type { RunScheduler, SchedulerParts } from "./run_scheduler.ts";
import type { Admission, ScriptRun } from "./script_queue.ts";

export interface ClaimParts extends Pick<SchedulerParts, "list" | "once" | "runLines"> {
  readonly scheduler: RunScheduler;
}

/** Takes on a `once` run. If this member may have missed the event, the run waits for the other members' answers. */
export function claimRun(
  { list, once, runLines, scheduler }: ClaimParts,
  event: UserEvent,
  handler: EventHandler,
  mayBeMissed: boolean,
): Pick<ScriptRun, "onceKey" | "gate"> {
  const onceKey = onceKeyOf(event, handler, list.all);
  const taker = mayBeMissed ? once.findTaker(event, handler.tags, onceKey) : undefined;
  if (taker === undefined) return { onceKey };
  const gate: { admission: Admission } = { admission: "wait" };
  void taker.then((name) => {
    if (scheduler.isStopped) return;
    gate.admission = name === undefined ? "start" : "skip";
    if (name !== undefined) {
      runLines.log(
        LogLevel.info,
        `agent: Skipping a 'once' run for '${event.name}', because ${name} took it`,
      );
    }
    scheduler.startAll();
  });
  return { onceKey, gate };
}
