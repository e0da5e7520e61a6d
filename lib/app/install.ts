/**
 * Installs or removes an application on this host. This code runs as root and never opens the application's own files.
 */
import { attempt } from "../base/attempt.ts";
import { decodeFirstValue, isObject, type JsonObject } from "../base/go_json.ts";
import type { Platform } from "../platform/platform.ts";
import { configPath, configText, processArguments } from "./agent_config.ts";
import {
  type App,
  AppError,
  bootLink,
  scriptDirectory,
  serviceOf,
  stateDirectory,
  UNIT_DIRECTORY,
  userOf,
} from "./app.ts";
import { homeOf, provideUser } from "./app_user.ts";
import { NEEDRESTART_DIRECTORY, needrestartFile, oneOffUnitName } from "./one_off.ts";
import { scriptsOf } from "./scripts.ts";
import { outputOf } from "./shell.ts";
import { type AgentService, processUnitName, readUnit, type UnitFacts, unitsOf } from "./units.ts";

type Host = Pick<Platform, "files" | "runScript" | "listeningPorts">;

interface PresentUnit extends UnitFacts {
  readonly name: string;
  readonly path: string;
}

export interface HostFile {
  readonly path: string;
  readonly text: string;
  /** For a new file. One that exists keeps its mode, which may protect a secret. */
  readonly mode: number;
}

/** The time in which load balancers notice that a service has left DNS. */
const DRAIN_S = 2;

/** All that {@linkcode addApp} writes. The first one is the agent's configuration. @throws {AppError} */
export function filesOf(app: App, agent: AgentService, host: Host): HostFile[] {
  const inside = (directory: string, texts: ReadonlyMap<string, string>, mode: number) =>
    Array.from(texts, ([name, text]) => ({ path: `${directory}/${name}`, text, mode }));
  const path = configPath(app.name, agent.unit);
  return [
    { path, text: configText(app, readConfig(path, host), servicesLostBy(app, host)), mode: 0o644 },
    ...inside(UNIT_DIRECTORY, unitsOf(app, agent), 0o644),
    ...inside(scriptDirectory(app.name), scriptsOf(app, agent.program), 0o755),
    { ...needrestartFile(app.name), mode: 0o644 },
  ];
}

/**
 * The process arguments with which the application was added; none for a new one.
 * @param agentUnit whose config file to read on a restored host, which has no units yet.
 */
export function presentProcesses(app: string, agentUnit: string, host: Host): string[] {
  const own = ownUnits(app, host).filter(isProcess);
  const config = readConfig(configPath(app, own[0]?.agentUnit ?? agentUnit), host);
  const restart = readFile(`${scriptDirectory(app)}/restart`, host)?.text;
  const found = processArguments(app, config, own.map(serviceIn), restart);
  // If the file has lost a check, the incomplete list would remove that process.
  return found.length < own.length ? [] : found;
}

/** The services of the application that this host runs now, and that `app` lacks. */
export function servicesLostBy(app: App, host: Host): string[] {
  const kept = app.processes.map((process) => processUnitName(app.name, process));
  return ownUnits(app.name, host).filter((unit) => isProcess(unit) && !kept.includes(unit.name))
    .map(serviceIn);
}

/** The services of `app` that somebody has turned off with `systemctl disable`. */
export function disabledServices(app: App, host: Host): string[] {
  const present = ownUnits(app.name, host).map(({ name }) => name);
  return app.processes.map((process) => serviceOf(app.name, process.name)).filter((service) =>
    present.includes(`${service}.service`) && host.files.stat(bootLink(service)) === undefined
  );
}

/** @param unit such as `serf@cache`. */
export async function findAgentService(unit: string, host: Host): Promise<AgentService> {
  const command = await outputOf(`systemctl show --property=ExecStart ${unit}`, host).catch(() => "");
  return { unit, program: /\bpath=([\w./-]+\/serf) /.exec(command)?.[1] ?? "/usr/bin/serf" };
}

