import { deepEqual, equal, rejects } from "../../../support/assert.ts";
import {
  chooseAdvertised,
  chooseBind,
  choosePrivate,
  isWildcard,
  keepEarlierAddress,
  resolveAdvertised,
  resolveHostPort,
} from "../../../../lib/agent/config/address_choice.ts";
import { isForwardable, isLinkLocal, isPrivate } from "../../../../lib/base/special_addresses.ts";
import { Address, parseIp, toV4Mapped } from "../../../../lib/base/address.ts";
import type { InterfaceAddress } from "../../../../lib/platform/platform.ts";
import { FakePlatform } from "../../../support/fakes/platform.ts";

const at = (interfaceName: string, host: string, prefixLength: number): InterfaceAddress => ({
  interfaceName,
  host,
  prefixLength,
});
const quiet = () => {};

Deno.test("resolveHostPort() accepts IP addresses and host names, with and without a port", async () => {
  const platform = new FakePlatform({
    hosts: { localhost: ["::1", "127.0.0.1"], six: ["fd00::1", "fd00::2"] },
  });
  const cases: readonly (readonly [text: string, host: string, port: number])[] = [
    ["127.0.40.1", "127.0.40.1", 7946],
    ["127.0.40.1:0", "127.0.40.1", 0],
    ["[::1]", "::1", 7946],
    ["[::1]:5", "::1", 5],
    ["[0:0::1]:5", "::1", 5],
    ["[::ffff:127.0.40.1]:0", "127.0.40.1", 0],
    ["[127.0.40.1]:0", "127.0.40.1", 0],
    ["localhost", "127.0.0.1", 7946],
    ["six:1", "fd00::1", 1],
    [":7999", "", 7999],
    ["127.0.40.1:", "127.0.40.1", 0],
  ];
  for (const [text, host, port] of cases) {
    deepEqual(await resolveHostPort(text, platform), { host, port }, text);
  }
});

Deno.test("resolveHostPort() rejects an invalid address with the cause", async () => {
  const platform = new FakePlatform();
  const cases: readonly (readonly [text: string, message: string])[] = [
    ["::1", "address ::1: too many colons in address"],
    ["127.0.40.1:abc", "address tcp/abc: unknown port"],
    ["127.0.40.1:99999", "address 99999: invalid port"],
    ["x.invalid", "lookup x.invalid: no such host"],
    ["[::1]x", "address [::1]x:7946: missing port in address"], // HashiCorp's agent never ends here
  ];
  for (const [text, message] of cases) await rejects(resolveHostPort(text, platform), { message }, text);
});

Deno.test("chooseBind() chooses the interface's first address that is not link-local", async () => {
  const platform = new FakePlatform({
    interfaces: [at("d0", "169.254.1.1", 16), at("d1", "10.1.0.1", 24), at("d0", "10.66.0.1", 24)],
    bareInterfaces: ["d2"],
  });
  const notices: string[] = [];
  const notice = (line: string) => void notices.push(line);
  deepEqual(await chooseBind({ bind: "0.0.0.0:5", interfaceName: "d0" }, platform, notice), {
    host: "10.66.0.1",
    port: 5,
  });
  deepEqual(notices, ["Using interface 'd0' address '10.66.0.1'"]);
  deepEqual(await chooseBind({ bind: "10.1.0.1", interfaceName: "d1" }, platform, notice), {
    host: "10.1.0.1",
    port: 7946,
  });
  equal(notices.length, 1);
  deepEqual(await chooseBind({ bind: "0.0.0.0", interfaceName: "" }, platform, notice), {
    host: "0.0.0.0",
    port: 7946,
  });
});

