/** Resolves host names to IP addresses, and converts SRV records to a list of servers. */
import type { LookupAddress, LookupAllOptions } from "node:dns";
import { parseIp } from "../base/address.ts";
import type { ServiceTarget } from "./platform.ts";

/** The function `lookup` of `node:dns`. */
type Lookup = (
  host: string,
  options: LookupAllOptions,
  done: (error: NodeJS.ErrnoException | null, addresses: LookupAddress[]) => void,
) => void;

/**
 * Resolves a name with the system's resolver (for example with the hosts file or DNS).
 *
 * @param lookup the function of `node:dns`.
 * @returns at least one IP literal; an IP literal resolves to itself.
 * @throws {Error} for example `lookup x: no such host`.
 */
export async function lookUpHost(host: string, lookup: Lookup): Promise<string[]> {
  if (parseIp(host) !== undefined) return [host];
  // For an empty name, node:dns would print a warning to standard error.
  if (host === "") throw new Error("lookup : no such host");
  refuseNumbers(host);
  const addresses = await new Promise<LookupAddress[]>((resolve, reject) => {
    // In Deno 2.4, lookup() throws for some invalid names. The promise is then rejected.
    lookup(
      host,
      { all: true, verbatim: true },
      (error, found) => error === null ? resolve(found) : reject(error),
    );
  }).catch((error) => {
    throw new Error(`lookup ${host}: ${lookupFailure(error)}`, { cause: error });
  });
  if (addresses.length === 0) throw new Error(`lookup ${host}: no such host`);
  // The resolver can return an address several times, once for each socket type.
  return [...new Set(addresses.map(({ address }) => address))];
}

/**
 * Rejects numeric names that are not valid IP addresses. The system's resolver would read `127.0.0.010` as 127.0.0.8,
 * and `10.0.5` as 10.0.0.5 (inet_aton).
 * @throws {Error} with the address that the user probably means.
 */
function refuseNumbers(host: string): void {
  // Short forms that have only one meaning.
  if (host === "0" || /^127\.[1-9][0-9]?$/.test(host)) return;
  if (!/^(?:0x[0-9a-f]*|[0-9]+)(?:\.(?:0x[0-9a-f]*|[0-9]+))*\.?$/i.test(host)) return;
  const decimal = host.replace(/(?<=^|\.)0+(?=[0-9])/g, "");
  const advice = parseIp(decimal) === undefined
    ? "An IPv4 address has four numbers from 0 to 255"
    : `Did you mean ${decimal}?`;
  throw new Error(`lookup ${host}: not an IP address. ${advice}`);
}

function lookupFailure(error: { code?: string | undefined } | null): string {
  return error?.code === "EAI_AGAIN" ? "Temporary failure in name resolution" : "no such host";
}

/** An SRV record (RFC 2782). */
export interface ServiceRecord {
  readonly target: string;
  readonly port: number;
  readonly priority: number;
}

/**
 * Returns the servers of a service, those with the lowest priority value first.
 * @throws {Error} `lookup _serf._tcp.example.com: no SRV records`.
 */
export function serviceTargets(name: string, records: readonly ServiceRecord[]): ServiceTarget[] {
  // The target "." means that the domain does not offer the service (RFC 2782).
  const servers = records.filter(({ target }) => target !== "" && target !== ".");
  if (servers.length === 0) throw new Error(`lookup ${name}: no SRV records`);
  return servers.sort((a, b) => a.priority - b.priority).map(({ target, port }) => ({ host: target, port }));
}
