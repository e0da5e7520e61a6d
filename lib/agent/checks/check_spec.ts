/** A check in the configuration, and the rules for its tags. See checks.md. */
import { attempt } from "../../base/attempt.ts";
import { parseGoDuration } from "../../base/go_duration.ts";
import { isObject, type JsonObject } from "../../base/go_json.ts";
import { parsePort, splitHostPort, withLoopback } from "../../base/host_port.ts";
import { META_BYTES_MAX } from "../../memberlist/state/node_state.ts";
import { encodeTags } from "../../serf/members/tags.ts";
import { ConfigError } from "../config/config_error.ts";
import { booleanOf, check, countOf, type ObjectKeys, readObject } from "../config/object_keys.ts";

export type Tags = ReadonlyMap<string, string>;

export interface CheckSpec {
  /** Unique among the checks of an agent. */
  readonly name: string;
  readonly tags: Tags;
  readonly kind: typeof KINDS[number];
  /** The URL, the address or the command. It can contain secrets, so no message quotes it. */
  readonly target: string;
  readonly intervalMs: number;
  readonly timeoutMs: number;
  readonly threshold: number;
  readonly skipsVerify: boolean;
}

const KINDS = ["http", "tcp", "command"] as const;
/** Each check needs a socket or a process while it runs. */
const CHECKS_MAX = 64;
const NAME_LENGTH_MAX = 64;
const THRESHOLD_MAX = 100;

const DEFAULTS: CheckSpec = {
  name: "",
  tags: new Map(),
  kind: "command",
  target: "",
  intervalMs: 5_000,
  timeoutMs: 2_000,
  threshold: 2,
  skipsVerify: false,
};

/** The keys of a check, in the order of docs/configuration.md. */
export const CHECK_KEYS: ObjectKeys<CheckSpec> = {
  tags: {
    type: "object of strings",
    about: "The tags that exist only while the check passes. Required.",
    read(value) {
      const tags = isObject(value) ? Object.entries(value) : [];
      const isValid = tags.length > 0 && tags.every(([key, tag]) => key !== "" && typeof tag === "string");
      check(isValid, 'an object of strings, such as {"web": "8080"}');
      return { tags: new Map(tags as [string, string][]) };
    },
  },
  http: {
    type: "string",
    about:
      "A URL that begins with 'http://' or 'https://'. The check passes if a GET has a status from 200 to 299.",
    read(value) {
      const url = typeof value === "string" && /^https?:\/\//i.test(value) ? URL.parse(value) : null;
      check(url !== null && url.port !== "0", 'a URL such as "http://127.0.0.1:8080/health"');
      return { kind: "http", target: url.href };
    },
  },
  tcp: {
    type: "string",
    about: "An address 'host:port'. The check passes if it accepts a connection.",
    read(value) {
      const target = typeof value === "string" && !/[\s/]/.test(value) ? withLoopback(value) : "";
      const port = attempt(() => parsePort(splitHostPort(target).port)) ?? 0;
      check(port > 0, 'an address such as "127.0.0.1:5432"');
      return { kind: "tcp", target };
    },
  },
  command: {
    type: "string",
    about: "A shell command. The check passes if its exit code is 0.",
    read(value) {
      check(typeof value === "string" && value.trim() !== "", 'a string such as "pg_isready -q"');
      return { kind: "command", target: value };
    },
  },
  name: {
    type: "string",
    about: "The name of the check in messages and metrics. The default is made of the names of its tags.",
    read(value) {
      const isValid = typeof value === "string" && value.length <= NAME_LENGTH_MAX;
      check(isValid, `a string of at most ${NAME_LENGTH_MAX} characters`);
      return { name: value };
    },
  },
  interval: {
    type: "duration",
    about:
      "The time from the start of one run to the start of the next, from 100ms to 24h. The default is 5s.",
    read: (value) => ({ intervalMs: durationOf(value, "100ms", "24h") }),
  },
  timeout: {
    type: "duration",
    about: "A run fails if it has no result after this time, from 10ms to 5m. The default is 2s.",
    read: (value) => ({ timeoutMs: durationOf(value, "10ms", "5m") }),
  },
  threshold: {
    type: "integer",
    about:
      `How many results in a row change the state of the check, from 1 to ${THRESHOLD_MAX}. The default is 2.`,
    read: (value) => ({ threshold: countOf(value, THRESHOLD_MAX) }),
  },
  tls_skip_verify: {
    type: "boolean",
    about: "If true, an 'https://' check accepts every certificate.",
    read: (value) => ({ skipsVerify: booleanOf(value) }),
  },
};

