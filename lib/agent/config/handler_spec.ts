/** Parses event handler definitions, which can be written as strings or objects. See handlers.md. */
import { SIGNATURE_FILE } from "../../app_contract/file_names.ts";
import { FILES_MAX, isFileName } from "../../transfer/file_set.ts";
import { parseGoDuration } from "../../base/go_duration.ts";
import { isObject, type JsonObject } from "../../base/go_json.ts";
import {
  EVENT_KINDS,
  type EventFilter,
  parseEventFilter,
  parseEventFilters,
} from "../../handlers/event_filter.ts";
import { type EventHandler, NOT_NEEDED_CODE } from "../../handlers/event_handler.ts";
import {
  ConfigError,
  INVALID_HANDLER,
  INVALID_SCRIPT,
  UnknownEventError,
} from "../../support/config_error.ts";
import {
  booleanOf,
  check,
  countOf,
  durationOf as boundedDurationOf,
  type ObjectKeys,
  readObject,
  unknownText,
} from "../../support/object_keys.ts";

/**
 * An event handler in the configuration: `[FILTERS=]SCRIPT`, or an object whose keys are listed in
 * {@linkcode HANDLER_KEYS}.
 */
export type HandlerSpec = string | JsonObject;

/**
 * The upper limit for `parallel`. Each running script needs two pipes, and an agent often has only 1024 file
 * descriptors.
 */
const PARALLEL_MAX = 64;
const RETRIES_MAX = 10_000;

