/** docs/several-clusters.md on booted hosts, and these clusters after an upgrade, a reboot and a removal. */
import { RELEASE } from "../../lib/version.ts";
import { eventually, PATIENCE_MS } from "../lab/waiting.ts";
import { deepEqual, equal, match, ok } from "../support/assert.ts";
import type { BootedDebian } from "../support/booted_debian.ts";
import { quoted } from "../support/bridged_hosts.ts";
import { codeBlocks, prints, readDocument } from "../support/documents.ts";
import { EXPORT_TOKEN } from "./host_access.ts";
import { INSTALL, packOurs, testServices } from "./service.ts";
import { hostsOf } from "./tutorial_hosts.ts";

const NAMES = ["lb", "web1", "cache1"];
const ALICE = "runuser -u alice --";
const LIST = "/var/lib/serf@cache/memcached";
const AGENTS = "systemctl show -P InvocationID serf serf@cache | grep .";

interface Site {
  readonly lb: BootedDebian;
  readonly web1: BootedDebian;
  readonly cache1: BootedDebian;
}

testServices(
  "a host can be in several clusters, and no command acts on the wrong one",
  3,
  async (hosts, shared) => {
    const [lb, web1, cache1] = hosts as [BootedDebian, BootedDebian, BootedDebian];
    await packOurs(`${RELEASE}+next`, `${shared}/next.deb`);
    await lb.connect([web1, cache1]);
    for (const [index, host] of hosts.entries()) {
      const name = NAMES[index];
      await host.run(
        `hostname ${name}; hostname >/etc/hostname; echo 127.0.1.1 ${name} >>/etc/hosts; ${INSTALL}`,
      );
    }
    await warnsAndRefuses(cache1);
    await followRecipe(hosts);
    const steps = [addHandlers, staysApart, explains, scriptsChoose, stops, upgrades, reboots, removes];
    for (const step of steps) await step({ lb, web1, cache1 });
  },
);

async function warnsAndRefuses(host: BootedDebian): Promise<void> {
  await host.run("mkdir /etc/serf@early; echo {} >/etc/serf@early/handlers.json");
  for (const name of ["typo", "early"]) await fails(host, `systemctl start serf@${name}`, /Assertion failed/);
  await fails(host, "SERF_CLUSTER=typo SERF_RPC_ADDR=127.0.0.1:7373 serf members", /no cluster 'typo'/);
  await fails(
    host,
    "serf init -cluster=a -port=7946",
    /^Port 7946 is already in use by another program\. .* -port\n$/,
  );
  const output = await host.run("serf init -cluster=a -port=8000 -access=open");
  match(
    output,
    /^Warning: The default cluster's agent is running as the same user and has no key.* systemctl disable --now serf$/m,
  );
  await fails(host, "serf init -cluster=b -port=8000", /^Port 8000 is already in use by the cluster 'a'/);

  // This cluster has no tokens, and yet commands find it.
  await host.run("systemctl start serf@a");
  match(await host.run("runuser -u nobody -- serf members -cluster=a"), /^cache1 +10\.0\.0\.3:8000 +alive/);
  await host.run("systemctl stop serf@a; rm -r /etc/serf@* /var/lib/serf@a");
  equal(await host.run("ls -d /etc/serf*"), "/etc/serf\n");
}

async function followRecipe(hosts: readonly BootedDebian[]): Promise<void> {
  let secret = "";
  for (const block of codeBlocks(await readDocument("docs/several-clusters.md"))) {
    const host = hosts[NAMES.indexOf(hostsOf(block)[0]!)]!;
    if (block.text.includes("serf event -cluster=sites")) {
      await eventually("the sites have joined", PATIENCE_MS, async () => {
        return (await host.run("serf members -cluster=sites")).includes("cache1");
      });
    }
    const printed = await host.run(`echo ${quoted(secret)} | bash -euc ${quoted(block.text)}`);
    ok(
      !printed.includes("Warning") && (!block.output || prints(printed, block.output)),
      `line ${block.line}:\n${printed}`,
    );
    secret = /^serf\d:.*/m.exec(printed)?.[0] ?? secret;
  }
  match(await hosts[2]!.run("cat /etc/serf@sites/cluster.json"), /"profile": "wan"/);
  await eventually("the event reaches the other site", PATIENCE_MS, async () => {
    return (await hosts[2]!.try("grep -x 'Maintenance at noon' /var/lib/serf@sites/notices")).code === 0;
  });
}

