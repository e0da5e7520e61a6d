/** Determines the state of an application process that runs under systemd. Does not require D-Bus. */
import { attempt } from "../base/attempt.ts";
import { parseJson } from "../base/json.ts";
import {
  encodeProcessLine,
  HELD_TEXT,
  type ProcessFacts,
  runningText,
} from "../app_contract/process_line.ts";
import { described, NUMBER, objectOf, type Of, TEXT } from "../base/schema.ts";
import type { Platform } from "../platform/platform.ts";
import {
  type App,
  bootDirectory,
  bootLink,
  type Process,
  RUNTIME_PARENT,
  serviceOf,
  UNIT_DIRECTORY,
} from "./app.ts";
import { portNote, readListeners } from "./port_note.ts";
import { outputOf } from "./shell.ts";

/** The kinds of messages that systemd logs about a unit, keyed by their IDs in `sd-messages.h`. */
const KINDS = {
  "39f53479d3a045ac8e11786248231fbf": "started",
  "de5b426a63be47a7b6ac3eaac82e2f6f": "stopped",
  "9d1aaa27d60140bd96365438aad20286": "stopped",
  "98e322203f7a4ed290d09fe03c09fe15": "exited",
  "7ad2d189f7e94e70a38c781354912448": "succeeded",
  "d9b373ed55a64feb8242e02dbe79a49c": "failed",
  "5eb03494b6584870a536b337290809b3": "restarted",
  "fe6faa94e7774663a0da52717891d8ef": "out-of-memory",
} as const;
/** systemd logs a start that a condition prevented with the same ID as a real one. */
const SKIPPED_START = / (?:was|being) skipped\b|skipped, unmet condition/;
/** How many messages to read. Each crash and restart produces up to seven, and `CRASHES_MAX` of them must fit. */
const MESSAGES_MAX = 50;
/** After this time, the previous process's exit no longer explains why a check is failing. */
const RECENT_END_MS = 60_000;
/** An OOM kill doesn't stop the unit. If the process exits within this time of one, the exit is blamed on the kill. */
const OUT_OF_MEMORY_MS = 5_000;
/** `serf app add` installs the health check first, then starts the process within this time. */
const SETUP_MS = 10_000;
/** A shell exits with this number plus the number of the signal that killed its command. */
const SIGNAL_BASE = 128;
const SIGKILL = 9;
const KILLED_FOR_MEMORY = "was killed for lack of memory";

export const PROCESS_STATUS = objectOf({
  uptimeMs: described(NUMBER, "Missing if the process is not running."),
  restarts: described(NUMBER, "Missing if the journal no longer has the unit's messages."),
  lastExit: objectOf({ ageMs: NUMBER, cause: TEXT }),
}, ["uptimeMs", "restarts", "lastExit"]);
export type ProcessStatus = Of<typeof PROCESS_STATUS>;

/** The fields of an entry in the journal. */
export type Message = Readonly<Record<string, unknown>>;

export interface UnitRecords {
  /** Oldest first. */
  readonly messages: readonly Message[];
  /** Undefined if the process is not running. */
  readonly startedAtMs: number | undefined;
  /** The user that the process runs as. Undefined if it is not running. */
  readonly uid: number | undefined;
  /** When `serf app add` wrote the unit file. */
  readonly writtenAtMs: number | undefined;
  /** True if the unit does not start at boot. */
  readonly isDisabled: boolean;
  /** True while the application's workers wait for the host to catch up after a boot. */
  readonly isHeld: boolean;
}

/** An unexpected exit of the process. */
interface End {
  readonly atMs: number;
  readonly state: "exited" | "killed" | "out-of-memory";
  readonly text: string;
}

/** What has happened since the unit was last started or stopped, not counting automatic restarts. */
interface Course {
  startedAtMs?: number;
  stoppedAtMs?: number;
  end?: End;
  /** When each run ended. systemd's own counter is no substitute, because it can include the previous version's. */
  exitsAtMs?: number[];
  restarts?: number;
}

/**
 * Returns the output of `explain` for a process.
 * @param log the log lines of the failed run.
 */
