/** Runs the commands of a handler for one event: its condition `only_if`, and then its script. */
import type { Logger } from "../base/ports.ts";
import { explainFailure, lastLinesOf } from "../support/last_line.ts";
import type { TaggedNode } from "./script_input.ts";
import type { RunEnd, ScriptRun } from "./script_queue.ts";
import {
  runScriptFor,
  type Script,
  type ScriptOutcome,
  type ScriptPlatform,
  type ScriptWatcher,
} from "./script_runner.ts";

/** So many of the last lines are in the result of a run. */
const LINES_MAX = 10;

export interface RunHost {
  readonly platform: ScriptPlatform;
  readonly logger: Logger;
  self(): TaggedNode;
  isStopped(): boolean;
}

/** @returns the outcome of the last command that has run, and the same for the watcher of the run. */
export async function runHandler(
  host: RunHost,
  run: ScriptRun,
): Promise<ScriptOutcome & { readonly end: RunEnd }> {
  const { handler, watcher, isDeployment } = run;
  // A roll-out or a catch-up has tested the condition before its drain.
  const condition = handler.onlyIf === undefined || isDeployment
    ? undefined
    : await runCondition(host, run, watcher);
  const isNeeded = condition === undefined || condition.failure === "" && !condition.hasDeclined;
  const outcome = isNeeded ? await runCommand(host, run, handler, watcher) : condition;
  const command = isNeeded ? handler.script : handler.onlyIf!;
  const { failure, hasDeclined, output } = outcome;
  const end = {
    isRestarting: handler.restarts !== undefined && failure === "" && !hasDeclined,
    failure: failure && explainFailure(failure, output.bytes(), command),
    lines: () => lastLinesOf(output.bytes(), command, LINES_MAX),
  };
  return { ...outcome, end };
}

/** Runs only the condition. `failure` is "" if it has given an answer. */
export async function testCondition(
  host: RunHost,
  run: ScriptRun,
  watcher: ScriptWatcher,
): Promise<{ readonly failure: string; readonly isNeeded: boolean }> {
  const { failure, hasDeclined, output } = await runCondition(host, run, watcher);
  const explained = failure &&
    `its only_if has failed: ${explainFailure(failure, output.bytes(), run.handler.onlyIf!)}`;
  return { failure: explained, isNeeded: !hasDeclined };
}

function runCondition(
  host: RunHost,
  run: ScriptRun,
  watcher: ScriptWatcher | undefined,
): Promise<ScriptOutcome> {
  const { onlyIf, timeoutMs } = run.handler;
  return runCommand(host, run, { script: onlyIf!, timeoutMs, isCondition: true }, watcher);
}

function runCommand(
  { platform, logger, self, isStopped }: RunHost,
  { event, tags }: ScriptRun,
  script: Script,
  watcher: ScriptWatcher | undefined,
): Promise<ScriptOutcome> {
  const own = self();
  const node = tags === undefined ? own : { name: own.name, tags: new Map([...own.tags, ...tags]) };
  return runScriptFor(event, script, node, platform, logger, isStopped, watcher);
}