async function addHandlers({ web1 }: Site): Promise<void> {
  await web1.run("useradd -G serf alice; echo '_serf ALL=(root) NOPASSWD: ALL' >/etc/sudoers.d/serf");
  for (const unit of ["serf", "serf@cache"]) {
    const handlers = [
      `user:deploy=cat >/var/lib/${unit}/version`,
      "user:work=sh -e /etc/work",
      { command: "sudo systemctl reboot", events: ["user:reboot"], restarts: "host" },
    ];
    const config = quoted(JSON.stringify({ event_handlers: handlers }));
    await web1.run(`echo ${config} >/etc/${unit}/work.json; systemctl reload ${unit}`);
  }
}

/** Each cluster has its own members, and a member of the group can deploy in each. */
async function staysApart({ lb, web1 }: Site): Promise<void> {
  const members = [[web1, "", "lb web1"], [web1, "-cluster=cache", "cache1 web1"], [
    lb,
    "-cluster=sites",
    "cache1 lb",
  ]] as const;
  for (const [host, flag, names] of members) {
    await host.untilSucceeds(
      `test "$(serf members ${flag} -status=alive | cut -d' ' -f1 | xargs)" = '${names}'`,
    );
  }
  await web1.untilSucceeds(`test "$(cat ${LIST})" = 10.0.0.3:11211`);
  const version = crypto.randomUUID();
  await web1.run(`${ALICE} serf rollout -observe=0 deploy site-${version}`);
  await web1.run(`${ALICE} env SERF_CLUSTER=cache serf rollout -observe=0 deploy cache-${version}`);
  equal(
    await web1.run("cat /var/lib/serf/version /var/lib/serf@cache/version"),
    `site-${version}\ncache-${version}\n`,
  );
  await fails(web1, "runuser -u nobody -- serf event -cluster=cache deploy bad", /Permission denied/);
  await fails(web1, `${ALICE} serf init -cluster=cache -print`, /Permission denied/);
}

async function explains({ web1, cache1 }: Site): Promise<void> {
  await fails(
    web1,
    "serf members -cluster=cahce",
    /^This host has no cluster 'cahce'\. .*: default, cache\n$/,
  );
  await fails(web1, "serf members -cluster=cache -rpc-addr=127.0.0.1:7373", /cannot be used with/);
  await fails(web1, "serf event deploy -cluster=", /-cluster has no value/);
  await fails(web1, "SERF_CLUSTER=cache SERF_RPC_ADDR=127.0.0.1:7373 serf members", /name different agents/);
  await fails(
    cache1,
    "serf members",
    /^No agent is running at 127\.0\.0\.1:7373\. .* running on this host: cache, sites$/m,
  );
  match(await web1.run("serf validate -cluster=cache"), /^4 files read/);
  match(
    await web1.run("SERF_CLUSTER=cache serf handlers test member-join"),
    /list-memcached[^]*SERF_CLUSTER=cache/,
  );
  await web1.run("runuser -u _serf -- serf handlers test -cluster=cache -run member-join");
  equal(await web1.run(`cat ${LIST}`), "10.0.0.3:11211\n");
  const completion = `. /usr/share/bash-completion/completions/serf
    COMP_WORDS=(serf members -cluster =); COMP_CWORD=3; _serf; echo "\${COMPREPLY[@]}"`;
  equal(await cache1.run(`bash -c ${quoted(completion)}`), "default cache sites\n");
}

