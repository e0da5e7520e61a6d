import { deepEqual, equal, match, ok, rejects } from "../../support/assert.ts";
import { parseIp } from "../../../lib/base/address.ts";
import {
  hasInterface,
  interfaceAddresses,
  nameServers,
  onSignal,
  resolveHost,
  resolveService,
  runtimeInfo,
  systemSignals,
} from "../../../lib/platform/deno_host.ts";
import { createPlatform } from "../../../lib/platform/deno_platform.ts";
import { until } from "./fakes.ts";

Deno.test("resolveHost() returns IP literals for names, and IP literals unchanged", async () => {
  deepEqual(await resolveHost("127.0.10.100"), ["127.0.10.100"]);
  deepEqual(await resolveHost("fd00::1"), ["fd00::1"]);
  const local = await resolveHost("localhost");
  ok(local.length > 0 && local.every((host) => host === "127.0.0.1" || host === "::1"), `${local}`);
  equal(new Set(local).size, local.length);
});

Deno.test("resolveHost() throws errors with Go's texts", async () => {
  await rejects(resolveHost(""), { message: "lookup : no such host" });
  await rejects(resolveHost("\ufffd.x"), { message: "lookup \ufffd.x: no such host" });
  await rejects(resolveHost("no such name"), { message: "lookup no such name: no such host" });
});

Deno.test("resolveHost() refuses numbers that the system would read as another address", async () => {
  const cases = [
    ["127.0.0.010", "Did you mean 127.0.0.10?"],
    ["010.1.2.3", "Did you mean 10.1.2.3?"],
    ["10.0.5", "An IPv4 address has four numbers from 0 to 255"],
    ["2130706433", "An IPv4 address has four numbers from 0 to 255"],
    ["0x7f.1", "An IPv4 address has four numbers from 0 to 255"],
    ["10.0.0.256", "An IPv4 address has four numbers from 0 to 255"],
  ];
  for (const [host, advice] of cases) {
    await rejects(resolveHost(host!), { message: `lookup ${host}: not an IP address. ${advice}` });
  }
});

Deno.test("resolveService() sorts SRV records by priority, and ignores the target for a missing service", async () => {
  const original = Deno.resolveDns;
  const answer = async (records: readonly (readonly [priority: number, target: string])[] | Error) => {
    const found = () =>
      records instanceof Error
        ? Promise.reject(records)
        : Promise.resolve(records.map(([priority, target]) => ({ priority, weight: 0, port: 7946, target })));
    Deno.resolveDns = found as unknown as typeof Deno.resolveDns;
    return await resolveService("_serf._tcp.x").finally(() => Deno.resolveDns = original);
  };
  deepEqual(await answer([[20, "b."], [10, "a."], [0, "."]]), [
    { host: "a.", port: 7946 },
    { host: "b.", port: 7946 },
  ]);
  const missing = { message: "lookup _serf._tcp.x: no SRV records" };
  await rejects(answer([[0, "."]]), missing);
  await rejects(answer(new Deno.errors.NotFound("no record found")), missing);
  await rejects(answer(new Error("request timed out")), {
    message: "lookup _serf._tcp.x: request timed out",
  });
});

Deno.test("resolveService() asks the name servers itself if Deno does not understand resolv.conf", async () => {
  const original = Deno.resolveDns;
  const fault = new Error(
    "proto error: io error: Error parsing resolv.conf: option at line 1 is not recognized",
  );
  const asked: (string | undefined)[] = [];
  const own = nameServers(Deno.readTextFileSync("/etc/resolv.conf"));
  Deno.resolveDns = ((_name: string, _type: string, options?: Deno.ResolveDnsOptions) => {
    asked.push(options?.nameServer?.ipAddr);
    return options === undefined
      ? Promise.reject(fault)
      : Promise.resolve([{ priority: 1, weight: 0, port: 7946, target: "a." }]);
  }) as unknown as typeof Deno.resolveDns;
  try {
    if (own.length === 0) await rejects(resolveService("_serf._tcp.x"), /Error parsing resolv\.conf/);
    else deepEqual(await resolveService("_serf._tcp.x"), [{ host: "a.", port: 7946 }]);
  } finally {
    Deno.resolveDns = original;
  }
  deepEqual(asked, [undefined, ...own.slice(0, 1)]);
});

Deno.test("nameServers() reads the first three servers of a resolv.conf", () => {
  const text =
    "search x\n#nameserver 10.0.0.9\nnameserver 10.0.0.1 # first\noptions no-aaaa\nnameserver\tfd00::1\n" +
    "nameserver fe80::1%eth0\nnameserver 10.0.0.3\r\nnameserver 10.0.0.4\n";
  deepEqual(nameServers(text), ["10.0.0.1", "fd00::1", "10.0.0.3"]);
  deepEqual(nameServers("nameserver\n10.0.0.1"), []);
});

Deno.test("interfaceAddresses() lists addresses without zones, with their prefix lengths", () => {
  const all = interfaceAddresses();
  const loopback = all.find(({ host }) => host === "127.0.0.1");
  const { name, netmask } = Deno.networkInterfaces().find(({ address }) => address === "127.0.0.1")!;
  const prefixLength = { "255.0.0.0": 8, "255.255.255.255": 32 }[netmask];
  deepEqual(loopback, { interfaceName: name, host: "127.0.0.1", prefixLength });
  for (const { host, prefixLength } of all) {
    const ip = parseIp(host);
    ok(ip !== undefined, host);
    ok(Number.isInteger(prefixLength) && prefixLength >= 0 && prefixLength <= 8 * ip.length, host);
  }
});

Deno.test("hasInterface() distinguishes existing and missing interfaces", () => {
  const { interfaceName } = interfaceAddresses()[0]!;
  equal(hasInterface(interfaceName), true);
  equal(hasInterface("no-such-interface"), false);
});

Deno.test("runtimeInfo() and hostname() describe this process", () => {
  const info = runtimeInfo();
  match(info.os, /^(linux|darwin|windows)$/);
  match(info.arch, /^(amd64|arm64)$/);
  ok(info.cpuCount >= 1);
  equal(info.version, `deno ${Deno.version.deno}`);
  ok(createPlatform().hostname().length > 0);
});

Deno.test("systemSignals(): Windows console events mean SIGINT and SIGTERM", () => {
  deepEqual(systemSignals("SIGINT", "windows"), ["SIGINT", "SIGBREAK"]);
  deepEqual(systemSignals("SIGTERM", "windows"), ["SIGHUP"]);
  deepEqual(systemSignals("SIGHUP", "windows"), []);
  deepEqual(systemSignals("SIGPWR", "darwin"), []);
  deepEqual(systemSignals("SIGPWR", "linux"), ["SIGPWR"]);
});

Deno.test({
  name: "onSignal() calls its listener until it is stopped",
  ignore: Deno.build.os === "windows",
  fn: async () => {
    let first = 0;
    let second = 0;
    const stopFirst = onSignal("SIGHUP", () => first++);
    const stopSecond = onSignal("SIGHUP", () => second++);
    Deno.kill(Deno.pid, "SIGHUP");
    await until(() => first === 1 && second === 1, "the first signal");
    stopFirst();
    Deno.kill(Deno.pid, "SIGHUP");
    await until(() => second === 2, "the second signal");
    equal(first, 1);
    stopSecond();
  },
});
