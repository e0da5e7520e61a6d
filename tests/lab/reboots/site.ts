/** Simulated hosts with whole agents, configured as `serf init` does it. They can reboot, and lose power or their network. */
import { ANY_HOST } from "../../../lib/sim/faults.ts";
import { MemberStatus } from "../../../lib/serf/members/member.ts";
import type { Machine, Options } from "../doctor/machine.ts";
import { DoctorWorld } from "../doctor/world.ts";

/** A join secret has the addresses of this many members. */
const SECRET_ADDRESSES = 3;
/** The agent exits this long after Ctrl-C or `systemctl stop`, even if it has not finished leaving. */
const LEAVE_MS = 3_000;
/** Linux writes dirty pages to disk after this time. */
const WRITEBACK_MS = 30_000;

export class Site extends DoctorWorld {
  readonly #power = this.random("power");

  constructor(seed: number, size: number) {
    super({ seed, size, isEncrypted: true });
    this.#writeBack();
  }

  /**
   * Runs `serf init` on the first host, and `serf init -join` on the others.
   * @param secretOf returns the addresses in a host's join secret. By default, all hosts use the first host's secret.
   * @returns each host's `retry_join` hosts.
   */
  async init(secretOf = (earlier: Machine[]) => earlier.slice(0, 1)): Promise<Map<Machine, Machine[]>> {
    const seeds = new Map<Machine, Machine[]>();
    for (const [index, host] of this.members.entries()) {
      seeds.set(host, secretOf(this.members.slice(0, index)).slice(0, SECRET_ADDRESSES));
      this.start(host, { retry_join: seeds.get(host)!.map(({ host }) => host) });
      await this.run(1_000);
    }
    await this.run(WRITEBACK_MS);
    return seeds;
  }

  /** Changes the configuration that every host uses from its next boot on. */
  configureAll(changes: Options): void {
    for (const host of this.members) host.configure(changes);
  }

  /** Shuts a host down cleanly, which takes {@linkcode LEAVE_MS}. Its agent leaves the cluster. */
  shutDown(host: Machine): void {
    host.agent.leave().catch(() => {});
    this.later(LEAVE_MS, () => {
      host.shutdown();
      this.unplug(host);
    });
  }

  cutPower(host: Machine): void {
    this.unplug(host);
    host.crash();
    for (const disk of host.disks.values()) disk.cutPower(this.#power);
  }

  /** Starts a host whose network works. */
  boot(host: Machine, changes: Options = {}): void {
    this.plugIn(host);
    this.start(host, changes);
  }

  /** Drops all packets to and from a host. */
  unplug({ host }: Machine): void {
    this.faults.cut(ANY_HOST, host);
    this.faults.cut(host, ANY_HOST);
  }

  plugIn({ host }: Machine): void {
    this.faults.repair(ANY_HOST, host);
    this.faults.repair(host, ANY_HOST);
  }

  /** The names that `serf members -status=alive` prints on a host, sorted and separated by spaces. */
  aliveAt({ agent }: Machine): string {
    const alive = agent.serf.members().filter(({ status }) => status === MemberStatus.alive);
    return alive.map(({ name }) => name).sort().join(" ");
  }

  #writeBack(): void {
    for (const { disks } of this.members) {
      for (const disk of disks.values()) disk.syncedBytes = disk.content.length;
    }
    this.later(WRITEBACK_MS, () => this.#writeBack());
  }
}