Deno.test("chooseBind() rejects an interface without a suitable address", async () => {
  const platform = new FakePlatform({ interfaces: [at("d0", "169.254.1.1", 16)], bareInterfaces: ["d2"] });
  const cases: readonly (readonly [bind: string, interfaceName: string, message: string])[] = [
    ["::1", "d0", "Invalid bind address: address ::1: too many colons in address"],
    ["0.0.0.0", "d2", "Interface 'd2' has no addresses"],
    ["0.0.0.0", "d0", "Failed to find usable address for interface 'd0'"],
    ["127.0.0.14", "d0", "Interface 'd0' has no '127.0.0.14' address"],
    ["[::]:1", "d0", "Interface 'd0' has no '::' address"],
  ];
  for (const [bind, interfaceName, message] of cases) {
    await rejects(chooseBind({ bind, interfaceName }, platform, quiet), { name: "ConfigError", message });
  }
  platform.interfaces = () => {
    throw new Error("no such device");
  };
  const message = "Failed to get interface addresses: no such device";
  await rejects(chooseBind({ bind: "0.0.0.0", interfaceName: "d0" }, platform, quiet), { message });
});

function fail(text: string): void {
  throw new Error(text);
}

Deno.test("choosePrivate() prefers the interface of the default route, then IPv4, then the larger network", () => {
  const cases:
    readonly (readonly [what: string, list: InterfaceAddress[], route: string | undefined, string?])[] = [
      ["nothing", [at("lo", "127.0.0.1", 8), at("lo", "::1", 128)], undefined],
      // As HashiCorp's agent: an address of a documentation block is private, but routers do not forward it.
      ["not forwarded", [at("eth0", "192.0.2.2", 24), at("eth0", "fd00::2", 64)], "eth0", "fd00::2"],
      ["public", [at("eth0", "8.8.8.8", 24), at("eth1", "10.0.0.1", 8)], "eth0", "10.0.0.1"],
      ["default route", [at("a", "10.0.0.1", 8), at("b", "192.168.4.1", 16)], "b", "192.168.4.1"],
      ["IPv4 first", [at("a", "fd00::2", 8), at("a", "10.0.0.1", 24)], "a", "10.0.0.1"],
      ["wider first", [at("a", "10.66.0.1", 24), at("a", "10.0.0.9", 8)], undefined, "10.0.0.9"],
      ["system's order", [at("a", "10.2.0.1", 24), at("b", "10.1.0.1", 24)], undefined, "10.2.0.1"],
      ["link-local", [at("a", "fe80::1", 64), at("a", "169.254.0.9", 16)], "a"],
    ];
  for (const [what, list, route, expected] of cases) equal(choosePrivate(list, route), expected, what);
});

Deno.test("chooseAdvertised() chooses an address that others can reach", async () => {
  const platform = new FakePlatform({ interfaces: [at("eth0", "10.0.0.9", 8)], defaultInterface: "eth0" });
  const bound = Address.fromHost("127.0.40.1", 3456);
  const choose = async (bind: string, port: number, advertise?: { host: string; port: number }) =>
    await chooseAdvertised({ bind: { host: bind, port }, advertise }, bound, platform, fail);
  const advertised = { host: "8.8.8.8", port: 7946 };

  const explicit = await choose("127.0.40.1", 3456);
  deepEqual([...explicit.ip, explicit.port], [127, 0, 40, 1, 3456]);
  for (const wildcard of ["0.0.0.0", "", "::"]) {
    const found = await choose(wildcard, 3456);
    deepEqual(
      [...found.ip],
      [...toV4Mapped(parseIp("10.0.0.9")!)],
      "16 bytes, as HashiCorp's agents announce",
    );
    equal(found.toString(), "10.0.0.9:3456");
  }
  equal((await choose("127.0.40.1", 3456, advertised)).toString(), "8.8.8.8:7946");
  equal((await choose("127.0.40.1", 3456, advertised)).ip.length, 4);
  equal((await choose("127.0.40.1", 0, advertised)).toString(), "8.8.8.8:3456", "the port that was chosen");
  await rejects(choose("0.0.0.0", 1, { host: "", port: 1 }), {
    message: 'Failed to get final advertise address: Failed to parse advertise address "<nil>"',
  });
  await rejects(
    chooseAdvertised(
      { bind: { host: "0.0.0.0", port: 0 }, advertise: undefined },
      bound,
      new FakePlatform(),
      fail,
    ),
    {
      message:
        "Failed to get final advertise address: No private IP address found, and explicit IP not provided. " +
        "Set 'advertise' to the address at which other members reach this host",
    },
  );
});