/** The keys of an event handler object, in the order they appear in docs/configuration.md. */
export const HANDLER_KEYS: ObjectKeys<EventHandler> = {
  command: {
    type: "string",
    about: "The command to run. Required.",
    read(value) {
      check(typeof value === "string", "a string");
      return { script: value };
    },
  },
  events: {
    type: "array of strings",
    about: "The events that trigger the handler, such as 'member-join', 'user:deploy' or 'query:load'. By " +
      "default, the handler runs for every event.",
    read(value) {
      check(Array.isArray(value) && value.length > 0, 'an array of events, such as ["member-join"]');
      return { filters: value.flatMap(filtersOf) };
    },
  },
  tags: {
    type: "object of strings",
    about: "Run the command only on members that have all of these tags, with exactly these values.",
    read(value) {
      const isValid = isObject(value) && Object.values(value).every((tag) => typeof tag === "string");
      check(isValid, 'an object of tags, such as {"role": "web"}');
      return { tags: new Map(Object.entries(value as Readonly<Record<string, string>>)) };
    },
  },
  timeout: {
    type: "duration",
    about: "The time limit for each run. If the command exceeds it, the agent sends SIGTERM to all of the " +
      "command's processes, sends SIGKILL 5 seconds later, and logs a failure. By default, there is no " +
      "limit.",
    read: (value) => ({ timeoutMs: durationOf(value) }),
  },
  parallel: {
    type: "integer",
    about:
      `How many instances of the command can run at once. The range is 1 to ${PARALLEL_MAX}. Additional ` +
      "events wait in a queue. The default is 1, so events are handled in order.",
    read: (value) => ({ parallel: countOf(value, PARALLEL_MAX) }),
  },
  once: {
    type: "boolean",
    about:
      "If true, only one member runs the command for each event. Any live member that matches 'tags' can " +
      "be chosen, so each of those members must have this handler. If members fail around the time of the " +
      "event, the command may run twice or not at all.",
    read: (value) => ({ once: booleanOf(value) }),
  },
  retained: {
    type: "boolean",
    about:
      "If true, the command also runs once for a retained event that this host missed. This is called a " +
      "catch-up. Requires 'snapshot_path'.",
    read: (value) => ({ retained: booleanOf(value) }),
  },
  retries: {
    type: "integer",
    about:
      "How many times to retry a failed catch-up. The first retry comes after 1 second, and the delay then " +
      "doubles each time, up to 5 minutes. The default is 0. Requires 'retained'.",
    read: (value) => ({ retries: countOf(value, RETRIES_MAX, 0) }),
  },
  files: {
    type: "boolean",
    about:
      "If true, the command receives the files sent with 'serf rollout -file'. It runs only if there are " +
      "files. The SERF_FILES environment variable points to the directory that contains them. Requires " +
      "'snapshot_path'. Each entry in 'events' must have the form 'user:NAME'.",
    read: (value) => ({ files: booleanOf(value) }),
  },
  secrets: {
    type: "list of strings",
    about:
      "The names of the files that may differ between hosts, such as a private key. A host keeps the newest copy " +
      "that was sent to it, whichever version it runs. '.env' is always a secret. If a version has several " +
      "files and none is a secret, set an empty list. Requires 'files'.",
    read(value) {
      const isName = (each: unknown) =>
        typeof each === "string" && isFileName(each) && each !== SIGNATURE_FILE;
      check(
        Array.isArray(value) && value.length <= FILES_MAX && value.every(isName),
        `a list of up to ${FILES_MAX} file names, without a directory, and other than ${SIGNATURE_FILE}`,
      );
      return { secrets: value as string[] };
    },
  },
  signers: {
    type: "string",
    about:
      "The path of a file that lists public keys, in ssh-keygen's allowed-signers format. The handler runs only if " +
      "one of these keys has signed the event's name, its payload and all of its files. Requires 'files'. Not " +
      "available with 'only_if', or on Windows.",
    read(value) {
      check(typeof value === "string" && value.trim() !== "", "the path of a file");
      return { signers: value };
    },
  },
  restarts: {
    type: "string",
    about:
      "Set this to 'agent' or 'host' if the command triggers a restart of the agent or a reboot of the " +
      "host. A rollout or catch-up then succeeds only after the restart. If a particular run needs no " +
      `restart, the command should exit with code ${NOT_NEEDED_CODE}. Requires 'snapshot_path'.`,
    read(value) {
      check(value === "agent" || value === "host", '"agent" or "host"');
      return { restarts: value };
    },
  },
  drain: {
    type: "duration",
    about:
      "How long to drain the host's services (take them out of DNS) before the command runs. This applies " +
      "to rollouts and catch-ups. The range is 0s to 1h. The services stay drained until their health " +
      "checks pass again. By default, nothing is drained.",
    read: (value) => ({ drainMs: boundedDurationOf(value, "0s", "1h") }),
  },
  check_timeout: {
    type: "duration",
    about: "How long to wait for the health checks to pass after the command finishes. The range is 1s to " +
      "1h. This timeout applies to catch-ups, and to rollouts that don't set -check-timeout. The default " +
      "is 1m.",
    read: (value) => ({ checkMs: boundedDurationOf(value, "1s", "1h") }),
  },
  only_if: {
    type: "string",
    about:
      "A command that decides whether the handler should run. It runs first, before any drain, with the " +
      "same input and 'timeout' as the handler. If it exits with code 0, the handler runs. If it exits with " +
      `${NOT_NEEDED_CODE}, the handler is skipped. Any other result counts as a handler failure.`,
    read(value) {
      check(typeof value === "string" && value.trim() !== "", "a command");
      return { onlyIf: value };
    },
  },
  prepare: {
    type: "string",
    about:
      "A command, such as a build, that prepares the deployment. It runs after 'only_if' and before any " +
      "drain, with the same input, files and 'timeout' as the handler. If this command fails, the handler " +
      "doesn't run, and the host keeps its current version.",
    read(value) {
      check(typeof value === "string" && value.trim() !== "", "a command");
      return { prepare: value };
    },
  },
  services: {
    type: "array of strings",
    about: "The services that this handler affects. Only these services are drained, and only their health " +
      "checks must pass. The default is all services. If the command prints the line 'serf: restarted " +
      "SERVICE', that service can return to DNS before the command exits.",
    read(value) {
      const isValid = Array.isArray(value) && value.every((name) => typeof name === "string" && name !== "");
      check(isValid, 'an array of tags of checks, such as ["web"]');
      return { services: value };
    },
  },
};

/** Default settings for an event handler. */
const DEFAULTS: EventHandler = {
  script: "",
  filters: parseEventFilters("*")!,
  tags: new Map(),
  timeoutMs: 0,
  parallel: 1,
  once: false,
  retained: false,
};

