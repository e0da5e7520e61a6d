/**
 * Finds services that pass their health check but refuse connections from clients. This happens when a service listens
 * on the address that the check uses, but not on the host's advertised address.
 */
import { type Address, joinHostPort, parseIp, sameIp } from "../base/address.ts";
import { attempt } from "../base/attempt.ts";
import { isConnectionRefused } from "../base/error_kinds.ts";
import { portsOf, type ServiceCopy } from "../base/service_copy.ts";
import { isLoopback } from "../base/special_addresses.ts";
import type { ClosedCopy } from "../report/service_checks.ts";
import type { Platform } from "../platform/platform.ts";
import type { CheckSpec } from "./check_spec.ts";
import { connectionFault, endpointOf } from "./probes.ts";

/** A local connection is refused immediately. The doctor allows 0.8 s for the whole test. */
const CONNECT_MS = 350;

/**
 * Tries the published address of each passing copy whose check uses the same port on a different address.
 * @param advertised tested only if it is a local address. Behind NAT, a host's failure to reach it proves nothing.
 */
export async function findClosedCopies(
  { specs, copies }: { readonly specs: readonly CheckSpec[]; readonly copies: readonly ServiceCopy[] },
  advertised: Address,
  platform: Pick<Platform, "dialStream" | "interfaces">,
): Promise<ClosedCopy[]> {
  const isAdvertised = (host: string) => {
    const ip = parseIp(host);
    return ip !== undefined && sameIp(ip, advertised.ip);
  };
  const isOwn = isLoopback(advertised.ip) ||
    attempt(() => platform.interfaces())?.some(({ host }) => isAdvertised(host));
  if (!isOwn) return [];
  const tryCopy = async ({ service, value }: ServiceCopy): Promise<ClosedCopy[]> => {
    const checked = specs.filter(({ kind, tags }) => kind !== "command" && tags.get(service) === value).map(
      endpointOf,
    )
      .find(({ port }) => portsOf(value).includes(port));
    if (checked === undefined || isAdvertised(checked.host)) return [];
    const faultAt = (host: string) => connectionFault({ host, port: checked.port }, CONNECT_MS, platform);
    // Also connect to the check's address, to rule out a service that exited after its last check.
    const isClosed = isConnectionRefused(await faultAt(advertised.host)) &&
      await faultAt(checked.host) === "";
    return isClosed ? [{ service, address: joinHostPort(advertised.host, checked.port) }] : [];
  };
  return (await Promise.all(copies.filter(({ state }) => state === "passing").map(tryCopy))).flat();
}