/** @throws {ConfigError} `Invalid check: unknown key 'intervall'. Did you mean 'interval'?` */
export function parseChecks(objects: readonly JsonObject[]): CheckSpec[] {
  if (objects.length > CHECKS_MAX) throw new ConfigError(`An agent can have at most ${CHECKS_MAX} checks`);
  const specs = objects.map(parseCheck), taken = new Set<string>();
  for (const { name } of specs) {
    if (taken.has(name)) throw new ConfigError(`Two checks have the name '${name}'. Rename one of them`);
    if (name !== "") taken.add(name);
  }
  return specs.map((spec) => {
    if (spec.name !== "") return spec;
    const stem = [...spec.tags.keys()].join(",").slice(0, NAME_LENGTH_MAX);
    let name = stem;
    for (let number = 2; taken.has(name); number++) name = `${stem} #${number}`;
    taken.add(name);
    return { ...spec, name };
  });
}

function parseCheck(object: JsonObject): CheckSpec {
  const spec = readObject(object, CHECK_KEYS, DEFAULTS, "Invalid check");
  const given = Object.keys(object).filter((key) => object[key] !== null).map((key) => key.toLowerCase());
  if (spec.tags.size === 0) {
    throw new ConfigError(
      `Invalid check: 'tags' is missing. Name the tags that it guards, such as {"web": "8080"}`,
    );
  }
  if (KINDS.filter((kind) => given.includes(kind)).length !== 1) {
    throw new ConfigError("Invalid check: it needs exactly one of 'http', 'tcp' and 'command'");
  }
  if (spec.skipsVerify && spec.kind !== "http") {
    throw new ConfigError(
      "Invalid check: 'tls_skip_verify' needs 'http' with a URL that begins with https://",
    );
  }
  return spec;
}

function durationOf(value: unknown, least: string, most: string): number {
  const durationMs = typeof value === "string" ? attempt(() => parseGoDuration(value)) ?? 0 : 0;
  const isValid = durationMs >= parseGoDuration(least) && durationMs <= parseGoDuration(most);
  check(isValid, `a duration such as "1s", from ${least} to ${most}`);
  return durationMs;
}

/**
 * Makes sure that all checks can pass at the same time: each tag has one value, and all tags fit.
 * @param own the tags of the agent that depend on no check.
 * @throws {ConfigError} that names the tag, or says how long the tags are.
 */
export function requireRoom(specs: readonly CheckSpec[], own: Tags, protocol: number): void {
  const all = new Map(own);
  for (const { name, tags } of specs) {
    for (const [key, value] of tags) {
      if (own.has(key)) {
        throw new ConfigError(
          `The tag '${key}' belongs to the check '${name}', but is also in 'tags' or in the tags file. Remove it there`,
        );
      }
      if ((all.get(key) ?? value) !== value) {
        throw new ConfigError(`Two checks have the tag '${key}' with different values. Give it one value`);
      }
      all.set(key, value);
    }
  }
  const { length } = encodeTags(all, protocol & 0xff);
  if (specs.length === 0 || length <= META_BYTES_MAX) return;
  throw new ConfigError(
    `With the tags of all checks, the tags have ${length} bytes, and the limit is ${META_BYTES_MAX}. Shorten or remove some`,
  );
}
