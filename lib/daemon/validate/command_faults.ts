/**
 * Checks in advance that the shell can run the configured scripts. Otherwise, a broken script would go unnoticed until
 * the agent needs it.
 */
import { lineEndsCommand, shellCommand } from "../../base/shell_command.ts";
import { type HandlerSpec, parseEventHandler } from "../../agent/config/handler_spec.ts";
import { type EventHandler, hasTags } from "../../handlers/event_handler.ts";
import { parseEventFilters } from "../../handlers/event_filter.ts";
import { programOf } from "../../handlers/script_names.ts";
import { waitAtMost } from "../../support/timing.ts";
import { attempt } from "../../base/attempt.ts";
import { encodeText } from "../../base/byte_text.ts";
import type { JsonObject } from "../../base/go_json.ts";
import { type Logger, LogLevel } from "../../base/ports.ts";
import type { Platform } from "../../platform/platform.ts";
import type { FileFinding, Setting } from "./file_faults.ts";

/**
 * Reads the paths of scripts, one in each line. For each faulty script, prints the path, a space, and what is wrong: as
 * a text, or as a keyword for {@linkcode faultText}. Does not run the scripts.
 */
const CHECK = `
set -f
cr=$(printf '\\r') user=
say() { printf '%s %s\\n' "$FILE" "$1"; }
absent() { user=\${user:-$(id -un 2> /dev/null)}; say "$1does not exist for the user $user$2"; }
interpreter() {
  [ $# -eq 0 ] || [ -e "$1" ] || case $1 in
    /*) absent "needs the interpreter $1, which " ". Install it, or correct the script's #! line" ;;
    *) say "needs the interpreter $1, which does not exist in $PWD. Use an absolute path in the script's #! line" ;;
  esac
}
while IFS= read -r FILE; do
  if [ ! -e "$FILE" ]; then
    case $FILE in
      /*) absent ;;
      *) say "does not exist in $PWD. Use an absolute path" ;;
    esac
  elif [ ! -f "$FILE" ]; then say 'is not a file'
  elif [ ! -x "$FILE" ]; then say mode
  elif [ -r "$FILE" ]; then
    IFS= read -r first < "$FILE"
    case $first in
      '#!'*"$cr") say lineEnds ;;
      '#!'*) interpreter \${first#??} ;;
    esac
  fi
done`;

/** The maximum wait for {@linkcode CHECK}. A process that is blocked on an unreachable NFS server cannot be killed. */
const WAIT_MS = 2_000;

type Shell = Pick<Platform, "runScript" | "runtime" | "clock">;

type Tags = ReadonlyMap<string, string>;

/**
 * Checks the commands in configuration files, except handlers for members with other tags. The findings are warnings,
 * because the files can be for another host.
 */
export async function findCommandFaults(
  settings: readonly Setting[],
  platform: Shell,
): Promise<FileFinding[]> {
  const tags = new Map(settings.flatMap(({ field, value }) => field === "tags" ? [...value as Tags] : []));
  const commands = settings.map(({ field, value }) => {
    if (field === "eventHandlers") return scriptIn(value, tags);
    return field === "checks" ? commandIn(value) : field === "joinCommand" ? `${value}` : "";
  });
  const faults = await commandFaults(commands, platform);
  return settings.flatMap(({ file, line, key }, index) => {
    const text = faults[index];
    return text === undefined ? [] : { file, line, key, text, isWarning: true };
  });
}

/**
 * Logs problems with the handlers' commands now, because the first event may be months away.
 * @param tags this node's tags. Handlers that require other tags are not checked.
 */
export async function warnOfHandlers(
  handlers: readonly EventHandler[],
  tags: Tags,
  platform: Shell,
  logger: Logger,
): Promise<void> {
  const own = handlers.filter((handler) => hasTags({ tags }, handler.tags));
  for (const text of new Set(await commandFaults(own.map(({ script }) => script), platform))) {
    if (text !== undefined) logger.log(LogLevel.warn, `agent: event_handlers: ${text}`);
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

/** The command of a check; "" if it has none. @param value a list with the check. */
function commandIn(value: unknown): string {
  const [{ command } = {}] = value as readonly JsonObject[];
  return typeof command === "string" ? command : "";
}

/**
 * Checks whether the shell can start commands. Does not search for a program without a path.
 * @returns for each command its fault, or undefined.
 */
async function commandFaults(commands: readonly string[], platform: Shell): Promise<(string | undefined)[]> {
  const programs = commands.map((command) => programOf(command.trim()) ?? "");
  // In `/opt/my\ scripts/x`, a backslash escapes the space.
  const paths = programs.filter((program) => /^[^\\]*\/[^\\]*$/.test(program));
  const faults = await checkScripts([...new Set(paths)], platform);
  return commands.map((command, index) => filterFault(command) ?? faults.get(programs[index]!));
}

function filterFault(command: string): string | undefined {
  // `user=bob ./x.sh` sets a variable.
  const filter = /^(\w*[^\w\s=][^\s=]*)=/.exec(command.trim())?.[1];
  if (filter === undefined || parseEventFilters(filter) === undefined) return undefined;
  return `'${filter}' is an event, not part of the command. Move it to 'events'`;
}

/** Starts one shell for all scripts. @param paths have no white space. @returns the faults by path. */
async function checkScripts(paths: readonly string[], platform: Shell): Promise<Map<string, string>> {
  if (paths.length === 0 || platform.runtime.os === "windows") return new Map();
  const decoder = new TextDecoder();
  const input = encodeText(`${paths.join("\n")}\n`);
  let text = "";
  const onOutput = (chunk: Uint8Array) => {
    text += decoder.decode(chunk, { stream: true });
  };
  // If there is no shell, the handlers report the error when they run.
  const run = platform.runScript(CHECK, { env: {}, input, onOutput }).catch(() => {});
  await waitAtMost(platform.clock, run, WAIT_MS);
  const { os } = platform.runtime;
  return new Map(
    Array.from(text.matchAll(/^(\S+) (.*)\n/gm), ([, path, fault]) => [path!, faultText(path!, fault!, os)]),
  );
}

function faultText(path: string, fault: string, os: string): string {
  if (fault === "mode") return `${path} is not executable. Run: ${shellCommand("chmod +x", { path })}`;
  if (fault === "lineEnds") return `${path} has Windows line endings. Run: ${lineEndsCommand(path, os)}`;
  return `${path} ${fault}`;
}
