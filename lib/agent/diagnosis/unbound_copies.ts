/** Finds services that have moved to another port, while their tag has the old one. It opens no connection. */
import { type Address, parseIp, sameIp } from "../../base/address.ts";
import { attempt } from "../../base/attempt.ts";
import { portsOf, type ServiceCopy } from "../../base/service_copy.ts";
import { isLoopback } from "../../base/special_addresses.ts";
import type { UnboundCopy } from "../../report/setup_report.ts";
import type { Platform } from "../../platform/platform.ts";
import type { CheckSpec } from "../../checks/check_spec.ts";
import { endpointOf } from "../../checks/probes.ts";

/** @param advertised behind address translation, the published ports belong to another host. */
export async function findUnboundCopies(
  { specs, copies }: { readonly specs: readonly CheckSpec[]; readonly copies: readonly ServiceCopy[] },
  advertised: Address,
  platform: Pick<Platform, "interfaces" | "listeningPorts">,
): Promise<UnboundCopy[]> {
  const ownIps = attempt(() => platform.interfaces())?.flatMap(({ host }) => parseIp(host) ?? []) ?? [];
  if (!isLoopback(advertised.ip) && !ownIps.some((ip) => sameIp(ip, advertised.ip))) return [];
  // A check that connects to the published port proves more than a socket does: a firewall can forward a port.
  const isChecked = ({ service, port }: UnboundCopy) =>
    specs.some((spec) => spec.kind !== "command" && spec.tags.has(service) && endpointOf(spec).port === port);
  const unproven = copies.filter(({ state }) => state === "passing")
    .flatMap(({ service, value }) => portsOf(value).map((port) => ({ service, port })))
    .filter((copy) => !isChecked(copy));
  const ports = unproven.length === 0 ? undefined : await platform.listeningPorts();
  return ports === undefined ? [] : unproven.filter(({ port }) => !ports.has(port));
}