/**
 * Can be repeated. It restarts only a process whose port changes. After a failure, the host is as it was.
 * @returns a warning, if there is one.
 * @throws {AppError}
 */
export async function addApp(app: App, agent: AgentService, host: Host): Promise<string | undefined> {
  const own = ownUnits(app.name, host);
  await checkNames(app, agent, own, host);
  await checkPorts(app, host);
  const files = filesOf(app, agent, host);
  const paths = new Set([...files.map(({ path }) => path), ...own.map(({ path }) => path)]);
  const earlier = [...paths].flatMap((path) => readFile(path, host) ?? []);
  const root = stateDirectory(app.name);
  const hasHadRoot = host.files.stat(root) !== undefined;
  const hasHadUser = await homeOf(userOf(app.name), host) !== undefined;
  const earlierConfig = readFile(files[0]!.path, host);
  await writeConfig(files[0]!, agent, host);
  try {
    const warning = await provideUser(app.name, host);
    await install(app.name, files, agent.unit, host);
    return warning;
  } catch (error) {
    const patient = ignoringFailures(host);
    if (own.length === 0) await uninstall(app.name, [agent.unit], patient, earlierConfig);
    else await install(app.name, earlier, agent.unit, patient);
    if (!hasHadRoot) await outputOf(`rm -r ${root}`, patient);
    if (!hasHadUser) await outputOf(`userdel ${userOf(app.name)}`, patient);
    throw error;
  }
}

/** Keeps the user and its directory. @throws {AppError} */
export async function removeApp(app: string, host: Host): Promise<void> {
  await uninstall(app, agentUnitsOf(app, host), host);
}

/** @throws {AppError} if the host does not have the application. */
export function agentUnitsOf(app: string, host: Host): string[] {
  const own = ownUnits(app, host);
  if (own.length === 0) throw new AppError(`This host has no application named ${app}`);
  return agentUnitsAmong(own);
}

/** Writes the files, starts their units, and removes the other units of the application. */
async function install(
  app: string,
  files: readonly HostFile[],
  agentUnit: string,
  host: Host,
): Promise<void> {
  const before = ownUnits(app, host);
  await host.files.ownDirectory(scriptDirectory(app), 0o755);
  // needrestart may be installed only later.
  await outputOf(`umask 022; mkdir -p ${NEEDRESTART_DIRECTORY}`, host);
  for (const file of files) await writeFile(file, host);
  const isWanted = (unit: PresentUnit) => files.some(({ path }) => path === unit.path);
  const units = ownUnits(app, host).filter(isWanted);
  const sockets = units.filter(({ name }) => name.endsWith(".socket"));
  const processes = units.filter(isProcess);
  const hasMoved = ({ name, port }: PresentUnit) =>
    before.some((old) => old.name === name && old.port !== port);
  await systemctl("enable --quiet", [...sockets, ...processes], host);
  await systemctl("start", sockets, host);
  await reloadAgent(agentUnit, host);
  await removeUnits(before.filter((unit) => !isWanted(unit)), host);
  await systemctl("try-restart", processes.filter(hasMoved), host);
  await systemctl("start", processes, host);
}

/** @param restored the config file to leave in place. On a restored host, nothing else has the processes and signers. */
async function uninstall(
  app: string,
  agentUnits: readonly string[],
  host: Host,
  restored?: HostFile,
): Promise<void> {
  for (const agentUnit of agentUnits) {
    if (restored === undefined) await host.files.remove(configPath(app, agentUnit));
    else await writeFile(restored, host);
    await reloadAgent(agentUnit, host);
  }
  await removeUnits(ownUnits(app, host), host);
  await systemctl("stop", [{ name: oneOffUnitName(app, "*") }], host);
  await outputOf(`rm -rf ${scriptDirectory(app)} ${needrestartFile(app).path}`, host);
}

/** A command that failed during a change can fail again while undoing it. The remaining commands must still run. */
function ignoringFailures(host: Host): Host {
  return { ...host, runScript: (script, options) => host.runScript(`${script} || true`, options) };
}

