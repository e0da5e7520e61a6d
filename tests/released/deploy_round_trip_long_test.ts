/** Upgrades and downgrades a cluster one host at a time, with rollouts in between. */
import type { Programs } from "../interop/parity/differences.ts";
import { deepEqual, match } from "../support/assert.ts";
import { type ServiceHost, withServiceHosts } from "../support/service_hosts.ts";
import { allAlive, allPrint, catchingUp, stayAt } from "../support/deploy_hosts.ts";
import { testReleased } from "./released.ts";

const NETWORK = "127.182.0";
const KEY = btoa("a key of thirty-two bytes length");

testReleased(
  "nothing is lost or run twice when an encrypted cluster is upgraded and downgraded between rollouts",
  roundTrip,
);

function roundTrip({ ours, theirs }: Programs): Promise<void> {
  return withServiceHosts(NETWORK, async (add) => {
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
  });
}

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
