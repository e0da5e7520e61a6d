/** Where `serf init` writes, and how the agent is started with these files. */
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
  /** A good value for `rpc_addr` that keeps other users out; undefined where there are no Unix sockets. */
  readonly socket: string | undefined;
  /** The user of the service; undefined if the agent runs as the owner of the files. */
  readonly user: string | undefined;
  readonly startCommand: string;
  /** The command for further hosts. */
  readonly joinCommand: string;
}

const SERVICE: Places = {
  directory: "/etc/serf",
  config: "/etc/serf/cluster.json",
  keyring: "/var/lib/serf/keyring.json",
  snapshot: "/var/lib/serf/snapshot",
  history: "",
  socket: "unix:/run/serf/rpc.sock",
  user: SERVICE_USER,
  startCommand: "systemctl restart serf",
  joinCommand: "sudo serf init -join=-",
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
    socket: isWindows ? undefined : `unix:${inside("rpc.sock")}`,
    user: undefined,
    startCommand: isWindows
      ? `serf agent -config-dir "${directory}"`
      : shellCommand("serf agent -config-dir", { path: directory }),
    joinCommand: "serf init -dir=DIR -join=-",
  };
}

function hasService(files: Files): boolean {
  const accounts = attempt(() => files.readText("/etc/passwd").split("\n")) ?? [];
  return accounts.some((line) => line.startsWith(`${SERVICE_USER}:`));
}
