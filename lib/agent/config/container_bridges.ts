/**
 * Recognizes network bridges created by container engines, such as `docker0`. Such a bridge typically has the same
 * address on every host, so other hosts can't use that address to reach this one.
 */
import { parseIp, sameIp } from "../../base/address.ts";
import type { InterfaceAddress } from "../../platform/platform.ts";

/**
 * Default names of container bridges. The name is the only way to tell them apart from a bridge that carries the host's
 * own network, such as `br0` or `vmbr0`.
 */
const NAMES = [
  /^docker(?:\d+|_gwbridge)$/,
  /^br-[0-9a-f]{12}$/, // User-defined networks in Docker and nerdctl.
  /^(?:podman|cni-podman|nerdctl|cni)\d+$/,
  /^(?:lxc|lxd|incus|vir)br\d+$/,
];

export function isContainerBridge({ interfaceName }: InterfaceAddress): boolean {
  return NAMES.some((name) => name.test(interfaceName));
}

/** Returns the name of the container bridge with this address, if any. */
export function bridgeWith(ip: Uint8Array, interfaces: readonly InterfaceAddress[]): string | undefined {
  return interfaces.filter(isContainerBridge).find(({ host }) => sameIp(parseIp(host)!, ip))?.interfaceName;
}