export async function explanationLines(
  app: App,
  { name, port }: Process,
  log: readonly { readonly atUs: number; readonly text: string }[],
  platform: Pick<Platform, "runScript" | "clock">,
): Promise<string[]> {
  const records = await readRecords(serviceOf(app.name, name), platform);
  const facts = processFacts(records, platform.clock.wallMs());
  const assigned = app.processes.map((each) => each.port);
  const note = facts.state === "running" && port !== undefined
    ? portNote({ port, uid: records.uid, assigned }, await readListeners(platform))
    : undefined;
  // Omit the log if the process was stopped deliberately, because there is no error to show.
  const shown = facts.state === "stopped" || facts.state === "disabled" ? [] : log;
  return [
    ...shown.map(({ atUs, text }) => `${timeText(atUs / 1_000)} ${text}`),
    ...note ? [note] : [],
    encodeProcessLine(facts),
  ];
}

export function processFacts(records: UnitRecords, nowMs: number): ProcessFacts {
  const { messages, startedAtMs, writtenAtMs = -Infinity, isDisabled } = records;
  const { stoppedAtMs, end, exitsAtMs = [], restarts = 0 } = courseOf(messages);
  const since = (state: ProcessFacts["state"], atMs: number, text: string) => {
    return { state, ageMs: nowMs - atMs, text, exitAgesMs: exitsAtMs.map((exitAtMs) => nowMs - exitAtMs) };
  };
  const stopped = (atMs: number, text: string) =>
    isDisabled ? since("disabled", atMs, `${text}, and its unit is disabled`) : since("stopped", atMs, text);
  const history = end && `${end.text} at ${timeText(end.atMs)}. ${restartsText(restarts)}`;
  if (end !== undefined && (startedAtMs === undefined || nowMs - end.atMs < RECENT_END_MS)) {
    return since(end.state, end.atMs, history!);
  }
  const isBeingAdded = nowMs - writtenAtMs < SETUP_MS && writtenAtMs <= nowMs;
  if (isBeingAdded && writtenAtMs > Math.max(startedAtMs ?? 0, stoppedAtMs ?? 0)) {
    return since("running", writtenAtMs, `was set up at ${timeText(writtenAtMs)} and is starting`);
  }
  if (stoppedAtMs !== undefined && stoppedAtMs >= (startedAtMs ?? 0)) {
    return stopped(stoppedAtMs, `was stopped at ${timeText(stoppedAtMs)}`);
  }
  if (startedAtMs === undefined) {
    return stopped(
      nowMs,
      records.isHeld && !isDisabled ? HELD_TEXT : "has not been started",
    );
  }
  const earlier = history === undefined ? "" : `. The previous process ${history}`;
  return since("running", startedAtMs, runningText(timeText(startedAtMs)) + earlier);
}

/** @param monotonicUs the system's monotonic time, which gives true ages even if the clock was set after the boot. */
export function processStatus(records: UnitRecords, nowMs: number, monotonicUs?: number): ProcessStatus {
  const messages = monotonicUs === undefined ? records.messages : records.messages.map((message) => ({
    ...message,
    __REALTIME_TIMESTAMP: nowMs * 1_000 - monotonicUs + Number(message["__MONOTONIC_TIMESTAMP"]),
  }));
  const course = courseOf(messages);
  // Prefer the journal, because the application can change the time of its runtime directory.
  const { startedAtMs = records.startedAtMs, stoppedAtMs, end, restarts = 0 } = course;
  const ageOf = (atMs: number) => Math.max(0, Math.round(nowMs - atMs));
  const isRunning = startedAtMs !== undefined && stoppedAtMs === undefined &&
    !(end && end.atMs >= startedAtMs);
  return {
    ...isRunning && { uptimeMs: ageOf(startedAtMs) },
    ...Object.keys(course).length > 0 && { restarts },
    ...end && { lastExit: { ageMs: ageOf(end.atMs), cause: end.text } },
  };
}

export async function readRecords(
  service: string,
  platform: Pick<Platform, "runScript">,
): Promise<UnitRecords> {
  // The hold ends after the worker has started. Check it first, so that a worker is never seen as neither.
  const isHeld = modifiedAtMs(bootDirectory(service.replace(/-\w+$/, ""))) !== undefined;
  // systemd recreates this directory on each start. Check it first, so that any later exit shows up in the journal.
  const directory = attempt(() => Deno.lstatSync(`/run/${RUNTIME_PARENT}/${service}`));
  // The _PID field cannot be forged.
  const matches = `_PID=1 UNIT=${service}.service`;
  const options = `--quiet --boot --output=json --lines=${MESSAGES_MAX}`;
  const output = await outputOf(`journalctl ${options} ${matches}`, platform);
  return {
    // journalctl's warnings are not JSON.
    messages: output.split("\n").map((line) => (parseJson(line) ?? {}) as Message),
    startedAtMs: directory?.mtime?.getTime(),
    uid: directory?.uid ?? undefined,
    writtenAtMs: modifiedAtMs(`${UNIT_DIRECTORY}/${service}.service`),
    isDisabled: modifiedAtMs(bootLink(service)) === undefined,
    isHeld,
  };
}

