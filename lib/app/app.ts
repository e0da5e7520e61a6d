/**
 * Describes an application installed with `serf app`, and derives the names of its user account, systemd units and
 * files. See apps.md.
 */
import { SCRIPTS_PARENT, STATE_PARENT } from "../app_contract/directories.ts";
import { printableLine } from "../base/printable.ts";

/** An error that the user can correct. Its message is one line. */
export class AppError extends Error {
  override readonly name = "AppError";
}

/** A line of the Procfile that this host runs as a service. */
export interface Process {
  readonly name: string;
  readonly port?: number | undefined;
  /** The URL path for the HTTP health check. Without a path, the check only connects to the port. */
  readonly path?: string | undefined;
  /** True if the process is meant to listen only on loopback. */
  readonly isLocal?: boolean;
}

export interface App {
  readonly name: string;
  readonly processes: readonly Process[];
  /** The `Host` header for its HTTP checks. "" selects the default, and undefined keeps the current value. */
  readonly host?: string | undefined;
  /** The absolute path of its signers file. "" turns signatures off, and undefined keeps the current setting. */
  readonly signers?: string | undefined;
  /** Paths in a version's directory to add to the disposable ones. "" forgets the earlier ones. */
  readonly disposable?: readonly string[] | undefined;
  /** Paths in a version's directory to add to the persisted ones. */
  readonly persisted?: readonly string[] | undefined;
}

/** The steps that the agent asks systemd to run. They are socket-activated, and don't run as the agent's user. */
export const STEPS = ["prepare", "switch", "logs"] as const;
export type Step = typeof STEPS[number];

/** The Procfile entries that run once per version. */
export const ONE_OFF_COMMANDS: readonly string[] = ["build", "release"];

export const UNIT_DIRECTORY = "/etc/systemd/system";
export { SCRIPTS_PARENT, STATE_PARENT };
/** Relative to /run. */
export const RUNTIME_PARENT = "serf-apps";

/** The length limit keeps the user name, including its `app-` prefix, within 32 characters. */
const APP_NAME = /^[a-z](?:[a-z0-9-]{0,26}[a-z0-9])?$/;
/** Hyphens are not allowed, so that the service names of two applications can never collide. */
const PROCESS_NAME = /^[a-z][a-z0-9_]{0,31}$/;
const PROCESS = /^([^=]*)(?:=(127\.0\.0\.1:)?(\d+)(\/[!-~]*)?)?$/;
const HOST = /^(?:[\w.-]{1,253}(?::\d{1,5})?)?$/;
const PORT_MAX = 65_535;

/** @throws {AppError} */
export function parseAppName(name: string): string {
  if (APP_NAME.test(name)) return name;
  throw new AppError(
    `Invalid application name '${
      printableLine(name)
    }': use up to 28 lowercase letters, digits and hyphens. Start with a letter, and don't end with a hyphen`,
  );
}

/** @param processes such as `web=8080/health` and `worker`. @throws {AppError} */
export function parseApp(name: string, processes: readonly string[], host?: string): App {
  const app = { name: parseAppName(name), processes: processes.map(parseProcess), host };
  if (processes.length === 0) {
    throw new AppError(
      `List the processes to run on this host, as in: serf app add ${name} web=8080/health worker`,
    );
  }
  app.processes.forEach(({ name, port }, index) => {
    const earlier = app.processes.slice(0, index);
    if (earlier.some((other) => other.name === name)) {
      throw new AppError(`The process ${name} is listed twice. Remove one`);
    }
    if (port !== undefined && earlier.some((other) => other.port === port)) {
      throw new AppError(`Two processes use port ${port}. Give each its own port`);
    }
  });
  if (!HOST.test(host ?? "")) throw new AppError("-host takes one domain, such as shop.example.com");
  if (host && app.processes.every(({ path }) => path === undefined)) {
    throw new AppError("-host requires an HTTP health check. Give a process a path, as in web=8080/health");
  }
  return app;
}

function parseProcess(text: string): Process {
  const [, name, loopback, digits, path] = PROCESS.exec(text) ?? [];
  const port = digits === undefined ? undefined : Number(digits);
  // These characters suggest a syntax error, such as `web:8080/health`, rather than an invalid name.
  if (name === undefined || /[:/ ]/.test(name) || port !== undefined && (port < 1 || port > PORT_MAX)) {
    throw new AppError(
      `Invalid process '${
        printableLine(text)
      }': use NAME, NAME=PORT or NAME=PORT/PATH, as in web=8080/health`,
    );
  }
  if (!PROCESS_NAME.test(name)) {
    throw new AppError(
      `Invalid process name '${
        printableLine(name)
      }': use up to 32 lowercase letters, digits and '_', both here and in the Procfile`,
    );
  }
  if (ONE_OFF_COMMANDS.includes(name)) {
    throw new AppError(`Leave out ${name}: each host runs that Procfile line automatically`);
  }
  return { name, port, path, isLocal: loopback !== undefined };
}

/** The port to which other hosts are meant to connect. */
export function publicPortOf({ port, isLocal }: Process): number | undefined {
  return isLocal ? undefined : port;
}

export function userOf(app: string): string {
  return `app-${app}`;
}

/** Returns the service name, which is shared by the process's tag, health check and systemd unit. */
export function serviceOf(app: string, process: string): string {
  return `${app}-${process}`;
}

/** The inverse of {@linkcode serviceOf}. Returns undefined if the service cannot belong to the application. */
export function processIn(service: string, app: string): string | undefined {
  const name = service.slice(app.length + 1);
  return service === serviceOf(app, name) && PROCESS_NAME.test(name) ? name : undefined;
}

/** This symlink exists unless the service's unit is disabled. */
export function bootLink(service: string): string {
  return `${UNIT_DIRECTORY}/multi-user.target.wants/${service}.service`;
}

export function logsQueryOf(app: string): string {
  return `${app}-logs`;
}

/** This directory is owned by root. */
export function scriptDirectory(app: string): string {
  return `${SCRIPTS_PARENT}/${app}`;
}

/** Lists the paths from `-disposable`, one per line. */
export function disposableList(app: string): string {
  return `${scriptDirectory(app)}/disposable`;
}

/** This directory is owned by the application's user, so root must not follow symlinks in it. */
export function stateDirectory(app: string): string {
  return `${STATE_PARENT}/${app}`;
}

/**
 * This symlink exists if an earlier version of the process listened on a non-loopback address. A rollback removes it.
 */
export function publicLink(root: string, process: string): string {
  return `${root}/public-${process}`;
}

/** This link gets a new target whenever systemd has to kill the process. */
export function killedLink(root: string, process: string): string {
  return `${root}/killed-${process}`;
}

/** This link is created when a process exits in order to be restarted. Its target is systemd's ID for that run. */
export function recycledLink(root: string, process: string): string {
  return `${root}/recycled-${process}`;
}

/** systemd creates this directory when the process starts, and normally removes it when the process exits. */
export function runtimeDirectory(app: string, process: string): string {
  return `/run/${RUNTIME_PARENT}/${serviceOf(app, process)}`;
}

/** This directory exists while the application's workers are held after a boot. */
export function bootDirectory(app: string): string {
  return `/run/${RUNTIME_PARENT}/${app}.boot`;
}

/** While this file exists, systemd skips the start of the unit. */
export function holdMarker(app: string, unit: string): string {
  return `${bootDirectory(app)}/${unit}`;
}

export function socketPath(app: string, step: Step): string {
  return `/run/${RUNTIME_PARENT}/${app}.${step}`;
}
