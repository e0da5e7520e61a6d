/** Runs `serf agent` on simulated hosts, and counts the traffic that reaches a former member's address. */
import type { Address } from "../../lib/base/address.ts";
import type { SimNetwork } from "../../lib/sim/sim_network.ts";
import type { Machine, Options } from "../lab/doctor/machine.ts";
import { Site } from "../lab/reboots/site.ts";

export const MINUTE = 60_000;
export const SILENCE = { packets: 0, connections: 0 };

/** Listens at an address while `wait` runs, without answering. */
export async function trafficAt(network: SimNetwork, address: Address, wait: () => Promise<unknown>) {
  const traffic = { ...SILENCE };
  const socket = network.attach(address);
  socket.start({
    onPacket: () => traffic.packets++,
    newFrameReader: () => (traffic.connections++, null),
    onExchangeFailed: () => {},
  });
  await wait();
  socket.close();
  return traffic;
}

/** A cluster without a key, in which `others` have joined `seed`. The host name `seed` resolves to the seed's address. */
export class SeededCluster extends Site {
  readonly seedHost = this.members[0];
  readonly others = this.members.slice(1);

  /** @param joining returns the options with which the others join. */
  static async form(size: number, joining: (seed: Machine) => Options, common: Options = {}) {
    const site = new SeededCluster(1, size, { isEncrypted: false });
    site.configureAll({ retry_join: [], ...common });
    for (const host of site.members) {
      host.hosts.seed = [site.seedHost.address.host];
      host.explain = () => site.seedHost.host;
      host.keepsLog = true;
      site.start(host, host === site.seedHost ? {} : joining(site.seedHost));
      await site.run(3_000);
    }
    return site;
  }

  pass(ms: number) {
    return this.run(ms, 1_000);
  }

  async leave(...hosts: Machine[]) {
    for (const host of hosts) {
      await this.until(host.agent.leave());
      host.shutdown();
    }
  }

  async fail(host: Machine) {
    host.crash();
    await this.pass(40_000);
  }

  trafficAtSeed(ms = 2 * MINUTE) {
    return trafficAt(this.network, this.seedHost.address, () => this.pass(ms));
  }

  /** Starts the seed with neither a snapshot nor a join address. @returns the members that it lists a while later. */
  async rebuildSeed() {
    this.seedHost.disks.clear();
    this.start(this.seedHost);
    await this.pass(70_000);
    return this.aliveAt(this.seedHost);
  }
}
