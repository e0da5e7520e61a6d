/** Formats the results of mutation testing. */
import { dirname } from "node:path";
import { isSurvivor, type Verdict } from "./trial.ts";

const CODE_LENGTH_MAX = 100;

function oneLine(code: string): string {
  const line = code.replace(/\s+/g, " ");
  return line.length > CODE_LENGTH_MAX ? `${line.slice(0, CODE_LENGTH_MAX - 3)}...` : line;
}

/** The line starts with `FILE:LINE:COLUMN`, which editors can open. */
export function describeSurvivor({ mutant, outcome, chosen, reaching }: Verdict): string {
  const { file, line, column, original, replacement } = mutant;
  const tests = outcome === "not reached" ? "no test reaches it" : `survived ${chosen} of ${reaching} tests`;
  return `${file}:${line}:${column}: \`${oneLine(original)}\` -> \`${oneLine(replacement)}\` (${tests})`;
}

/** One line for each folder. */
export function summarize(verdicts: readonly Verdict[]): string[] {
  if (verdicts.length === 0) return ["No mutants were tested"];
  return Array.from(Map.groupBy(verdicts, ({ mutant }) => dirname(mutant.file)), ([folder, all]) => {
    const killed = all.filter((verdict) => !isSurvivor(verdict));
    const timeouts = killed.filter(({ outcome }) => outcome === "timed out").length;
    const percent = Math.floor(100 * killed.length / all.length);
    return `${folder}: ${killed.length} of ${all.length} mutants killed (${percent} %), ${timeouts} by a timeout`;
  });
}
