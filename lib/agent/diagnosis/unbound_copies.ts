/**
 * Finds services that advertise a port with no listening socket. This can happen when a service moves to another port
 * but its tag is not updated. This module reads the operating system's socket tables instead of connecting to the
 * ports.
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
 * Returns the service ports that this host advertises but is not listening on. Returns an empty list if the agent is
 * behind NAT, because the advertised ports then belong to another host.
 * @param advertised the agent's advertised address. If this address is not local, the agent is assumed to be behind
 *   NAT.
 */
export async function findUnboundCopies(
  { specs, copies }: { readonly specs: readonly CheckSpec[]; readonly copies: readonly ServiceCopy[] },
  advertised: Address,
  platform: Pick<Platform, "interfaces" | "listeningPorts">,
): Promise<UnboundCopy[]> {
  const ownIps = attempt(() => platform.interfaces())?.flatMap(({ host }) => parseIp(host) ?? []) ?? [];
  if (!isLoopback(advertised.ip) && !ownIps.some((ip) => sameIp(ip, advertised.ip))) return [];
  // Skip ports that a health check already connects to. Connecting is a more reliable test than looking for a socket,
  // because a firewall can forward a port that has no socket.
  const isChecked = ({ service, port }: UnboundCopy) =>
    specs.some((spec) => spec.kind !== "command" && spec.tags.has(service) && endpointOf(spec).port === port);
  const unproven = copies.filter(({ state }) => state === "passing")
    .flatMap(({ service, value }) => portsOf(value).map((port) => ({ service, port })))
    .filter((copy) => !isChecked(copy));
  const ports = unproven.length === 0 ? undefined : await platform.listeningPorts();
  return ports === undefined ? [] : unproven.filter(({ port }) => !ports.has(port));
}
