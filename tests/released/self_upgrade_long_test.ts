/** Rollouts that replace the agents themselves, and rollbacks on hosts of version 1.4.0. */
import { runCommand } from "../lab/agents.ts";
import { RELEASES } from "../../scripts/check/released.ts";
import { deepEqual, equal, match } from "../support/assert.ts";
import { withServiceHosts } from "../support/service_hosts.ts";
import { allAlive, allPrint, catchingUp, restart, stayAt } from "./deploy_hosts.ts";
import { testReleased } from "./released.ts";
import { deployments, replaceAll, upgrading } from "./self_upgrade.ts";

testReleased(
  "rollouts upgrade and downgrade a 1.4.0 cluster, and no deployment is lost or runs again",
  ({ ours, theirs }) =>
    withServiceHosts("127.187.0", async (add) => {
      const hosts = ["a", "b", "c"].map(add);
      for (const host of hosts) await host.boot(theirs, upgrading(host, catchingUp(host)));
      await allAlive(hosts);
      await hosts[1]!.run("event", "-retain", "motd", "hello");
      await hosts[1]!.run("rollout", "-retain", "deploy", "v1");
      await hosts[1]!.run("rollout", "-node=c", "deploy", "v2");
      await allPrint(hosts, /^deploy +v2 +c .*\ndeploy +v1 +a, b .*Retained\n$/, "deployed");
      await allPrint(hosts, /deploy[^]*motd/, "retained");
      const before = await deployments(hosts[0]!);
      const replace = async (binary: string, payload: string, ran: string) => {
        await replaceAll(hosts, binary, payload);
        await Promise.all([stayAt(hosts.slice(0, 2), `v1 ${ran}`), stayAt(hosts.slice(2), `v1 v2 ${ran}`)]);
        for (const host of hosts) deepEqual(await deployments(host), before, `${payload}: ${host.name}`);
      };
      await replace(ours, "new", "new");
      await replace(theirs, "old", "new old");
      // This time, the leader is ahead of its targets.
      await restart(hosts[0]!, ours, upgrading(hosts[0]!, catchingUp(hosts[0]!)));
      await allAlive(hosts);
      await replace(ours, "again", "new old again");
    }),
  RELEASES["1.4.0"],
);

testReleased(
  "serf rollback rolls back hosts that run 1.4.0, but cannot use a 1.4.0 agent as the leader",
  ({ ours, theirs }) =>
    withServiceHosts("127.187.1", async (add) => {
      const hosts = ["leader", "canary", "other"].map(add);
      const [leader, canary, other] = hosts;
      const ran = () => Promise.all(hosts.map((host) => host.ran()));
      for (const host of hosts) await host.boot(host === leader ? ours : theirs, catchingUp(host));
      await allAlive(hosts);
      await other.run("rollout", "-retain", "deploy", "v1");
      await other.run("rollout", "-node=canary", "deploy", "v2");

      const refused = await runCommand(ours, ["rollback", `-rpc-addr=${other.agent.rpc}`, "deploy"]);
      equal(refused.code, 1);
      match(refused.stdout + refused.stderr, /older than 1\.5\.0/);
      deepEqual(await ran(), ["v1", "v1 v2", "v1"]);

      await leader.run("rollback", "deploy");
      deepEqual(await ran(), ["v1", "v1 v2 v1", "v1"]);

      await leader.run("rollout", "-retain", "deploy", "v3");
      await leader.run("rollback", "deploy");
      await leader.run("rollback", "deploy");
      await allPrint(hosts, /^v1\b/, "retained", "deploy");
      await allPrint(hosts, /^deploy +v1 +canary, leader, other .*Retained\n$/, "deployed");
      await restart(canary, theirs, catchingUp(canary));
      await stayAt([leader, other], "v1 v3 v1");
      equal(await canary.ran(), "v1 v2 v1 v3 v1");
    }),
  RELEASES["1.4.0"],
);
