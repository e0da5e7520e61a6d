/** Implements the `logs` step, which reads an application's log lines from the systemd journal. */
import { attempt } from "../base/attempt.ts";
import { NO_BYTES } from "../base/bytes.ts";
import { described, FLAG, listOf, NUMBER, objectOf, type Of, TEXT } from "../base/schema.ts";
import type { Platform } from "../platform/platform.ts";
import { readableOutput } from "../support/last_line.ts";
import { type App, AppError, serviceOf } from "./app.ts";
import { EXITED_MARK, STARTED_MARK } from "./process_scripts.ts";
import { explanationLines } from "./process_state.ts";
import { outputOf } from "./shell.ts";
import type { Caller } from "./step_protocol.ts";

const SEARCH = objectOf({
  exclude: described(listOf(TEXT), "Lines that contain one of these texts are left out."),
  count: NUMBER,
});

export const LOGS_REQUEST = objectOf({
  process: described(TEXT, "'' for all."),
  count: NUMBER,
  isExplanation: described(FLAG, "True for the text of a check's 'explain', in place of JSON."),
  search: described(SEARCH, "It replaces 'count'. Hosts before version 1.8.0 ignore it."),
}, ["search"]);
export type LogsRequest = Of<typeof LOGS_REQUEST>;

const LOG_LINE = objectOf({ atUs: NUMBER, process: TEXT, text: TEXT });
export type LogLine = Of<typeof LOG_LINE>;

export const LOGS_ANSWER = objectOf({
  processes: described(listOf(TEXT), "All that the host runs."),
  lines: described(listOf(LOG_LINE), "The oldest first."),
  isCut: described(FLAG, "True if older lines did not fit, or were not searched."),
});
export type LogsAnswer = Of<typeof LOGS_ANSWER>;

export const LINES_MAX = 1_000;
/** Leaves some headroom below the 60 KiB limit on query responses. */
const LINES_BYTES_MAX = 56 * 1024;
const LINE_LENGTH_MAX = 4_000;
/** A search must end well before the handler's timeout of 10 s. */
const SEARCH_MS = 5_000;
/** How many log lines to search for the failed run. */
export const EXPLAINED_LINES = 200;
/** After this time, an exit no longer explains why the next run fails its check. */
const RECENT_EXIT_US = 30_000_000;

export async function serveLogs(
  app: App,
  caller: Caller,
  platform: Pick<Platform, "runScript" | "clock">,
): Promise<void> {
  const { process, count, isExplanation, search } = await caller.request(LOGS_REQUEST);
  const processes = app.processes.map(({ name }) => name);
  const chosen = processes.filter((name) => process === "" || name === process);
  if (search !== undefined && chosen.length > 0) {
    const { lines, isCut } = await searchJournal(app.name, chosen, search, platform);
    const answer = answerWith(processes, lines);
    return caller.say(JSON.stringify({ ...answer, isCut: answer.isCut || isCut }));
  }
  const lines = chosen.length === 0 ? [] : await readJournal(app.name, chosen, count, platform);
  if (!isExplanation) return caller.say(JSON.stringify(answerWith(processes, lines)));
  if (chosen.length !== 1) return;
  const log = failedRun(lines, platform.clock.wallMs() * 1_000);
  for (const line of await explanationLines(serviceOf(app.name, chosen[0]!), log, platform)) caller.say(line);
}

/** A line as `serf app logs` shows it, without colors. */
export function plainText(text: string): string {
  return readableOutput(new TextEncoder().encode(text), []).replaceAll("\t", "  ");
}

export function isExcluded(text: string, exclude: readonly string[]): boolean {
  const hasOne = (each: string) => exclude.some((part) => each.includes(part));
  return hasOne(text) || /\p{Cc}/u.test(text) && hasOne(plainText(text));
}

async function readJournal(
  app: string,
  processes: readonly string[],
  count: number,
  platform: Pick<Platform, "runScript">,
): Promise<LogLine[]> {
  const output = await outputOf(journalCommand(app, processes, `--lines=${boundedCount(count)}`), platform);
  return output.split("\n").flatMap((entry) => lineOf(entry, app, processes) ?? []).map(shortened);
}

/** Reads the journal backwards until enough lines are found. `isCut` is true if the search timed out first. */
async function searchJournal(
  app: string,
  processes: readonly string[],
  { exclude, count }: Of<typeof SEARCH>,
  { runScript, clock }: Pick<Platform, "runScript" | "clock">,
): Promise<{ lines: LogLine[]; isCut: boolean }> {
  const [wanted, endMs] = [boundedCount(count), clock.nowMs() + SEARCH_MS];
  const [decoder, abort] = [new TextDecoder(), new AbortController()];
  const found: LogLine[] = [];
  let rest = "";
  const onOutput = (chunk: Uint8Array) => {
    if (abort.signal.aborted) return;
    const entries = (rest + decoder.decode(chunk, { stream: true })).split("\n");
    rest = entries.pop()!;
    const lines = entries.flatMap((entry) => lineOf(entry, app, processes) ?? []);
    found.push(...lines.filter(({ text }) => !isExcluded(text, exclude)).map(shortened));
    if (found.length >= wanted || clock.nowMs() > endMs) abort.abort();
  };
  const options = { env: {}, input: NO_BYTES, onOutput, abort: abort.signal };
  const { failure } = await runScript(`exec ${journalCommand(app, processes, "--reverse")}`, options);
  if (failure !== undefined && !abort.signal.aborted) throw new AppError(`journalctl failed: ${failure}`);
  return { lines: found.slice(0, wanted).reverse(), isCut: abort.signal.aborted && found.length < wanted };
}

function boundedCount(count: number): number {
  return Math.min(Math.max(Math.trunc(count), 1), LINES_MAX);
}

function journalCommand(app: string, processes: readonly string[], option: string): string {
  // Unlike --unit, matching on this field excludes systemd's own messages about the unit. The field cannot be forged.
  const matches = processes.map((process) => `_SYSTEMD_UNIT=${serviceOf(app, process)}.service`).join(" ");
  return `journalctl --quiet --all --output=json --output-fields=MESSAGE,_SYSTEMD_UNIT ${option} ${matches}`;
}

/** Parses a journal entry. Returns undefined for journalctl's warnings, which are not JSON. */
function lineOf(json: string, app: string, processes: readonly string[]): LogLine | undefined {
  const entry = attempt(() => JSON.parse(json) as Record<string, unknown>);
  const process = processes.find((each) => `${serviceOf(app, each)}.service` === entry?.["_SYSTEMD_UNIT"]);
  if (entry === undefined || process === undefined) return undefined;
  // journalctl encodes a message as a byte array if it contains control characters, such as color codes.
  const message = entry["MESSAGE"];
  const text = Array.isArray(message)
    ? new TextDecoder().decode(Uint8Array.from(message))
    : String(message ?? "");
  return { atUs: Number(entry["__REALTIME_TIMESTAMP"]), process, text };
}

function shortened(line: LogLine): LogLine {
  const { text } = line;
  return text.length > LINE_LENGTH_MAX
    ? { ...line, text: `${text.slice(0, LINE_LENGTH_MAX).toWellFormed()}...` }
    : line;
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

/** The lines of the latest run, or of the previous run if it had the same version and just crashed. */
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
