/** The systemd units of an application. */
import {
  type App,
  type Process,
  RUNTIME_PARENT,
  scriptDirectory,
  serviceOf,
  socketPath,
  stateDirectory,
  type Step,
  STEPS,
  userOf,
} from "./app.ts";
import { SUCCESS } from "./step_protocol.ts";

/** What the files of an application must know about the agent. */
export interface AgentService {
  /** Such as `serf` or `serf@cache`. */
  readonly unit: string;
  /** The path of the program. */
  readonly program: string;
}

/** What {@linkcode readUnit} finds in a unit. */
export interface UnitFacts {
  readonly app: string;
  /** Only the unit of a process has it. */
  readonly agentUnit: string | undefined;
  readonly port: number | undefined;
}

const FIRST_UNPRIVILEGED_PORT = 1024;

/** @returns their texts by their names. */
export function unitsOf(app: App, agent: AgentService): Map<string, string> {
  const units: [string, string][] = [
    ...app.processes.map((process): [string, string] => [
      processUnitName(app.name, process),
      processUnit(app.name, process, agent),
    ]),
    ...STEPS.flatMap((step): [string, string][] => [
      [socketUnitName(app.name, step), socketUnit(app.name, step)],
      [`${app.name}.${step}@.service`, stepUnit(app, step, agent)],
    ]),
  ];
  return new Map(units.map(([name, text]) => [name, header(app.name) + text]));
}

export function processUnitName(app: string, { name }: Process): string {
  return `${serviceOf(app, name)}.service`;
}

export function socketUnitName(app: string, step: Step): string {
  return `${app}.${step}.socket`;
}

/** @returns undefined for a unit that `serf app` has not written. */
export function readUnit(text: string): UnitFacts | undefined {
  const app = /^# 'serf app add ([a-z0-9-]+)' overwrites/.exec(text)?.[1];
  if (app === undefined) return undefined;
  const port = /^Environment=PORT=(\d+)$/m.exec(text)?.[1];
  const agentUnit = /^Before=(\S+)\.service$/m.exec(text)?.[1];
  return { app, agentUnit, port: port === undefined ? undefined : Number(port) };
}

function header(app: string): string {
  return `# 'serf app add ${app}' overwrites this file. Add your settings with 'systemctl edit'.\n`;
}

/** It names no file of the application, because systemd would open that as root. */
function asApplication(app: string): string {
  return `User=${userOf(app)}
Environment=DATA_DIR=${stateDirectory(app)}/data PYTHONUNBUFFERED=1
UMask=0027
NoNewPrivileges=yes
PrivateTmp=yes
ProtectHome=yes
ProtectSystem=full`;
}

function processUnit(app: string, { name, port }: Process, agent: AgentService): string {
  const portLines = port === undefined ? [] : [`Environment=PORT=${port}\n`];
  if (port !== undefined && port < FIRST_UNPRIVILEGED_PORT) {
    portLines.push("AmbientCapabilities=CAP_NET_BIND_SERVICE\n");
  }
  return `[Unit]
Description=The process ${name} of the application ${app}
ConditionPathIsSymbolicLink=${stateDirectory(app)}/current
After=network.target
# At a shutdown, the process stops only after the agent has taken it out of DNS.
Before=${agent.unit}.service
# With a limit, systemd would refuse to start the next version after a crash loop.
StartLimitIntervalSec=0

[Service]
ExecStart=/bin/sh ${scriptDirectory(app)}/start ${name}
SyslogIdentifier=${serviceOf(app, name)}
RuntimeDirectory=${RUNTIME_PARENT}/${serviceOf(app, name)}
Restart=always
RestartSec=2
${asApplication(app)}
${portLines.join("")}
[Install]
WantedBy=multi-user.target
`;
}

function socketUnit(app: string, step: Step): string {
  return `[Unit]
Description=The step ${step} of the application ${app}

[Socket]
ListenStream=${socketPath(app, step)}
SocketUser=_serf
SocketMode=0600
Accept=yes
RemoveOnStop=yes

[Install]
WantedBy=sockets.target
`;
}

function stepUnit(app: App, step: Step, agent: AgentService): string {
  return `[Unit]
Description=The step ${step} of the application ${app.name}
CollectMode=inactive-or-failed

[Service]
Type=oneshot
StandardInput=socket
StandardOutput=socket
StandardError=socket
TimeoutStopSec=5
${stepCommands(app, step, agent)}
# This byte tells the agent that the commands above have succeeded.
ExecStart=/bin/sh -c 'printf "\\\\${SUCCESS.toString(8)}"'
`;
}

function stepCommands({ name, processes }: App, step: Step, { program }: AgentService): string {
  const words = processes.map(({ name, port }) => port === undefined ? name : `${name}=${port}`);
  const serve = `${program} app serve ${name} ${step} ${words.join(" ")}`;
  if (step === "logs") {
    return `# Neither the agent nor the application may read the whole journal.
DynamicUser=yes
SupplementaryGroups=systemd-journal
ExecStart=${serve}`;
  }
  const locked = `${asApplication(name)}\nExecStart=flock ${stateDirectory(name)} ${serve}`;
  if (step === "prepare") return locked;
  const units = processes.map((process) => processUnitName(name, process));
  return `${locked}
# Only this runs as root. In the usual order, it would wait for an agent that stops, and that agent for its handler.
ExecStart=+systemctl restart --job-mode=ignore-dependencies ${units.join(" ")}`;
}
