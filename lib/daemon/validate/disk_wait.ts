/** Keeps a stalled disk from freezing an agent that checks its own configuration. */
import type { AgentSettings } from "../../agent/config/agent_config.ts";
import type { Files } from "../../platform/platform.ts";

/**
 * The configuration's files are read synchronously, so access them from another thread first, to wait out a stalled disk.
 * All files are accessed at once, because `serf keys -remove` waits only briefly for the result.
 */
export async function waitForDisks(settings: AgentSettings, files: Files): Promise<void> {
  const paths = [...new Set(pathsIn(settings))].filter((path) => path !== "");
  await Promise.allSettled(paths.map((path) => files.checkLinks(path)));
}

function pathsIn(settings: AgentSettings): string[] {
  const { configFiles, tagsFile, keyringFile, encryptKeyFile, rpcAuthFile, tokenDir } = settings;
  const signers = settings.eventHandlers.flatMap(({ signers }) => signers ?? []);
  const authorities = settings.checks.flatMap(Object.entries)
    .flatMap(([key, value]) => key.toLowerCase() === "tls_ca_file" && typeof value === "string" ? value : []);
  return [
    ...configFiles,
    tagsFile,
    keyringFile,
    encryptKeyFile,
    rpcAuthFile,
    tokenDir,
    ...signers,
    ...authorities,
  ];
}