function modifiedAtMs(path: string): number | undefined {
  return attempt(() => Deno.lstatSync(path).mtime?.getTime());
}

function courseOf(messages: readonly Message[]): Course {
  let course: Course = {};
  // systemd 252 also logs its own restarts as a stop and a start.
  let isRestarting = false;
  let outOfMemoryAtMs = -Infinity;
  /** How the previous run ended. */
  let earlierEnd: End | undefined;
  for (const message of messages) {
    const kind = KINDS[String(message["MESSAGE_ID"]) as keyof typeof KINDS];
    const atMs = Number(message["__REALTIME_TIMESTAMP"]) / 1_000;
    if (kind === "started" && SKIPPED_START.test(String(message["MESSAGE"]))) continue;
    if (kind === "out-of-memory") outOfMemoryAtMs = atMs;
    else if (kind === "restarted") {
      course.restarts = Number(message["N_RESTARTS"]) || 0;
      isRestarting = true;
    } else if (kind === "started") {
      if (!isRestarting) course = {};
      course.startedAtMs = atMs;
      isRestarting = false;
      [outOfMemoryAtMs, earlierEnd] = [-Infinity, course.end];
    } else if (kind === "stopped") {
      if (!isRestarting) course = { stoppedAtMs: atMs };
    } else if (course.stoppedAtMs === undefined) {
      const end = endOf(kind, message);
      // systemd can log several messages about one exit.
      if (end !== undefined && course.end === earlierEnd) (course.exitsAtMs ??= []).push(atMs);
      if (end !== undefined) course.end = { ...end, atMs };
    }
    // systemd can log the exit and the OOM kill in either order.
    if (
      course.end !== undefined && course.end !== earlierEnd &&
      Math.abs(course.end.atMs - outOfMemoryAtMs) < OUT_OF_MEMORY_MS
    ) {
      course.end = causedByMemory(course.end);
    }
  }
  return course;
}

/** Blames an exit on an OOM kill. If only a child was killed, a parent such as npm exits with its own code. */
function causedByMemory(end: End): End {
  if (end.state === "out-of-memory") return end;
  const text = end.state === "killed" ? KILLED_FOR_MEMORY : `${end.text} after a child ${KILLED_FOR_MEMORY}`;
  return { ...end, state: "out-of-memory", text };
}

function endOf(kind: string | undefined, message: Message): Omit<End, "atMs"> | undefined {
  if (kind === "succeeded") return { state: "exited", text: "exited with code 0" };
  if (kind === "failed") return failedUnitEnd(String(message["UNIT_RESULT"]));
  if (kind !== "exited" || message["COMMAND"] !== "ExecStart") return undefined;
  const status = Number(message["EXIT_STATUS"]);
  const signal = message["EXIT_CODE"] === "exited" ? status - SIGNAL_BASE : status;
  if (signal === SIGKILL) return { state: "killed", text: "was killed by SIGKILL" };
  // The standard signals are numbered 1 to 31.
  const isSignal = signal > 0 && signal <= 31;
  return {
    state: "exited",
    text: isSignal ? `was killed by signal ${signal}` : `exited with code ${status}`,
  };
}

/** @returns undefined if the previous message was more specific. */
function failedUnitEnd(result: string): Omit<End, "atMs"> | undefined {
  if (result === "oom-kill") return { state: "out-of-memory", text: KILLED_FOR_MEMORY };
  if (["exit-code", "signal", "core-dump"].includes(result)) return undefined;
  return { state: "exited", text: `failed with systemd's result '${result}'` };
}

function restartsText(count: number): string {
  if (count === 0) return "It had not exited before";
  return `systemd has restarted it ${count === 1 ? "once" : `${count} times`}`;
}

/** Formats a time, as in `2026-12-24T01:42:10Z`. */
function timeText(atMs: number): string {
  return new Date(atMs).toISOString().replace(/\.\d+/, "");
}
