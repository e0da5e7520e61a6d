/** The two steps of a deployment. systemd starts them as the application's user, one at a time. */
import { Buffer } from "node:buffer";
import { attempt } from "../base/attempt.ts";
import { NO_BYTES } from "../base/bytes.ts";
import type { Platform } from "../platform/platform.ts";
import { AppError, type Process } from "./app.ts";
import { ENV_FILE, parseEnvFile } from "./env_file.ts";
import { parseProcfile } from "./procfile.ts";
import { checkTextSize } from "./saved_text.ts";
import { DEPLOYMENT, type Deployment } from "./sent_files.ts";
import { outputOf, quote } from "./shell.ts";
import type { Caller } from "./step_protocol.ts";
import type { Version, Versions } from "./versions.ts";

export interface StepContext {
  readonly caller: Caller;
  /** Those of this host. */
  readonly processes: readonly Process[];
  readonly versions: Versions;
  readonly platform: Pick<Platform, "runScript">;
}

/** A step that has received all its input. Its commands end when the handler does. */
interface Work extends StepContext {
  readonly signal: AbortSignal;
}

/** How much of a command's output is searched for its last line, in characters. */
const TAIL_LENGTH_MAX = 1_000;

/** Unpacks, builds and releases a version, as far as that has not succeeded before. @throws {AppError} */
export async function prepare(context: StepContext): Promise<void> {
  const { caller, versions } = context;
  const deployment = await caller.request(DEPLOYMENT);
  checkSecrets(deployment, versions);
  const variables = parseEnvFile(Buffer.from(deployment.env, "base64"));
  const known = versions.find(deployment.digest);
  const path = known?.path ?? versions.nextPath();
  for (const surplus of versions.surplus(path)) await removeTree(surplus, context);
  if (known === undefined) await receiveArchive(path, deployment.archiveBytes, caller);
  const work = { ...context, signal: caller.watch() };
  const version = known ?? await build(path, deployment, variables, work);
  checkPorts(path, work);
  if (deployment.trigger !== "rollout" || version.isReleased) return;
  await runLine(path, "release", work);
  await versions.save({ ...version, isReleased: true });
}

/** Makes a prepared version the running one. The step's unit then restarts the processes. @throws {AppError} */
export async function switchVersion({ caller, processes, versions }: StepContext): Promise<void> {
  const { digest, label } = await caller.request(DEPLOYMENT);
  const version = versions.find(digest);
  if (version === undefined) {
    throw new AppError("Another deployment has replaced this version on the disk. Roll it out again");
  }
  await versions.switchTo(version, label);
  const idle = processes.filter(({ name }) => !hasLine(version.path, name))
    .map(({ name }) => `The Procfile has no ${name}, so that service does nothing`);
  caller.say([`installed ${label}`, ...idle, ...version.notes].join(". "));
}

function checkSecrets({ hasEnv, trigger }: Deployment, versions: Versions): void {
  if (hasEnv || trigger === "rollback" || trigger === "catch-up" || !versions.running?.hasEnv) return;
  throw new AppError(
    "This version has no .env, but the running one has. Add -keep-files to keep it, or -file=.env, which may be empty",
  );
}

function checkPorts(path: string, { processes }: StepContext): void {
  const missing = processes.find(({ name, port }) => port !== undefined && !hasLine(path, name));
  if (missing === undefined) return;
  throw new AppError(
    `The Procfile has no ${missing.name}, which this host serves on port ${missing.port}. Add that line, or repeat 'serf app add' without it`,
  );
}

async function receiveArchive(path: string, bytes: number, caller: Caller): Promise<void> {
  await Deno.mkdir(path);
  await Deno.writeFile(`${path}/archive`, ReadableStream.from(caller.receive(bytes)));
}

