/** The step `logs`, which reads the lines of an application's processes from the journal. */
import { attempt } from "../base/attempt.ts";
import { described, FLAG, listOf, NUMBER, objectOf, type Of, TEXT } from "../base/schema.ts";
import type { Platform } from "../platform/platform.ts";
import { type App, serviceOf } from "./app.ts";
import { EXITED_MARK, STARTED_MARK } from "./process_scripts.ts";
import { explanationLines } from "./process_state.ts";
import { outputOf } from "./shell.ts";
import type { Caller } from "./step_protocol.ts";

export const LOGS_REQUEST = objectOf({
  process: described(TEXT, "'' for all."),
  count: NUMBER,
  isExplanation: described(FLAG, "True for the text of a check's 'explain', in place of JSON."),
});
export type LogsRequest = Of<typeof LOGS_REQUEST>;

const LOG_LINE = objectOf({ atUs: NUMBER, process: TEXT, text: TEXT });
export type LogLine = Of<typeof LOG_LINE>;

export const LOGS_ANSWER = objectOf({
  processes: described(listOf(TEXT), "All that the host runs."),
  lines: described(listOf(LOG_LINE), "The oldest first."),
  isCut: described(FLAG, "True if older lines did not fit."),
});
export type LogsAnswer = Of<typeof LOGS_ANSWER>;

export const LINES_MAX = 1_000;
/** The response to a query has at most 60 KiB. */
const LINES_BYTES_MAX = 56 * 1024;
const LINE_LENGTH_MAX = 4_000;
/** How many lines are searched for the run that has failed. */
export const EXPLAINED_LINES = 200;
/** After this time, an exit no longer explains why the next run fails its check. */
const RECENT_EXIT_US = 30_000_000;

export async function serveLogs(
  app: App,
  caller: Caller,
  platform: Pick<Platform, "runScript" | "clock">,
): Promise<void> {
  const { process, count, isExplanation } = await caller.request(LOGS_REQUEST);
  const processes = app.processes.map(({ name }) => name);
  const chosen = processes.filter((name) => process === "" || name === process);
  const lines = chosen.length === 0 ? [] : await readJournal(app.name, chosen, count, platform);
  if (!isExplanation) return caller.say(JSON.stringify(answerWith(processes, lines)));
  if (chosen.length !== 1) return;
  const log = failedRun(lines, platform.clock.wallMs() * 1_000);
  for (const line of await explanationLines(serviceOf(app.name, chosen[0]!), log, platform)) caller.say(line);
}

async function readJournal(
  app: string,
  processes: readonly string[],
  count: number,
  platform: Pick<Platform, "runScript">,
): Promise<LogLine[]> {
  const byUnit = new Map(processes.map((process) => [`${serviceOf(app, process)}.service`, process]));
  // Unlike --unit, this field leaves out what systemd says about the unit. No process can forge it.
  const matches = Array.from(byUnit.keys(), (unit) => `_SYSTEMD_UNIT=${unit}`).join(" ");
  const lines = Math.min(Math.max(Math.trunc(count), 1), LINES_MAX);
  const options = `--quiet --all --output=json --output-fields=MESSAGE,_SYSTEMD_UNIT --lines=${lines}`;
  const output = await outputOf(`journalctl ${options} ${matches}`, platform);
  return output.split("\n").flatMap((line) => {
    // Warnings of journalctl are no JSON.
    const entry = attempt(() => JSON.parse(line) as Record<string, unknown>);
    const process = byUnit.get(String(entry?.["_SYSTEMD_UNIT"]));
    if (entry === undefined || process === undefined) return [];
    return { atUs: Number(entry["__REALTIME_TIMESTAMP"]), process, text: messageText(entry["MESSAGE"]) };
  });
}

/** journalctl writes a message with control characters, such as those of colours, as a list of bytes. */
function messageText(message: unknown): string {
  const text = Array.isArray(message)
    ? new TextDecoder().decode(Uint8Array.from(message))
    : String(message ?? "");
  return text.length > LINE_LENGTH_MAX ? `${text.slice(0, LINE_LENGTH_MAX).toWellFormed()}...` : text;
}

function answerWith(processes: readonly string[], lines: readonly LogLine[]): LogsAnswer {
  const encoder = new TextEncoder();
  let bytes = 0;
  const lastCut = lines.findLastIndex((line) => {
    bytes += encoder.encode(`${JSON.stringify(line)},`).length;
    return bytes > LINES_BYTES_MAX;
  });
  return { processes, lines: lines.slice(lastCut + 1), isCut: lastCut >= 0 };
}

/** The lines of the newest run. If that has only just replaced a crashed run of the same version, those of the crashed one. */
export function failedRun(lines: readonly LogLine[], nowUs: number): readonly LogLine[] {
  const [earlier, newest] = splitOffLastRun(lines);
  const [, previous] = splitOffLastRun(earlier);
  const end = previous.at(-1);
  const hasJustCrashed = end !== undefined && isExit(end) && nowUs - end.atUs < RECENT_EXIT_US;
  const isOtherVersion = previous.some((line) => isStart(line) && line.text !== newest[0]!.text);
  return hasJustCrashed && !isOtherVersion && !newest.some(isExit) ? previous : newest;
}

function splitOffLastRun(lines: readonly LogLine[]): [earlier: LogLine[], last: LogLine[]] {
  const start = Math.max(lines.findLastIndex(isStart), 0);
  return [lines.slice(0, start), lines.slice(start)];
}

function isStart({ text }: LogLine): boolean {
  return text.startsWith(STARTED_MARK);
}

function isExit({ text }: LogLine): boolean {
  return text.startsWith(EXITED_MARK);
}
