/** The configuration file that gives the agent the checks and the handlers of an application. */
import { type App, logsQueryOf, type Process, scriptDirectory, serviceOf } from "./app.ts";

/** @param agentUnit such as `serf` or `serf@cache`. */
export function configPath(app: string, agentUnit: string): string {
  return `/etc/${agentUnit}/app-${app}.json`;
}

export function configText({ name, processes }: App): string {
  const scripts = scriptDirectory(name);
  const config = {
    checks: processes.map((process) => checkOf(name, process)),
    event_handlers: [
      {
        events: [`user:${name}`],
        prepare: `${scripts}/prepare`,
        command: `${scripts}/switch`,
        services: processes.map((process) => serviceOf(name, process.name)),
        files: true,
        drain: "2s",
        retained: true,
        retries: 10,
        timeout: "30m",
      },
      { events: [`query:${logsQueryOf(name)}`], command: `${scripts}/logs`, timeout: "10s" },
    ],
  };
  return `${JSON.stringify(config, null, 2)}\n`;
}

function checkOf(app: string, process: Process): object {
  return {
    tags: { [serviceOf(app, process.name)]: String(process.port ?? "up") },
    ...probeOf(app, process),
    explain: `${scriptDirectory(app)}/explain ${process.name}`,
  };
}

function probeOf(app: string, { name, port, path }: Process): object {
  if (port === undefined) return { command: `${scriptDirectory(app)}/check ${name}`, interval: "2s" };
  if (path === undefined) return { tcp: `127.0.0.1:${port}`, interval: "1s" };
  return { http: `http://127.0.0.1:${port}${path}`, interval: "1s" };
}
