/** Implements the `logs` step, which reads an application's log lines from the systemd journal. */
import { NO_BYTES } from "../base/bytes.ts";
import { parseJson } from "../base/json.ts";
import { described, FLAG, listOf, mapOf, NUMBER, objectOf, type Of, TEXT } from "../base/schema.ts";
import { Timer } from "../base/timer_heap.ts";
import type { Platform } from "../platform/platform.ts";
import { readableOutput } from "../support/last_line.ts";
import { type App, AppError, serviceOf } from "./app.ts";
import { EXITED_MARK, STARTED_MARK } from "./process_scripts.ts";
import { explanationLines, PROCESS_STATUS, processStatus, readRecords } from "./process_state.ts";
import { outputOf, quote } from "./shell.ts";
import type { Caller } from "./step_protocol.ts";

/** The `logs` script sets this environment variable if the request can wait without blocking the handler. */
export const MAY_WAIT_VARIABLE = "SERF_LOGS_MAY_WAIT";

const SEARCH = objectOf({
  exclude: described(listOf(TEXT), "Lines that contain one of these texts are left out."),
  count: NUMBER,
});

const PAGE = objectOf({
  cursor: described(TEXT, "The journal entry to continue from. '' for the start or the end of the journal."),
  isForward: FLAG,
  sinceUs: described(NUMBER, "A backward search ends at this Unix time."),
});
export type Page = Of<typeof PAGE>;

export const LOGS_REQUEST = objectOf({
  process: described(TEXT, "'' for all."),
  count: NUMBER,
  isExplanation: described(FLAG, "True for the text of a check's 'explain', in place of JSON."),
  search: described(SEARCH, "It replaces 'count'."),
  page: described(PAGE, "Where to search."),
  mayWait: described(FLAG, "Set by the handler, not by the client."),
  wantsStatus: FLAG,
}, ["search", "page", "mayWait", "wantsStatus"]);
export type LogsRequest = Of<typeof LOGS_REQUEST>;

const LOG_LINE = objectOf({ atUs: NUMBER, process: TEXT, text: TEXT });
export type LogLine = Of<typeof LOG_LINE>;
type Entry = LogLine & { readonly cursor: string };

export const LOGS_ANSWER = objectOf({
  processes: described(listOf(TEXT), "All that the host runs."),
  lines: described(listOf(LOG_LINE), "The oldest first."),
  isCut: described(FLAG, "True if more lines did not fit, or were not searched."),
  page: objectOf({
    first: described(TEXT, "The cursor of the first entry that was read."),
    next: described(TEXT, "The cursor for the next request in the same direction."),
    hasGap: described(FLAG, "True if the journal no longer has the entry at the request's cursor."),
    canWait: FLAG,
  }),
  status: described(mapOf(PROCESS_STATUS), "By process name."),
}, ["page", "status"]);
export type LogsAnswer = Of<typeof LOGS_ANSWER>;

export const LINES_MAX = 1_000;
/** Leaves some headroom below the 60 KiB limit on query responses. */
const LINES_BYTES_MAX = 56 * 1024;
const LINE_LENGTH_MAX = 4_000;
/** A search must end well before the handler's timeout of 10 s. */
const SEARCH_MS = 5_000;
/** The agent stops collecting the output after 10 s, and a busy host needs time to start the step. */
const WAIT_MS = 7_000;
/** How long to collect more lines after the first one, so that a stack trace arrives in one piece. */
const BATCH_MS = 250;
/** Without --merge, --follow skips earlier boots. With it, journalctl would also read other machines' journals. */
const FOLLOW = '--follow --no-tail --merge "_MACHINE_ID=$(cat /etc/machine-id)"';
/** How many log lines to search for the failed run. */
export const EXPLAINED_LINES = 200;
/** After this time, an exit no longer explains why the next run fails its check. */
const RECENT_EXIT_US = 30_000_000;

