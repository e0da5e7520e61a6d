/**
 * Sets environment variables for handlers and health checks, so that any `serf` commands in those scripts connect to
 * the right agent.
 */
import { comparableAddress } from "../access/token_files.ts";
import { resolveListenAddress } from "../agent/config/address_choice.ts";
import type { AgentConfig } from "../agent/config/agent_config.ts";
import { joinHostPort } from "../base/address.ts";
import { unixPath } from "../base/host_port.ts";
import { type Logger, LogLevel } from "../base/ports.ts";
import type { Platform } from "../platform/platform.ts";
import { agentOfVariables, UnknownClusterError } from "../rpc/named_agent.ts";
import { orExplainAsync } from "../support/config_error.ts";

export type Variables = Readonly<Record<string, string>>;

const LOOPBACK_OF_WILDCARD: Readonly<Record<string, string>> = { "0.0.0.0": "127.0.0.1", "::": "::1" };

/** The address at which clients on this host reach a listener. */
export function localAddress(host: string, port: number): string {
  return joinHostPort(LOOPBACK_OF_WILDCARD[host] ?? host, port);
}

/** An agent without a cluster name sets no variable, like HashiCorp's: its handlers may rely on the default address. */
export async function clusterVariables(
  { cluster, rpcAddr }: Pick<AgentConfig, "cluster" | "rpcAddr">,
  platform: Platform,
): Promise<Variables> {
  if (cluster === "") return {};
  return {
    SERF_CLUSTER: cluster,
    SERF_RPC_ADDR: await orExplainAsync("Error starting RPC listener", () => addressOf(rpcAddr, platform)),
  };
}

/** The scripts of an agent without tokens must not inherit `SERF_TOKEN_DIR`, which would select another agent. */
export function withoutTokenDirectory(platform: Platform): Variables {
  return platform.env("SERF_TOKEN_DIR") ? { SERF_TOKEN_DIR: "" } : {};
}

/** Health checks start before the RPC listener, so the address has to be derived from the configuration. */
async function addressOf(rpcAddr: string, platform: Platform): Promise<string> {
  if (unixPath(rpcAddr) !== undefined) return comparableAddress(rpcAddr, platform);
  const { host, port } = await resolveListenAddress(rpcAddr, platform);
  if (port === 0) throw new Error("an agent in a named cluster needs a fixed port in 'rpc_addr'");
  return localAddress(host, port);
}

/**
 * Warns if handlers would inherit a `SERF_CLUSTER` that makes their `serf` commands fail. Call this after the agent has
 * published its address, which affects the advice.
 */
export function warnOfInheritedCluster(
  { cluster, eventHandlers }: Pick<AgentConfig, "cluster" | "eventHandlers">,
  platform: Platform,
  logger: Logger,
): void {
  if (cluster !== "" || eventHandlers.length === 0) return;
  try {
    agentOfVariables(platform);
  } catch (error) {
    if (!(error instanceof UnknownClusterError)) return;
    logger.log(LogLevel.warn, `agent: In event handlers, 'serf' commands will fail: ${error.message}`);
  }
}

/** Returns a platform whose scripts get these variables. */
export function withScriptVariables(
  platform: Platform,
  variables: Variables,
): Platform {
  if (Object.keys(variables).length === 0) return platform;
  return {
    ...platform,
    runScript: (script, options) =>
      platform.runScript(script, { ...options, env: { ...options.env, ...variables } }),
  };
}
