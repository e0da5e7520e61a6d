/**
 * Rejects traffic and members from outside the allowed networks. Also rejects remote members that advertise a loopback
 * address.
 */
import { bytesEqual } from "../../base/bytes.ts";
import { type Address, ipText, sameIp } from "../../base/address.ts";
import { isInNetworks } from "../../base/ip_network.ts";
import { LogLevel } from "../../base/ports.ts";
import type { MemberlistEngine } from "../engine.ts";
import { isLoopback } from "../../base/special_addresses.ts";

/**
 * Refuses `ip` if it is outside the allowed networks. Each refusal is counted and logged.
 * @param what the word to use in the log message, such as "Packet".
 * @param name the member's name, if the address belongs to a member.
 * @returns true if the address was refused.
 */
export function refuseAddress(
  { options, counters, local, metrics, observer, refusalLog }: MemberlistEngine,
  ip: Uint8Array,
  what: "Packet" | "Stream" | "Member",
  name = "",
): boolean {
  const { allowedNetworks } = options;
  if (allowedNetworks.length === 0 || isInNetworks(allowedNetworks, ip)) return false;
  // Never refuse the local address. A node also sends messages to itself, such as the response to its own query.
  if (bytesEqual(ip, local.address.ip)) return false;
  counters.addressesRefused++;
  metrics.counter("memberlist.address.refused", 1);
  observer?.onRefusal("network", ip, name);
  if (refusalLog.admits(LogLevel.warn)) {
    const subject = name === "" ? what : `${what} ${name}`;
    refusalLog.log(LogLevel.warn, `memberlist: ${subject} refused: ${ipText(ip)} is not in allowed_networks`);
  }
  return true;
}

/**
 * Refuses a member that runs on another host but advertises a loopback address. If the member were accepted, the
 * agent's DNS server would give clients an address at which they cannot reach the member.
 *
 * Clusters connected through tunnels may use loopback addresses on purpose. The check is therefore skipped if this node
 * also advertises a loopback address.
 * @returns true if the member was refused.
 */
export function refuseLoopback(
  { counters, local, observer, refusalLog }: MemberlistEngine,
  name: string,
  ip: Uint8Array,
  from: Address,
): boolean {
  if (!isLoopback(ip) || name === local.name) return false;
  if (isLoopback(local.ip) || isLoopback(from.ip) || sameIp(from.ip, local.ip)) return false;
  counters.nodesRefused++;
  observer?.onRefusal("loopback", ip, name);
  const text = `Member ${name} refused: it advertises the loopback address ${ipText(ip)} of another host`;
  refusalLog.log(LogLevel.warn, `memberlist: ${text} from=${from}`);
  return true;
}