export async function serveLogs(
  app: App,
  caller: Caller,
  platform: Pick<Platform, "runScript" | "clock" | "systemMonotonicUs">,
): Promise<void> {
  const request = await caller.request(LOGS_REQUEST);
  const { process, count, isExplanation, search } = request;
  const processes = app.processes.map(({ name }) => name);
  const chosen = processes.filter((name) => process === "" || name === process);
  if (request.wantsStatus) {
    const entries = await Promise.all(processes.map(async (name) => {
      const records = await readRecords(serviceOf(app.name, name), platform);
      return [name, processStatus(records, platform.clock.wallMs(), await platform.systemMonotonicUs())];
    }));
    return caller.say(JSON.stringify({ ...answerWith(processes, []), status: Object.fromEntries(entries) }));
  }
  if (search !== undefined && chosen.length > 0) {
    const { page, ...found } = await searchJournal(app.name, chosen, { ...request, search }, platform);
    return caller.say(JSON.stringify({ processes, ...found, ...request.page && { page } }));
  }
  const lines = chosen.length === 0 ? [] : await readJournal(app.name, chosen, count, platform);
  if (!isExplanation) return caller.say(JSON.stringify(answerWith(processes, lines)));
  if (chosen.length !== 1) return;
  const explained = app.processes.find(({ name }) => name === chosen[0])!;
  const log = failedRun(lines, platform.clock.wallMs() * 1_000);
  for (const line of await explanationLines(app, explained, log, platform)) caller.say(line);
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

/** Reads the journal until enough lines are found, the response is full, or time runs out. */
async function searchJournal(
  app: string,
  processes: readonly string[],
  { search, page: start, mayWait = false }: LogsRequest & Required<Pick<LogsRequest, "search">>,
  platform: Pick<Platform, "runScript" | "clock">,
): Promise<Omit<LogsAnswer, "processes">> {
  const { clock } = platform;
  const { cursor = "", isForward = false, sinceUs = 0 } = start ?? {};
  const page = { first: "", next: cursor, hasGap: false, canWait: isForward && mayWait };
  const endMs = clock.nowMs() + (page.canWait ? WAIT_MS : SEARCH_MS);
  const abort = new AbortController();
  const timer = new Timer(() => abort.abort());
  const lines: LogLine[] = [];
  let [bytes, isCut] = [0, false];
  const onEntry = (json: string) => {
    const entry = lineOf(json, app, processes);
    if (entry === undefined) return;
    if (page.first === "") {
      page.first = entry.cursor;
      if (cursor !== "" && entryId(entry.cursor) === entryId(cursor)) return;
      page.hasGap = cursor !== "";
    }
    if (entry.atUs < sinceUs) return abort.abort();
    const line = isExcluded(entry.text, search.exclude) ? undefined : shortened(entry);
    if (line !== undefined) bytes += sizeOf(line);
    isCut = bytes > LINES_BYTES_MAX || clock.nowMs() > endMs;
    if (isCut) return abort.abort();
    page.next = entry.cursor;
    if (line === undefined) return;
    lines.push(line);
    if (lines.length >= search.count) abort.abort();
    if (page.canWait && lines.length === 1) clock.arm(timer, Math.min(BATCH_MS, endMs - clock.nowMs()));
  };
  const direction = page.canWait ? FOLLOW : isForward ? "--no-tail" : "--reverse";
  // Unlike --after-cursor, --cursor shows whether the journal still has the entry.
  const options = cursor === "" ? direction : `${direction} --cursor=${quote(cursor)}`;
  if (page.canWait) clock.arm(timer, WAIT_MS);
  await readEntries(journalCommand(app, processes, options), onEntry, abort.signal, platform)
    .finally(() => timer.armed && clock.disarm(timer));
  return { lines: isForward ? lines : lines.reverse(), isCut, page };
}

/** Drops a cursor's sequence number, which can change when journald moves the entry from /run to /var. */
function entryId(cursor: string): string {
  return cursor.replace(/^s=\w+;i=\w+;/, "");
}

async function readEntries(
  command: string,
  onEntry: (json: string) => void,
  abort: AbortSignal,
  { runScript }: Pick<Platform, "runScript">,
): Promise<void> {
  const decoder = new TextDecoder();
  let rest = "";
  const onOutput = (chunk: Uint8Array) => {
    const entries = (rest + decoder.decode(chunk, { stream: true })).split("\n");
    rest = entries.pop()!;
    for (const entry of entries) if (!abort.aborted) onEntry(entry);
  };
  const { failure } = await runScript(`exec ${command}`, { env: {}, input: NO_BYTES, onOutput, abort });
  if (failure !== undefined && !abort.aborted) throw new AppError(`journalctl failed: ${failure}`);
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
function lineOf(json: string, app: string, processes: readonly string[]): Entry | undefined {
  const entry = parseJson(json) as Record<string, unknown> | undefined;
  const process = processes.find((each) => `${serviceOf(app, each)}.service` === entry?.["_SYSTEMD_UNIT"]);
  if (entry === undefined || process === undefined) return undefined;
  // journalctl encodes a message as a byte array if it contains control characters, such as color codes.
  const message = entry["MESSAGE"];
  const text = Array.isArray(message)
    ? new TextDecoder().decode(Uint8Array.from(message))
    : String(message ?? "");
  return { atUs: Number(entry["__REALTIME_TIMESTAMP"]), process, text, cursor: String(entry["__CURSOR"]) };
}

function shortened({ cursor: _, ...line }: Entry): LogLine {
  const { text } = line;
  return text.length > LINE_LENGTH_MAX
    ? { ...line, text: `${text.slice(0, LINE_LENGTH_MAX).toWellFormed()}...` }
    : line;
}

function sizeOf(line: LogLine): number {
  return new TextEncoder().encode(`${JSON.stringify(line)},`).length;
}

function answerWith(processes: readonly string[], lines: readonly LogLine[]): LogsAnswer {
  let bytes = 0;
  const lastCut = lines.findLastIndex((line) => (bytes += sizeOf(line)) > LINES_BYTES_MAX);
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
