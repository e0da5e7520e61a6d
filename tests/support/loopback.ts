/** Linux answers on all of 127.0.0.0/8, on an interface called `lo`. macOS has only 127.0.0.1, on `lo0`. */
import { attempt } from "../../lib/base/attempt.ts";
import { type Capability, needing } from "./capabilities.ts";

export const LOOPBACK_INTERFACE =
  Deno.networkInterfaces().find(({ address }) => address === "127.0.0.1")!.name;

export function hasAddress(hostname: string): boolean {
  using listener = attempt(() => Deno.listen({ hostname, port: 0 }));
  return listener !== undefined;
}

/** Options for `Deno.test` that skip a test, and say why, unless this host can listen on all the addresses. */
export function needingAddresses(
  addresses: readonly string[],
  name: string,
): { name: string; ignore: boolean } {
  return needing(
    addresses.map((each) => ({ name: `the address ${each}`, isPresent: () => hasAddress(each) })),
    name,
  );
}

/** A wildcard address serves both families only if a listener on `::` also reserves the IPv4 port. */
export const DUAL_STACK: Capability = {
  name: "IPv6 listeners that also reserve the IPv4 port",
  isPresent() {
    using dual = attempt(() => Deno.listen({ hostname: "::", port: 0 }));
    if (dual === undefined) return false;
    using v4 = attempt(() => Deno.listen({ hostname: "0.0.0.0", port: dual.addr.port }));
    return v4 === undefined;
  },
};

/** There is no safe probe for this, because other systems may send the probe's packet to the real network. */
export const LOOPBACK_MULTICAST: Capability = {
  name: "Linux's multicast routing by source address",
  isPresent: () => Deno.build.os === "linux",
};
