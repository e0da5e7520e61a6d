/** Generates an application's systemd units and parses the installed ones. */
import { DEFAULT_CLUSTER } from "../access/clusters.ts";
import {
  type App,
  holdMarker,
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

/** The details of the agent that are needed to generate an application's files. */
export interface AgentService {
  /** Such as `serf` or `serf@cache`. */
  readonly unit: string;
  /** The path of the `serf` executable. */
  readonly program: string;
}

/** @param unit such as `serf@cache`. */
export function clusterOfUnit(unit: string): string {
  return unit.split("@")[1] ?? DEFAULT_CLUSTER;
}

/** What {@linkcode readUnit} finds in a unit. */
export interface UnitFacts {
  readonly app: string;
  /** Defined only for process units. */
  readonly agentUnit: string | undefined;
  readonly port: number | undefined;
}

const FIRST_UNPRIVILEGED_PORT = 1024;
/** Makes the OOM killer choose a build over a process that is serving requests. The maximum score is 1000. */
const BUILD_OOM_SCORE = 500;

/** Returns the text of each unit, keyed by name. */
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
    [bootUnitName(app.name), bootUnit(app.name)],
  ];
  return new Map(units.map(([name, text]) => [name, header(app.name) + text]));
}

export function processUnitName(app: string, { name }: Process): string {
  return `${serviceOf(app, name)}.service`;
}

function bootUnitName(app: string): string {
  return `${app}.boot.service`;
}

function socketUnitName(app: string, step: Step): string {
  return `${app}.${step}.socket`;
}

/** @returns undefined if `serf app` did not write the unit under this name, for example if the file is a copy. */
export function readUnit(name: string, text: string): UnitFacts | undefined {
  const app = /^# 'serf app add ([a-z0-9-]+)' overwrites/.exec(text)?.[1];
  const [, kind, part] = /^Description=The (process|step) (\w+) /m.exec(text) ?? [];
  const names = kind === "step"
    ? [`${app}.${part}.socket`, `${app}.${part}@.service`, `${app}.${part}.service`]
    : [`${app}-${part}.service`];
  if (app === undefined || !names.includes(name)) return undefined;
  const port = /^Environment=PORT=(\d+)$/m.exec(text)?.[1];
  const agentUnit = /^Before=(\S+)\.service$/m.exec(text)?.[1];
  return { app, agentUnit, port: port === undefined ? undefined : Number(port) };
}

/** Don't reword this header or a unit's `Description`: {@linkcode readUnit} uses both to recognize installed units. */
function header(app: string): string {
  return `# 'serf app add ${app}' overwrites this file. Add your settings with 'systemctl edit'.\n`;
}

/**
 * Returns the unit settings shared by all of an application's commands. They must not ask systemd to open any of the
 * application's files, because it would do so as root.
 */
export function asApplication(app: string): string[] {
  return [
    `User=${userOf(app)}`,
    `Environment=DATA_DIR=${stateDirectory(app)}/data PYTHONUNBUFFERED=1`,
    "UMask=0027",
    "NoNewPrivileges=yes",
    "PrivateTmp=yes",
    "ProtectHome=yes",
    "ProtectSystem=full",
  ];
}

/**
 * A server doesn't use the `stop` script, which makes gunicorn drop more requests. Instead, systemd sends SIGTERM to
 * all of the server's processes at once.
 */
function settingsByPort(app: string, { name, port }: Process): string[] {
  if (port === undefined) {
    return [`ExecStop=/bin/sh ${scriptDirectory(app)}/stop ${name}`, "TimeoutStopFailureMode=kill"];
  }
  const capability = port < FIRST_UNPRIVILEGED_PORT ? ["AmbientCapabilities=CAP_NET_BIND_SERVICE"] : [];
  return [`Environment=PORT=${port}`, ...capability];
}

function processUnit(app: string, process: Process, agent: AgentService): string {
  const { name } = process;
  return `[Unit]
Description=The process ${name} of the application ${app}
ConditionPathIsSymbolicLink=${stateDirectory(app)}/current
${process.port === undefined ? `ConditionPathExists=!${holdMarker(app, "%n")}\n` : ""}After=network.target ${
    bootUnitName(app)
  }
# At a shutdown, the process stops only after the agent has taken it out of DNS.
Before=${agent.unit}.service
# With a limit, systemd would refuse to start the next version after a crash loop.
StartLimitIntervalSec=0

[Service]
ExecStart=/bin/sh ${scriptDirectory(app)}/start ${name}
ExecStopPost=-/bin/sh ${scriptDirectory(app)}/stopped ${name}
SyslogIdentifier=${serviceOf(app, name)}
RuntimeDirectory=${RUNTIME_PARENT}/${serviceOf(app, name)}
Restart=always
RestartSec=2
# If the kernel kills one child for lack of memory, its parent can replace it.
OOMPolicy=continue
${[...asApplication(app), ...settingsByPort(app, process)].join("\n")}

[Install]
WantedBy=multi-user.target
`;
}

/** See boot_script.ts. If the unit fails, systemd removes its directory, so the workers start as usual. */
function bootUnit(app: string): string {
  const script = `${scriptDirectory(app)}/boot`;
  return `[Unit]
Description=The step boot of the application ${app}
ConditionPathIsSymbolicLink=${stateDirectory(app)}/current
ConditionPathExists=${script}

[Service]
ExecStartPre=/bin/sh ${script} before
ExecStart=/bin/sh ${script}
SyslogIdentifier=${app}.boot
RuntimeDirectory=${RUNTIME_PARENT}/${app}.boot
# The processes wait for the first command, and the agent waits for them.
TimeoutStartSec=10
TimeoutStopSec=5
OOMPolicy=continue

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
  const scripts = scriptDirectory(name);
  const words = processes.map(({ name, port }) => port === undefined ? name : `${name}=${port}`);
  const serve = `${program} app serve ${name} ${step} $SERF_PROCESSES`;
  const locked = [
    ...asApplication(name),
    `ExecStopPost=-/bin/sh ${scripts}/ended ${step}`,
    `ExecStart=flock ${stateDirectory(name)} ${serve}`,
  ];
  const settings = {
    prepare: [`OOMScoreAdjust=${BUILD_OOM_SCORE}`, ...locked],
    switch: [...locked, "# Only this runs as root.", `ExecStart=+/bin/sh ${scripts}/restart`],
    logs: [
      "# Neither the agent nor the application may read the whole journal.",
      "DynamicUser=yes",
      "SupplementaryGroups=systemd-journal",
      `ExecStart=${serve}`,
    ],
  };
  return `# If a command changed while the step runs, systemd would skip the later ones.
Environment="SERF_PROCESSES=${words.join(" ")}"
${settings[step].join("\n")}`;
}
