/** The error messages are those of HashiCorp's agent 0.9.4 for the same addresses. */
import { deepEqual, rejects } from "../../support/assert.ts";
import type { AddressFamily } from "../../../lib/base/address.ts";
import { resolveJoinAddress } from "../../../lib/agent/resolver.ts";
import type { ServiceTarget } from "../../../lib/platform/platform.ts";
import { FakePlatform } from "../../support/fakes/platform.ts";

const HOSTS: Record<string, string[]> = {
  name: ["10.0.0.1"],
  many: ["10.0.0.1", "fd00::1", "10.0.0.2"],
};

const SERVICES: Record<string, ServiceTarget[]> = {
  "_serf._tcp.example.com": [{ host: "name", port: 7001 }, { host: "gone", port: 1 }, {
    host: "many",
    port: 7002,
  }],
  "_all-gone._tcp.example.com": [{ host: "gone", port: 1 }, { host: "lost", port: 1 }],
  "_large._udp.example.com": Array.from({ length: 40 }, (_, i) => ({ host: "name", port: i + 1 })),
};

const PLATFORM = new FakePlatform({ hosts: HOSTS, services: SERVICES });

/** The endpoints of `text` for an agent with port 7999. */
async function resolved(text: string, family?: AddressFamily): Promise<string[]> {
  return (await resolveJoinAddress(text, { defaultPort: 7999, family }, PLATFORM)).map(String);
}

Deno.test("resolveJoinAddress() accepts IP addresses and host names, with and without a port and a node's name", async () => {
  const cases: readonly (readonly [text: string, addresses: string[]])[] = [
    ["10.0.0.5", ["10.0.0.5:7999"]],
    ["10.0.0.5:1", ["10.0.0.5:1"]],
    ["[::1]", ["[::1]:7999"]],
    ["[::1]:5", ["[::1]:5"]],
    ["::1", ["[::1]:7999"]],
    ["fd00:0::1", ["[fd00::1]:7999"]],
    ["name", ["10.0.0.1:7999"]],
    ["name:5", ["10.0.0.1:5"]],
    ["many:5", ["10.0.0.1:5", "[fd00::1]:5", "10.0.0.2:5"]],
    ["NODE/10.0.0.5", ["10.0.0.5:7999"]],
    ["NODE/name:5", ["10.0.0.1:5"]],
  ];
  for (const [text, expected] of cases) {
    deepEqual(await resolved(text), expected, text);
  }
});

Deno.test("resolveJoinAddress() rejects an invalid address with the cause", async () => {
  const cases: readonly (readonly [text: string, message: string])[] = [
    ["/x", "empty node name provided"],
    ["nohost.invalid", "lookup nohost.invalid: no such host"],
    ["", "lookup : no such host"],
    ["127.0.40.1:x", 'strconv.ParseUint: parsing "x": invalid syntax'],
    ["127.0.40.1:", 'strconv.ParseUint: parsing "": invalid syntax'],
    ["127.0.40.1:-1", 'strconv.ParseUint: parsing "-1": invalid syntax'],
    ["127.0.40.1:99999", 'strconv.ParseUint: parsing "99999": value out of range'],
    ["[::1]:5:5", "address [::1]:5:5: too many colons in address"],
  ];
  for (const [text, message] of cases) {
    await rejects(resolved(text), { message }, text);
  }
});

Deno.test("resolveJoinAddress() resolves the servers of SRV records, and ignores servers without an address", async () => {
  const all = ["10.0.0.1:7001", "10.0.0.1:7002", "[fd00::1]:7002", "10.0.0.2:7002"];
  deepEqual(await resolved("_serf._tcp.example.com"), all);
  deepEqual(await resolved("NODE/_serf._tcp.example.com"), all);
  await rejects(resolved("_all-gone._tcp.example.com"), { message: "lookup gone: no such host" });
  await rejects(resolved("_none._tcp.x"), { message: "lookup _none._tcp.x: no SRV records" });
});

Deno.test("resolveJoinAddress() contacts at most 32 servers of SRV records", async () => {
  const ports = (await resolved("_large._udp.example.com")).map((text) => text.split(":")[1]);
  deepEqual(ports, Array.from({ length: 32 }, (_, i) => String(i + 1)));
});

Deno.test("resolveJoinAddress() uses the other address family only if the preferred one is missing", async () => {
  deepEqual(await resolved("many:5", "ipv4"), ["10.0.0.1:5", "10.0.0.2:5"]);
  deepEqual(await resolved("many:5", "ipv6"), ["[fd00::1]:5"]);
  deepEqual(await resolved("name:5", "ipv6"), ["10.0.0.1:5"]);
  deepEqual(await resolved("_serf._tcp.example.com", "ipv6"), ["10.0.0.1:7001", "[fd00::1]:7002"]);
});
