/**
 * Runs a handler for one event, in up to four steps:
 * 1. Run the `only_if` command.
 * 2. Verify the signature.
 * 3. Run the `prepare` command.
 * 4. Run the handler's script.
 *
 * Every command goes through {@linkcode runCommand}, which ensures that any required signature has been verified.
 */
import { errorText } from "../base/error_text.ts";
import { REFUSAL_PREFIX } from "../base/failure_output.ts";
import { type Logger, LogLevel } from "../base/ports.ts";
import { printableLine } from "../base/printable.ts";
import { explainFailure, lastLinesOf } from "../support/last_line.ts";
import { OutputTail } from "../support/output_tail.ts";
import { type RequiredSigners, UNKNOWN_SIGNERS } from "./handler_successor.ts";
import { prepareFailure, UNVERIFIED_TEXT } from "./prepare_failure.ts";
import { scriptInput, type TaggedNode } from "./script_input.ts";
import { type RunEnd, type ScriptRun, STOPPED_TEXT } from "./script_queue.ts";
import { runScriptFor, type Script, type ScriptOutcome, type ScriptWatcher } from "./script_runner.ts";
import type { SurvivingScripts } from "./surviving_scripts.ts";
import { SignatureError } from "./signatures/signature_error.ts";
import { type VerificationPlatform, verifyVersion } from "./signatures/verification.ts";

/** The maximum number of output lines in a run's result. */
const LINES_MAX = 10;

/** `isRefused` is true if the command did not start, because the version is not verified. */
type CommandOutcome = ScriptOutcome & Pick<RunEnd, "isSignatureRejected"> & { readonly isRefused?: boolean };
type HandlerOutcome = ScriptOutcome & { readonly end: RunEnd };

export interface RunContext {
  readonly platform: VerificationPlatform;
  readonly logger: Logger;
  readonly survivors: SurvivingScripts | undefined;
  self(): TaggedNode;
  isStopped(): boolean;
  /** Called once the handler's own script has a shell, which may still be waiting for its input. */
  onSpawned(run: ScriptRun): void;
  /** Called once the handler's own script is sure to run. */
  onBegun(run: ScriptRun): void;
  /** The signers file that the current configuration requires for this run, if any. */
  signersOf(run: ScriptRun): RequiredSigners;
}

/** @returns the outcome of the last command that ran. Its `end` is the result for the run's watcher. */
export async function runHandler(context: RunContext, run: ScriptRun): Promise<HandlerOutcome> {
  const { handler, watcher, isDeployment, isPreparation } = run;
  if (isPreparation) return await prepare(context, run);
  // A rollout or catch-up already ran `only_if` and `prepare` before it drained the services.
  if (handler.onlyIf !== undefined && !isDeployment) {
    const condition = await runCondition(context, run, watcher);
    const end = { ...endOf(condition, handler.onlyIf), hasNotBegun: condition.failure !== "" };
    if (condition.failure !== "" || condition.hasDeclined) return { ...condition, end };
  }
  if (!isDeployment && (handler.prepare !== undefined || context.signersOf(run) !== undefined)) {
    const preparation = await prepare(context, run);
    if (preparation.failure !== "") return preparation;
  }
  // The agent stopped during an earlier step, and its next start will report that the script did not run.
  if (context.isStopped()) {
    return {
      ...withoutCommand(STOPPED_TEXT),
      end: { failure: STOPPED_TEXT, lines: () => [], hasNotBegun: true },
    };
  }
  const outcome = await runCommand(
    context,
    run,
    { ...handler, onSpawned: () => context.onSpawned(run), onReleased: () => context.onBegun(run) },
    watcher,
  );
  const isRestarting = handler.restarts !== undefined && outcome.failure === "" && !outcome.hasDeclined;
  return { ...outcome, end: { ...endOf(outcome, handler.script), isRestarting } };
}

