/** Holds back a `once` run until it is known whether another member took it. See once_runs.ts. */
import { LogLevel } from "../base/ports.ts";
import type { UserEvent } from "../serf/events.ts";
import type { EventHandler } from "./event_handler.ts";
import { onceKeyOf } from "./once_runs.ts";
import type { RunScheduler, SchedulerParts } from "./run_scheduler.ts";
import type { ScriptRun } from "./script_queue.ts";

export interface ClaimParts extends Pick<SchedulerParts, "list" | "saved" | "queues" | "once" | "runLines"> {
  readonly scheduler: RunScheduler;
}

/** Takes on a `once` run. If this member may have missed the event, the run waits for the other members' answers. */
export function claimRun(
  { list, saved, queues, once, runLines, scheduler }: ClaimParts,
  event: UserEvent,
  handler: EventHandler,
  mayBeMissed: boolean,
): Pick<ScriptRun, "onceKey" | "gate"> {
  const onceKey = onceKeyOf(event, handler, list.all);
  const taker = mayBeMissed ? once.findTaker(event, handler.tags, onceKey) : undefined;
  if (taker === undefined) return { onceKey };
  const gate = { isOpen: false };
  void taker.then((name) => {
    if (scheduler.isStopped) return;
    if (name === undefined) gate.isOpen = true;
    else {
      // Remove the run now, instead of when its turn comes, or a restart would restore it. A reload may have moved it.
      for (const queue of queues.values()) {
        const run = queue.takeGated(gate);
        if (run?.saved !== undefined) saved?.remove(run.saved);
      }
      runLines.log(
        LogLevel.info,
        `agent: Skipping a 'once' run for '${event.name}', because ${name} took it`,
      );
    }
    scheduler.startAll();
  });
  return { onceKey, gate };
}
