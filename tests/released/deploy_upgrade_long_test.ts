/** The records of deployments survive the way from a released version to this one, and back. */
import { match } from "node:assert/strict";
import { RELEASES } from "../../scripts/check/released.ts";
import { deepEqual, equal } from "../support/assert.ts";
import { type ServiceHost, withServiceHosts } from "../support/service_hosts.ts";
import { allAlive, allPrint, catchingUp, restart, stayAt } from "./deploy_hosts.ts";
import { testDeployingReleases, testReleased } from "./released.ts";

const NETWORK = "127.182.0";
const KEY = btoa("a key of thirty-two bytes length");

testReleased(
  "a run of 1.3.0 is unknown unless it is retained, and an agent of 1.3.0 is too old to tell",
  ({ ours, theirs }) =>
    withServiceHosts(NETWORK, async (add) => {
      const old = add("old");
      const web = add("web");
      const canary = add("canary");
      const hosts = [old, web, canary];
      for (const host of hosts) await host.boot(theirs, catchingUp(host));
      await old.run("rollout", "-retain", "deploy", "v1");
      await old.run("rollout", "-node=canary", "deploy", "v2");
      await allPrint(hosts, /v1/, "retained", "deploy");
      for (const host of [web, canary]) await restart(host, ours, catchingUp(host));
      await allAlive(hosts);
      await stayAt([canary], "v1 v2");

      match(
        await web.run("deployed"),
        /^deploy +\(unknown\) +canary .*\ndeploy +v1 +web .*Retained\nToo old.*: old\n$/,
      );
      const { older, silent, deployments } = JSON.parse(await web.run("deployed", "-format=json"));
      deepEqual([older, silent, deployments[0].withoutRun], [["old"], [], []]);

      const plan = await web.run("rollout", "-dry-run", "-skip-current", "deploy", "v2");
      equal(plan, "canary\nold\nweb\nPlan: 3 hosts, 1 at a time\n");
      match(await web.run("rollout", "-skip-current", "deploy", "v1"), /^Done: 2 ok, 1 skipped/m);
      deepEqual(await Promise.all(hosts.map((host) => host.ran())), ["v1 v1", "v1", "v1 v2 v1"]);
    }),
  RELEASES["1.3.0"],
);

/** Three hosts with a key, which all must have run the same versions. */
class Fleet {
  readonly #versions: string[] = [];

  constructor(readonly hosts: readonly ServiceHost[]) {}

  boot(host: ServiceHost, binary: string): Promise<void> {
    return host.boot(binary, { ...catchingUp(host), encrypt_key: KEY, keyring_file: undefined });
  }

  /** Restarts one host after the other. */
  async change(binary: string, ...hosts: ServiceHost[]): Promise<void> {
    for (const host of hosts) {
      const before = await host.run("retained", "-format=json");
      await host.agent.signal("SIGTERM");
      await this.boot(host, binary);
      deepEqual(JSON.parse(await host.run("retained", "-format=json")), JSON.parse(before));
      await allAlive(this.hosts);
    }
    await stayAt(this.hosts, this.#versions.join(" "));
  }

  /** Deploys the next version with one rollout for each list of flags. The last one must retain it. */
  async deploy(leader: ServiceHost, ...rollouts: string[][]): Promise<void> {
    const version = `v${this.#versions.length + 1}`;
    this.#versions.push(version);
    for (const flags of rollouts) await leader.run("rollout", ...flags, "deploy", version);
    await allPrint(this.hosts, new RegExp(version), "retained", "deploy");
  }
}

testReleased(
  "the runs of 1.4.0 are known after the upgrade and after the way back, and to agents of both versions",
  ({ ours, theirs }) =>
    withServiceHosts(NETWORK, async (add) => {
      const old = add("old");
      const canary = add("canary");
      const hosts = [old, canary];
      for (const host of hosts) await host.boot(theirs, catchingUp(host));
      await old.run("rollout", "-retain", "deploy", "v1");
      await old.run("rollout", "-node=canary", "deploy", "v2");
      await allPrint(hosts, /v1/, "retained", "deploy");
      await restart(canary, ours, catchingUp(canary));
      await allAlive(hosts);
      await allPrint(hosts, /^deploy +v2 +canary .*\ndeploy +v1 +old .*Retained\n$/, "deployed");
      match(await canary.run("rollout", "-skip-current", "deploy", "v2"), /^Done: 1 ok, 1 skipped/m);
      await canary.run("rollout", "-node=canary", "deploy", "v3");

      await restart(canary, theirs, catchingUp(canary));
      await allAlive(hosts);
      await allPrint(hosts, /^deploy +v3 +canary .*\ndeploy +v2 +old /, "deployed");
      await stayAt([canary], "v1 v2 v3");
      equal(await old.ran(), "v1 v2");
    }),
  RELEASES["1.4.0"],
);

testDeployingReleases(
  "an encrypted cluster is upgraded and taken back between rollouts, and loses and repeats nothing",
  ({ ours, theirs }) =>
    withServiceHosts(NETWORK, async (add) => {
      const a = add("a");
      const b = add("b");
      const c = add("c");
      const fleet = new Fleet([a, b, c]);
      for (const host of fleet.hosts) await fleet.boot(host, theirs);
      await allPrint(fleet.hosts, /encrypted = true/, "info");
      await a.run("event", "-retain", "motd", "hello");
      await allPrint(fleet.hosts, /hello/, "retained", "motd");
      await fleet.deploy(a, ["-retain"]);

      await fleet.change(ours, a);
      await fleet.deploy(a, ["-node=a"], ["-skip-current", "-retain"]);
      await fleet.change(ours, b);
      await fleet.deploy(c, ["-retain"]);
      await fleet.change(ours, c);
      match(await a.run("deployed", "deploy"), /^deploy +v3 +a, b, c .*Retained\n$/);

      // From here on, a host goes back with a last run that is older than the retained value.
      await fleet.deploy(b, [], ["-skip-current", "-retain"]);
      await fleet.change(theirs, a);
      await fleet.deploy(c, ["-node=b"], ["-node=a", "-node=c", "-retain"]);
      await fleet.change(theirs, b, c);
      await fleet.deploy(b, ["-retain"]);

      await fleet.change(ours, a, b, c);
      match(await a.run("deployed", "deploy"), /^deploy +v6 +a, b, c .*Retained\n$/);
      match(await a.run("deployed", "-history", "deploy"), /^deploy +v4 +a, b, c /m);
    }),
);
