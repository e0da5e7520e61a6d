/** Roll-outs that replace the agents themselves, and rollbacks on hosts of version 1.4.0. */
import { eventually, PATIENCE_MS, runCommand } from "../../lab/agents.ts";
import { RELEASES } from "../../scripts/released.ts";
import { deepEqual, equal, match } from "../support/assert.ts";
import { type ServiceHost, withServiceHosts } from "../support/service_hosts.ts";
import { allAlive, allPrint, catchingUp, restart, stayAt } from "./deploy_hosts.ts";
import { testReleased } from "./released.ts";

function upgrading({ directory }: ServiceHost): Record<string, unknown> {
  return {
    event_handlers: [{ command: `cat >> ${directory}/ran`, events: ["user:upgrade"], restarts: "agent" }],
  };
}

/** Does what the package does: when the handler has ended, it restarts the agent with another executable. */
async function install(host: ServiceHost, binary: string): Promise<void> {
  const waits = async () => {
    const { deployed } = JSON.parse(await host.run("status", "-format=json"));
    return deployed.some(({ state }) => state === "restarting");
  };
  await eventually(`${host.name} waits for its restart`, 3 * PATIENCE_MS, waits, 300);
  await restart(host, binary, upgrading(host));
}

/** The leader's own version gives the command, as in the manual. It runs on while its agent is replaced. */
async function replaceAll(hosts: readonly ServiceHost[], binary: string, payload: string): Promise<void> {
  const { rpc, spec } = hosts[0]!.agent;
  const args = ["rollout", `-rpc-addr=${rpc}`, "-observe=1s", "upgrade", payload];
  const [{ code, stdout, stderr }] = await Promise.all([
    runCommand(spec.binary, args, { timeoutMs: 4 * PATIENCE_MS }),
    ...hosts.map((host) => install(host, binary)),
  ]);
  equal(code, 0, stdout + stderr);
  match(stdout, new RegExp(`^Done: ${hosts.length} ok`, "m"));
  await allAlive(hosts);
  await allPrint(hosts, new RegExp(`^upgrade +${payload} +a, b, c `), "deployed");
}

testReleased(
  "a roll-out upgrades its targets and its leader from 1.4.0, takes them back, and upgrades them again",
  ({ ours, theirs }) =>
    withServiceHosts("127.187.0", async (add) => {
      const hosts = ["a", "b", "c"].map(add);
      for (const host of hosts) await host.boot(theirs, upgrading(host));
      await allAlive(hosts);
      await replaceAll(hosts, ours, "new");
      await replaceAll(hosts, theirs, "old");
      // This time, the leader is ahead of its targets.
      await restart(hosts[0]!, ours, upgrading(hosts[0]!));
      await allAlive(hosts);
      await replaceAll(hosts, ours, "again");
      for (const host of hosts) equal(await host.ran(), "new old again", host.name);
    }),
  RELEASES["1.4.0"],
);

testReleased(
  "serf rollback takes hosts of 1.4.0 back, and an agent of 1.4.0 refuses to lead it",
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
