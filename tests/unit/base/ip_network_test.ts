import { equal } from "../../support/assert.ts";
import { parseIp, toV4Mapped } from "../../../lib/base/address.ts";
import { isInNetworks, parseNetwork } from "../../../lib/base/ip_network.ts";

Deno.test("isInNetworks() compares the bits of the prefix", () => {
  const cases: readonly (readonly [network: string, ip: string, isIn: boolean])[] = [
    ["10.0.0.0/8", "10.255.0.1", true],
    ["10.0.0.0/8", "11.0.0.1", false],
    ["10.1.2.64/26", "10.1.2.127", true],
    ["10.1.2.64/26", "10.1.2.128", false],
    ["10.1.2.3/24", "10.1.2.4", true],
    ["10.1.2.3", "10.1.2.3", true],
    ["10.1.2.3", "10.1.2.2", false],
    ["0.0.0.0/0", "203.0.113.1", true],
    ["0.0.0.0/0", "fd00::1", false],
    ["fd00::/8", "fdff::1", true],
    ["fd00::/8", "fe80::1", false],
  ];
  for (const [network, ip, isIn] of cases) {
    equal(isInNetworks([parseNetwork(network)!], parseIp(ip)!), isIn, `${network} ${ip}`);
    equal(isInNetworks([parseNetwork(network)!], toV4Mapped(parseIp(ip)!)), isIn, `${network} ${ip}, mapped`);
  }
  equal(isInNetworks([], parseIp("10.0.0.1")!), false);
});

Deno.test("parseNetwork() returns undefined for an invalid network", () => {
  for (
    const text of [
      "",
      "10.0.0.0/33",
      "fd00::/129",
      "10.0.0.0/",
      "10.0.0.0/8/8",
      "10/8",
      "web1",
      "10.0.0.0/-1",
    ]
  ) {
    equal(parseNetwork(text), undefined, text);
  }
});
