/**
 * Finds the clusters that are set up on this host. A cluster named `cache` runs as the systemd unit `serf@cache`, and
 * its directories in /etc, /var/lib and /run are named after that unit. The default cluster runs as the `serf` unit.
 */
import { attempt } from "../base/attempt.ts";
import { ADDRESS_FILE, type TokenHost } from "./token_files.ts";

/** The cluster name that selects the plain `serf` service. */
export const DEFAULT_CLUSTER = "default";
export const DEFAULT_RPC_ADDRESS = "127.0.0.1:7373";

/** Matches valid cluster names, which need no quoting in a shell and no escaping in a unit name. */
const NAME = /^[a-z0-9][a-z0-9_-]{0,31}$/;
export const NAME_RULE =
  "The name of a cluster has 1 to 32 small letters, digits, '-' and '_', and begins with a letter or a digit";

/** Where packages and installers put units. */
const UNIT_DIRECTORIES = ["/etc", "/usr/local/lib", "/usr/lib", "/lib"].map((root) =>
  `${root}/systemd/system`
);

export function isClusterName(text: string): boolean {
  return NAME.test(text);
}

export function unitOf(cluster: string): string {
  return cluster === DEFAULT_CLUSTER ? "serf" : `serf@${cluster}`;
}

export function configDirectory(cluster: string): string {
  return `/etc/${unitOf(cluster)}`;
}

/** systemd removes this directory when the agent exits. */
export function runtimeDirectory(cluster: string): string {
  return `/run/${unitOf(cluster)}`;
}

/** True if this host runs systemd and has the `serf` unit. An agent started by hand would take that unit's ports. */
export function hasServiceUnit({ files }: TokenHost): boolean {
  const exists = (path: string) => attempt(() => files.stat(path)) !== undefined;
  return exists("/run/systemd/system") &&
    UNIT_DIRECTORIES.some((directory) => exists(`${directory}/serf.service`));
}

/** The named clusters that are set up on this host. */
export function namedClusters({ files }: TokenHost): string[] {
  const entries = attempt(() => files.listDirectory("/etc")) ?? [];
  const names = entries.map(({ name }) => /^serf@(.*)/.exec(name)?.[1] ?? "");
  return names.filter(isClusterName).sort();
}

/** The RPC address published by a cluster's agent; undefined if that agent is not running. */
export function publishedAddress(cluster: string, { files }: TokenHost): string | undefined {
  const path = `${runtimeDirectory(cluster)}/${ADDRESS_FILE}`;
  return attempt(() => files.stat(path) && files.readText(path).trim()) || undefined;
}

export function runningClusters(host: TokenHost): string[] {
  return namedClusters(host).filter((name) => publishedAddress(name, host) !== undefined);
}
