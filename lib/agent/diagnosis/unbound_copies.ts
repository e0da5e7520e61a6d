/**
 * Finds services whose tag publishes a port that nothing listens on, for example because the service moved to another
 * port. The search opens no connections.
 */
import { type Address, parseIp, sameIp } from "../../base/address.ts";
import { attempt } from "../../base/attempt.ts";
import { portsOf, type ServiceCopy } from "../../base/service_copy.ts";
import { isLoopback } from "../../base/special_addresses.ts";
import type { UnboundCopy } from "../../report/setup_report.ts";
import type { Platform } from "../../platform/platform.ts";
import type { CheckSpec } from "../../checks/check_spec.ts";
import { endpointOf } from "../../checks/probes.ts";

/**
 * Returns the published ports that nothing on this host listens on.
 * @param advertised the agent's advertised address. If it is not local, the agent is behind NAT. The ports then belong
 *   to another host, so the result is empty.
 */
export async function findUnboundCopies(
  { specs, copies }: { readonly specs: readonly CheckSpec[]; readonly copies: readonly ServiceCopy[] },
  advertised: Address,
  platform: Pick<Platform, "interfaces" | "listeningPorts">,
): Promise<UnboundCopy[]> {
  const ownIps = attempt(() => platform.interfaces())?.flatMap(({ host }) => parseIp(host) ?? []) ?? [];
  if (!isLoopback(advertised.ip) && !ownIps.some((ip) => sameIp(ip, advertised.ip))) return [];
  // A port can work without a listening socket if a firewall forwards it. If a health check connects to the port, trust
  // the check instead of looking for a socket.
  const isChecked = ({ service, port }: UnboundCopy) =>
    specs.some((spec) => spec.kind !== "command" && spec.tags.has(service) && endpointOf(spec).port === port);
  const unproven = copies.filter(({ state }) => state === "passing")
    .flatMap(({ service, value }) => portsOf(value).map((port) => ({ service, port })))
    .filter((copy) => !isChecked(copy));
  const ports = unproven.length === 0 ? undefined : await platform.listeningPorts();
  return ports === undefined ? [] : unproven.filter(({ port }) => !ports.has(port));
}
