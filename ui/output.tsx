import { useState } from "preact/hooks";

/** The cause of a failure is mostly at the end of a log. */
const LAST_LINES = 4;

/** Shows the end of what a command has printed, and the rest on request. */
export function Output({ lines }: { lines: readonly string[] }) {
  const [isExpanded, setExpanded] = useState(false);
  if (lines.length === 0) return null;
  return (
    <div class="output">
      {lines.length > LAST_LINES && (
        <button
          type="button"
          class="plain"
          aria-expanded={isExpanded}
          onClick={() => setExpanded(!isExpanded)}
        >
          {isExpanded ? "Show fewer lines" : `Show all ${lines.length} lines`}
        </button>
      )}
      <pre tabIndex={0}>
        {(isExpanded ? lines : lines.slice(-LAST_LINES)).map((line, index) => <samp key={index}>{line}</samp>)}
      </pre>
    </div>
  );
}
