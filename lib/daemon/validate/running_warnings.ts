/** Validates a running agent's config files as `serf validate` does, and collects the warnings for `serf doctor`. */
import type { AgentSettings } from "../../agent/config/agent_config.ts";
import { OPTION_ENTRIES } from "../../agent/config/config_layer.ts";
import { readSettings } from "../../agent/config/config_validate.ts";
import { type ConfigWarning, MISTAKE_LENGTH_MAX } from "../../agent/diagnosis/inquiries.ts";
import { ConfigError } from "../../support/config_error.ts";
import type { AgentProcess } from "../listeners.ts";
import { findWarnings } from "./config_faults.ts";
import { waitForDisks } from "./disk_wait.ts";
import type { FileFinding } from "./file_faults.ts";

/**
 * @param applied the settings from startup, or from the last reload.
 * @returns an empty list if the configuration is invalid, which `tryNextStart` reports.
 */
export async function findRunningWarnings(
  { commandLine, platform }: Pick<AgentProcess, "commandLine" | "platform">,
  applied: AgentSettings,
): Promise<ConfigWarning[]> {
  platform.files.refusePipes();
  await waitForDisks(applied, platform.files);
  try {
    const next = readSettings(commandLine, platform, () => {});
    const warnings = await findWarnings(commandLine.configPaths ?? [], next, platform);
    return warnings.map(warningOf);
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    return [];
  }
}

/** Guests can see `place`, so it includes the option name but no nested keys, such as tag names. */
function warningOf({ file, line, key, text, advice }: FileFinding): ConfigWarning {
  const option = OPTION_ENTRIES.map(([, { key }]) => key).find((name) => name === key?.split(/[.[]/)[0]);
  const place = `${file}${line === undefined ? "" : `:${line}`}${option === undefined ? "" : `: ${option}`}`;
  return {
    place: place.slice(-MISTAKE_LENGTH_MAX),
    text: (advice === undefined ? text : `${text}. ${advice}`).slice(0, MISTAKE_LENGTH_MAX),
  };
}
