/** The records of deployments survive the way from a released version to this one, and back. */
import { match } from "node:assert/strict";
import { RELEASES } from "../../scripts/check/released.ts";
import { deepEqual, equal } from "../support/assert.ts";
import { withServiceHosts } from "../support/service_hosts.ts";
import { allAlive, allPrint, catchingUp, restart, stayAt } from "./deploy_hosts.ts";
import { testRoundTrips } from "./deploy_round_trip.ts";
import { testReleased } from "./released.ts";

const NETWORK = "127.182.0";

testReleased(
  "serf deployed shows a version deployed by 1.3.0 as unknown unless it is retained, and lists 1.3.0 agents as too old",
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

testReleased(
  "old and new agents show the deployed versions after an upgrade from 1.4.0, and after a downgrade",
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

testRoundTrips("older");
