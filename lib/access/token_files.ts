/**
 * Reads the token files that an agent creates when `token_dir` is set. Each token grants a role, so the permissions on
 * these files determine which role a user gets. For the code that writes the files, see lib/daemon/token_directory.ts.
 */
import { attempt } from "../base/attempt.ts";
import { unixPath } from "../base/host_port.ts";
import type { Files } from "../platform/platform.ts";

export const SERVICE_TOKEN_DIR = "/run/serf";
/** The unit gives this directory the group `serf` and the setgid bit. */
export const GROUP_DIRECTORY = "write";
/** The highest role is first. */
export const TOKEN_FILES = [
  { name: "admin.token", role: "admin", mode: 0o600 },
  { name: `${GROUP_DIRECTORY}/token`, role: "write", mode: 0o640 },
] as const;
/**
 * Contains the agent's RPC address, as {@linkcode comparableAddress} writes it. A service has this
 * file even without tokens.
 */
export const ADDRESS_FILE = "address";

export const TOKEN_PREFIX = "serf-token-";

/** Commands recognize a refused guest by this phrase, so don't reword it. */
export const NEEDS_ROLE = "needs a token with the role";
export const USE_SUDO = "Use sudo";

export const HOW_TO_GET_A_TOKEN = `${USE_SUDO}, or run 'sudo usermod -aG serf USER' and log in again`;

/** What a client needs of its host to find a token. */
export interface TokenHost {
  env(name: string): string | undefined;
  readonly files: Pick<Files, "readText" | "absolutePath"> & {
    listDirectory(path: string): readonly { name: string }[];
    stat(path: string): object | undefined;
  };
}

export interface FoundToken {
  readonly token: string;
  /** The only address that may receive it. */
  readonly address: string;
}

/** @returns undefined if the directory does not exist. */
export function tokenDirectory(host: TokenHost): string | undefined {
  const directory = host.env("SERF_TOKEN_DIR") || SERVICE_TOKEN_DIR;
  return attempt(() => host.files.stat(directory)) && directory;
}

function readFile(host: TokenHost, name: string): string | undefined {
  const directory = tokenDirectory(host);
  return directory && attempt(() => host.files.readText(`${directory}/${name}`).trim());
}

/** The address of the agent that has written the files; undefined if there are none. */
export function issuerAddress(host: TokenHost): string | undefined {
  return readFile(host, ADDRESS_FILE);
}

/** Returns the most privileged token that this user can read. */
export function findToken(host: TokenHost): FoundToken | undefined {
  const address = issuerAddress(host);
  if (address === undefined) return undefined;
  for (const { name } of TOKEN_FILES) {
    const token = readFile(host, name);
    // The agent's user could plant a symlink here. Without this check, root could be tricked into sending the agent any
    // file, such as /etc/shadow.
    if (token?.startsWith(TOKEN_PREFIX)) return { token, address };
  }
  return undefined;
}

/** @param address an IP address with its port, or `unix:PATH`. */
export function comparableAddress(address: string, { files }: TokenHost): string {
  const path = unixPath(address);
  return path === undefined ? address : `unix:${files.absolutePath(path)}`;
}

/** @returns why the group that may deploy cannot read its token; undefined if it can, or if this user cannot tell. */
export function findGroupFault(tokenDir: string, files: Pick<Files, "stat">): string | undefined {
  const directory = `${tokenDir}/${GROUP_DIRECTORY}`;
  const [wanted, actual] = [directory, `${directory}/token`].map((path) =>
    attempt(() => files.stat(path)?.gid)
  );
  if (actual === undefined || actual === wanted) return undefined;
  return `the group that owns ${directory} cannot deploy, because the token file belongs to a different group. ` +
    "Set the directory's setgid bit (chmod 2750) before starting the agent";
}
