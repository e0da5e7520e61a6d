/** Parses and validates the health check definitions in the configuration. See checks.md. */
import { attempt } from "../base/attempt.ts";
import { isObject, type JsonObject } from "../base/go_json.ts";
import { parsePort, splitHostPort, withLoopback } from "../base/host_port.ts";
import { WEIGHT_MAX } from "../base/service_copy.ts";
import type { Files } from "../platform/platform.ts";
import { ConfigError, orExplain } from "../support/config_error.ts";
import {
  booleanOf,
  check,
  countOf,
  durationOf,
  type ObjectKeys,
  readObject,
} from "../support/object_keys.ts";

export type Tags = ReadonlyMap<string, string>;

export interface CheckSpec {
  /** Unique among the checks of an agent. */
  readonly name: string;
  readonly tags: Tags;
  readonly kind: typeof KINDS[number];
  /** The URL, address or command. It may contain secrets, so never quote it in a message. */
  readonly target: string;
  /** The command whose output says why the check fails; "" if there is none. */
  readonly explain: string;
  readonly intervalMs: number;
  readonly timeoutMs: number;
  readonly threshold: number;
  readonly weight: number | undefined;
  readonly mayFail: boolean;
  /** The values can be secrets. */
  readonly headers: Readonly<Record<string, string>>;
  readonly skipsVerify: boolean;
  /** This field and the next two are "" if unset. */
  readonly serverName: string;
  readonly caFile: string;
  /** The content of `caFile`. */
  readonly authorities: string;
}

