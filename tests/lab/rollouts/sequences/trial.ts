/** Plays one sequence of operations before the judge. */
import type { Executable } from "../world/program.ts";
import type { Violation } from "../secrets/checker.ts";
import { type Act, adviceOf, type HostState, isRefused } from "./act.ts";
import { Judge } from "./invariants.ts";
import { parseSequence, parseStep, type Step } from "./notation.ts";
import { Player } from "./player.ts";

export interface Verdict {
  /** The steps that were played. They end with the first violation. */
  readonly played: string;
  /** The number of operations that were played. */
  readonly length: number;
  readonly violations: readonly Violation[];
  /** For each beginning of the sequence that ends with `rb`: its refusal, or "" if it was accepted. */
  readonly refusals: Readonly<Record<string, string>>;
  /** The numbers of operations after which a failure has suggested a command that the sequence has not run. */
  readonly openAdvice: readonly number[];
}

export interface TrialOptions {
  /** A released version to run in place of this one. */
  readonly old?: Executable;
  readonly hosts?: readonly string[];
  /** Ends the sequence after an operation that changes nothing, because a shorter sequence has the same future. */
  readonly endsWhenIdle?: boolean;
  /** Does not run the command that a refused rollback suggests. */
  readonly ignoresAdvice?: boolean;
  readonly onAct?: (act: Act, violations: readonly Violation[]) => void;
}

export async function runTrial(operations: readonly string[], options: TrialOptions = {}): Promise<Verdict> {
  const parts = operations.map(parseSequence);
  const player = new Player(options.hosts ?? ["a", "b"], parts.flat());
  for (const host of options.old ? player.world.hosts : []) host.installOld(options.old!);
  await player.start();
  const judge = new Judge();
  const violations: Violation[] = [];
  const play = async (step: Step) => {
    const act = await player.play(step);
    const crashes = player.world.crashes.splice(0).map((text) => ({ kind: "crash", text }));
    const found = [...judge.judge(act), ...crashes];
    options.onAct?.(act, found);
    violations.push(...found);
    return act;
  };
  let length = 0;
  const refusals: Record<string, string> = {};
  const openAdvice: number[] = [];
  for (const steps of parts) {
    const acts: Act[] = [];
    for (const step of steps) {
      const act = await play(step);
      acts.push(act);
      const isAdvised = step.kind === "rollback" && isRefused(act) && adviceOf(act) !== undefined;
      if (isAdvised && !options.ignoresAdvice) await play(parseStep("paste"));
    }
    length++;
    const command = acts.find(({ exitCode }) => exitCode !== undefined);
    if (command !== undefined && !command.isPasted && !isRefused(command) && adviceOf(command)) {
      openAdvice.push(length);
    }
    if (operations[length - 1] === "rb") {
      refusals[operations.slice(0, length).join("; ")] = isRefused(command!) ? command!.output.at(-1)! : "";
    }
    if (violations.length > 0 || options.endsWhenIdle && command !== undefined && isIdle(command, acts)) {
      break;
    }
  }
  return {
    played: player.acts.map(({ step, isPasted }) => isPasted ? "paste" : step.text).join("; "),
    length,
    violations,
    refusals,
    openAdvice,
  };
}

function isIdle(command: Act, operation: readonly Act[]): boolean {
  const { runs, hasPrepared, retained, retainedBefore, before, exitCode } = command;
  if (isRefused(command)) return true;
  // A rollback that runs nothing while a host is away can still change what that host does later.
  if (operation.length > 1 || retained !== retainedBefore) return false;
  if (runs.length === 0) return !hasPrepared;
  const hadIt = ({ isWorking, version }: HostState) => isWorking && version?.text === runs[0]!.version.text;
  return exitCode === 0 && [...before.values()].every(hadIt);
}
