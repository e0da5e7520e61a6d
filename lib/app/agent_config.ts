/** Generates the agent config file that defines an application's health checks and handlers. */
import { attempt } from "../base/attempt.ts";
import { parseGoDuration } from "../base/go_duration.ts";
import { isObject, type JsonObject } from "../base/go_json.ts";
import {
  type App,
  logsQueryOf,
  type Process,
  processIn,
  scriptDirectory,
  SCRIPTS_PARENT,
  serviceOf,
} from "./app.ts";
import { isLocalIn, LOCAL_FLAG, PROXY_FLAG } from "./scripts.ts";

/** A health check or handler to generate. Keys that are already in the config file override the defaults. */
interface Entry {
  /** True if `present`, an item in the existing config file, corresponds to this entry. */
  matches(present: JsonObject): boolean;
  readonly defaults: JsonObject;
  /** The keys that the arguments of `serf app add` determine. An undefined value removes the key. */
  fixed?(present: JsonObject): JsonObject;
}

/** The longest check name that the agent accepts. */
const CHECK_NAME_LENGTH_MAX = 64;

/** @param agentUnit such as `serf` or `serf@cache`. */
export function configPath(app: string, agentUnit: string): string {
  return `/etc/${agentUnit}/app-${app}.json`;
}

/**
 * @param present the current contents of the config file. Settings are kept unless they conflict with `app`.
 * @param stopped the services that are being removed from the application.
 */
export function configText(app: App, present: JsonObject, stopped: readonly string[]): string {
  const isObsolete = (check: unknown) =>
    isObject(check) && (isAddressCheck(check, app) || stopped.some((service) => hasTag(check, service)));
  const checks = app.processes.flatMap((process) => [mainCheck(app, process), ...addressCheck(app, process)]);
  const config = {
    ...present,
    checks: merge(checks, listIn(present["checks"]), isObsolete),
    event_handlers: merge(handlers(app, stopped), listIn(present["event_handlers"])),
  };
  return `${JSON.stringify(config, null, 2)}\n`;
}

/**
 * Returns the path of the deployment handler's signers file.
 * @param text the result of {@linkcode configText}.
 */
export function signersIn(text: string): string | undefined {
  const [handler] = listIn(objectIn(JSON.parse(text))["event_handlers"]);
  const { signers } = objectIn(handler);
  return typeof signers === "string" ? signers : undefined;
}

/** Returns the deployment handler's `check_timeout`, which users raise for an application that is slow to start. */
export function checkMsIn(present: JsonObject): number | undefined {
  const handler = listIn(present["event_handlers"]).filter(isObject).find((each) =>
    String(each["command"]).includes(SCRIPTS_PARENT) && "check_timeout" in each
  );
  return handler && attempt(() => parseGoDuration(String(handler["check_timeout"])));
}

/**
 * Recovers the process arguments of the last `serf app add`, such as `web=8080/health`. The config file is the only
 * complete source for them, and the only source that a backup contains.
 * @param installed the services that have a unit. Their checks are recognized even if they no longer use our scripts.
 * @param restart the text of the installed `restart` script, which is missing on a host restored from a backup.
 */
export function processArguments(
  app: string,
  present: JsonObject,
  installed: readonly string[],
  restart = "",
): string[] {
  const checks = generatedFirst(listIn(present["checks"]));
  const scripts = new RegExp(`${scriptDirectory(app)}/(?:explain|check|address) (\\w+)`, "g");
  const names = new Set([
    ...Array.from(JSON.stringify(checks).matchAll(scripts), ([, name]) => name!),
    ...installed.flatMap((service) => processIn(service, app) ?? []),
  ]);
  return [...names].flatMap((name) => {
    const own = checks.filter((check) => hasTag(check, serviceOf(app, name)));
    const [main, address] = [false, true].map((wanted) =>
      own.find((check) => isAddressCheck(check, { name: app }) === wanted)
    );
    if (main === undefined) return [];
    const port = String(objectIn(main["tags"])[serviceOf(app, name)]);
    if (!/^\d+$/.test(port)) return name;
    // An installed config file may have no address check for the process.
    const isLocal = address === undefined ? isLocalIn(restart, name) : hasFlag(address, LOCAL_FLAG);
    const path = typeof main["http"] === "string" ? main["http"].replace(/^\w+:\/\/[^/]*\/?/, "/") : "";
    return `${name}=${isLocal ? "127.0.0.1:" : ""}${port}${path}`;
  });
}

/** True if the user has declared that another program listens on behalf of the process. */
export function hasProxy(app: App, { name }: Process, present: JsonObject): boolean {
  return listIn(present["checks"]).filter(isObject).some((check) =>
    hasTag(check, serviceOf(app.name, name)) && isAddressCheck(check, app) && hasFlag(check, PROXY_FLAG)
  );
}

