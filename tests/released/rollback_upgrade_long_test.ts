/** Version 1.5.0 records neither releases nor marks. After the upgrade, a rollback must still understand what it has done. */
import { RELEASES } from "../../scripts/check/released.ts";
import { equal, match } from "../support/assert.ts";
import { type ServiceHost, withServiceHosts } from "../support/service_hosts.ts";
import { allAlive, allPrint, catchingUp, restart, stayAt } from "./deploy_hosts.ts";
import { testReleased } from "./released.ts";

const NETWORK = "127.188.1";

/** Registers a test in which two hosts run `before` with 1.5.0, are upgraded, and then run `after`. */
function testUpgrade(
  name: string,
  before: (leader: ServiceHost) => Promise<unknown>,
  after: (leader: ServiceHost, hosts: ServiceHost[]) => Promise<void>,
): void {
  testReleased(name, ({ ours, theirs }) =>
    withServiceHosts(NETWORK, async (add) => {
      const hosts = [add("a"), add("b")];
      for (const host of hosts) await host.boot(theirs, catchingUp(host));
      await allAlive(hosts);
      await before(hosts[0]);
      await allPrint(hosts, new RegExp(await hosts[0].run("retained", "deploy")), "retained", "deploy");
      for (const host of hosts) await restart(host, ours, catchingUp(host));
      await allAlive(hosts);
      await after(hosts[1], hosts);
    }), RELEASES["1.5.0"]);
}

async function retain(leader: ServiceHost, ...versions: string[]): Promise<void> {
  for (const version of versions) await leader.run("rollout", "-retain", "deploy", version);
}

testUpgrade(
  "a rollback undoes a release made by 1.5.0, and a second rollback goes no further",
  (leader) => retain(leader, "v1", "v2", "v3"),
  async (leader, hosts) => {
    match(await leader.run("rollback", "deploy"), /^Done: 2 ok\. Retained$/m);
    await leader.run("rollback", "deploy");
    await stayAt(hosts, "v1 v2 v3 v2");
    equal(await leader.run("retained", "deploy"), "v2\n");
  },
);

testUpgrade(
  "later rollbacks never restore a version that 1.5.0 rolled back",
  async (leader) => {
    await retain(leader, "v1", "v2", "v3");
    await leader.run("rollback", "deploy");
  },
  async (leader, hosts) => {
    // It may refuse, or find nothing to do.
    await leader.run("rollback", "deploy").catch(() => {});
    await stayAt(hosts, "v1 v2 v3 v2");
    await retain(leader, "v4");
    await leader.run("rollback", "deploy");
    await stayAt(hosts, "v1 v2 v3 v2 v4 v2");
    equal(await leader.run("retained", "deploy"), "v2\n");
  },
);

testUpgrade(
  "rolling out an older version first deployed by 1.5.0 is a release, so a rollback undoes it",
  (leader) => retain(leader, "v1", "v2"),
  async (leader, hosts) => {
    await retain(leader, "v1");
    await leader.run("rollback", "deploy");
    await stayAt(hosts, "v1 v2 v1 v2");
    equal(await leader.run("retained", "deploy"), "v2\n");
  },
);
