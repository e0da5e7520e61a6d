/**
 * Installs or removes an application on this host. This code runs as root and never opens the application's own files.
 */
import { attempt } from "../base/attempt.ts";
import { decodeFirstValue, isObject, type JsonObject } from "../base/go_json.ts";
import type { Platform } from "../platform/platform.ts";
import { checkMsIn, configPath, configText, hasProxy, processArguments } from "./agent_config.ts";
import {
  type App,
  AppError,
  bootLink,
  disposableList,
  scriptDirectory,
  serviceOf,
  stateDirectory,
  UNIT_DIRECTORY,
  userOf,
} from "./app.ts";
import { pathsInList } from "./app_paths.ts";
import { homeOf, provideUser } from "./app_user.ts";
import { AT_LOCALHOST, LISTENERS_FUNCTION } from "./listeners.ts";
import { NEEDRESTART_DIRECTORY, needrestartFile, oneOffUnitName } from "./one_off.ts";
import { declareScript } from "./persisted_paths.ts";
import { scriptAsUserOf } from "./running_version.ts";
import { PROXY_FLAG, scriptsOf } from "./scripts.ts";
import { outputOf } from "./shell.ts";
import { type AgentService, processUnitName, readUnit, type UnitFacts, unitsOf } from "./units.ts";

type Host = Pick<Platform, "files" | "runScript">;

interface PresentUnit extends UnitFacts {
  readonly name: string;
  readonly path: string;
}

export interface HostFile {
  readonly path: string;
  readonly text: string;
  /** Applies only to a new file. An existing file keeps its mode, which may be protecting a secret. */
  readonly mode: number;
}

/** How long to wait for load balancers to notice that a service has left DNS. */
export const DRAIN_S = 2;

/** Returns all the files that {@linkcode addApp} writes, starting with the agent's config file. @throws {AppError} */
export function filesOf(app: App, agent: AgentService, host: Host): HostFile[] {
  const inside = (directory: string, texts: ReadonlyMap<string, string>, mode: number) =>
    Array.from(texts, ([name, text]) => ({ path: `${directory}/${name}`, text, mode }));
  const path = configPath(app.name, agent.unit);
  return [
    { path, text: configText(app, readConfig(path, host), servicesLostBy(app, host)), mode: 0o644 },
    ...inside(UNIT_DIRECTORY, unitsOf(app, agent), 0o644),
    ...inside(scriptDirectory(app.name), scriptsOf(app, agent), 0o755),
    { ...needrestartFile(app.name), mode: 0o644 },
    ...disposableFile(app, host),
  ];
}

/** The paths add up, because each refusal suggests a command with only its own path. */
function disposableFile({ name, disposable = [] }: App, host: Host): HostFile[] {
  const path = disposableList(name);
  const present = readFile(path, host);
  if (present === undefined && disposable.length === 0) return [];
  const paths = pathsInList([disposable.includes("") ? "" : present?.text, ...disposable].join("\n"));
  return [{ path, text: paths.map((each) => `${each}\n`).join(""), mode: 0o644 }];
}

/**
 * Returns the process arguments that the application was added with, or an empty list for a new application.
 * @param agentUnit selects the config file to read on a restored host, which has no units yet.
 */
export function presentProcesses(app: string, agentUnit: string, host: Host): string[] {
  const own = ownUnits(app, host).filter(isProcess);
  const config = readConfig(configPath(app, own[0]?.agentUnit ?? agentUnit), host);
  const restart = readFile(`${scriptDirectory(app)}/restart`, host)?.text;
  const found = processArguments(app, config, own.map(serviceIn), restart);
  // Don't return a partial list if a check is missing from the file, because that check's process would be removed.
  return found.length < own.length ? [] : found;
}

/** Returns the application's installed services that `app` no longer lists. */
export function servicesLostBy(app: App, host: Host): string[] {
  const kept = app.processes.map((process) => processUnitName(app.name, process));
  return ownUnits(app.name, host).filter((unit) => isProcess(unit) && !kept.includes(unit.name))
    .map(serviceIn);
}

export function servicesOf(app: string, host: Host): string[] {
  return ownUnits(app, host).filter(isProcess).map(serviceIn);
}

