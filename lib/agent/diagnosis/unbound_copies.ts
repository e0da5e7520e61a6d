/** Finds services that moved to another port but still publish the old one in their tag. Opens no connections. */
import { type Address, parseIp, sameIp } from "../../base/address.ts";
import { attempt } from "../../base/attempt.ts";
import { portsOf, type ServiceCopy } from "../../base/service_copy.ts";
import { isLoopback } from "../../base/special_addresses.ts";
import type { UnboundCopy } from "../../report/setup_report.ts";
import type { Platform } from "../../platform/platform.ts";
import type { CheckSpec } from "../../checks/check_spec.ts";
import { endpointOf } from "../../checks/probes.ts";

/** @param advertised used to skip agents behind NAT, whose published ports belong to another host. */
export async function findUnboundCopies(
  { specs, copies }: { readonly specs: readonly CheckSpec[]; readonly copies: readonly ServiceCopy[] },
  advertised: Address,
  platform: Pick<Platform, "interfaces" | "listeningPorts">,
): Promise<UnboundCopy[]> {
  const ownIps = attempt(() => platform.interfaces())?.flatMap(({ host }) => parseIp(host) ?? []) ?? [];
  if (!isLoopback(advertised.ip) && !ownIps.some((ip) => sameIp(ip, advertised.ip))) return [];
  // Trust a health check that connects to the published port. A firewall may forward the port, in which case it works
  // without a listening socket.
  const isChecked = ({ service, port }: UnboundCopy) =>
    specs.some((spec) => spec.kind !== "command" && spec.tags.has(service) && endpointOf(spec).port === port);
  const unproven = copies.filter(({ state }) => state === "passing")
    .flatMap(({ service, value }) => portsOf(value).map((port) => ({ service, port })))
    .filter((copy) => !isChecked(copy));
  const ports = unproven.length === 0 ? undefined : await platform.listeningPorts();
  return ports === undefined ? [] : unproven.filter(({ port }) => !ports.has(port));
}
