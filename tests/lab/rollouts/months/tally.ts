/** Sums up simulated months, and finds what must never happen in one. */
import type { MonthResult } from "./month.ts";
import type { Verdict } from "./referee.ts";

/** A message without a command to paste must name the flag that gets the user further. */
const NEXT_STEP = /Add -file=|with -file|all files without -keep-files/;

/** During a canary, a rotation takes two commands. That is refusal C in files.md. */
export function isRequiredRefusal({ result, message, didPasteHelp }: Verdict): boolean {
  return result === "refused" && message.includes("To change only the secret") && didPasteHelp === true;
}

/** @param released the same month on the last release. */
export function violationsOf(
  { seed, verdicts, unwanted, crashes }: MonthResult,
  released?: MonthResult,
): string[] {
  const ofCommands = verdicts.flatMap((verdict, index) => {
    const violation = violationOf(verdict, released?.verdicts[index]);
    return violation === undefined ? [] : `command ${index + 1} ${violation}`;
  });
  return [...unwanted, ...crashes, ...ofCommands].map((text) => `Month ${seed}: ${text}`);
}

function violationOf(verdict: Verdict, released: Verdict | undefined): string | undefined {
  const { result, message, didPasteHelp } = verdict;
  if (result === "right" || isRequiredRefusal(verdict)) return undefined;
  if (result === "wrong") return "did not do what the team wanted";
  if (released?.result === "right") return "worked in the last release";
  return didPasteHelp ?? NEXT_STEP.test(message) ? undefined : "does not say how to reach the goal";
}

/** The commands that did not work at the first attempt, with their messages. */
export function obstacleLines({ seed, verdicts }: MonthResult): string[] {
  return verdicts.flatMap(({ result, line, message }, index) =>
    result === "right" ? [] : `Month ${seed}, command ${index + 1}, ${result}: serf ${line}\n  ${message}`
  );
}

/** The commands that are refused, although they reached their goal on the last release. */
export function newRefusalLines({ seed, verdicts }: MonthResult, released: MonthResult): string[] {
  return verdicts.flatMap(({ result, line }, index) =>
    result === "refused" && released.verdicts[index]?.result === "right"
      ? `Month ${seed}, command ${index + 1} is a new refusal: serf ${line}`
      : []
  );
}

export function summaryOf(months: readonly MonthResult[]): string {
  const verdicts = months.flatMap((month) => month.verdicts);
  const count = (result: Verdict["result"]) =>
    `${verdicts.filter((each) => each.result === result).length} ${result}`;
  const pasted = verdicts.filter(({ didPasteHelp }) => didPasteHelp).length;
  return `${months.length} months, ${verdicts.length} commands: ${count("refused")}, ${count("idle")}, ${
    count("wrong")
  }. ` +
    `A suggested command solved ${pasted}. Unwanted installations: ${
      months.flatMap((month) => month.unwanted).length
    }`;
}
