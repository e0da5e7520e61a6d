/** Keeps a deployment from losing the data that an application has written into the directory of a version. */
import { errorText } from "../base/error_text.ts";
import { printableLine } from "../base/printable.ts";
import { shellWord } from "../base/shell_command.ts";
import type { Platform } from "../platform/platform.ts";
import { AppError } from "./app.ts";
import { coverTest, isCoveredBy, pathWord } from "./app_paths.ts";
import { isData, outermost, pathsHolding } from "./data_paths.ts";
import { linkScript, seedScript, unlinkedPaths } from "./persisted_paths.ts";
import { rescueFiles, withWholeDatabases } from "./rescue.ts";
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

/** How many paths one refusal names. Rails has four databases, and a rollout shows only the last ten lines. */
const PATHS_MAX = 4;
/** How many files a host's result names. */
const NOTED_MAX = 3;

/** @throws {AppError} if the running version has data that the next version would not see. */
export async function requireNoDataLeftBehind(running: string, context: DataContext): Promise<void> {
  const files = await writtenFiles(running, context.disposable, context.platform);
  requireLinks(await replacedLinks(running, files, context), context);
  // These have the same content as their copy in DATA_DIR.
  const isPersisted = coverTest(unlinkedPaths(running, context.versions.dataDirectory));
  const others = files.filter((file) => isData(file) && !isPersisted(file.path));
  requireNoData(running, databasesAmong(files, running), others, context);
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

function requireNoData(
  running: string,
  databases: readonly string[],
  files: readonly WrittenFile[],
  { app, caller }: DataContext,
): void {
  const isOfDatabase = coverTest(databases);
  const others = files.filter(({ path }) => !isOfDatabase(path));
  if (databases.length === 0 && others.length === 0) return;
  const paths = outermost([...databases, ...pathsHolding(others, running)], PATHS_MAX);
  const words = paths.map(pathWord);
  caller.say("To move the data to DATA_DIR and link it into every version, run this as root on this host:");
  caller.say(`  serf app persist ${app} ${words.join(" ")}`);
  if (others.some(({ path }) => path.includes("/") && paths.includes(path))) {
    caller.say(
      "Don't persist a directory that also has files from the archive: they would no longer be updated.",
    );
  }
  caller.say("If a path is only a cache, exempt it instead:");
  for (const word of words) caller.say(`  serf app add -disposable=${word} ${app}`);
  const what = databases.length > 0
    ? `the SQLite database ${databases[0]}`
    : `the new files at ${paths[0]}${paths.length > 1 ? " and elsewhere" : ""}`;
  // The commands are not repeated, because a result is truncated, and half a command must not be pasted.
  throw new AppError(
    `The next version would start without ${
      printableLine(what)
    }, outside DATA_DIR. Use 'serf app persist' or -disposable on this host`,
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
  await rescueWrittenFiles(version, context, coverTest(paths));
  for (const path of paths) {
    for (const scriptOf of [seedScript, linkScript]) {
      await outputOf(scriptOf(version, path, dataDirectory), context.platform);
    }
  }
}

/** Call this before deleting a version's files. @throws {AppError} */
export async function rescueWrittenFiles(
  version: string,
  { caller, disposable, versions, platform }: DataContext,
  isDeleted = (_path: string) => true,
): Promise<void> {
  // Only a version that has run has a label.
  if (labelOf(version) === undefined) return;
  const written = (await writtenFiles(version, disposable, platform)).filter(({ path }) => isDeleted(path));
  const files = withWholeDatabases(written, version);
  if (files.length === 0) return;
  const target = await rescueFiles(version, files, versions.rescueDirectory, platform);
  caller.say(
    `Moved ${
      files.length === 1 ? "1 file" : `${files.length} files`
    } that an earlier version wrote to ${target}`,
  );
}