/** Sorts the items that use a `serf app` script first, because a user-defined check can have the same tag. */
function generatedFirst(items: readonly unknown[]): JsonObject[] {
  const isGenerated = (item: JsonObject) => Number(JSON.stringify(item).includes(SCRIPTS_PARENT));
  return items.filter(isObject).sort((a, b) => isGenerated(b) - isGenerated(a));
}

/** Merges each entry with its matching item, then appends the remaining items unless they are obsolete. */
function merge(
  entries: readonly Entry[],
  items: readonly unknown[],
  isObsolete = (_item: unknown) => false,
): unknown[] {
  const candidates = generatedFirst(items);
  const found = entries.map(({ matches }) => candidates.find(matches) ?? {});
  const merged = entries.map(({ defaults, fixed }, index) => {
    const present = found[index]!;
    return { ...fixed?.(present), ...defaults, ...present, ...fixed?.(present) };
  });
  return [...merged, ...items.filter((item) => !found.some((each) => each === item) && !isObsolete(item))];
}

function mainCheck(app: App, { name, port, path }: Process): Entry {
  const scripts = scriptDirectory(app.name);
  const service = serviceOf(app.name, name);
  const address = `127.0.0.1:${port}`;
  return {
    matches: (check) => hasTag(check, service) && !isAddressCheck(check, app),
    defaults: { interval: port === undefined ? "2s" : "1s", explain: `${scripts}/explain ${name}` },
    fixed: ({ tags, headers }) => ({
      tags: { ...objectIn(tags), [service]: String(port ?? "up") },
      command: port === undefined ? `${scripts}/check ${name}` : undefined,
      tcp: port !== undefined && path === undefined ? address : undefined,
      http: path === undefined ? undefined : `http://${address}${path}`,
      headers: path === undefined ? undefined : headersOf(app, objectIn(headers)),
    }),
  };
}

/** Returns the headers for an HTTP check. They imitate a proxy that received the request over HTTPS. */
function headersOf({ host }: App, present: JsonObject): JsonObject {
  return { "X-Forwarded-Proto": "https", ...present, ...host !== undefined && { Host: host || undefined } };
}

/** The main check cannot see which program answers at 127.0.0.1, or whether other hosts can connect. */
function addressCheck(app: App, process: Process): Entry[] {
  const { port, isLocal } = process;
  if (port === undefined) return [];
  const service = serviceOf(app.name, process.name);
  return [{
    matches: (check) => hasTag(check, service) && isAddressCheck(check, app),
    defaults: { name: `${service} address`.slice(-CHECK_NAME_LENGTH_MAX), interval: "10s", timeout: "10s" },
    fixed: (present) => ({
      tags: { [service]: String(port) },
      command: [
        `${scriptDirectory(app.name)}/address ${process.name} ${port}`,
        ...isLocal ? [LOCAL_FLAG] : [],
        ...hasFlag(present, PROXY_FLAG) ? [PROXY_FLAG] : [],
      ].join(" "),
    }),
  }];
}

function handlers({ name, processes, signers }: App, stopped: readonly string[]): Entry[] {
  const scripts = scriptDirectory(name);
  const own = processes.map((process) => serviceOf(name, process.name));
  const runs = (script: string) => (handler: JsonObject) =>
    JSON.stringify(handler).includes(`${scripts}/${script}`);
  const isKept = (service: unknown) => !stopped.includes(String(service));
  return [{
    matches: (handler) => runs("prepare")(handler) || runs("switch")(handler),
    defaults: {
      events: [`user:${name}`],
      prepare: `${scripts}/prepare`,
      command: `${scripts}/switch`,
      files: true,
      drain: "2s",
      retained: true,
      retries: 10,
      timeout: "30m",
    },
    fixed: ({ services }) => ({
      services: [...new Set([...own, ...listIn(services).filter(isKept)])],
      ...signers !== undefined && { signers: signers || undefined },
    }),
  }, {
    matches: runs("logs"),
    defaults: {
      events: [`query:${logsQueryOf(name)}`],
      command: `${scripts}/logs`,
      timeout: "10s",
      parallel: 4,
    },
  }];
}

function isAddressCheck({ command }: JsonObject, app: Pick<App, "name">): boolean {
  return String(command).startsWith(`${scriptDirectory(app.name)}/address `);
}

function hasFlag({ command }: JsonObject, flag: string): boolean {
  return String(command).split(" ").includes(flag);
}

function hasTag({ tags }: JsonObject, service: string): boolean {
  return service in objectIn(tags);
}

function objectIn(value: unknown): JsonObject {
  return isObject(value) ? value : {};
}

function listIn(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}