/** The units of all applications. */
function presentUnits({ files }: Host): PresentUnit[] {
  return (attempt(() => files.listDirectory(UNIT_DIRECTORY)) ?? []).flatMap(({ name }) => {
    const path = `${UNIT_DIRECTORY}/${name}`;
    const facts = attempt(() => readUnit(name, files.readText(path)));
    return facts === undefined ? [] : { ...facts, name, path };
  });
}

export function ownUnits(app: string, host: Host): PresentUnit[] {
  return presentUnits(host).filter((unit) => unit.app === app);
}

function isProcess({ agentUnit }: PresentUnit): boolean {
  return agentUnit !== undefined;
}

function serviceIn({ name }: PresentUnit): string {
  return name.replace(/\.service$/, "");
}

function agentUnitsAmong(units: readonly PresentUnit[]): string[] {
  return [...new Set(units.flatMap(({ agentUnit }) => agentUnit ?? []))];
}

export function readFile(path: string, { files }: Host): HostFile | undefined {
  return attempt(() => ({ path, text: files.readText(path), mode: 0o644 }));
}

function readConfig(path: string, host: Host): JsonObject {
  const config = attempt(() => decodeFirstValue(readFile(path, host)?.text ?? "{}"));
  if (isObject(config)) return config;
  throw new AppError(`${path} is not a JSON object, so its settings would be lost. Fix or delete the file`);
}

/** Nothing that belongs to somebody else is taken over. */
async function checkNames(
  app: App,
  agent: AgentService,
  own: readonly PresentUnit[],
  host: Host,
): Promise<void> {
  const taken = (what: string) => new AppError(`This host already has ${what}. Choose another name`);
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
async function checkPorts(app: App, host: Host): Promise<void> {
  const present = presentUnits(host);
  const listening = await host.listeningPorts();
  for (const port of app.processes.flatMap(({ port }) => port ?? [])) {
    const owner = present.find((unit) => unit.port === port)?.app;
    if (owner === app.name || owner === undefined && !listening?.has(port)) continue;
    const user = owner === undefined ? "Another program" : `The application ${owner}`;
    throw new AppError(`${user} is already using port ${port}. Choose another port`);
  }
}

/** Restores the previous file if the agent would reject the new one. */
async function writeConfig(config: HostFile, { unit, program }: AgentService, host: Host): Promise<void> {
  const earlier = readFile(config.path, host);
  await writeFile(config, host);
  try {
    await outputOf(`${program} validate /etc/${unit}`, host);
  } catch (error) {
    if (earlier === undefined) await host.files.remove(config.path);
    else await writeFile(earlier, host);
    throw error;
  }
}

async function writeFile({ path, text, mode }: HostFile, { files }: Host): Promise<void> {
  const isNew = files.stat(path) === undefined;
  await files.writeText(path, text, mode);
  // With a strict umask, the agent and the application could not read it.
  if (isNew) await Deno.chmod(path, mode);
}

async function reloadAgent(unit: string, host: Host): Promise<void> {
  await outputOf(`if systemctl is-active --quiet ${unit}; then systemctl reload ${unit}; fi`, host);
}

/** Call it after the agent has lost their checks. */
async function removeUnits(units: readonly PresentUnit[], host: Host): Promise<void> {
  if (units.length === 0) return;
  await outputOf(`sleep ${DRAIN_S}`, host);
  // A step that still runs would start the processes again.
  await systemctl("stop", units.map(({ name }) => ({ name: name.replace("@", "@*") })), host);
  await systemctl("disable --quiet --no-reload", units.filter(({ name }) => !name.includes("@")), host);
  for (const { path } of units) await host.files.remove(path);
  await outputOf("systemctl daemon-reload", host);
}

async function systemctl(
  verb: string,
  units: readonly Pick<PresentUnit, "name">[],
  host: Host,
): Promise<void> {
  const words = units.map(({ name }) => name.includes("*") ? `'${name}'` : name);
  if (units.length > 0) await outputOf(`systemctl ${verb} ${words.join(" ")}`, host);
}
