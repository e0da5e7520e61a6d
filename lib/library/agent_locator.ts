/** Determines which agent a client should connect to, based on the client's options. */
import { errorText } from "../base/error_text.ts";
import type { TokenHost } from "../rpc/local_login.ts";
import {
  agentAt,
  agentOfCluster,
  agentOfVariables,
  DEFAULT_RPC_ADDRESS,
  defaultAgent,
} from "../rpc/named_agent.ts";
import { SerfError } from "./errors.ts";

/**
 * Returns the agent's address. Called before every connection attempt, because the address can change. With the
 * `cluster` option, for example, the agent may restart on a different address.
 * @throws {SerfError} if the cluster is unknown, or its agent is stopped.
 */
export type AgentLocator = () => { readonly address: string; readonly host: TokenHost | undefined };

/**
 * Creates a function that looks up the agent's address.
 * @param host provides access to files and environment variables. Undefined if the client must not read files.
 */
export function agentLocator(
  { address, cluster: given }: {
    readonly address?: string | undefined;
    readonly cluster?: string | undefined;
  },
  host: TokenHost | undefined,
): AgentLocator {
  if (address !== undefined && given !== undefined) {
    throw new TypeError('Set "address" or "cluster", not both');
  }
  if (host === undefined) {
    if (given !== undefined) throw new TypeError('This network has no named clusters. Set "address"');
    return () => ({ address: address ?? DEFAULT_RPC_ADDRESS, host });
  }
  if (address !== undefined) return () => agentAt(address, host);
  const hasClusterVariable = !!host.env("SERF_CLUSTER");
  return () => {
    try {
      if (given !== undefined) return agentOfCluster(given, host);
      if (!hasClusterVariable) return defaultAgent(host);
      return agentOfVariables(host) ?? { address: host.env("SERF_RPC_ADDR")!, host };
    } catch (error) {
      throw new SerfError("SERF_AGENT_UNREACHABLE", errorText(error), { cause: error });
    }
  };
}
