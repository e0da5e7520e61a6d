/** Guesses the default route, so that the application does not need permission to read the routing table. */
import { isContainerBridge } from "../agent/config/container_bridges.ts";
import { parseIp } from "../base/address.ts";
import { isForwardable, isPrivate } from "../base/special_addresses.ts";
import type { InterfaceAddress, Platform } from "../platform/platform.ts";

export function withGuessedRoute(
  platform: Pick<Platform, "interfaces">,
): Pick<Platform, "interfaces" | "defaultRoute"> {
  return {
    interfaces: () => platform.interfaces(),
    defaultRoute: () =>
      Promise.resolve({ interfaceName: firstPrivate(platform.interfaces()), fault: "not read" }),
  };
}

/**
 * Guesses which interface has the default route. Picks the first one with a private IPv4 address, because operating
 * systems list physical interfaces first. Skips container bridges, which can come before a VPN's interface.
 */
function firstPrivate(interfaces: readonly InterfaceAddress[]): string | undefined {
  return interfaces.filter((entry) => !isContainerBridge(entry)).find(({ host }) => {
    const ip = parseIp(host);
    return ip?.length === 4 && isForwardable(ip) && isPrivate(ip);
  })?.interfaceName;
}