const KINDS = ["http", "tcp", "command"] as const;
/** Each check needs a socket or a process while it runs. */
const CHECKS_MAX = 64;
const NAME_LENGTH_MAX = 64;
const THRESHOLD_MAX = 100;
/** RFC 9110, 5.1. The excluded headers would change how the request ends. */
const HEADER_NAME = /^(?!(?:connection|content-length|transfer-encoding)$)[\w!#$%&'*+.^`|~-]+$/i;

const PASSWORD_ADVICE =
  ". Special characters in a password must be percent-encoded, such as %2F for / and %23 for #";

const DEFAULTS: CheckSpec = {
  name: "",
  tags: new Map(),
  kind: "command",
  target: "",
  explain: "",
  intervalMs: 5_000,
  timeoutMs: 2_000,
  threshold: 2,
  weight: undefined,
  mayFail: false,
  headers: {},
  skipsVerify: false,
  serverName: "",
  caFile: "",
  authorities: "",
};

/** The keys of a check, in the order of docs/configuration.md. */
export const CHECK_KEYS: ObjectKeys<CheckSpec> = {
  tags: {
    type: "object of strings",
    about: "The tags to publish while the check passes. Required.",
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
      "An 'http://' or 'https://' URL. The check passes if a GET request returns a status from 200 to 299.",
    read(value) {
      const url = typeof value === "string" && /^https?:\/\//i.test(value) ? URL.parse(value) : null;
      if (url !== null && url.port !== "0") return { kind: "http", target: url.href };
      const advice = typeof value === "string" && hasUnencodedPassword(value) ? PASSWORD_ADVICE : "";
      throw new ConfigError(`must be a URL such as "http://127.0.0.1:8080/health"${advice}`);
    },
  },
  tcp: {
    type: "string",
    about: "An address in the form 'host:port'. The check passes if the address accepts a TCP connection.",
    read(value) {
      const target = typeof value === "string" && !/[\s/]/.test(value) ? withLoopback(value) : "";
      const port = attempt(() => parsePort(splitHostPort(target).port)) ?? 0;
      check(port > 0, 'an address such as "127.0.0.1:5432"');
      return { kind: "tcp", target };
    },
  },
  command: {
    type: "string",
    about: "A shell command. The check passes if the command exits with code 0.",
    read(value) {
      check(typeof value === "string" && value.trim() !== "", 'a string such as "pg_isready -q"');
      return { kind: "command", target: value };
    },
  },
  explain: {
    type: "string",
    about: "A shell command, such as 'journalctl -u web -n 20', that shows why the service is failing. The " +
      "agent runs the command periodically while the check is failing.",
    read(value) {
      check(typeof value === "string" && value.trim() !== "", 'a string such as "journalctl -u web -n 20"');
      return { explain: value };
    },
  },
  name: {
    type: "string",
    about: "The check's name in messages and metrics. The default name is built from the check's tag names.",
    read(value) {
      const isValid = typeof value === "string" && value.length <= NAME_LENGTH_MAX;
      check(isValid, `a string of at most ${NAME_LENGTH_MAX} characters`);
      return { name: value };
    },
  },
  interval: {
    type: "duration",
    about:
      "How often the check runs, from 100ms to 24h. The interval is measured from the start of one run to " +
      "the start of the next. The default is 5s.",
    read: (value) => ({ intervalMs: durationOf(value, "100ms", "24h") }),
  },
  timeout: {
    type: "duration",
    about: "The time limit for each run, from 10ms to 5m. A run that exceeds it fails. The default is 2s.",
    read: (value) => ({ timeoutMs: durationOf(value, "10ms", "5m") }),
  },
  threshold: {
    type: "integer",
    about: "How many consecutive passes or failures it takes to change the check's state. The range " +
      `is 1 to ${THRESHOLD_MAX}. The default is 2.`,
    read: (value) => ({ threshold: countOf(value, THRESHOLD_MAX) }),
  },
  weight: {
    type: "integer",
    about:
      `The weight in DNS SRV records, from 1 to ${WEIGHT_MAX}. It determines what share of requests goes ` +
      "to this copy (instance) of the service. The default is 100.",
    read: (value) => ({ weight: countOf(value, WEIGHT_MAX) }),
  },
  may_fail: {
    type: "boolean",
    about:
      "If true, a failure is considered normal and causes no warning. Use this for checks that should pass " +
      'on only some hosts, such as "is this host the primary?"',
    read: (value) => ({ mayFail: booleanOf(value) }),
  },
  headers: {
    type: "object of strings",
    about:
      "Headers to send with the HTTP request, such as 'Host' or 'Authorization'. All header values are " +
      "treated as secrets, except for 'Host' and 'X-Forwarded-Proto'.",
    read(value) {
      check(isObject(value), 'an object of strings, such as {"Host": "shop.example.com"}');
      for (const [name, text] of Object.entries(value)) {
        check(
          HEADER_NAME.test(name),
          "an object of valid header names, excluding Connection and headers that describe a body",
        );
        check(
          typeof text === "string" && !/\p{Cc}/u.test(text),
          `an object with one line of text for '${name}'`,
        );
      }
      return { headers: value as Record<string, string> };
    },
  },
  tls_skip_verify: {
    type: "boolean",
    about: "If true, an HTTPS check doesn't verify the certificate's hostname or issuer.",
    read: (value) => ({ skipsVerify: booleanOf(value) }),
  },
  tls_server_name: {
    type: "string",
    about:
      "The server name that the check sends in the TLS handshake (SNI). The certificate must match this " +
      "name. The default is the hostname in the URL.",
    read(value) {
      check(typeof value === "string" && /^[\w.-]{1,253}$/.test(value), 'a name such as "shop.example.com"');
      return { serverName: value };
    },
  },
  tls_ca_file: {
    type: "string",
    about:
      "A PEM file with the certificate authorities to trust instead of the default ones. The agent rereads " +
      "the file on reload.",
    read(value) {
      check(typeof value === "string" && value !== "", "the path of a file");
      return { caFile: value };
    },
  },
};

/** @throws {ConfigError} `Invalid check: unknown key 'intervall'. Did you mean 'interval'?` */
export function parseChecks(objects: readonly JsonObject[], files: Pick<Files, "readText">): CheckSpec[] {
  if (objects.length > CHECKS_MAX) throw new ConfigError(`An agent can have at most ${CHECKS_MAX} checks`);
  const specs = objects.map((object) => withAuthorities(parseCheck(object), files));
  const taken = new Set<string>();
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
      `Invalid check: 'tags' is missing. List the tags to publish while the check passes, such as {"web": "8080"}`,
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
  if (given.includes("headers") && spec.kind !== "http") {
    throw new ConfigError("Invalid check: 'headers' needs 'http'");
  }
  if (spec.serverName + spec.caFile !== "" && !spec.target.startsWith("https:")) {
    throw new ConfigError(
      "Invalid check: 'tls_server_name' and 'tls_ca_file' need a URL that begins with https://",
    );
  }
  return spec;
}

function withAuthorities(spec: CheckSpec, files: Pick<Files, "readText">): CheckSpec {
  if (spec.caFile === "") return spec;
  const authorities = orExplain("Invalid check: 'tls_ca_file'", () => files.readText(spec.caFile));
  if (authorities.includes("-----BEGIN CERTIFICATE-----")) return { ...spec, authorities };
  throw new ConfigError(`Invalid check: 'tls_ca_file': ${spec.caFile} contains no PEM certificate`);
}

/** An unencoded `/`, `\`, `#` or `?` ends a URL's host part early, so the start of the password is read as a port. */
function hasUnencodedPassword(url: string): boolean {
  const [, port, rest] = /^https?:\/\/[^/\\?#]*:([^/\\?#:]+):*[/\\?#].*@(.*)$/i.exec(url) ?? [];
  // After a mistyped port or a placeholder such as `${PORT}`, the `@` belongs to the path or the query.
  const isPort = /^\d{1,5}$|\$\{|(?<![a-z])port(?![a-z\d])/i;
  return port !== undefined && !isPort.test(port) && URL.canParse(`http://${rest}`);
}
