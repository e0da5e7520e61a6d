/** Shows an expandable excerpt of the output from a failed handler or health check. */
import { useState } from "preact/hooks";
import { outputToShow } from "../base/failure_output.ts";
import type { FailedRun } from "../deploy/model/inventory.ts";
import { excerptOf } from "../deploy/model/log_lines.ts";

const EXCERPT_LINES = 5;

/**
 * Shows the output lines that are most likely to explain a failure, with a button to show the rest.
 * @param isWhole true to show all lines at once.
 */
export function Output({ lines, isWhole = false }: { lines: readonly string[]; isWhole?: boolean }) {
  const [isExpanded, setExpanded] = useState(false);
  if (lines.length === 0) return null;
  const shown = isWhole || isExpanded ? lines : excerptOf(lines, EXCERPT_LINES);
  return (
    <div class="output">
      <pre>{shown.map((line, index) => <samp key={index}>{line}</samp>)}</pre>
      {!isWhole && lines.length > EXCERPT_LINES && (
        <button
          type="button"
          class="plain"
          aria-expanded={isExpanded}
          onClick={() => setExpanded(!isExpanded)}
        >
          {isExpanded ? "Show fewer lines" : `Show all ${lines.length} lines`}
        </button>
      )}
    </div>
  );
}

/** Shows a failed run's handler output (unless the failure message covers it) and its health check's explanation. */
export function RunOutput(
  { failure, output, explanation }: Pick<FailedRun, "failure" | "output" | "explanation">,
) {
  return (
    <>
      {/* An agent sends at most ten lines, and a stack trace has its cause at the top. */}
      <Output lines={outputToShow(failure, output)} isWhole />
      <Output lines={explanation} />
    </>
  );
}
