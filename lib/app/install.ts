/** Adds an application to this host, or removes it. This runs as root, and opens no file of the application. */
import { attempt } from "../base/attempt.ts";
import type { Platform } from "../platform/platform.ts";
import { configPath, configText } from "./agent_config.ts";
import {
  type App,
  AppError,
  scriptDirectory,
  STATE_PARENT,
  stateDirectory,
  STEPS,
  UNIT_DIRECTORY,
  userOf,
} from "./app.ts";
import { scriptsOf } from "./scripts.ts";
import { outputOf } from "./shell.ts";
import {
  type AgentService,
  processUnitName,
  readUnit,
  socketUnitName,
  type UnitFacts,
  unitsOf,
} from "./units.ts";

type Host = Pick<Platform, "files" | "runScript" | "listeningPorts">;

interface PresentUnit extends UnitFacts {
  readonly name: string;
}

export interface HostFile {
  readonly path: string;
  readonly text: string;
  readonly mode: number;
}

/** The time in which load balancers notice that a service has left DNS. */
const DRAIN_S = 2;

/** All that {@linkcode addApp} writes. The first one is the agent's configuration. */
export function filesOf(app: App, agent: AgentService): HostFile[] {
  const inside = (directory: string, texts: ReadonlyMap<string, string>, mode: number) =>
    Array.from(texts, ([name, text]) => ({ path: `${directory}/${name}`, text, mode }));
  return [
    { path: configPath(app.name, agent.unit), text: configText(app), mode: 0o644 },
    ...inside(UNIT_DIRECTORY, unitsOf(app, agent), 0o644),
    ...inside(scriptDirectory(app.name), scriptsOf(app.name, agent.program), 0o755),
  ];
}

/** @param unit such as `serf@cache`. */
export async function findAgentService(unit: string, host: Host): Promise<AgentService> {
  const command = await outputOf(`systemctl show --property=ExecStart ${unit}`, host).catch(() => "");
  return { unit, program: /\bpath=([\w./-]+\/serf) /.exec(command)?.[1] ?? "/usr/bin/serf" };
}

/** Can be repeated, also after a failure. It restarts only a process whose port changes. @throws {AppError} */
export async function addApp(app: App, agent: AgentService, host: Host): Promise<void> {
  const present = presentUnits(host);
  const own = present.filter((unit) => unit.app === app.name);
  await checkNames(app, agent, own, host);
  await checkPorts(app, present, host);
  const [config, ...others] = filesOf(app, agent);
  await writeConfig(config!, agent, host);
  await provideUser(app.name, host);
  await host.files.ownDirectory(scriptDirectory(app.name), 0o755);
  for (const file of others) await writeFile(file, host);

  const sockets = STEPS.map((step) => socketUnitName(app.name, step));
  const processes = app.processes.map((process) => processUnitName(app.name, process));
  const hasMoved = (name: string, index: number) =>
    own.some((unit) => unit.name === name && unit.port !== app.processes[index]!.port);
  await systemctl("enable --quiet", [...sockets, ...processes], host);
  await systemctl("start", sockets, host);
  await reloadAgent(agent.unit, host);
  const wanted = unitsOf(app, agent);
  await removeUnits(own.filter(({ name }) => !wanted.has(name)), host);
  await systemctl("try-restart", processes.filter(hasMoved), host);
  await systemctl("start", processes, host);
}

/** Keeps the user and its directory. @throws {AppError} */
export async function removeApp(app: string, host: Host): Promise<void> {
  const own = presentUnits(host).filter((unit) => unit.app === app);
  if (own.length === 0) throw new AppError(`This host has no application ${app}`);
  for (const agentUnit of agentUnitsAmong(own)) {
    await host.files.remove(configPath(app, agentUnit));
    await reloadAgent(agentUnit, host);
  }
  await removeUnits(own, host);
  await outputOf(`rm -rf ${scriptDirectory(app)}`, host);
}

/** The units of all applications. */
function presentUnits({ files }: Host): PresentUnit[] {
  return files.listDirectory(UNIT_DIRECTORY).flatMap(({ name }) => {
    const facts = attempt(() => readUnit(files.readText(`${UNIT_DIRECTORY}/${name}`)));
    return facts === undefined ? [] : { ...facts, name };
  });
}

function agentUnitsAmong(units: readonly PresentUnit[]): string[] {
  return [...new Set(units.flatMap(({ agentUnit }) => agentUnit ?? []))];
}

