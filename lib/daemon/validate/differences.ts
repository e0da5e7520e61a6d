/**
 * Warns about valid settings that behave differently than they do in HashiCorp's Serf. See "What can break your setup"
 * in compatibility.md.
 */
import { DEFAULT_PORT } from "../../agent/config/address_choice.ts";
import { type HandlerSpec, parseEventHandler } from "../../agent/config/handler_spec.ts";
import { attempt } from "../../base/attempt.ts";
import { lacksPort, parsePort, splitHostPort } from "../../base/host_port.ts";
import type { EventKind } from "../../handlers/event_filter.ts";
import type { EventHandler } from "../../handlers/event_handler.ts";
import type { FileFinding, Setting } from "./file_faults.ts";
import { isEmpty } from "./no_effect.ts";
import { isOwnSetting } from "./rollback.ts";

/** HashiCorp's agent keeps only the end of a handler's output. */
const HASHICORP_OUTPUT_BYTES = 8 * 1024;

/**
 * Finds nothing if a setting exists only in this program, as in the files of `serf init`. Such a configuration was
 * written for this agent.
 * @param paths the files and directories that were named.
 */
export function findDifferences(settings: readonly Setting[], paths: readonly string[]): FileFinding[] {
  if (settings.some(isOwnSetting)) return [];
  const effective = settings.filter(({ value }) => !isEmpty(value));
  return [
    ...findOverlap(effective),
    ...findSerfFiles(effective, paths),
    ...findLongResponses(effective),
    ...findMetricSinks(effective),
    ...findAdvertisedPort(effective),
  ];
}

/** Gives one warning, at the first handler that can run at the same time as an earlier one. */
function findOverlap(settings: readonly Setting[]): FileFinding[] {
  const handlers = handlersIn(settings);
  const isConcurrent = (handler: EventHandler) => accepts(handler, "user") || accepts(handler, "query");
  // Comparing all pairs would take quadratic time. The first overlap always involves the first handler, the first one with
  // another command, or the first one for user events or queries.
  const candidates = [
    0,
    handlers.findIndex(({ handler }) => handler.script !== handlers[0]!.handler.script),
    handlers.findIndex(({ handler }) => isConcurrent(handler)),
  ].filter((at) => at >= 0);
  for (const [index, { setting, handler }] of handlers.entries()) {
    const earlier = candidates.filter((at) => at < index).map((at) => handlers[at]!).find((other) =>
      other.handler.script !== handler.script && (isConcurrent(handler) || isConcurrent(other.handler))
    );
    if (earlier === undefined) continue;
    const { file, key } = earlier.setting;
    return warning(
      setting,
      `this handler and ${key}${file === setting.file ? "" : ` in ${file}`} can run at the same time ` +
        "for user events and queries. HashiCorp's agent runs one handler at a time",
      "If they change the same files, serialize them with flock",
    );
  }
  return [];
}

function findSerfFiles(settings: readonly Setting[], paths: readonly string[]): FileFinding[] {
  const files = new Set(settings.map(({ file }) => file));
  return [...files].filter((file) => file.endsWith(".serf") && !paths.includes(file)).map((file) => ({
    file,
    text: "this agent reads .serf files in a directory, and HashiCorp's agent does not",
    advice: "If its options are not meant to apply, rename the file",
    isWarning: true,
  }));
}

function findLongResponses(settings: readonly Setting[]): FileFinding[] {
  const limit = lastOf(settings, "queryResponseSizeLimit");
  if (limit === undefined || Number(limit.value) <= HASHICORP_OUTPUT_BYTES) return [];
  if (!handlersIn(settings).some(({ handler }) => accepts(handler, "query"))) return [];
  return warning(
    limit,
    "a handler's response is sent in full or not at all. HashiCorp's agent sends only the last 8 KiB",
    `If you rely on that, end the command with | tail -c ${HASHICORP_OUTPUT_BYTES}`,
  );
}

function findMetricSinks(settings: readonly Setting[]): FileFinding[] {
  const sink = lastOf(settings, "statsdAddr") ?? lastOf(settings, "statsiteAddr");
  return sink === undefined ? [] : warning(
    sink,
    "this agent does not send the Go runtime metrics that HashiCorp's agent sends",
    "Check your graphs and alerts for names that contain 'runtime.'",
  );
}

/** Does not check whether this host has the address, because the files may be meant for another host. */
function findAdvertisedPort(settings: readonly Setting[]): FileFinding[] {
  const advertise = lastOf(settings, "advertise");
  const port = attempt(() => parsePort(splitHostPort(`${lastOf(settings, "bind")?.value}`).port));
  if (advertise === undefined || !lacksPort(`${advertise.value}`) || !port || port === DEFAULT_PORT) {
    return [];
  }
  return warning(
    advertise,
    `has no port. If the host has this address, this agent advertises port ${port} from 'bind'. ` +
      `HashiCorp's agent advertises ${DEFAULT_PORT}`,
    "Add the port that other members should connect to",
  );
}

function warning({ file, line, key }: Setting, text: string, advice: string): FileFinding[] {
  return [{ file, line, key, text, advice, isWarning: true }];
}

/** The last setting of an option, which overrides the earlier ones. */
function lastOf(settings: readonly Setting[], field: Setting["field"]): Setting | undefined {
  return settings.findLast((setting) => setting.field === field);
}

/** The valid handlers that have a command. */
function handlersIn(settings: readonly Setting[]): { setting: Setting; handler: EventHandler }[] {
  return settings.filter(({ field }) => field === "eventHandlers").flatMap((setting) => {
    const [spec] = setting.value as readonly HandlerSpec[];
    const handler = attempt(() => parseEventHandler(spec!));
    return handler === undefined || handler.script.trim() === "" ? [] : [{ setting, handler }];
  });
}

function accepts({ filters }: EventHandler, kind: EventKind): boolean {
  return filters.some((filter) => filter.kind === kind || filter.kind === "*");
}
