/** Passes queued runs to the present handlers after a restart or a reload. See event-rules.md. */
import { type Logger, LogLevel } from "../base/ports.ts";
import type { UserEvent } from "../serf/events.ts";
import { HandlerEdits, tagsText } from "./edited_handlers.ts";
import { type EventHandler, handlersFor } from "./event_handler.ts";
import { restoredHandler, successorOf } from "./handler_successor.ts";
import { onceKeyOf } from "./once_runs.ts";
import type { RunAdmitter } from "./run_admitter.ts";
import type { RunScheduler, SchedulerParts } from "./run_scheduler.ts";
import { hashScript, type SavedEvent } from "./saved_records.ts";
import type { ScriptRun } from "./script_queue.ts";

export interface TransferParts
  extends Pick<SchedulerParts, "list" | "saved" | "dropped" | "queues" | "cluster"> {
  readonly scheduler: RunScheduler;
  readonly admitter: RunAdmitter;
  readonly logger: Logger;
}

/** Queues the saved runs, and pauses their queues. @returns the events that were waiting to be coalesced. */
export function restoreRuns(parts: TransferParts): UserEvent[] {
  const { list, saved: file, dropped, queues, scheduler, admitter, cluster } = parts;
  if (file === undefined) return [];
  const buffered: UserEvent[] = [];
  const outlines = list.outlines();
  const edits = new HandlerEdits(file.outlines, outlines);
  file.outlines = outlines;
  const self = cluster.localMember();
  for (const saved of file.all()) {
    const { event, script, sender, isBuffered } = saved;
    const matching = handlersFor(event, list.all);
    const handlers = [
      ...matching.filter((handler) => hashScript(handler.script) === script.hash),
      ...edits.heirsOf(event, script.hash).map((index) => list.all[index]!),
    ];
    const handler = isBuffered ? undefined : restoredHandler(handlers, matching, self);
    if (handler !== undefined) {
      queues.queueOf(handler.script).isPaused = true;
      const admitted = admitter.admit(event, [handler], true)[0]!;
      const onceKey = handler.once ? onceKeyOf(event, handler, list.all) : undefined;
      scheduler.enqueue({ ...admitted, event, saved: savedFor(parts, handler, saved), onceKey });
      continue;
    }
    file.remove(saved);
    if (isBuffered && matching.length > 0) buffered.push(event);
    else dropped.add(script.command, sender, "removed");
  }
  for (const { script, sender } of file.discarded()) dropped.add(script.command, sender, "discarded");
  for (const { command, sender } of file.interrupted) dropped.add(command, sender, "interrupted");
  dropped.flushLog();
  return buffered;
}

/** Replaces the configured handlers, and moves or drops the runs that were queued for the old ones. */
export function replaceHandlers(parts: TransferParts, handlers: readonly EventHandler[]): void {
  const { list, saved, dropped, queues, scheduler, admitter } = parts;
  const before = list.outlines();
  list.replace(handlers);
  const outlines = list.outlines();
  if (saved !== undefined) saved.outlines = outlines;
  handOver(parts, new HandlerEdits(before, outlines));
  for (const [script, queue] of queues.byScript) {
    queue.name = queues.nameOf(script);
    if (!list.names.has(script)) queue.takeAll().forEach((run) => queues.drop(run, "removed"));
    for (const run of queue.waiting) run.handler = successorOf(run.handler, handlers);
    scheduler.startWaiting(queue);
    if (queue.isIdle) queues.byScript.delete(script);
  }
  dropped.flushLog();
  queues.pruneStats();
  admitter.onReplaced();
}

/**
 * Passes the runs of edited commands to the queues of the new commands. That includes the runs in progress, because
 * an older event that finishes last would undo a newer one.
 */
function handOver(parts: TransferParts, edits: HandlerEdits): void {
  const { list, queues, admitter, logger } = parts;
  const heirOf = (script: string, { event, handler: { tags } }: ScriptRun) =>
    edits.heirsOf(event, hashScript(script)).map((index) => list.all[index]!)
      .find((each) => tagsText(each.tags) === tagsText(tags));
  for (const queue of queues.values()) queue.undoStarts();
  // Two handlers can swap their commands, so empty all queues first.
  const taken = Array.from(queues.byScript, ([script, queue]) => {
    return { script, queue, running: [...queue.running], runs: queue.takeAll() };
  });
  for (const { script, queue, running, runs } of taken) {
    for (const [run, start] of running) {
      const heir = heirOf(script, run)?.script;
      if (heir === undefined) continue;
      queues.queueOf(heir).running.set(run, start);
      // The report must show the run, in case it hangs.
      queues.statsOf(heir);
      const text = `Later events for '${queues.nameOf(heir)}' wait until its previous command exits`;
      logger.log(LogLevel.info, `agent: ${text}. If that command is stuck, kill its process`);
    }
    for (const run of runs) {
      const { event, saved, watcher } = run;
      const handler = heirOf(script, run);
      // A rollout has checked and prepared the host with the old handler, so it fails instead.
      if (handler === undefined || run.isDeployment || run.isPreparation) {
        queue.add(run);
        continue;
      }
      const admitted = event.type === "user" ? admitter.admit(event, [handler], true)[0]! : { handler };
      watcher?.onEnd({ failure: "", lines: () => [], hasNotBegun: true });
      const target = queues.queueOf(handler.script);
      target.add({
        ...run,
        watcher: undefined,
        ...admitted,
        saved: saved && savedFor(parts, handler, saved),
      });
      target.isPaused ||= queue.isPaused;
    }
  }
}

/** Saves the event again if it was saved for another script. */
function savedFor(
  { saved: file, queues }: TransferParts,
  { script }: EventHandler,
  saved: SavedEvent,
): SavedEvent {
  if (hashScript(script) === saved.script.hash) return saved;
  file!.remove(saved);
  return file!.add(saved.event, saved.sender, script, queues.nameOf(script));
}
