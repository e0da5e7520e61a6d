/**
 * Warns about settings that would let other hosts access the agent's servers without a token. A running agent logs a
 * similar warning (see lib/access/open_server_warning.ts).
 */
import type { OptionField } from "../../agent/config/agent_options.ts";
import { parseIp } from "../../base/address.ts";
import { attempt } from "../../base/attempt.ts";
import { splitHostPort, withLoopback } from "../../base/host_port.ts";
import { isLoopback } from "../../base/special_addresses.ts";
import { isEmpty } from "./no_effect.ts";
import type { Setting } from "./file_faults.ts";

const TOKENS: readonly OptionField[] = ["rpcAuth", "rpcAuthFile", "readTokens", "writeTokens", "adminTokens"];

/** For each server: the options that protect it, and the warning if none of them is set. */
const SERVERS: Readonly<Partial<Record<OptionField, readonly [readonly OptionField[], string]>>> = {
  rpcAddr: [TOKENS, withoutToken("control the agent")],
  httpAddr: [TOKENS, withoutToken("read cluster data")],
  dnsAddr: [
    ["allowedNetworks"],
    "DNS does not use tokens, so any host that can reach this address can look up members and tags. " +
    "Set 'allowed_networks', or use 127.0.0.1",
  ],
};

/**
 * Returns the warning about one setting, if it needs one. Does not resolve a host name.
 * @param settings all settings, in the order in which an agent reads them.
 */
export function findOpenServer(setting: Setting, settings: readonly Setting[]): string | undefined {
  const { field, value } = setting;
  const [protections, warning] = SERVERS[field] ?? [];
  if (protections === undefined) return undefined;
  const used = settings.filter(({ value }) => !isEmpty(value));
  if (used.findLast((other) => other.field === field) !== setting) return undefined;
  if (used.some((other) => protections.includes(other.field))) return undefined;
  const host = attempt(() => splitHostPort(field === "rpcAddr" ? `${value}` : withLoopback(`${value}`)).host);
  const ip = host === undefined ? undefined : parseIp(host || "0.0.0.0");
  if (ip === undefined || isLoopback(ip)) return undefined;
  const hasGuests = protections === TOKENS && used.some((other) => other.field === "tokenDir");
  return hasGuests ? withoutToken("read cluster data") : warning;
}

function withoutToken(effect: string): string {
  return `these files set no token, so any host that can reach this address can ${effect}. ` +
    "Set 'rpc_auth', or use 127.0.0.1";
}
