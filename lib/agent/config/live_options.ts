/** Resolves the memberlist options that can change on reload. */
import { formatGoDuration } from "../../base/go_duration.ts";
import { parseNetwork } from "../../base/ip_network.ts";
import { type ProfileName, PROFILES, type Timings } from "../../memberlist/options.ts";
import type { AgentSettings, LiveOptions } from "./agent_config.ts";
import { ConfigError } from "../../support/config_error.ts";

/**
 * Returns the options that a reload can change. Timings that are not configured come from the profile.
 * @throws {ConfigError} `Invalid allowed_networks: 10.0.0.0/33. Use networks such as 10.0.0.0/8`.
 */
export function resolveLiveOptions(
  settings: Pick<AgentSettings, keyof LiveOptions>,
  profile: ProfileName,
): LiveOptions {
  const allowedNetworks = settings.allowedNetworks.map((text) => {
    const network = parseNetwork(text);
    if (network !== undefined) return network;
    throw new ConfigError(`Invalid allowed_networks: ${text}. Use networks such as 10.0.0.0/8`);
  });
  return { ...resolveTimings(settings, profile), allowedNetworks };
}

/**
 * Fills in unset timings with the profile's defaults. If the user shortens the probe interval, the default probe
 * timeout shrinks by the same factor.
 * @param settings the configured timings, where 0 means unset.
 * @throws {ConfigError} if the probe timeout is not shorter than the probe interval.
 */
function resolveTimings(settings: Timings, profile: ProfileName): Timings {
  const preset = PROFILES[profile];
  const probeIntervalMs = settings.probeIntervalMs || preset.probeIntervalMs;
  const scale = Math.min(1, probeIntervalMs / preset.probeIntervalMs);
  const probeTimeoutMs = settings.probeTimeoutMs || scale * preset.probeTimeoutMs;
  if (probeTimeoutMs >= probeIntervalMs) {
    const [timeout, interval] = [probeTimeoutMs, probeIntervalMs].map(formatGoDuration);
    throw new ConfigError(
      `Invalid probe_timeout: ${timeout}. It must be shorter than probe_interval, ${interval}`,
    );
  }
  return {
    probeIntervalMs,
    probeTimeoutMs,
    suspicionMult: settings.suspicionMult || preset.suspicionMult,
    gossipIntervalMs: settings.gossipIntervalMs || preset.gossipIntervalMs,
    gossipNodes: settings.gossipNodes || preset.gossipNodes,
  };
}