Deno.test("chooseAdvertised() chooses no address outside the private ranges, but names it and the flag that uses it", async () => {
  const useless = [at("lo", "127.0.0.1", 8), at("eth0", "fe80::1", 64), at("eth0", "169.254.0.7", 16)];
  const cases = [
    ["2a01:4f8::5", "-advertise='[2a01:4f8::5]'"],
    ["11.2.3.4", "-advertise=11.2.3.4"],
    // Some clusters give pods addresses of this reserved block.
    ["240.10.0.4", "-advertise=240.10.0.4"],
  ] as const;
  const bind = { host: "0.0.0.0", port: 7000 };
  const bound = Address.fromHost("0.0.0.0", 7000);
  for (const [host, flag] of cases) {
    const interfaces = [...useless, at("tun0", "12.0.0.1", 8), at("eth0", host, 24)];
    const platform = new FakePlatform({ interfaces, defaultInterface: "eth0" });
    await rejects(chooseAdvertised({ bind, advertise: undefined }, bound, platform, fail), {
      message:
        "Failed to get final advertise address: No private IP address found, and explicit IP not provided. " +
        `This host has ${host} on eth0. If other members reach it there, use ${flag}, and an encryption key if the ` +
        "address is public",
    });
    const advertise = await resolveAdvertised(flag.replace(/^-advertise=|'/g, ""), bind, platform);
    deepEqual(advertise, { host, port: 7000 });
  }
});

Deno.test("chooseAdvertised() warns if the default route is unknown and several interfaces have a private address", async () => {
  const a = at("a", "10.0.0.1", 8);
  const b = at("b", "192.168.4.1", 16);
  const fault = "ip: permission denied";
  const cases:
    readonly (readonly [InterfaceAddress[], routeFault: string | undefined, warnings: string[]])[] = [
      [[a, b], undefined, []],
      [[a], fault, []],
      [[a, at("a", "10.0.0.2", 8), at("b", "8.8.8.8", 8)], fault, []],
      [[a, b], fault, [
        "The default route is unknown (ip: permission denied): advertising 10.0.0.1. To advertise another address, use " +
        "-advertise",
      ]],
    ];
  for (const [interfaces, routeFault, expected] of cases) {
    const platform = new FakePlatform({ interfaces, defaultInterface: "a", ...routeFault && { routeFault } });
    const warnings: string[] = [];
    const bind = { host: "0.0.0.0", port: 7946 };
    const bound = Address.fromHost("0.0.0.0", 7946);
    await chooseAdvertised({ bind, advertise: undefined }, bound, platform, (text) => warnings.push(text));
    deepEqual(warnings, expected);
  }
});

Deno.test("isWildcard() accepts the addresses that mean every interface", () => {
  deepEqual(["", "0.0.0.0", "::", "127.0.0.1", "::1"].map(isWildcard), [true, true, true, false, false]);
});

Deno.test("isPrivate(), isForwardable() and isLinkLocal() agree with the address blocks of RFC 6890", () => {
  const cases: readonly (readonly [ip: string, flags: string])[] = [
    ["0.1.2.3", "P"],
    ["10.255.0.1", "PF"],
    ["100.64.0.1", "PF"],
    ["100.128.0.1", "F"],
    ["127.0.0.1", "P"],
    ["169.254.9.9", "PL"],
    ["172.15.0.1", "F"],
    ["172.16.0.1", "PF"],
    ["172.32.0.1", "F"],
    ["192.0.2.1", "P"],
    ["192.168.0.1", "PF"],
    ["192.169.0.1", "F"],
    ["198.19.255.255", "PF"],
    ["203.0.113.5", "P"],
    ["240.0.0.1", "P"],
    ["8.8.8.8", "F"],
    ["::1", "P"],
    ["fd00::2", "PF"],
    ["fe80::1", "PL"],
    ["febf::1", "PL"],
    ["fec0::1", "F"],
    ["2001:db8::1", "P"],
    ["2001::1", "PF"],
    ["2003::1", "F"],
    ["2600::1", "F"],
  ];
  const flags = (ip: Uint8Array) =>
    (isPrivate(ip) ? "P" : "") + (isForwardable(ip) ? "F" : "") + (isLinkLocal(ip) ? "L" : "");
  for (const [ip, expected] of cases) {
    equal(flags(parseIp(ip)!), expected, ip);
    equal(flags(toV4Mapped(parseIp(ip)!)), expected, `${ip}, v4-mapped`);
  }
});

Deno.test("resolveAdvertised() defaults to the -bind port if the agent listens on the advertised address", async () => {
  const platform = new FakePlatform({
    interfaces: [at("eth0", "10.0.0.9", 8), at("eth0", "fd00::2", 64)],
    hosts: { mine: ["10.0.0.9"], router: ["8.8.8.8"] },
  });
  const cases: readonly (readonly [bind: string, advertise: string, expected: string])[] = [
    ["10.0.0.9:7947", "10.0.0.9", "10.0.0.9:7947"],
    ["10.0.0.9:7947", "[::ffff:10.0.0.9]", "10.0.0.9:7947"],
    ["10.0.0.9:7947", "mine", "10.0.0.9:7947"],
    ["[fd00::2]:7947", "[fd00:0:0::0:2]", "[fd00::2]:7947"],
    ["0.0.0.0:7947", "10.0.0.9", "10.0.0.9:7947"],
    ["0.0.0.0:7947", "[fd00::2]", "[fd00::2]:7947"],
    [":7947", "mine", "10.0.0.9:7947"],
    // An explicit port always counts, because the address can forward it.
    ["10.0.0.9:7947", "10.0.0.9:7946", "10.0.0.9:7946"],
    ["10.0.0.9:7947", "10.0.0.9:8000", "10.0.0.9:8000"],
    // Another host or interface can forward port 7946.
    ["10.0.0.9:7947", "router", "8.8.8.8:7946"],
    ["0.0.0.0:7947", "8.8.8.8", "8.8.8.8:7946"],
    ["10.0.0.9:7947", "[fd00::2]", "[fd00::2]:7946"],
    ["10.0.0.9:0", "10.0.0.9", "10.0.0.9:7946"],
  ];
  for (const [bindText, text, expected] of cases) {
    const bind = await resolveHostPort(bindText, platform);
    const { host, port } = await resolveAdvertised(text, bind, platform);
    equal(Address.fromHost(host, port).toString(), expected, `-bind=${bindText} -advertise=${text}`);
  }
});

Deno.test("a restart does not move a member onto a container bridge", async () => {
  const bind = { host: "0.0.0.0", port: 7946 };
  const [wan, bridge] = [at("eth0", "203.0.113.5", 24), at("docker0", "172.17.0.1", 16)];
  const advertised = async (other: InterfaceAddress, earlier?: string, advertise?: string) => {
    const config = { bind, advertise: advertise && { host: advertise, port: 7946 } };
    const host = { interfaces: () => [wan, bridge, other], defaultRoute: () => ({ interfaceName: "eth0" }) };
    const chosen = await chooseAdvertised(config, Address.fromHost(bind.host, 7946), host, quiet);
    return keepEarlierAddress(config, chosen, () => earlier && Address.fromHost(earlier, 7946), host, quiet)
      .host;
  };
  const lan = at("eth1", "10.0.0.5", 24);
  for (const earlier of [lan.host, undefined, bridge.host]) equal(await advertised(lan, earlier), lan.host);
  for (
    const other of [at("tailscale0", "100.64.0.7", 32), at("wg0", "fd00::7", 64), at("eth1", "8.0.0.5", 24)]
  ) {
    equal(await advertised(other, other.host), other.host);
  }
  equal(await advertised(at("lo", "127.0.0.1", 8), "127.0.0.1"), bridge.host);
  equal(await advertised(lan, lan.host, bridge.host), bridge.host);
});
