/**
 * Formats and parses a one-line summary of the state of a process. `serf app` adds this summary to the diagnostic
 * output of a failed health check. The summary comes last so that it survives if the output is truncated.
 */

/**
 * A `disabled` process is stopped and will not start at boot. A process that has just been restarted is still reported
 * as `exited`, `killed` or `out-of-memory`.
 */
export const PROCESS_STATES = [
  "stopped",
  "disabled",
  "exited",
  "killed",
  "out-of-memory",
  "running",
] as const;
export type ProcessState = typeof PROCESS_STATES[number];

export const PROCESS_LINE_START = "serf: the process ";

/** The text for a stopped worker that will start once the host has caught up after a boot. */
export const HELD_TEXT = "is held until this host has caught up";

/** A rollout gives up on a process that has exited this many times without passing its health check. */
export const CRASHES_MAX = 5;

export interface ProcessFacts {
  readonly state: ProcessState;
  /** For how long the process has been in this state. */
  readonly ageMs: number;
  /** The words after "the process". */
  readonly text: string;
  /** The ages of its last {@linkcode CRASHES_MAX} unexpected exits since it was last started deliberately. */
  readonly exitAgesMs?: readonly number[];
}

const EXITS = `(?: \\[exits((?: \\d{1,15}){1,${CRASHES_MAX}}) ms\\])?`;
const LINE = new RegExp(`^${PROCESS_LINE_START}(.+?)${EXITS} \\[([a-z-]+) (\\d{1,15}) ms\\]$`);

export function encodeProcessLine({ state, ageMs, text, exitAgesMs = [] }: ProcessFacts): string {
  const field = (name: string, agesMs: readonly number[]) =>
    agesMs.length === 0 ? "" : ` [${name} ${agesMs.map((ms) => Math.max(0, Math.round(ms))).join(" ")} ms]`;
  return PROCESS_LINE_START + text + field("exits", exitAgesMs.slice(-CRASHES_MAX)) + field(state, [ageMs]);
}

/** @returns undefined for any other line. */
export function decodeProcessLine(line: string): ProcessFacts | undefined {
  const [, text = "", exits, word, age] = LINE.exec(line) ?? [];
  const state = PROCESS_STATES.find((each) => each === word);
  const exitAgesMs = exits?.trim().split(" ").map(Number);
  return state && { state, ageMs: Number(age), text, ...exitAgesMs && { exitAgesMs } };
}

/** The text for a process that is running. If an earlier one has exited, a sentence about that follows. */
export function runningText(startTime: string): string {
  return `was started at ${startTime} and is running`;
}

/** True if a check's explanation, as the agent reports it, says that the process is running and has never exited. */
export function hasNeverExited([first = ""]: readonly string[]): boolean {
  return new RegExp(`^${PROCESS_LINE_START}${runningText("\\S+")}$`).test(first);
}
