/** Lists network interfaces and resolves names using Node.js APIs. */
import { lookup, promises as dns } from "node:dns";
import { networkInterfaces, platform } from "node:os";
import { splitLabel } from "../address_labels.ts";
import { lookUpHost, type ServiceRecord, serviceTargets } from "../name_lookup.ts";
import type { InterfaceAddress, ServiceTarget } from "../platform.ts";

export function interfaceAddresses(): InterfaceAddress[] {
  return Object.entries(networkInterfaces()).flatMap(([name, addresses = []]) =>
    addresses.map(({ address, cidr }) => ({
      ...splitLabel(name, platform()),
      host: address.split("%", 1)[0]!,
      prefixLength: Number(cidr?.split("/")[1] ?? 0),
    }))
  );
}

/** Resolves a name to IP literals: see lib/platform/name_lookup.ts. */
export function resolveHost(host: string): Promise<string[]> {
  return lookUpHost(host, lookup);
}

/** The codes for a name that does not exist, and for one without SRV records. */
const MISSING_CODES: readonly unknown[] = [dns.NOTFOUND, dns.NODATA];

/**
 * Asks the DNS servers of the system for SRV records.
 *
 * @returns at least one server, those with the lowest priority value first.
 * @throws {Error} for example `lookup _serf._tcp.example.com: no SRV records`.
 */
export async function resolveService(
  name: string,
  resolver: Pick<typeof dns, "resolveSrv"> = dns,
): Promise<ServiceTarget[]> {
  let records: ServiceRecord[] = [];
  try {
    const found = await resolver.resolveSrv(name);
    records = found.map(({ name: target, port, priority }) => ({ target, port, priority }));
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (!MISSING_CODES.includes(code)) throw new Error(`lookup ${name}: ${code}`, { cause: error });
  }
  return serviceTargets(name, records);
}
