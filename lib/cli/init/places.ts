/** Where `serf init` writes, and how the agent is started with these files. */
import { SERVICE_TOKEN_DIR } from "../../access/token_files.ts";
import { SERVICE_USER } from "../../daemon/validate/service_access.ts";
import { attempt } from "../../base/attempt.ts";
import { shellCommand } from "../../base/shell_command.ts";
import type { Files, Platform } from "../../platform/platform.ts";
import { CommandFailure } from "../command.ts";

/** All paths are absolute, because an agent resolves the others in the directory in which it starts. */
export interface Places {
  /** The directory of the configuration. */
  readonly directory: string;
  readonly config: string;
  readonly keyring: string;
  readonly snapshot: string;
  /** "" for the service, which has a flag for it. */
  readonly history: string;
  /** The file with `token_dir`. It has no other option, because 1.3.0 starts only without it. */
  readonly access: string;
  /** The value of `token_dir`; undefined on Windows. */
  readonly tokens: string | undefined;
  /** The user of the service; undefined if the agent runs as the owner of the files. */
  readonly user: string | undefined;
  readonly startCommand: string;
  /** The command for further hosts. */
  readonly joinCommand: string;
  /** The command that keeps other users from deploying. */
  readonly accessCommand: string;
}

const SERVICE: Places = {
  directory: "/etc/serf",
  config: "/etc/serf/cluster.json",
  keyring: "/var/lib/serf/keyring.json",
  snapshot: "/var/lib/serf/snapshot",
  history: "",
  access: "/etc/serf/access.json",
  tokens: SERVICE_TOKEN_DIR,
  user: SERVICE_USER,
  startCommand: "systemctl restart serf",
  joinCommand: "sudo serf init -join=-",
  accessCommand: "sudo serf init -access=group",
};

/**
 * @param dir the value of the flag `-dir`.
 * @throws {CommandFailure} without a directory, on a host without the service.
 */
export function choosePlaces(dir: string | undefined, { files, runtime }: Platform): Places {
  if (dir === "") throw new CommandFailure("-dir has no value. Check the variable that it comes from");
  const directory = dir === undefined ? SERVICE.directory : files.absolutePath(dir);
  if (directory === SERVICE.directory && hasService(files)) return SERVICE;
  if (dir === undefined) {
    throw new CommandFailure(
      `This host has no user ${SERVICE_USER}, so the service is not installed. Install it, or name a directory with -dir`,
    );
  }
  const isWindows = runtime.os === "windows";
  const inside = (name: string) => files.absolutePath(`${directory}/${name}`);
  return {
    directory,
    config: inside("cluster.json"),
    // With the ending `.json`, the agent would read the keyring as a configuration.
    keyring: inside("keyring"),
    snapshot: inside("snapshot"),
    history: inside("history"),
    access: inside("access.json"),
    tokens: isWindows ? undefined : inside("run"),
    user: undefined,
    startCommand: isWindows
      ? `serf agent -config-dir "${directory}"`
      : shellCommand("serf agent -config-dir", { path: directory }),
    joinCommand: "serf init -dir=DIR -join=-",
    accessCommand: shellCommand("serf init -access=group -dir", { path: directory }),
  };
}

function hasService(files: Files): boolean {
  const accounts = attempt(() => files.readText("/etc/passwd").split("\n")) ?? [];
  return accounts.some((line) => line.startsWith(`${SERVICE_USER}:`));
}
