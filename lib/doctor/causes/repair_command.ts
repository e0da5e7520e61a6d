/** Builds the `serf rollout` command that the user should run after fixing a host. */
import { shellWord } from "../../base/shell_command.ts";
import type { HostFault } from "./host_faults.ts";
import { runsOn } from "./surveyed.ts";

/** Matches the three forms that {@linkcode shellWord} writes. */
const SHELL_WORD = /^(?:[\w.:/-]+|'[^'"`\\&|<>^%\u2018-\u201f]*'|"\$\(printf '[\w./\\-]*'\)")$/;

/**
 * Returns a command that finishes the rollout that stopped at this host. If there is no such rollout, the command
 * deploys the intended version to this host only.
 * @returns undefined if that version is unknown, or cannot be expressed on a command line.
 */
export function repairCommand(fault: HostFault): string | undefined {
  const { report: { name: member }, run, deployment } = fault;
  const own = runsOn(deployment, member);
  const node = shellWord(member);
  if (deployment === undefined || own === undefined || node === undefined) return retainedCommand(fault);
  const { release, catchingUp } = deployment;
  const catchesUp = catchingUp.includes(member);
  // Only a handler with `retained` is known to be safe to run again.
  if (run === undefined) return catchesUp ? own.command([`-node=${node}`]) : undefined;
  // The command names no file, so it would go back to the earlier secret.
  if (deployment.secrets?.some(({ state, members }) => state === "trying" && members.includes(member))) {
    return undefined;
  }
  if (release === undefined || release.isTakenBack || !own.isLastRelease) return retainedCommand(fault);
  if (release.isRetained || release.isSelection !== false) return own.command([`-node=${node}`]);
  const isUnfinished = deployment.secrets?.some(({ sent }) => sent?.isUnfinished);
  return catchesUp && !isUnfinished ? own.command(["-skip-current", "-retain"]) : undefined;
}

/**
 * Returns the command that deploys the retained version to the host. The command comes from the member's report, and
 * users paste it into a shell, so it is accepted only if all it does is roll out this event to that member.
 */
export function retainedCommand(fault: HostFault): string | undefined {
  const { report, run } = fault;
  if (run?.retained === undefined || !installsRetainedFiles(fault)) return undefined;
  const { name, repeat = "" } = run.retained;
  const [node, word] = [report.name, name].map(shellWord);
  if (node === undefined || word === undefined) return undefined;
  const end = ["", "-- "].find((end) => `${repeat} `.startsWith(`serf rollout -node=${node} ${end}${word} `));
  if (end === undefined) return undefined;
  const payload = repeat.slice(`serf rollout -node=${node} ${end}${word} `.length);
  const hasFlag = end === "" && [name, payload].some((operand) => /^'?-/.test(operand));
  return !hasFlag && (payload === "" || SHELL_WORD.test(payload)) ? repeat : undefined;
}

export function nodeFlag(member: string): string {
  return `-node=${shellWord(member) ?? "NAME"}`;
}

/** The command specifies only the payload, and a later rollout may have used the same payload with different files. */
function installsRetainedFiles({ deployment, installation, retainedFiles }: HostFault): boolean {
  if (deployment === undefined) return !installation?.takesFiles;
  return deployment.defaultFiles === retainedFiles.join();
}
