/** Determines where `serf init` writes its files, and how to start an agent that uses them. */
import { configDirectory, DEFAULT_CLUSTER, runtimeDirectory, unitOf } from "../../access/clusters.ts";
import { SERVICE_USER } from "../../daemon/validate/service_access.ts";
import { attempt } from "../../base/attempt.ts";
import { shellCommand } from "../../base/shell_command.ts";
import type { Files, Platform } from "../../platform/platform.ts";
import { CommandFailure } from "../command.ts";

/** All paths are absolute, because an agent resolves relative paths against its working directory. */
export interface Places {
  readonly cluster: string;
  /** The config directory. */
  readonly directory: string;
  readonly config: string;
  readonly keyring: string;
  readonly snapshot: string;
  /** "" for the systemd service, which sets the history path with a flag. */
  readonly history: string;
  /** The file that sets `token_dir`. It contains nothing else, so deleting it opens access. */
  readonly access: string;
  /** The value of `token_dir`; undefined on Windows. */
  readonly tokens: string | undefined;
  /** The user that the service runs as. Undefined if the agent runs as the owner of the files. */
  readonly user: string | undefined;
  readonly startCommand: string;
  readonly restartCommand: string;
  /** The command that sets up each additional host. */
  readonly joinCommand: string;
  /** The command that keeps other users from deploying. */
  readonly accessCommand: string;
  /** The command that prints the secret. */
  readonly printCommand: string;
}

function placesOfService(cluster: string): Places {
  const unit = unitOf(cluster);
  const directory = configDirectory(cluster);
  const isNamed = cluster !== DEFAULT_CLUSTER;
  return {
    cluster,
    directory,
    config: `${directory}/cluster.json`,
    keyring: `/var/lib/${unit}/keyring.json`,
    snapshot: `/var/lib/${unit}/snapshot`,
    history: "",
    access: `${directory}/access.json`,
    tokens: runtimeDirectory(cluster),
    user: SERVICE_USER,
    startCommand: isNamed ? `systemctl enable --now ${unit}` : "systemctl restart serf",
    restartCommand: `systemctl restart ${unit}`,
    joinCommand: "sudo serf init -join=-",
    accessCommand: `sudo serf init${isNamed ? ` -cluster=${cluster}` : ""} -access=group`,
    printCommand: `serf init${isNamed ? ` -cluster=${cluster}` : ""} -print`,
  };
}

/**
 * @param dir the value of `-dir`.
 * @throws {CommandFailure} if no directory is given and the systemd service is not installed.
 */
export function choosePlaces(cluster: string, dir: string | undefined, { files, runtime }: Platform): Places {
  if (dir === "") throw new CommandFailure("-dir has no value. Check for an unset shell variable");
  const service = placesOfService(cluster);
  const directory = dir === undefined ? service.directory : files.absolutePath(dir);
  if (directory === service.directory && hasService(files)) return service;
  if (dir === undefined && runtime.os !== "linux") {
    throw new CommandFailure("Use -dir to specify a directory for the agent's files");
  }
  if (dir === undefined) {
    throw new CommandFailure(
      `The service is not installed: this host has no ${SERVICE_USER} user. ` +
        "Install the service, or specify a directory with -dir",
    );
  }
  const isWindows = runtime.os === "windows";
  const inside = (name: string) => files.absolutePath(`${directory}/${name}`);
  const startCommand = isWindows
    ? `serf agent -config-dir "${directory}"`
    : shellCommand("serf agent -config-dir", { path: directory });
  return {
    cluster,
    directory,
    config: inside("cluster.json"),
    // No `.json` extension, because the agent would then read the keyring as a config file.
    keyring: inside("keyring"),
    snapshot: inside("snapshot"),
    history: inside("history"),
    access: inside("access.json"),
    tokens: isWindows ? undefined : inside("run"),
    user: undefined,
    startCommand,
    restartCommand: startCommand,
    joinCommand: "serf init -dir=DIR -join=-",
    accessCommand: shellCommand("serf init -access=group -dir", { path: directory }),
    printCommand: cluster === DEFAULT_CLUSTER ? "serf init -print" : "serf init -dir=DIR -print",
  };
}

function hasService(files: Files): boolean {
  const accounts = attempt(() => files.readText("/etc/passwd").split("\n")) ?? [];
  return accounts.some((line) => line.startsWith(`${SERVICE_USER}:`));
}
