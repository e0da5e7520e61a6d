/** Hosts with retained values change between the released version and this one, and keep their snapshots. */
import type { Programs } from "../interop/parity/differences.ts";
import { eventually, PATIENCE_MS } from "../lab/agents.ts";
import { equal } from "../support/assert.ts";
import { type ServiceHost, withServiceHosts } from "../support/service_hosts.ts";
import { testReleased } from "./released.ts";

function boot(host: ServiceHost, binary: string): Promise<void> {
  const handler = { command: `cat >> ${host.directory}/ran`, events: ["user:deploy"], retained: true };
  return host.boot(binary, { event_handlers: [handler] });
}

/** Restarts each host after the one before is back. */
async function changeTo(binary: string, hosts: readonly ServiceHost[]): Promise<void> {
  for (const host of hosts) {
    await host.agent.signal("SIGTERM");
    await boot(host, binary);
    equal((await host.run("retained", "motd")).trim(), "hello", host.name);
  }
}

testReleased(
  "a rolling upgrade and downgrade keep the retained values, and deploy none of them again",
  upgradeAndBack,
);

function upgradeAndBack({ ours, theirs }: Programs): Promise<void> {
  return withServiceHosts("127.0.174", async (add) => {
    const hosts = ["a", "b", "c"].map(add);
    const sent: string[] = [];
    const everywhere = async (what: RegExp, command: string, ...args: string[]) => {
      for (const host of hosts) {
        const prints = async () => what.test(await host.run(command, ...args).catch(() => ""));
        await eventually(`${what} at ${host.name}`, PATIENCE_MS, prints, 200);
      }
    };
    // A repeated run would come before that of the next version.
    const deploy = async (leader: ServiceHost) => {
      const version = `v${sent.length + 1}`;
      sent.push(version);
      await everywhere(/(?: alive [^]*){3}/, "members");
      await leader.run("rollout", "-retain", "deploy", version);
      for (const host of hosts) equal(await host.reaches(version), sent.join(" "), host.name);
      await everywhere(new RegExp(version), "retained", "deploy");
    };
    for (const host of hosts) await boot(host, theirs);
    await hosts[0]!.run("event", "-retain", "motd", "hello");
    await everywhere(/hello/, "retained", "motd");
    await deploy(hosts[0]!);
    for (const binary of [ours, theirs]) {
      await changeTo(binary, hosts.slice(0, 1));
      await deploy(hosts[0]!);
      await changeTo(binary, hosts.slice(1));
      await deploy(hosts[2]!);
    }
  });
}
