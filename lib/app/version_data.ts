/** Keeps a deployment from losing the data that an application has written into the directory of a version. */
import { errorText } from "../base/error_text.ts";
import { printableLine } from "../base/printable.ts";
import { shellWord } from "../base/shell_command.ts";
import type { Platform } from "../platform/platform.ts";
import { AppError } from "./app.ts";
import { isCoveredBy, pathWord } from "./app_paths.ts";
import { linkScript, unlinkedPaths } from "./persisted_paths.ts";
import { rescueFiles } from "./rescue.ts";
import { outputOf } from "./shell.ts";
import type { Caller } from "./step_protocol.ts";
import { labelOf, type Versions } from "./versions.ts";
import { databasesAmong, type WrittenFile, writtenFiles } from "./written_files.ts";

export interface DataContext {
  readonly app: string;
  readonly caller: Caller;
  /** The paths from `serf app add -disposable`. */
  readonly disposable: readonly string[];
  readonly versions: Versions;
  readonly platform: Pick<Platform, "runScript">;
}

/** How many databases one refusal names. Rails has four. */
const DATABASES_MAX = 4;
/** How many files a host's result names. */
const NOTED_MAX = 3;

/** @throws {AppError} if the running version has a database or a persisted file that the next version would not see. */
export async function requireNoDataLeftBehind(running: string, context: DataContext): Promise<void> {
  const files = await writtenFiles(running, context.disposable, context.platform);
  requireLinks(await replacedLinks(running, files, context), context);
  requireNoDatabase(databasesAmong(files, running), context);
}

/** The switch restores the links, which would undo what `release` wrote in their place. @throws {AppError} */
export async function requireLinksAfterRelease(version: string, context: DataContext): Promise<void> {
  if (unlinkedPaths(version, context.versions.dataDirectory).length === 0) return;
  const files = await writtenFiles(version, context.disposable, context.platform);
  const [path] = await replacedLinks(version, files, context);
  if (path === undefined) return;
  throw new AppError(
    `release replaced the link ${
      printableLine(path)
    }, so its changes would be lost. Make it write to DATA_DIR directly, or persist the parent directory`,
  );
}

/**
 * Returns the persisted paths whose content differs from that in `DATA_DIR`. A program that saves a file by renaming a
 * new one over it replaces the link.
 */
async function replacedLinks(
  version: string,
  files: readonly WrittenFile[],
  { platform, versions: { dataDirectory } }: DataContext,
): Promise<string[]> {
  const paths: string[] = [];
  for (const path of unlinkedPaths(version, dataDirectory)) {
    if (!files.some((file) => isCoveredBy(file.path, path))) continue;
    // For example, `sed -i` replaces the link even if it changes nothing.
    const [own, kept] = [`${version}/app/${path}`, `${dataDirectory}/${path}`].map(shellWord);
    const isSame = outputOf(`test -f ${own} && test -f ${kept} && cmp -s ${own} ${kept}`, platform);
    await isSame.catch(() => paths.push(path));
  }
  return paths;
}

function requireLinks(
  paths: readonly string[],
  { app, caller, versions: { dataDirectory } }: DataContext,
): void {
  if (paths.length === 0) return;
  const words = paths.map(pathWord);
  caller.say(`To keep the newer data, move the outdated copy out of ${dataDirectory}, and run this as root:`);
  caller.say(`  serf app persist ${app} ${words.join(" ")}`);
  caller.say("To keep it from happening again, persist the parent directory, or write to DATA_DIR directly.");
  caller.say("If the changes don't matter, exempt the file instead:");
  caller.say(`  serf app add -disposable=${words.length === 1 ? words[0] : "PATH"} ${app}`);
  throw new AppError(
    `The next version would read an outdated copy of ${
      printableLine(paths[0]!)
    }, because it is no longer a link to DATA_DIR. Use 'serf app persist' again or -disposable on this host`,
  );
}

function requireNoDatabase(databases: readonly string[], { app, caller }: DataContext): void {
  if (databases.length === 0) return;
  const words = databases.slice(0, DATABASES_MAX).map(pathWord);
  caller.say("To move the data to DATA_DIR and link it into every version, run this as root on this host:");
  caller.say(`  serf app persist ${app} ${words.join(" ")}`);
  caller.say("If a database is only a cache, exempt it instead:");
  caller.say(`  serf app add -disposable=${words.length === 1 ? words[0] : "PATH"} ${app}`);
  // The commands are not repeated, because a result is truncated, and half a command must not be pasted.
  throw new AppError(
    `The next version would start without the SQLite database ${
      printableLine(databases[0]!)
    }, which is outside DATA_DIR. Use 'serf app persist' or -disposable on this host`,
  );
}

/** Names the files that the next version won't see. Never fails, because it is also part of a rollback. */
export async function notesOnWrittenFiles(running: string, context: DataContext): Promise<string[]> {
  try {
    const files = await writtenFiles(running, context.disposable, context.platform);
    const rest = files.length - NOTED_MAX;
    const names = files.slice(0, NOTED_MAX).map(({ path }) => printableLine(path)).join(", ");
    return files.length === 0 ? [] : [
      `Files written outside DATA_DIR stay behind in ${running}/app: ${names}${
        rest > 0 ? ` and ${rest} more` : ""
      }`,
    ];
  } catch (error) {
    return [errorText(error)];
  }
}

/** Gives a version that is not running a link to each persisted path. @throws {AppError} */
export async function linkPersistedPaths(version: string, context: DataContext): Promise<void> {
  const { dataDirectory } = context.versions;
  const paths = unlinkedPaths(version, dataDirectory);
  if (paths.length === 0) return;
  await rescueWrittenFiles(version, context, (file) => paths.some((path) => isCoveredBy(file, path)));
  for (const path of paths) await outputOf(linkScript(version, path, dataDirectory), context.platform);
}

/** Call this before deleting a version's files. @throws {AppError} */
export async function rescueWrittenFiles(
  version: string,
  { caller, disposable, versions, platform }: DataContext,
  isDeleted = (_path: string) => true,
): Promise<void> {
  // Only a version that has run has a label.
  if (labelOf(version) === undefined) return;
  const files = (await writtenFiles(version, disposable, platform)).filter(({ path }) => isDeleted(path));
  if (files.length === 0) return;
  const target = await rescueFiles(version, files, versions.rescueDirectory, platform);
  caller.say(
    `Moved ${
      files.length === 1 ? "1 file" : `${files.length} files`
    } that an earlier version wrote to ${target}`,
  );
}