/** Returns how long a deployment waits for the application's health checks, if the user has set that. */
export function checkMsOf(app: string, host: Host): number | undefined {
  const [agentUnit] = agentUnitsOf(app, host);
  return agentUnit === undefined
    ? undefined
    : attempt(() => checkMsIn(readConfig(configPath(app, agentUnit), host)));
}

/** Returns the services of `app` that were disabled with `systemctl disable`. */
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
 * Installs or updates the application. This is idempotent, and restarts a process only if its port changes. On failure,
 * all changes are undone.
 * @returns a warning, if any.
 * @throws {AppError}
 */
export async function addApp(app: App, agent: AgentService, host: Host): Promise<string | undefined> {
  const own = ownUnits(app.name, host);
  await checkNames(app, agent, own, host);
  await checkPorts(app, agent, host);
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
    // The first catch-up can begin as soon as the agent has reloaded.
    if (app.persisted?.length) {
      await outputOf(scriptAsUserOf(app.name, declareScript(root, app.persisted)), host);
    }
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

/** Keeps the application's user account and state directory. @throws {AppError} */
export async function removeApp(app: string, host: Host): Promise<void> {
  await uninstall(app, agentUnitsOf(app, host), host);
}

/** @throws {AppError} if the application is not installed on this host. */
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
  // Create the directory even without needrestart, which may be installed later.
  await outputOf(`umask 022; mkdir -p ${NEEDRESTART_DIRECTORY}`, host);
  for (const file of files) await writeFile(file, host);
  const isWanted = (unit: PresentUnit) => files.some(({ path }) => path === unit.path);
  const units = ownUnits(app, host).filter(isWanted);
  const sockets = units.filter(({ name }) => name.endsWith(".socket"));
  const processes = units.filter(isProcess);
  const hasMoved = ({ name, port }: PresentUnit) =>
    before.some((old) => old.name === name && old.port !== port);
  await systemctl("enable --quiet", units.filter(({ name }) => !name.includes("@")), host);
  await systemctl("start", sockets, host);
  await reloadAgent(agentUnit, host);
  await removeUnits(before.filter((unit) => !isWanted(unit)), host);
  await systemctl("try-restart", processes.filter(hasMoved), host);
  await systemctl("start", processes, host);
}

/**
 * @param restored the config file to leave in place. On a host restored from a backup, it is the only record of the
 *   processes and signers.
 */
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

/** Refuses to take over a unit, user or config file that doesn't belong to this application and agent. */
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

/** Rejects a port if another program would answer the health check, or keep the process from listening. */
async function checkPorts(app: App, agent: AgentService, host: Host): Promise<void> {
  const present = presentUnits(host);
  const path = configPath(app.name, agent.unit);
  for (const process of app.processes) {
    const { name, port, isLocal } = process;
    const owner = present.find((unit) => unit.port === port)?.app;
    if (port === undefined || owner === app.name) continue;
    if (owner !== undefined) {
      throw new AppError(`The application ${owner} is already using port ${port}. Choose another port`);
    }
    if (hasProxy(app, process, readConfig(path, host))) continue;
    const isUsed = async (filter: string) =>
      await outputOf(`${LISTENERS_FUNCTION}; listeners ${port} | ${filter} || true`, host) !== "";
    const taken = `Another program is already using port ${port}`;
    if (await isUsed(AT_LOCALHOST)) {
      throw new AppError(
        `${taken}. Stop it, or choose another port. If it is a proxy for ${name}, stop it while you add the ` +
          `application, and then add ${PROXY_FLAG} to the address check in ${path}`,
      );
    }
    if (!isLocal && await isUsed("cat")) {
      throw new AppError(`${taken} on one address. Choose another port, or use ${name}=127.0.0.1:${port}`);
    }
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
  // Override the umask, which could otherwise keep the agent and the application from reading the file.
  if (isNew) await Deno.chmod(path, mode);
}

async function reloadAgent(unit: string, host: Host): Promise<void> {
  await outputOf(`if systemctl is-active --quiet ${unit}; then systemctl reload ${unit}; fi`, host);
}

/** Call this after removing the units' health checks from the agent. */
async function removeUnits(units: readonly PresentUnit[], host: Host): Promise<void> {
  if (units.length === 0) return;
  await outputOf(`sleep ${DRAIN_S}`, host);
  // Stop any running steps too, because they would start the processes again.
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