/**
 * Parses an event handler definition from the configuration.
 * @throws {ConfigError} if the definition is invalid. Example messages:
 *   `Invalid event script: Event 'foo' invoking 'x'` and `Invalid event handler 'x': unknown key 'tag'. Did you mean
 *   'tags'?`
 */
export function parseEventHandler(spec: HandlerSpec): EventHandler {
  return typeof spec === "string" ? parseString(spec) : parseObject(spec);
}

/** Parses `FILTERS=SCRIPT`. The first `=` is the separator. Without filters, the script runs for every event. */
function parseString(spec: string): EventHandler {
  const split = spec.indexOf("=");
  const filterText = spec.slice(0, Math.max(0, split));
  const script = spec.slice(split + 1);
  const filters = parseEventFilters(filterText);
  if (filters !== undefined) return { ...DEFAULTS, script, filters, isText: true };
  const bad = filterText.split(",").find((entry) => parseEventFilter(entry) === undefined);
  throw new UnknownEventError(`${INVALID_SCRIPT}: Event '${bad}' invoking '${script}'`);
}

function parseObject(spec: JsonObject): EventHandler {
  const { command } = spec;
  const prefix = `${INVALID_HANDLER}${typeof command === "string" ? ` '${command}'` : ""}`;
  const handler = readObject(spec, HANDLER_KEYS, DEFAULTS, prefix);
  if (handler.script === "") throw new ConfigError(`${prefix}: 'command' is missing`);
  if (handler.once && handler.retained) {
    throw new ConfigError(`${prefix}: 'once' cannot be used with 'retained', which applies to every host`);
  }
  if (handler.once && handler.restarts !== undefined) {
    throw new ConfigError(`${prefix}: 'once' cannot be used with 'restarts', which is for rollouts`);
  }
  if (handler.files && handler.once) {
    throw new ConfigError(`${prefix}: 'once' cannot be used with 'files', which is for rollouts`);
  }
  if (handler.files && !handler.filters.every(({ kind, name }) => kind === "user" && name !== "")) {
    throw new ConfigError(
      `${prefix}: 'files' needs 'events' to list only named user events, such as ["user:deploy"]`,
    );
  }
  if (handler.secrets !== undefined && !handler.files) {
    throw new ConfigError(`${prefix}: 'secrets' needs 'files', because secrets are sent as files`);
  }
  if (handler.signers !== undefined && !handler.files) {
    throw new ConfigError(`${prefix}: 'signers' needs 'files', because the signature is sent as a file`);
  }
  if (handler.signers !== undefined && handler.onlyIf !== undefined) {
    throw new ConfigError(
      `${prefix}: 'signers' cannot be used with 'only_if', which would run before the signature is checked. Remove 'only_if'`,
    );
  }
  if (handler.retries && !handler.retained) {
    throw new ConfigError(`${prefix}: 'retries' needs 'retained', because only catch-ups are retried`);
  }
  return handler;
}

/**
 * Parses one entry in a handler's `events` array. An entry can list several filters, as in `member-join,user:deploy`.
 * If the entry is not a valid list, it is parsed as a single filter. For example, `user:a,b` matches the event `a,b`.
 */
function filtersOf(value: unknown): EventFilter[] {
  const text = String(value);
  const filters = text === "" ? undefined : parseEventFilters(text);
  if (filters !== undefined) return filters;
  const filter = parseEventFilter(text);
  if (filter !== undefined) return [filter];
  const unknown = text.split(",").find((part) => parseEventFilter(part) === undefined)!;
  throw new ConfigError(`has an ${unknownText("event", unknown, EVENT_KINDS)}`);
}

/** Converts a duration such as "30s" to milliseconds. */
function durationOf(value: unknown): number {
  let durationMs = 0;
  try {
    durationMs = parseGoDuration(String(value));
  } catch {
    // Leave the duration at 0, which the check below rejects.
  }
  check(durationMs > 0, 'a duration such as "30s"');
  return durationMs;
}
