/** Chooses which output to show below a failed run's error message. Shared by the CLI and the dashboard. */

/** Starts the line that an agent adds to a run's output when it refuses a version. Released agents write it too. */
export const REFUSAL_PREFIX = "Refused: ";

/**
 * Omits output that only repeats `failure`. Multi-line output keeps its last line even if `failure` quotes it, because
 * a stack trace or build log would look cut off without it.
 */
export function outputToShow(failure: string, output: readonly string[]): readonly string[] {
  const lines = output.filter((line) => !repeatsRefusal(failure, line));
  return lines.length === 1 && failure.endsWith(lines[0]!.trimStart()) ? [] : lines;
}

function repeatsRefusal(failure: string, line: string): boolean {
  // In output, `...` replaces the handler's arguments and the end of a long line.
  return line.startsWith(REFUSAL_PREFIX) &&
    line.slice(REFUSAL_PREFIX.length).split("...").every((part) => failure.includes(part));
}
