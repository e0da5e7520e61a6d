import { defaultRoute, ROUTE_SOURCES } from "../../../lib/platform/default_route.ts";
import { hasInterface } from "../../../lib/platform/deno_host.ts";
import { deepEqual, equal, ok } from "../../support/assert.ts";

const LINUX = ROUTE_SOURCES["linux"]!;
const HEADER = "Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT\n";

function line(name: string, destination: string, mask: string): string {
  return `${name}\t${destination}\t0100000A\t0003\t0\t0\t100\t${mask}\t0\t0\t0\n`;
}

Deno.test("defaultRoute() returns an existing interface, or none", async () => {
  const { interfaceName } = await defaultRoute();
  ok(interfaceName === undefined || hasInterface(interfaceName), interfaceName);
});

Deno.test("defaultRoute() takes Linux's first route to all addresses that has an interface", async () => {
  // A VPN covers the default route with two halves.
  const others = HEADER + line("tun0", "00000000", "00000080") + line("*", "00000000", "00000000");
  const table = others + line("eth1", "00000000", "00000000") + line("eth0", "00000000", "00000000");
  deepEqual(await defaultRoute({ ...LINUX, read: () => table }), { interfaceName: "eth1", fault: undefined });
  deepEqual(await defaultRoute({ ...LINUX, read: () => others }), {
    interfaceName: undefined,
    fault: undefined,
  });
});

Deno.test("defaultRoute() returns a reason when the table cannot be read", async () => {
  const read = () => Promise.reject(new Error("permission denied"));
  equal((await defaultRoute({ ...LINUX, read })).fault, "/proc/self/net/route: permission denied");
});