/** Nothing that belongs to somebody else is taken over. */
async function checkNames(
  app: App,
  agent: AgentService,
  own: readonly PresentUnit[],
  host: Host,
): Promise<void> {
  const taken = (what: string) => new AppError(`This host has ${what} already. Choose another name`);
  const other = agentUnitsAmong(own).find((unit) => unit !== agent.unit);
  if (other !== undefined) {
    throw new AppError(
      `The application ${app.name} belongs to the agent ${other}. Remove it first, or choose another name`,
    );
  }
  for (const name of unitsOf(app, agent).keys()) {
    if (own.some((unit) => unit.name === name)) continue;
    const state = await outputOf(
      `systemctl show --property=LoadState --value ${name.replace("@", "@0")}`,
      host,
    );
    if (state !== "not-found") throw taken(`a unit ${name}`);
  }
  const home = await homeOf(userOf(app.name), host);
  if (home !== undefined && home !== `${stateDirectory(app.name)}/home`) {
    throw taken(`a user ${userOf(app.name)}`);
  }
  const path = configPath(app.name, agent.unit);
  const config = attempt(() => host.files.readText(path));
  if (config !== undefined && !config.includes(scriptDirectory(app.name))) throw taken(`a file ${path}`);
}

/** Another program at the port would pass the check in place of the application. */
async function checkPorts(app: App, present: readonly PresentUnit[], host: Host): Promise<void> {
  const listening = await host.listeningPorts();
  for (const port of app.processes.flatMap(({ port }) => port ?? [])) {
    const owner = present.find((unit) => unit.port === port)?.app;
    if (owner === app.name || owner === undefined && !listening?.has(port)) continue;
    const user = owner === undefined ? "Another program" : `The application ${owner}`;
    throw new AppError(`${user} has the port ${port}. Choose another one`);
  }
}

/** If the agent would refuse the file, the earlier state returns. */
async function writeConfig(config: HostFile, { unit, program }: AgentService, host: Host): Promise<void> {
  const earlier = attempt(() => host.files.readText(config.path));
  await writeFile(config, host);
  try {
    await outputOf(`${program} validate /etc/${unit}`, host);
  } catch (error) {
    if (earlier === undefined) await host.files.remove(config.path);
    else await writeFile({ ...config, text: earlier }, host);
    throw error;
  }
}

async function writeFile({ path, text, mode }: HostFile, { files }: Host): Promise<void> {
  await files.writeText(path, text, mode);
  // With a strict umask, the agent and the application could not read it.
  await Deno.chmod(path, mode);
}

async function provideUser(app: string, host: Host): Promise<void> {
  const user = userOf(app);
  const root = stateDirectory(app);
  if (await homeOf(user, host) === undefined) {
    const options =
      `--system --user-group --no-create-home --home-dir ${root}/home --shell /usr/sbin/nologin`;
    await outputOf(`useradd ${options} ${user}`, host);
  }
  await host.files.ownDirectory(STATE_PARENT, 0o755);
  // Others can only see whether the link `current` exists.
  await outputOf(`install -d -o ${user} -g ${user} -m 751 ${root}`, host);
  const asUser = `setpriv --reuid=${user} --regid=${user} --clear-groups --reset-env --no-new-privs`;
  await outputOf(`${asUser} mkdir -p -m 750 ${root}/home ${root}/data`, host);
}

/** @returns undefined if there is no such user. */
async function homeOf(user: string, host: Host): Promise<string | undefined> {
  return (await outputOf(`getent passwd ${user} || true`, host)).split(":")[5];
}

async function reloadAgent(unit: string, host: Host): Promise<void> {
  await outputOf(`if systemctl is-active --quiet ${unit}; then systemctl reload ${unit}; fi`, host);
}

/** Call it after the agent has lost their checks. */
async function removeUnits(units: readonly PresentUnit[], host: Host): Promise<void> {
  if (units.length === 0) return;
  const names = units.map(({ name }) => name);
  await outputOf(`sleep ${DRAIN_S}`, host);
  // A step that still runs would start the processes again.
  await systemctl("stop", names.map((name) => `'${name.replace("@", "@*")}'`), host);
  await systemctl("disable --quiet --no-reload", names.filter((name) => !name.includes("@")), host);
  for (const name of names) await host.files.remove(`${UNIT_DIRECTORY}/${name}`);
  await outputOf("systemctl daemon-reload", host);
}

async function systemctl(verb: string, units: readonly string[], host: Host): Promise<void> {
  if (units.length > 0) await outputOf(`systemctl ${verb} ${units.join(" ")}`, host);
}
