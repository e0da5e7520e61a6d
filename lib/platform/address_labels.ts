/** Extracts the network interface name from a Linux address label such as `eth0:1`. */
import type { InterfaceAddress } from "./platform.ts";

/**
 * Linux lists an IPv4 address that has a label, such as `eth0:1`, as if the label were an interface. The name of a real
 * interface cannot contain a colon there.
 */
export function splitLabel(
  listedName: string,
  os: string,
): Pick<InterfaceAddress, "interfaceName" | "label"> {
  const colon = os === "linux" ? listedName.indexOf(":") : -1;
  return colon > 0
    ? { interfaceName: listedName.slice(0, colon), label: listedName }
    : { interfaceName: listedName };
}
