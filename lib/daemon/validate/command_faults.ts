/** Finds scripts that the shell cannot start, before an event or a join needs them. */
import { shellCommand } from "../../base/shell_command.ts";
import { type HandlerSpec, parseEventHandler } from "../../agent/config/handler_spec.ts";
import { type EventHandler, hasTags } from "../../agent/events/event_handler.ts";
import { parseEventFilters } from "../../agent/events/event_filter.ts";
import { programOf } from "../../agent/events/script_names.ts";
import { waitAtMost } from "../../agent/timing.ts";
import { attempt } from "../../base/attempt.ts";
import { NO_BYTES } from "../../base/bytes.ts";
import { type Logger, LogLevel } from "../../base/ports.ts";
import type { Platform } from "../../platform/platform.ts";
import type { FileFinding, Setting } from "./file_faults.ts";

/** The faults that a command corrects, with the start of this command. */
const CURES = {
  mode: ["is not executable", "chmod +x"],
  lineEnds: ["has the line ends of Windows", "sed -i 's/\\r$//'"],
} as const;

/** Prints what is wrong with the script `$FILE`, in one line or as a key of {@linkcode CURES}. Does not run the script. */
const CHECK = `
say() { printf '%s\\n' "$FILE $1"; }
if [ ! -e "$FILE" ]; then
  case $FILE in
    /*) say "does not exist for the user $(id -un 2> /dev/null)" ;;
    *) say "does not exist in $PWD. Write its whole path" ;;
  esac
elif [ ! -f "$FILE" ]; then say 'is not a file'
elif [ ! -x "$FILE" ]; then echo mode
elif [ -r "$FILE" ]; then
  IFS= read -r first < "$FILE"
  case $first in '#!'*"$(printf '\\r')") echo lineEnds ;; esac
fi`;

/** The maximum wait for {@linkcode CHECK}. The system cannot end a process that waits for a lost NFS server. */
const WAIT_MS = 2_000;

type Shell = Pick<Platform, "runScript" | "runtime" | "clock">;

type Tags = ReadonlyMap<string, string>;

/**
 * Checks the commands in configuration files, but no handlers for members with other tags. The findings are warnings,
 * because the files can be for another host.
 */
export async function findCommandFaults(
  settings: readonly Setting[],
  platform: Shell,
): Promise<FileFinding[]> {
  const findings: FileFinding[] = [];
  const tags = new Map(settings.flatMap(({ field, value }) => field === "tags" ? [...value as Tags] : []));
  for (const { file, line, key, field, value } of settings) {
    const command = field === "joinCommand"
      ? `${value}`
      : field === "eventHandlers"
      ? scriptIn(value, tags)
      : "";
    const text = await commandFault(command, platform);
    if (text !== "") findings.push({ file, line, key, text, isWarning: true });
  }
  return findings;
}

/**
 * Logs the faults of the handlers' commands, because the first event can be months away.
 * @param tags those of this node. Other members run the handlers with other tags.
 */
export async function warnOfHandlers(
  handlers: readonly EventHandler[],
  tags: Tags,
  platform: Shell,
  logger: Logger,
): Promise<void> {
  const own = handlers.filter((handler) => hasTags({ tags }, handler.tags));
  for (const script of new Set(own.map(({ script }) => script))) {
    const text = await commandFault(script, platform);
    if (text !== "") logger.log(LogLevel.warn, `agent: event_handlers: ${text}`);
  }
}

/**
 * The command of an event handler; "" if the handler is invalid, or for members with other tags.
 * @param value a list with the handler.
 */
function scriptIn(value: unknown, tags: Tags): string {
  const [spec] = value as readonly HandlerSpec[];
  const handler = attempt(() => parseEventHandler(spec!));
  return handler !== undefined && hasTags({ tags }, handler.tags) ? handler.script : "";
}

/**
 * Checks whether the shell can start a command. Does not search for a program without a path.
 * @returns the fault, or "".
 */
async function commandFault(command: string, platform: Shell): Promise<string> {
  // `user=bob ./x.sh` sets a variable.
  const filter = /^(\w*[^\w\s=][^\s=]*)=/.exec(command.trim())?.[1];
  if (filter !== undefined && parseEventFilters(filter) !== undefined) {
    return `'${filter}' is an event, not a part of the command. Write it into 'events'`;
  }
  const file = programOf(command.trim());
  // In `/opt/my\ scripts/x`, a backslash protects the space.
  if (file === undefined || !/^[^\\]*\/[^\\]*$/.test(file) || platform.runtime.os === "windows") return "";
  const decoder = new TextDecoder();
  let text = "";
  const onOutput = (chunk: Uint8Array) => void (text += decoder.decode(chunk, { stream: true }));
  // Without a shell, each run reports that itself.
  const run = platform.runScript(CHECK, { env: { FILE: file }, input: NO_BYTES, onOutput }).catch(() => {});
  await waitAtMost(platform.clock, run, WAIT_MS);
  const fault = text.trim();
  if (fault !== "mode" && fault !== "lineEnds") return fault;
  const [problem, cure] = CURES[fault];
  return `${file} ${problem}. Run: ${shellCommand(cure, { path: file })}`;
}
