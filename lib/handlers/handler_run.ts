/** Runs the commands of a handler for one event: `only_if`, `prepare`, and then its script. */
import type { Logger } from "../base/ports.ts";
import { explainFailure, lastLinesOf } from "../support/last_line.ts";
import { prepareFailure } from "./prepare_failure.ts";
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

type HandlerOutcome = ScriptOutcome & { readonly end: RunEnd };

export interface RunContext {
  readonly platform: ScriptPlatform;
  readonly logger: Logger;
  self(): TaggedNode;
  isStopped(): boolean;
}

/** @returns the outcome of the last command that has run, and the same for the watcher of the run. */
export async function runHandler(context: RunContext, run: ScriptRun): Promise<HandlerOutcome> {
  const { handler, watcher, isDeployment, isPreparation } = run;
  if (isPreparation) return await prepare(context, run);
  // A roll-out or a catch-up has run both commands before its drain.
  if (handler.onlyIf !== undefined && !isDeployment) {
    const condition = await runCondition(context, run, watcher);
    const end = { ...endOf(condition, handler.onlyIf), hasNotBegun: condition.failure !== "" };
    if (condition.failure !== "" || condition.hasDeclined) return { ...condition, end };
  }
  if (handler.prepare !== undefined && !isDeployment) {
    const preparation = await prepare(context, run);
    if (preparation.failure !== "") return preparation;
  }
  const outcome = await runCommand(context, run, handler, watcher);
  const isRestarting = handler.restarts !== undefined && outcome.failure === "" && !outcome.hasDeclined;
  return { ...outcome, end: { ...endOf(outcome, handler.script), isRestarting } };
}

async function prepare(context: RunContext, run: ScriptRun): Promise<HandlerOutcome> {
  // A reload can remove the key while the run waits. An empty command succeeds.
  const { prepare: script = "", timeoutMs } = run.handler;
  const outcome = await runCommand(context, run, { script, timeoutMs, isPreparation: true }, run.watcher);
  const { failure, lines } = endOf(outcome, script);
  const end = { failure: failure && prepareFailure(failure), lines, hasNotBegun: true };
  return { ...outcome, end };
}

function endOf({ failure, output }: ScriptOutcome, command: string): RunEnd {
  return {
    failure: failure && explainFailure(failure, output.bytes(), command),
    lines: () => lastLinesOf(output.bytes(), command, LINES_MAX),
  };
}

/** Runs only the condition. `failure` is "" if it has given an answer. */
export async function testCondition(
  context: RunContext,
  run: ScriptRun,
  watcher: ScriptWatcher,
): Promise<{ readonly failure: string; readonly isNeeded: boolean }> {
  const { failure, hasDeclined, output } = await runCondition(context, run, watcher);
  const explained = failure &&
    `its only_if has failed: ${explainFailure(failure, output.bytes(), run.handler.onlyIf!)}`;
  return { failure: explained, isNeeded: !hasDeclined };
}

function runCondition(
  context: RunContext,
  run: ScriptRun,
  watcher: ScriptWatcher | undefined,
): Promise<ScriptOutcome> {
  const { onlyIf, timeoutMs } = run.handler;
  return runCommand(context, run, { script: onlyIf!, timeoutMs, isCondition: true }, watcher);
}

function runCommand(
  { platform, logger, self, isStopped }: RunContext,
  { event, tags }: ScriptRun,
  script: Script,
  watcher: ScriptWatcher | undefined,
): Promise<ScriptOutcome> {
  const own = self();
  const node = tags === undefined ? own : { name: own.name, tags: new Map([...own.tags, ...tags]) };
  return runScriptFor(event, script, node, platform, logger, isStopped, watcher);
}
