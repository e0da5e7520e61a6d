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

export interface ProcessFacts {
  readonly state: ProcessState;
  /** For how long the process has been in this state. */
  readonly ageMs: number;
  /** The words after "the process". */
  readonly text: string;
}

const LINE = new RegExp(`^${PROCESS_LINE_START}(.+) \\[([a-z-]+) (\\d{1,15}) ms\\]$`);

export function encodeProcessLine({ state, ageMs, text }: ProcessFacts): string {
  return `${PROCESS_LINE_START}${text} [${state} ${Math.max(0, Math.round(ageMs))} ms]`;
}

/** @returns undefined for any other line. */
export function decodeProcessLine(line: string): ProcessFacts | undefined {
  const [, text = "", word, age] = LINE.exec(line) ?? [];
  const state = PROCESS_STATES.find((each) => each === word);
  return state && { state, ageMs: Number(age), text };
}
