/** Warns about health checks that are valid but probably do not work as intended. */
import { type CheckSpec, parseChecks } from "../../checks/check_spec.ts";
import { statesFitInMeta } from "../../checks/copies.ts";
import type { AgentSettings } from "../../agent/config/agent_config.ts";
import { readTagsFile } from "../../agent/tags_file.ts";
import { attempt } from "../../base/attempt.ts";
import { isObject } from "../../base/go_json.ts";
import { portsOf } from "../../base/service_copy.ts";
import type { Files } from "../../platform/platform.ts";
import type { FileFinding, Setting } from "./file_faults.ts";

/** Matches common mistakes in a port: spaces, a host, a protocol, a leading zero, or a comma-separated list. */
const NEARLY_A_PORT = /^\s*(?:[^\s:]*:)?0*([1-9]\d{1,4})(?:\/(?:tcp|udp)|(?:[,;] ?\d+)+)?\s*$/i;

/** @param valid all valid settings, merged. */
export function findCheckWarnings(
  settings: readonly Setting[],
  valid: AgentSettings,
  files: Files,
): FileFinding[] {
  const specs = attempt(() => parseChecks(valid.checks, files)) ?? [];
  const own = valid.tagsFile === ""
    ? valid.tags
    : attempt(() => readTagsFile(valid.tagsFile, files)) ?? new Map();
  const last = settings.findLast(({ field }) => field === "checks");
  return settings.flatMap((setting) => {
    const { file, line, key, field, value } = setting;
    const item: unknown = Array.isArray(value) ? value[0] : undefined;
    const texts = [
      ...field === "checks" && isObject(item) ? aboutCheck(item) : [],
      ...field === "eventHandlers" && isObject(item) ? aboutHandler(item, specs) : [],
      ...setting === last && specs.length > 0 && !statesFitInMeta(specs, own, valid.protocol)
        ? [
          "the tags leave no room for service states, so 'serf services' shows only passing services. Shorten or remove some tags",
        ]
        : [],
    ];
    return texts.map((text) => ({ file, line, key, text, isWarning: true }));
  });
}

function aboutCheck(check: object): string[] {
  const aboutPorts = Object.entries(tagsIn(check)).flatMap(([key, value]) => {
    const port = typeof value === "string" && portsOf(value).length === 0
      ? NEARLY_A_PORT.exec(value)?.[1]
      : undefined;
    return port === undefined || +port > 65_535
      ? []
      : `the tag '${key}' has the value '${value}', which is not a port, so it gets no SRV record. Write '${port}'`;
  });
  const lacksHost = /^https?:\/\/\//i.test(`${valueIn(check, "http")}`);
  return [
    ...aboutPorts,
    ...lacksHost ? ["the URL has no host. Write it as http://127.0.0.1:8080/health"] : [],
  ];
}

/** A handler with `once` may use a check's tags on purpose, to select a healthy member. */
function aboutHandler(handler: object, specs: readonly CheckSpec[]): string[] {
  const checked = Object.keys(tagsIn(handler)).find((key) => specs.some(({ tags }) => tags.has(key)));
  const unknown = [valueIn(handler, "services") ?? []].flat().find((name) =>
    !specs.some(({ tags }) => tags.has(`${name}`))
  );
  if (unknown !== undefined) {
    return [`no check has the tag '${unknown}', so every rollout that uses this handler will fail`];
  }
  return checked === undefined || valueIn(handler, "once") === true ? [] : [
    `the tag '${checked}' belongs to a check, so the handler does not run while that check is failing or drained. Choose a tag that always exists, such as 'role'`,
  ];
}

function tagsIn(object: object): object {
  const tags = valueIn(object, "tags");
  return isObject(tags) ? tags : {};
}

/** The keys of configuration files are case-insensitive. */
function valueIn(object: object, key: string): unknown {
  return Object.entries(object).findLast(([name]) => name.toLowerCase() === key)?.[1];
}
