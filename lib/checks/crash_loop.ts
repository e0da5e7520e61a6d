/** Recognizes an application process that keeps crashing after a deployment has restarted it. */
import { CRASHES_MAX } from "../app_contract/process_line.ts";
import type { Check } from "./check.ts";

/** A process can crash before the agent has read the notice of its restart. systemd waits longer between two runs. */
const NOTICE_DELAY_MS = 1_000;
/** After this many crashes, the verdict could be due before the deployment's next regular `explain`. */
const CRASHES_TO_HURRY = CRASHES_MAX - 2;

export interface CrashLoop {
  /** The check's name, and why it fails. */
  readonly name: string;
  readonly failure: string;
  /** The output of its `explain` command. */
  readonly lines: readonly string[];
}

/**
 * Finds a check that has not passed since its service's restart, while the process has exited {@linkcode CRASHES_MAX}
 * times. Call this every second: it reruns the `explain` command of a process that is close to the limit.
 * @param restartedMs by service, the monotonic time of its restart. Other services crash for reasons of their own.
 */
export function watchForCrashLoop(
  failing: readonly Check[],
  restartedMs: ReadonlyMap<string, number>,
): CrashLoop | undefined {
  for (const { spec, state, explainer, passedMs } of failing) {
    const sinceMs = Math.min(...[...spec.tags.keys()].map((service) => restartedMs.get(service) ?? Infinity));
    const exits = explainer.processExits;
    // An explanation from before the restart is about the previous version.
    if (passedMs > sinceMs || exits === undefined || exits.askedMs < sinceMs) continue;
    const crashes = exits.atMs.filter((atMs) => atMs > sinceMs - NOTICE_DELAY_MS).length;
    if (crashes >= CRASHES_MAX) {
      return { name: spec.name, failure: state.reason, lines: explainer.newest!.lines };
    }
    if (crashes >= CRASHES_TO_HURRY) explainer.hurry();
  }
  return undefined;
}
