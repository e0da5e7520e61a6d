/** A cluster of the released version with records, retained values and files replaces its own agents, and goes back. */
import { deepEqual, equal } from "../support/assert.ts";
import { type ServiceHost, withServiceHosts } from "../support/service_hosts.ts";
import { allAlive, allPrint, stayAt } from "../support/deploy_hosts.ts";
import { testReleased } from "./released.ts";
import { deployments, replaceAll, upgrading } from "./self_upgrade.ts";

/** A run of `deploy` leaves its payload and the content of its files, such as `v1:one`. */
function configOf(host: ServiceHost): Record<string, unknown> {
  const command = `echo "$(cat):$(cat "$SERF_FILES"/*)" >> ${host.directory}/ran`;
  const deploy = { command, events: ["user:deploy"], retained: true, files: true };
  return upgrading(host, { event_handlers: [deploy] });
}

/** The file is deleted afterwards, so that only the agents have it. */
async function ship(leader: ServiceHost, flag: string, version: string, content: string): Promise<void> {
  const path = `${leader.directory}/app`;
  await Deno.writeTextFile(path, content);
  await leader.run("rollout", flag, `-file=${path}`, "deploy", version);
  await Deno.remove(path);
}

/** Starts a, b and c with the released version. They retain v2, and c is the canary of v3. */
async function startCluster(add: (name: string) => ServiceHost, theirs: string): Promise<ServiceHost[]> {
  const hosts = ["a", "b", "c"].map(add);
  for (const host of hosts) await host.boot(theirs, configOf(host));
  await allAlive(hosts);
  await replaceAll(hosts, theirs, "old");
  await hosts[1].run("event", "-retain", "motd", "hello");
  await ship(hosts[1], "-retain", "v1", "one");
  await ship(hosts[1], "-retain", "v2", "two");
  await ship(hosts[1], "-node=c", "v3", "three");
  await allPrint(hosts, /^deploy +v3\S* +c .*\ndeploy +v2\S* +a, b .*Retained\n$/, "deployed", "deploy");
  await allPrint(hosts, /deploy[^]*motd/, "retained");
  return hosts;
}

/** Checks the runs after those of {@linkcode startCluster}. */
async function stayAfterStart([a, b, c]: ServiceHost[], ran: string): Promise<void> {
  await Promise.all([
    stayAt([a, b], `old v1:one v2:two ${ran}`),
    stayAt([c], `old v1:one v2:two v3:three ${ran}`),
  ]);
}

for (const [index, command] of (["rollout", "rollback"] as const).entries()) {
  testReleased(
    `a rollout upgrades the cluster, serf ${command} downgrades it, and nothing is lost or runs again`,
    ({ ours, theirs }) =>
      withServiceHosts(`127.187.${2 + index}`, async (add) => {
        const hosts = await startCluster(add, theirs);
        const before = await deployments(hosts[0]);
        await replaceAll(hosts, ours, "new");
        await stayAfterStart(hosts, "new");
        for (const host of hosts) deepEqual(await deployments(host), before, host.name);
        await replaceAll(hosts, theirs, "old", command);
        await stayAfterStart(hosts, "new old");
        for (const host of hosts) deepEqual(await deployments(host), before, host.name);

        const late = add("d");
        await late.boot(theirs, configOf(late));
        equal(await late.reaches("v2:two"), "v2:two");
        await hosts[0].run("rollout", "-node=d", "deploy", "v3");
        await hosts[0].run("rollback", "deploy", "v1");
        equal(await late.ran(), "v2:two v3:three v1:one");
        await stayAfterStart(hosts, "new old v1:one");
      }),
  );
}

testReleased(
  "each version rolls back to the files that the other one has stored",
  ({ ours, theirs }) =>
    withServiceHosts("127.187.4", async (add) => {
      const hosts = await startCluster(add, theirs);
      await replaceAll(hosts, ours, "new");
      await ship(hosts[1], "-retain", "v4", "four");
      await hosts[1].run("rollback", "deploy", "v2");
      await ship(hosts[1], "-retain", "v5", "five");
      await ship(hosts[1], "-retain", "v6", "six");
      await replaceAll(hosts, theirs, "old");
      await hosts[1].run("rollback", "deploy", "v5");
      await stayAfterStart(hosts, "new v4:four v2:two v5:five v6:six old v5:five");
      await allPrint(hosts, /^v5\b/, "retained", "deploy");
    }),
);