async function scriptsChoose({ web1 }: Site): Promise<void> {
  await work(
    web1,
    "cache",
    `serf tags -set a=1; (${EXPORT_TOKEN}; /shared/hashicorp-serf tags -set b=1)
    serf tags -cluster=default -set c=1; serf tags -rpc-addr=127.0.0.1:7373 -set d=1
    if SERF_CLUSTER=default serf tags -set wrong=1; then exit 1; fi`,
  );
  await work(
    web1,
    "default",
    `test -z "$SERF_CLUSTER$SERF_RPC_ADDR$SERF_RPC_AUTH"; test "$SERF_TOKEN_DIR" = /run/serf
    serf tags -set e=1; serf tags -cluster=cache -set f=1; SERF_CLUSTER=cache serf tags -set g=1`,
  );
  match(await web1.run("serf members -cluster=cache -name=web1"), / a=1,b=1,f=1,g=1,role=web\n$/);
  match(await web1.run("serf members -name=web1"), / c=1,d=1,e=1,role=web\n$/);
}

async function work(host: BootedDebian, cluster: string, script: string): Promise<void> {
  await host.run(`echo ${quoted(script)} >/etc/work; serf rollout -cluster=${cluster} -observe=0 work`);
}

async function stops({ web1, cache1 }: Site): Promise<void> {
  const secret = await cache1.run("serf init -cluster=cache -print");
  await cache1.run("systemctl stop serf@cache");
  await web1.untilSucceeds(`test ! -s ${LIST}`);
  const stopped = await cache1.run("serf init -cluster=cache -print");
  ok(stopped.startsWith(secret) && stopped.includes("Warning: "), stopped);
  await cache1.run("systemctl start serf@cache");

  await web1.run("systemctl stop serf@cache");
  await fails(
    web1,
    "serf members -cluster=cache",
    /^The agent of the cluster 'cache' does not run\..* serf@cache\n$/,
  );
  await fails(web1, "SERF_CLUSTER=cache serf event deploy bad", /does not run/);
  await web1.run("systemctl start serf@cache; systemctl stop serf; serf members -cluster=cache");
  match(await web1.run("serf init -print"), /^serf2:.*\nWarning: /);
  await web1.run("systemctl start serf");
}

async function upgrades(site: Site): Promise<void> {
  const { web1, cache1 } = site;
  const direct = () => web1.run("dpkg -i /shared/next.deb");
  const byHandler = (cluster: string) => () => work(web1, cluster, "sudo dpkg -i /shared/next.deb");
  for (const upgrade of [direct, byHandler("cache"), byHandler("default")]) {
    const before = await web1.run(AGENTS);
    await upgrade();
    await web1.untilSucceeds("! systemctl list-units 'serf-*' | grep Delayed");
    const after = (await web1.run(AGENTS)).trim().split("\n");
    deepEqual(after.map((id) => before.includes(id)), [false, false]);
  }
  await cache1.run("systemctl stop serf@sites; dpkg -i /shared/next.deb");
  equal(
    (await cache1.try("systemctl is-active serf serf@cache serf@sites")).stdout,
    "inactive\nactive\ninactive\n",
  );
  await cache1.run("systemctl start serf@sites");
  await staysApart(site);
}

async function reboots(site: Site): Promise<void> {
  const { lb, web1, cache1 } = site;
  const attend = async () => {
    await web1.untilRebooting();
    await cache1.untilSucceeds("serf members -cluster=cache -status=left | grep web1");
    await web1.bootAgain();
  };
  await Promise.all([lb.run("serf rollout -observe=0 reboot"), attend()]);
  await staysApart(site);
}

async function removes({ lb, web1, cache1 }: Site): Promise<void> {
  await web1.run("echo sudo dpkg --remove serf >/etc/work; serf event -cluster=cache work");
  await lb.untilSucceeds("serf members -status=left | grep web1");
  await cache1.untilSucceeds("serf members -cluster=cache -status=left | grep web1");
  // A purge keeps the files that handlers wrote.
  await cache1.run("rm /var/lib/serf@sites/notices; dpkg --purge serf");
  await lb.untilSucceeds("serf members -cluster=sites -status=left | grep cache1");
  equal(await cache1.run("find /var/lib /etc/systemd -name 'serf*'; ps -o args= -C serf || true"), "");
}

async function fails(host: BootedDebian, command: string, output: RegExp): Promise<void> {
  const { code, stdout } = await host.try(command);
  match(stdout, output);
  equal(code, 1, command);
}