async function prepare(context: RunContext, run: ScriptRun): Promise<HandlerOutcome> {
  const { prepare: script = "", timeoutMs } = run.handler;
  const signers = context.signersOf(run);
  const refusal = signers === undefined ? undefined : await verify(context, run, signers);
  const command = { script, timeoutMs, isPreparation: true };
  const outcome = refusal ??
    (script === "" ? withoutCommand("") : await runCommand(context, run, command, run.watcher));
  const { failure, lines } = endOf(outcome, script);
  const isSignatureRejected = refusal?.isSignatureRejected ?? false;
  const end = { failure: failure && prepareFailure(failure), lines, hasNotBegun: true, isSignatureRejected };
  return { ...outcome, end };
}

/** Checks the signature, and records a success on the handler's copy of the files. @returns the refusal, if any. */
async function verify(
  context: RunContext,
  run: ScriptRun,
  signers: NonNullable<RequiredSigners>,
): Promise<CommandOutcome | undefined> {
  const { event, watcher } = run;
  const files = watcher?.files?.();
  if (signers === UNKNOWN_SIGNERS || watcher === undefined || files === undefined || event.type !== "user") {
    return refuse(context, run, UNVERIFIED_TEXT);
  }
  try {
    const version = { name: event.name, input: scriptInput(event), directory: files.path };
    const signer = printableLine(await verifyVersion(version, signers, context.platform, watcher.signal));
    files.verifiedWith = signers;
    watcher.onOutput(new TextEncoder().encode(`Signed by ${signer}\n`));
    context.logger.log(LogLevel.info, `agent: Verified a version of '${event.name}'. Signed by ${signer}`);
    return undefined;
  } catch (error) {
    const isSignatureRejected = error instanceof SignatureError;
    const prefix = isSignatureRejected ? "" : "its signature could not be checked: ";
    return { ...refuse(context, run, prefix + errorText(error)), isSignatureRejected };
  }
}

function refuse(
  { logger, isStopped }: RunContext,
  { handler, watcher }: ScriptRun,
  reason: string,
): CommandOutcome {
  if (!isStopped()) {
    logger.log(LogLevel.error, `agent: Refused a version for script '${handler.script}': ${reason}`);
  }
  watcher?.onOutput(new TextEncoder().encode(`${REFUSAL_PREFIX}${reason}\n`));
  return { ...withoutCommand(reason), isRefused: true };
}

function withoutCommand(failure: string): ScriptOutcome {
  return { failure, lastLine: "", output: new OutputTail(1), answered: Promise.resolve() };
}

function endOf({ failure, output, isRefused }: CommandOutcome, command: string): RunEnd {
  return {
    ...isRefused && { hasNotBegun: true },
    failure: failure && explainFailure(failure, output.bytes(), command),
    lines: () => lastLinesOf(output.bytes(), command, LINES_MAX),
  };
}

/** Runs only the `only_if` command. `failure` is "" if the command gave an answer, whether yes or no. */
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

async function runCommand(
  context: RunContext,
  run: ScriptRun,
  script: Script,
  watcher: ScriptWatcher | undefined,
): Promise<CommandOutcome> {
  const { platform, logger, survivors, self, isStopped, signersOf } = context;
  const { event, tags } = run;
  const signers = signersOf(run);
  if (signers !== undefined && run.watcher?.files?.()?.verifiedWith !== signers) {
    return refuse(context, run, UNVERIFIED_TEXT);
  }
  const own = self();
  const node = tags === undefined ? own : { name: own.name, tags: new Map([...own.tags, ...tags]) };
  let entry: ReturnType<SurvivingScripts["add"]>;
  // Only deployments have a watcher.
  const beforeRelease = run.watcher && ((pid: number) => (entry = survivors?.add(pid, run))?.saved);
  const command = { ...script, beforeRelease };
  const outcome = await runScriptFor(event, command, node, platform, logger, isStopped, watcher);
  entry?.remove();
  return outcome;
}
