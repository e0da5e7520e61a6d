/** Validates config changes and applies them to a running agent. */
import type { Platform } from "../platform/platform.ts";
import type { Agent } from "../agent/agent.ts";
import { setVerification } from "../agent/agent_keys.ts";
import { serfOptions } from "../agent/agent_start.ts";
import type { AgentSettings } from "../agent/config/agent_config.ts";
import { ConfigError, orExplain } from "../support/config_error.ts";
import { DEFAULTS, OPTION_ENTRIES } from "../agent/config/config_layer.ts";
import { resolveLiveOptions } from "../agent/config/live_options.ts";
import { checkStart } from "./validate/start_check.ts";

/** The options that can contain a host name, and that are resolved when an agent starts. */
const ADDRESSES = ["bind", "advertise", "rpcAddr", "httpAddr", "dnsAddr"] as const;

/**
 * Checks whether an agent could start with the new settings. Resolves only host names that have changed, because a
 * failure of DNS must not prevent a reload.
 * @param before the settings with which the agent has started.
 * @throws {ConfigError} with the reason why an agent with this configuration would not start.
 */
export async function checkReload(
  before: AgentSettings,
  after: AgentSettings,
  platform: Platform,
): Promise<void> {
  const unchanged = ADDRESSES.filter((field) => after[field] === before[field]);
  const defaults = Object.fromEntries(unchanged.map((field) => [field, DEFAULTS[field]]));
  await checkStart({ ...after, ...defaults }, platform);
}

/**
 * Refuses settings that would leave the agent unprotected, or without a configuration. Both happen by accident when a
 * file is missing for a moment, for example during a deployment.
 * @param applied the settings from startup, or from the last successful reload.
 * @throws {ConfigError} with what would be lost.
 */
export function checkLosses(applied: AgentSettings, next: AgentSettings): void {
  const refuse = (what: string) => {
    throw new ConfigError(
      `The reload ${what}. Restore the configuration, or restart the agent if this is intended`,
    );
  };
  const needsToken = ({ access }: AgentSettings) => access.initial === undefined;
  if (applied.configFiles.length > 0 && next.configFiles.length === 0) refuse("found no configuration file");
  if (applied.tokenDir !== "" && next.tokenDir === "" && !needsToken(next)) {
    refuse("would remove token_dir, allowing any user on this host to deploy after the next restart");
  }
  // A new `token_dir` is no substitute, because it needs a restart.
  if (needsToken(applied) && !needsToken(next)) {
    refuse("would remove the last token, opening RPC and HTTP to any client");
  }
  if (applied.allowedNetworks.length > 0 && next.allowedNetworks.length === 0) {
    refuse("would remove the last allowed_networks entry, allowing gossip from any network");
  }
}

/**
 * Applies the new values of Serf's options to a running agent. Ignores options that need a restart. Checks all options
 * first, so an invalid option changes nothing.
 * @throws {ConfigError} if an option is invalid.
 */
export function reloadSerf({ config: { profile }, serf, logger }: Agent, settings: AgentSettings): void {
  const live = resolveLiveOptions(settings, profile);
  orExplain("", () => serf.change(serfOptions({ ...settings, profile, live }, serf.tags)));
  const { keyring } = serf.memberlist;
  if (keyring !== undefined) setVerification(keyring, settings, logger);
}

/** Returns the names of the changed options that need a restart of the agent. */
export function restartKeys(before: AgentSettings, after: AgentSettings): string[] {
  const values = (settings: AgentSettings) => settings as unknown as Readonly<Record<string, unknown>>;
  return OPTION_ENTRIES
    .filter(([field, { reload }]) =>
      reload !== true && `${values(before)[field]}` !== `${values(after)[field]}`
    )
    .map(([, { key, flag }]) => key ?? `-${flag}`);
}
