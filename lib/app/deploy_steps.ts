/**
 * Implements the two steps that deploy an application: `prepare` and `switch`. systemd runs them one at a time, as the
 * application's user.
 */
import { dirname } from "node:path";
import { attempt } from "../base/attempt.ts";
import { decodeBase64 } from "../base/base64.ts";
import { NO_BYTES } from "../base/bytes.ts";
import { mentionsFullDisk } from "../base/error_kinds.ts";
import { errorText } from "../base/error_text.ts";
import { MOUNT_TABLE_PATH, mountPointsIn } from "../base/mount_table.ts";
import { looksLikeFlag, shellWord } from "../base/shell_command.ts";
import { AppError, type Process } from "./app.ts";
import { ENV_FILE } from "../app_contract/file_names.ts";
import { REACH_FUNCTION } from "./listeners.ts";
import { DEPLOYMENT, type Deployment } from "./sent_files.ts";
import { outputOf, quote } from "./shell.ts";
import { linesOnDroppedVariables, notesOnChangedVariables, notesOnSwitch } from "./switch_notes.ts";
import { SENT_ENV } from "./variables.ts";
import {
  type DataContext,
  linkPersistedPaths,
  notesOnWrittenFiles,
  requireLinksAfterRelease,
  requireNoDataLeftBehind,
  rescueWrittenFiles,
} from "./version_data.ts";
import { readProcfile, readVariables, writeScripts } from "./version_scripts.ts";
import type { Version, Versions } from "./versions.ts";
import { recordBuiltFiles, recordingRelease } from "./written_files.ts";

export interface StepContext extends DataContext {
  /** The processes that this host runs. */
  readonly processes: readonly Process[];
}

/** The context of a step that has received all its input. `signal` kills its commands if the handler exits. */
interface Work extends StepContext {
  readonly signal: AbortSignal;
}

/** How many characters to keep from the end of a command's output, to find the cause of a failure. */
const TAIL_LENGTH_MAX = 1_000;
/** Where tar lists what it has read. Relative to a version's directory. */
const TAR_INDEX = "archive-index";
/** The summary lines that tar prints after an error. They don't identify the cause. */
const TAR_SUMMARY =
  /Exiting with failure status|Error is not recoverable|Child (?:returned|died)|Skipping to next/;

/** Unpacks and builds a version unless it is on the disk, and runs its `release` command. @throws {AppError} */
export async function prepare(context: StepContext): Promise<void> {
  const { caller, versions } = context;
  const deployment = await caller.request(DEPLOYMENT);
  checkSecrets(deployment, versions);
  const known = versions.find(deployment.digest);
  const path = known?.path ?? versions.nextPath();
  const replaced = replacedBy(path, versions);
  if (replaced !== undefined && !isUrgent(deployment)) await requireNoDataLeftBehind(replaced, context);
  for (const surplus of versions.surplus(path)) await removeTree(surplus, context);
  if (known === undefined) await receiveArchive(path, deployment.archiveBytes, context);
  const work = { ...context, signal: caller.watch() };
  const version = known ?? await build(path, deployment, work);
  checkPorts(path, work);
  if (path !== versions.running?.path) await linkPersistedPaths(path, work);
  for (const line of linesOnDroppedVariables(version, versions)) caller.say(line);
  if (deployment.trigger === "rollout") await release(version, deployment.label, work);
}

/** An earlier success counts only for the running version, because the database may have been restored since then. */
async function release(version: Version, label: string, work: Work): Promise<void> {
  const { platform, versions } = work;
  if (version.isReleased && version.path === versions.running?.path) return;
  if (hasLine(version.path, "release")) {
    await recordingRelease(
      version.path,
      version.lastUse > 0,
      platform,
      () => runRelease(version, label, work),
    );
  }
  await versions.save({ ...version, isReleased: true });
}

async function runRelease(version: Version, label: string, work: Work): Promise<void> {
  const { app, versions } = work;
  await runLine(version.path, "release", work).catch((error) => {
    if (!(error instanceof AppError) || !versions.hasBeenReplaced(version)) throw error;
    const command = `serf rollback ${app} ${!looksLikeFlag(label) && shellWord(label) || "VERSION"}`;
    // The advice comes first, because a host's result is truncated.
    throw new AppError(`To go back without running release, use \`${command}\`. ${error.message}`);
  });
  if (version.path !== versions.running?.path) await requireLinksAfterRelease(version.path, work);
}

