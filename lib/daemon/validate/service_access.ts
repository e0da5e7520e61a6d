/**
 * Finds files that the agent cannot access when running as the packaged systemd service. For example, an administrator
 * may have created the files with `umask 077`.
 */
import { shellCommand } from "../../base/shell_command.ts";
import type { Files } from "../../platform/platform.ts";
import type { OptionField } from "../../agent/config/agent_options.ts";
import type { FileFinding, Setting } from "./file_faults.ts";

/** The user of the service. */
export const SERVICE_USER = "_serf";
/** The directories of the service's files, also for a named cluster. */
const DIRECTORIES = /^\/(?:etc|var\/lib)\/serf(?:@[^/]+)?\//;

/** The options with a file that the agent reads. */
const READ: readonly OptionField[] = ["encryptKeyFile", "rpcAuthFile"];
/** The options with a file that the agent also writes. */
const WRITTEN: readonly OptionField[] = ["keyringFile", "tagsFile", "snapshotPath", "historyPath"];

/**
 * Checks the service's configuration files, and the files that they name.
 * @param paths the configuration files.
 */
export function findServiceFaults(
  paths: readonly string[],
  settings: readonly Setting[],
  files: Files,
): FileFinding[] {
  const isOfService = (path: string) => DIRECTORIES.test(files.absolutePath(path));
  const named = (fields: readonly OptionField[]) =>
    settings
      .filter(({ file, field, value }) =>
        fields.includes(field) && (isOfService(file) || isOfService(value as string))
      )
      .map(({ value }) => value as string);
  const read = new Set([...paths.filter(isOfService), ...named(READ)]);
  const written = new Set(named(WRITTEN));
  return [
    ...[...read].flatMap((path) => findFault(path, "read", files)),
    ...[...written].flatMap((path) => findFault(path, "write", files)),
  ];
}

function findFault(file: string, use: "read" | "write", files: Files): FileFinding[] {
  const path = files.absolutePath(file);
  const directory = path.slice(0, path.lastIndexOf("/")) || "/";
  const finding = (problem: string, path: string, ...cure: string[]): FileFinding[] => [{
    file,
    text: `the user ${SERVICE_USER} cannot ${problem}. If the service runs as this user, run: ${
      cure.map((start) => shellCommand(start, { path })).join(" && ")
    }`,
    isWarning: true,
  }];
  if (files.isAllowed(SERVICE_USER, "enter", directory) === false) {
    return finding("enter its directory", directory, `chgrp ${SERVICE_USER}`, "chmod g+rx");
  }
  if (files.isAllowed(SERVICE_USER, use, path) !== false) return [];
  return use === "read"
    ? finding("read it", path, `chgrp ${SERVICE_USER}`, "chmod g+r")
    : finding("write it", path, `chown ${SERVICE_USER}`, "chmod u+rw");
}
