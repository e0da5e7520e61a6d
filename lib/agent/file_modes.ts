/** Makes sure that no file of the agent is more open than the commands that show its content. */
import type { Role } from "../access/roles.ts";
import { attempt } from "../base/attempt.ts";
import { errorText } from "../base/error_text.ts";
import { unixPath } from "../base/host_port.ts";
import { type Logger, LogLevel } from "../base/ports.ts";
import type { Files } from "../platform/platform.ts";
import type { AgentConfig } from "./config/agent_config.ts";

/** The files next to the snapshot. They are created private, but a restore from a backup can lose their modes. */
const SUFFIXES = [".checks", ".deployed", ".events", ".extra", ".keys", ".retained"];

/** The role that every user of this host has. Undefined if a token or the socket's mode keeps some users out. */
export function roleOfEveryUser(
  { access, rpcAddr, rpcSocketMode }: Pick<AgentConfig, "access" | "rpcAddr" | "rpcSocketMode">,
): Role | undefined {
  const canAllConnect = unixPath(rpcAddr) === undefined || (rpcSocketMode & 0o002) !== 0;
  return canAllConnect ? access.initial?.role : undefined;
}

/** The paths of the state files that other users must not read, except for the history. */
export function privateFiles(config: AgentConfig): string[] {
  const { snapshotPath, tagsFile, keyringFile } = config;
  const role = roleOfEveryUser(config);
  return [
    ...snapshotPath === "" ? [] : SUFFIXES.map((suffix) => snapshotPath + suffix),
    ...role === undefined ? [snapshotPath, tagsFile] : [],
    ...role === "admin" ? [] : [keyringFile],
  ].filter((path) => path !== "");
}

/** Closes the files to other users. A failure is not fatal, because a file may be on a read-only mount. */
export async function makePrivate(paths: readonly string[], files: Files, logger: Logger): Promise<void> {
  for (const path of paths) {
    try {
      const facts = attempt(() => files.stat(path));
      if (!facts?.isFile || !facts.isWorldReadable) continue;
      await files.makePrivate(path);
      logger.log(LogLevel.info, `agent: Other users can no longer read ${path}`);
    } catch (error) {
      logger.log(LogLevel.warn, `agent: Every user of this host can read ${path}: ${errorText(error)}`);
    }
  }
}