/** Makes a prepared version the running one. The step's unit then restarts the processes. @throws {AppError} */
export async function switchVersion(context: StepContext): Promise<void> {
  const { caller, processes, versions } = context;
  const { digest, label, trigger } = await caller.request(DEPLOYMENT);
  const version = versions.find(digest);
  if (version === undefined) {
    throw new AppError("Another deployment replaced this version on disk. Roll it out again");
  }
  for (const process of processes) await recordReach(process, trigger, context);
  const replaced = replacedBy(version.path, versions);
  // A path may have been persisted since the version was prepared.
  if (replaced !== undefined) await linkPersistedPaths(version.path, context);
  const notes = [
    ...replaced === undefined ? [] : await notesOnWrittenFiles(replaced, context),
    ...notesOnSwitch(version, versions, processes),
  ];
  const changes = notesOnChangedVariables(version, versions);
  await versions.switchTo(version, label);
  caller.say([`installed ${label}`, ...notes].join(". "));
  for (const line of changes) caller.say(line);
}

/** The `address` check requires a process to stay public if it was in the previous version. Rollbacks are exempt. */
async function recordReach({ name, port }: Process, trigger: string, context: StepContext): Promise<void> {
  if (port === undefined) return;
  if (trigger === "rollback") return await context.versions.setPublic(name, false);
  const reach = await outputOf(`${REACH_FUNCTION}; reach ${port}`, context.platform);
  if (reach === "public") await context.versions.setPublic(name, true);
}

/** The path of the running version, unless that is `path`. */
function replacedBy(path: string, { running }: Versions): string | undefined {
  return running?.path === path ? undefined : running?.path;
}

/** True for a deployment that restores service, and so must not be refused as a precaution. */
function isUrgent({ trigger }: Deployment): boolean {
  return trigger === "rollback" || trigger === "catch-up";
}

function checkSecrets(deployment: Deployment, versions: Versions): void {
  if (deployment.hasEnv || isUrgent(deployment) || !versions.running?.hasEnv) return;
  throw new AppError(
    "This version has no .env, but the running version has one. Omit -drop=.env, or send a new one (even empty) with -file=.env",
  );
}

function checkPorts(path: string, { processes }: StepContext): void {
  const missing = processes.find(({ name, port }) => port !== undefined && !hasLine(path, name));
  if (missing === undefined) return;
  throw new AppError(
    `The Procfile has no ${missing.name}, which this host serves on port ${missing.port}. Add that line, or rerun 'serf app add' without it`,
  );
}

/** Deletes the partial archive on failure, because the running version needs space on the same disk. */
async function receiveArchive(path: string, bytes: number, context: StepContext): Promise<void> {
  const { caller } = context;
  try {
    await Deno.mkdir(path);
    for await (const chunk of caller.receive(bytes)) {
      await Deno.writeFile(`${path}/archive`, chunk, { append: true });
    }
  } catch (error) {
    await removeTree(path, context);
    await caller.skipRest();
    throw mentionsFullDisk(errorText(error)) ? new AppError(diskFullText(path)) : error;
  }
}

/** Builds the version in its final directory, because build artifacts such as a virtualenv cannot be moved. */
async function build(
  path: string,
  { digest, hasEnv, env, trigger }: Deployment,
  work: Work,
): Promise<Version> {
  try {
    const envFile = decodeBase64(env);
    const strictness = { isRollout: trigger === "rollout", running: work.versions.running };
    const { variables, notes: envNotes } = readVariables(envFile, work.versions.dataDirectory, strictness);
    await unpack(path, work);
    await checkArchiveEnd(path, strictness.isRollout, work);
    await writeScripts(path, readProcfile(path, strictness), variables);
    await Deno.writeFile(`${path}/${SENT_ENV}`, envFile, { mode: 0o600 });
    checkPorts(path, work);
    const notes = [...envNotes, ...notesOnArchive(path, hasEnv)];
    await runLine(path, "build", work);
    await recordBuiltFiles(path, work.platform);
    // Flush the files before saving the record, so that a power failure cannot leave a record without its files.
    await run("sync", `sync --file-system ${quote(path)}`, work);
    const version = { path, digest, hasEnv, notes, isReleased: false, lastUse: 0 };
    await work.versions.save(version);
    return version;
  } catch (error) {
    await removeTree(path, work);
    throw error;
  }
}

