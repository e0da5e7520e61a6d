/**
 * Detects container bridges, such as `docker0`. A bridge's IP address is typically the same on every host, so it is
 * useless for communication between hosts.
 */
import { parseIp, sameIp } from "../../base/address.ts";
import type { InterfaceAddress } from "../../platform/platform.ts";

/**
 * Default interface names for container bridges. Detection has to rely on names, because ordinary LAN bridges (such as
 * `br0` or `vmbr0`) look the same in every other way.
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
