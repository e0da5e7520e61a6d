/** Recognizes the bridges that container engines make. Many hosts have the same address there, so no other host reaches it. */
import { parseIp, sameIp } from "../../base/address.ts";
import type { InterfaceAddress } from "../../platform/platform.ts";

/**
 * The default names. Only the name tells such a bridge from one that holds the host's own network, such as `br0` or
 * `vmbr0`.
 */
const NAMES = [
  /^docker(?:\d+|_gwbridge)$/,
  /^br-[0-9a-f]{12}$/, // The further networks of Docker and nerdctl.
  /^(?:podman|cni-podman|nerdctl|cni)\d+$/,
  /^(?:lxc|lxd|incus|vir)br\d+$/,
];

export function isContainerBridge({ interfaceName }: InterfaceAddress): boolean {
  return NAMES.some((name) => name.test(interfaceName));
}

/** The name of the bridge that has this address; undefined if none has it. */
export function bridgeWith(ip: Uint8Array, interfaces: readonly InterfaceAddress[]): string | undefined {
  return interfaces.filter(isContainerBridge).find(({ host }) => sameIp(parseIp(host)!, ip))?.interfaceName;
}