async function unpack(path: string, work: Work): Promise<void> {
  // Archives created on macOS can list a directory's files after other directories. By default, tar would already have
  // restored that directory's permissions, which may be read-only.
  const tar = `LC_ALL=C tar --delay-directory-restore -xvRf archive --index-file=${TAR_INDEX} -C app`;
  await run("tar", `cd ${quote(path)} && mkdir app && ${tar} && rm archive`, work, (lines) => {
    if (lines.some(mentionsFullDisk)) return diskFullText(path);
    const missing = /(\w+): Cannot exec/.exec(lines.join("\n"))?.[1];
    if (missing !== undefined) {
      return `${missing} is not installed on this host. Install it, or compress with gzip`;
    }
    return lines.findLast((line) => !TAR_SUMMARY.test(line));
  });
}

/** tar accepts an archive that stops between two files, so look for the end marker in its index. */
async function checkArchiveEnd(path: string, isRollout: boolean, { platform }: Work): Promise<void> {
  const index = quote(`${path}/${TAR_INDEX}`);
  const last = await outputOf(`tail -n 1 ${index} && rm ${index}`, platform);
  if (!isRollout || /^block \d+: \*\* Block of NULs \*\*$/.test(last)) return;
  throw new AppError(
    "The archive is incomplete: it has no end marker. Create it again, and send it with -file",
  );
}

function diskFullText(path: string): string {
  return `Not enough disk space in ${dirname(path)} for this version. Free up some space`;
}

function notesOnArchive(path: string, hasEnv: boolean): string[] {
  if (!exists(`${path}/app/${ENV_FILE}`)) return [];
  return [
    `The .env in the archive is ignored: ${
      hasEnv ? "only the one sent with -file is used" : "send it with -file"
    }`,
  ];
}

function hasLine(path: string, name: string): boolean {
  return exists(`${path}/run/${name}`);
}

function exists(path: string): boolean {
  return attempt(() => Deno.lstatSync(path)) !== undefined;
}

/** Runs the named Procfile entry, if it exists. */
async function runLine(path: string, name: string, work: Work): Promise<void> {
  if (!hasLine(path, name)) return;
  work.caller.say(`Running ${name}`);
  await run(name, `exec /bin/sh ${quote(`${path}/run/${name}`)}`, work);
}

/**
 * @param causeIn finds the cause of a failure in the last lines of the output.
 * @throws {AppError} that includes the cause, because compact views show only the error message.
 */
async function run(
  what: string,
  command: string,
  { caller, platform, signal }: Work,
  causeIn = (lines: string[]) => lines.at(-1),
): Promise<void> {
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
  const cause = causeIn(tail.trim().split(/[\r\n]+/));
  throw new AppError(`${what} failed with ${failure}${cause ? `: ${cause}` : ""}`);
}

/**
 * Deletes a version, including any read-only directories that its archive or build created. Skips the version if
 * `serf app run` holds a lock on it, or if the files that it wrote cannot be kept.
 */
async function removeTree(path: string, context: StepContext): Promise<void> {
  const { caller, platform } = context;
  if (!exists(path)) return;
  const [mountPoint] = mountPointsIn(Deno.realPathSync(path), Deno.readTextFileSync(MOUNT_TABLE_PATH));
  if (mountPoint !== undefined) {
    return caller.say(`${path} was not deleted, because ${mountPoint} is a mount point. Unmount it`);
  }
  const ifUnlocked = (script: string) =>
    outputOf(
      `flock --nonblock --conflict-exit-code=0 ${quote(path)} sh -c ${quote(script)} ${quote(path)}`,
      platform,
    );
  if (await ifUnlocked('chmod -fR u+rwX "$0"; echo unlocked') === "") return;
  try {
    await rescueWrittenFiles(path, context);
  } catch (error) {
    return caller.say(`${path} was not deleted. ${errorText(error)}`);
  }
  // Delete these files first, so that a partly deleted version counts as neither built nor used.
  await ifUnlocked('rm -f "$0/record.json" "$0/label"; rm -rf "$0"');
}
