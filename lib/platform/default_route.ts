/** Finds the network interface used by the default route. */
import { interfaceAddresses, outputOf } from "./deno_host.ts";
import { startFailureText } from "./go_errors.ts";
import type { DefaultRoute } from "./platform.ts";

/** The text of a system's routing table. */
interface RouteSource {
  /** The file or the program. */
  readonly name: string;
  read(): string | Promise<string>;
  /** Finds the interface in the text. */
  readonly pattern: RegExp;
}

/** systemd's `ProcSubset=pid` hides the shorter path /proc/net/route. */
const LINUX_TABLE = "/proc/self/net/route";

export const ROUTE_SOURCES: Readonly<Record<string, RouteSource>> = {
  linux: {
    name: LINUX_TABLE,
    read: () => Deno.readTextFileSync(LINUX_TABLE),
    // The columns are interface, destination, five others, and mask. The route with the lowest metric comes first.
    // A route that discards packets has the interface `*`.
    pattern: /^(?!\*\t)(\S+)\t00000000(?:\t\S+){5}\t00000000\t/m,
  },
  darwin: {
    name: "/sbin/route",
    read: () => outputOf("/sbin/route", ["-n", "get", "default"]),
    pattern: /^\s*interface: (\S+)/m,
  },
};

/** The private IPv4 addresses of RFC 1918. */
const PRIVATE_V4 = /^(?:10|172\.(?:1[6-9]|2\d|3[01])|192\.168)\./;

/** If the routing table cannot be read, the result is the first interface with a private IPv4 address. */
export async function defaultRoute(
  source: RouteSource | undefined = ROUTE_SOURCES[Deno.build.os],
): Promise<DefaultRoute> {
  if (source === undefined) return guess("no tool for this system");
  try {
    return { interfaceName: source.pattern.exec(await source.read())?.[1], fault: undefined };
  } catch (error) {
    return guess(`${source.name}: ${startFailureText(error)}`);
  }
}

function guess(fault: string): DefaultRoute {
  return {
    interfaceName: interfaceAddresses().find(({ host }) => PRIVATE_V4.test(host))?.interfaceName,
    fault,
  };
}
