import { deepEqual, equal } from "../../support/assert.ts";
import type { CommandLine } from "../../../lib/agent/config/agent_config.ts";
import agent, { readCommandLine } from "../../../lib/cli/commands/agent.ts";
import { parseFlags } from "../../../lib/cli/flags.ts";
import { FakePlatform } from "../../support/fakes/platform.ts";

const FLAGS = agent.spec.flags;

function parse(...args: string[]): CommandLine {
  return readCommandLine(parseFlags(FLAGS, args, agent.spec.payloads));
}

Deno.test("readCommandLine() returns only the options that were given", () => {
  deepEqual(parse(), {});
  deepEqual(parse("ignored", "-node=x"), {});
});

Deno.test("readCommandLine() returns each flag under its option's name, without validation", () => {
  const cases: [string[], CommandLine][] = [
    [["-node=n"], { nodeName: "n" }],
    [["-cluster=c", "-config-dir=d"], { cluster: "c", configPaths: ["d"] }],
    [["-bind", "1.2.3.4:5"], { bind: "1.2.3.4:5" }],
    [["-advertise=x"], { advertise: "x" }],
    [["-iface=lo"], { interfaceName: "lo" }],
    [["-join=a", "-join", "b"], { startJoin: ["a", "b"] }],
    [["-replay"], { replayOnJoin: true }],
    [["-retry-join=a", "-retry-join=b"], { retryJoin: ["a", "b"] }],
    [["-retry-interval=1m30s"], { retryIntervalMs: 90_000 }],
    [["-retry-max=-3"], { retryMaxAttempts: -3 }],
    [["-encrypt=??"], { encryptKey: "??" }],
    [["-keyring-file=/k"], { keyringFile: "/k" }],
    [["-profile=odd"], { profile: "odd" }],
    [["-protocol=0x4"], { protocol: 4 }],
    [["-rpc-addr="], { rpcAddr: "" }],
    [["-http-addr=:7380"], { httpAddr: ":7380" }],
    [["-token-dir=run"], { tokenDir: "run" }],
    [["-dns-addr=:8600"], { dnsAddr: ":8600" }],
    [["-log-level=Loud"], { logLevel: "Loud" }],
    [["-tag", "foo=", "-tag=a=b=c"], { tags: new Map([["foo", ""], ["a", "b=c"]]) }],
    [["-tags-file=/t"], { tagsFile: "/t" }],
    [["-role=r"], { role: "r" }],
    [["-broadcast-timeout=-5s"], { broadcastTimeoutMs: -5_000 }],
    [["-disable-compression=false"], { disableCompression: false }],
    [["-config-file=a", "-config-dir=b", "-config-file", "c"], { configPaths: ["a", "b", "c"] }],
    [["-snapshot=/s"], { snapshotPath: "/s" }],
    [["-history=/h"], { historyPath: "/h" }],
    [["-rejoin"], { rejoinAfterLeave: true }],
    [["-event-handler=x.sh", "-event-handler", "user=y"], { eventHandlers: ["x.sh", "user=y"] }],
    [["-discover=c"], { discover: "c" }],
    [["-mdns-iface=eth0"], { mdnsInterface: "eth0" }],
    [["-mdns-disable-ipv4"], { mdnsDisableIpv4: true }],
    [["-mdns-disable-ipv6=t"], { mdnsDisableIpv6: true }],
    [["-syslog"], { enableSyslog: true }],
  ];
  for (const [args, commandLine] of cases) deepEqual(parse(...args), commandLine);
  const given = new Set(cases.flatMap(([args]) => args.map((arg) => /^-([a-z0-9-]+)/.exec(arg)?.[1])));
  for (const flag of FLAGS) equal(given.has(flag.name), true, `-${flag.name} is tested`);
  const all = Object.assign({}, ...cases.map(([, commandLine]) => commandLine));
  deepEqual(parse(...cases.flatMap(([args]) => args)), { ...all, configPaths: ["d", "a", "b", "c"] });
  deepEqual(parse("-cluster=c"), { cluster: "c", configPaths: ["/etc/serf@c"] });
  deepEqual(parse("-retry-interval="), {}, "an empty duration is none");
});

Deno.test("serf agent reports invalid tags, then invalid durations, in HashiCorp's words, before it reads a file", async () => {
  const cases: [args: string[], message: string][] = [
    [["-tag=foo"], "Error: Invalid tag: 'foo'"],
    [["-tag=a=b", "-tag==x"], "Error: Invalid tag: '=x'"],
    [["-retry-interval=abc", "-tag=foo"], "Error: Invalid tag: 'foo'"],
    [["-broadcast-timeout=x", "-retry-interval=abc"], 'Error: time: invalid duration "abc"'],
    [["-retry-interval=5"], 'Error: time: missing unit in duration "5"'],
    [["-config-file=/none", "-broadcast-timeout=x"], 'Error: time: invalid duration "x"'],
  ];
  for (const [args, message] of cases) {
    const platform = new FakePlatform();
    equal(await agent.run(args, platform), 1);
    equal(platform.output, `==> ${message}\n`);
  }
});