/** It works in the final directory, because a virtualenv and other products of a build cannot move. */
async function build(
  path: string,
  { digest, hasEnv }: Deployment,
  variables: ReadonlyMap<string, string>,
  work: Work,
): Promise<Version> {
  try {
    await run("tar", `cd ${quote(path)} && mkdir app && tar -xf archive -C app && rm archive`, work);
    await writeScripts(path, readProcfile(`${path}/app/Procfile`), variables);
    checkPorts(path, work);
    const notes = notesOn(path, variables);
    await runLine(path, "build", work);
    // After a power failure, the record must not promise files that are lost.
    await run("sync", `sync --file-system ${quote(path)}`, work);
    const version = { path, digest, hasEnv, notes, isReleased: false, lastUse: 0 };
    await work.versions.save(version);
    return version;
  } catch (error) {
    await removeTree(path, work);
    throw error;
  }
}

function readProcfile(path: string): Map<string, string> {
  const facts = attempt(() => Deno.statSync(path));
  if (facts?.isFile !== true) {
    throw new AppError(
      "The archive has no Procfile at its top. Pack it with: tar -czf app.tar.gz -C DIRECTORY .",
    );
  }
  checkTextSize("Procfile", facts.size);
  return parseProcfile(Deno.readFileSync(path));
}

async function writeScripts(
  path: string,
  commands: ReadonlyMap<string, string>,
  variables: ReadonlyMap<string, string>,
): Promise<void> {
  // Without `command`, a name that the shell protects, such as UID in bash, would end the script.
  const exports = [...variables].filter(([name]) => name !== "PORT")
    .map(([name, value]) => `command export ${name}=${quote(value)}\n`);
  await Deno.mkdir(`${path}/run`, { mode: 0o700 });
  await Deno.writeTextFile(`${path}/run/.env`, `cd ${quote(`${path}/app`)} || exit\n${exports.join("")}`);
  for (const [name, command] of commands) {
    const script = `. ${quote(`${path}/run/.env`)}\nexec /bin/sh -c ${quote(command)}\n`;
    await Deno.writeTextFile(`${path}/run/${name}`, script);
  }
}

function notesOn(path: string, variables: ReadonlyMap<string, string>): string[] {
  return [
    ...variables.has("PORT") ? ["PORT in .env is ignored"] : [],
    ...exists(`${path}/app/${ENV_FILE}`) ? ["The .env in the archive is ignored: send it with -file"] : [],
  ];
}

function hasLine(path: string, name: string): boolean {
  return exists(`${path}/run/${name}`);
}

function exists(path: string): boolean {
  return attempt(() => Deno.lstatSync(path)) !== undefined;
}

/** Runs a line of the Procfile, if there is one with this name. */
async function runLine(path: string, name: string, work: Work): Promise<void> {
  if (!hasLine(path, name)) return;
  work.caller.say(`Running ${name}`);
  await run(name, `exec /bin/sh ${quote(`${path}/run/${name}`)}`, work);
}

/** @throws {AppError} with the last line of the output, because screens with little room show only that message. */
async function run(what: string, command: string, { caller, platform, signal }: Work): Promise<void> {
  const decoder = new TextDecoder();
  let tail = "";
  const onOutput = (chunk: Uint8Array) => {
    caller.print(chunk);
    tail = (tail + decoder.decode(chunk, { stream: true })).slice(-TAIL_LENGTH_MAX);
  };
  signal.throwIfAborted();
  const options = { env: {}, input: NO_BYTES, onOutput, abort: signal };
  const { failure } = await platform.runScript(command, options);
  signal.throwIfAborted();
  if (tail !== "" && !tail.endsWith("\n")) caller.say("");
  if (failure === undefined) return;
  const lastLine = tail.trim().split(/[\r\n]/).at(-1)!;
  throw new AppError(`${what} has ended with ${failure}${lastLine === "" ? "" : `: ${lastLine}`}`);
}

/** Archives and builds can make read-only directories. */
async function removeTree(path: string, { platform }: StepContext): Promise<void> {
  // A version that is half deleted must not count as built.
  const command = `rm -f ${quote(`${path}/record.json`)}; chmod -fR u+rwX ${quote(path)}; rm -rf ${
    quote(path)
  }`;
  await outputOf(command, platform);
}
