/** Warns of servers that other hosts could use without a token. A running agent logs the same (open_server_warning.ts). */
import type { OptionField } from "../../agent/config/agent_options.ts";
import { parseIp } from "../../base/address.ts";
import { attempt } from "../../base/attempt.ts";
import { splitHostPort, withLoopback } from "../../base/host_port.ts";
import { isLoopback } from "../../base/special_addresses.ts";
import { isEmpty } from "./no_effect.ts";
import type { Setting } from "./file_faults.ts";

const TOKENS: readonly OptionField[] = ["rpcAuth", "rpcAuthFile", "readTokens", "writeTokens", "adminTokens"];

/**
 * Returns the warning about one setting, if it needs one. Does not resolve a host name.
 * @param settings all settings, in the order in which an agent reads them.
 */
export function findOpenServer(setting: Setting, settings: readonly Setting[]): string | undefined {
  const { field, value } = setting;
  if (field !== "httpAddr" && field !== "rpcAddr") return undefined;
  const used = settings.filter(({ value }) => !isEmpty(value));
  if (used.findLast((other) => other.field === field) !== setting) return undefined;
  if (used.some((other) => TOKENS.includes(other.field))) return undefined;
  const host = attempt(() =>
    splitHostPort(field === "httpAddr" ? withLoopback(`${value}`) : `${value}`).host
  );
  const ip = host === undefined ? undefined : parseIp(host || "0.0.0.0");
  if (ip === undefined || isLoopback(ip)) return undefined;
  const effect = field === "httpAddr" ? "send events and queries" : "control the agent";
  return `these files set no token, so every host that reaches this address can ${effect}. ` +
    "Set 'rpc_auth', or use 127.0.0.1";
}
