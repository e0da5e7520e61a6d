/**
 * Finds files that the agent cannot access when running as the packaged systemd service. For example, an administrator
 * may have created the files with `umask 077`, or run the agent once as root.
 */
import { shellCommand } from "../../base/shell_command.ts";
import type { Files } from "../../platform/platform.ts";
import type { OptionField } from "../../agent/config/agent_options.ts";
import type { FileFinding, Setting } from "./file_faults.ts";

/** The user of the service. */
export const SERVICE_USER = "_serf";
/** Matches the service's directories, including those of named clusters. */
const DIRECTORIES = /^\/(?:etc|var\/lib)\/serf(?:@[^/]+)?\//;

/** The options with a file that the agent reads. */
const READ: readonly OptionField[] = ["encryptKeyFile", "rpcAuthFile"];
/** The options with a file that the agent also writes. */
const WRITTEN: readonly OptionField[] = ["keyringFile", "tagsFile", "snapshotPath", "historyPath"];
/** The suffixes of the state files and of the directory next to the snapshot. See interfaces.md 5. */
const STORE = ".files";
const BESIDE_SNAPSHOT = [".checks", ".deployed", ".events", ".extra", ".retained", STORE];

/**
 * Checks the service's configuration files, and the files that they name.
 * @param paths the configuration files.
 */
export async function findServiceFaults(
  paths: readonly string[],
  settings: readonly Setting[],
  files: Files,
): Promise<FileFinding[]> {
  const isOfService = (path: string) => DIRECTORIES.test(files.absolutePath(path));
  const named = (fields: readonly OptionField[]) =>
    settings
      .filter(({ file, field, value }) =>
        fields.includes(field) && (isOfService(file) || isOfService(value as string))
      )
      .map(({ value }) => value as string);
  const read = new Set([...paths.filter(isOfService), ...named(READ)]);
  const written = new Set(named(WRITTEN));
  const closed = [...read, ...written].flatMap((file) => findClosedDirectory(file, files) ?? []);
  const isReachable = (path: string) => !closed.some(({ file }) => file === path);
  const unreadable = [...read].filter((file) => isReachable(file) && isDenied("read", file, files));
  return [
    ...unreadable.map((file) => warning(file, "read it", groupAccess("g+r", files.absolutePath(file)))),
    ...closed,
    ...await findUnwritable(
      [...written].filter(isReachable),
      named(["snapshotPath"]).filter(isReachable),
      files,
    ),
  ];
}

function findClosedDirectory(file: string, files: Files): FileFinding | undefined {
  const path = files.absolutePath(file);
  const directory = path.slice(0, path.lastIndexOf("/")) || "/";
  if (!isDenied("enter", directory, files)) return undefined;
  return warning(file, "enter its directory", groupAccess("g+rx", directory));
}

/** Reports all unwritable state files together, so that one command fixes them. */
async function findUnwritable(
  named: readonly string[],
  snapshots: readonly string[],
  files: Files,
): Promise<FileFinding[]> {
  const beside = snapshots.flatMap((path) => BESIDE_SNAPSHOT.map((suffix) => path + suffix));
  const denied: string[] = [];
  for (const file of new Set([...named, ...beside])) {
    // The service could plant a symbolic link, so that the command would hand it a file such as /etc/shadow.
    const isSafe = () => files.checkLinks(file).then(() => true, () => false);
    if (isDenied("write", file, files) && await isSafe()) denied.push(file);
  }
  const [first, ...others] = denied;
  if (first === undefined) return [];
  const command = (start: string, operands: readonly string[]) =>
    operands.reduce((text, file) => shellCommand(text, { path: files.absolutePath(file) }), start);
  const stores = denied.filter((file) => snapshots.some((path) => file === path + STORE));
  const more = others.length === 0
    ? ""
    : ` or ${others.length} other state file${others.length === 1 ? "" : "s"}`;
  return [warning(first, `write it${more}`, [
    command(`chown ${SERVICE_USER}`, denied),
    command("chmod u+rw", denied),
    ...stores.length === 0 ? [] : [command(`chown -hR ${SERVICE_USER}`, stores)],
  ])];
}

function isDenied(use: "read" | "write" | "enter", path: string, files: Files): boolean {
  return files.isAllowed(SERVICE_USER, use, files.absolutePath(path)) === false;
}

function groupAccess(mode: string, path: string): string[] {
  return [`chgrp ${SERVICE_USER}`, `chmod ${mode}`].map((start) => shellCommand(start, { path }));
}

function warning(file: string, problem: string, commands: readonly string[]): FileFinding {
  const advice = `If the service runs as this user, run: ${commands.join(" && ")}`;
  return { file, text: `the user ${SERVICE_USER} cannot ${problem}. ${advice}`, isWarning: true };
}
