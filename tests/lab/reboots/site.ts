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

/** How a site differs from what `serf init` sets up. */
export interface SiteKind {
  readonly isEncrypted?: boolean;
  readonly joinOption?: "retry_join" | "start_join";
}

export class Site extends DoctorWorld {
  readonly joinOption: string;
  readonly #power = this.random("power");

  constructor(seed: number, size: number, { isEncrypted = true, joinOption = "retry_join" }: SiteKind = {}) {
    super({ seed, size, isEncrypted });
    this.joinOption = joinOption;
    this.#writeBack();
  }

  /**
   * Runs `serf init` on the first host, and `serf init -join` on the others.
   * @param secretOf returns the addresses in a host's join secret. By default, all hosts use the first host's secret.
   * @returns the hosts that each host joins.
   */
  async init(secretOf = (earlier: Machine[]) => earlier.slice(0, 1)): Promise<Map<Machine, Machine[]>> {
    const seeds = new Map<Machine, Machine[]>();
    for (const [index, host] of this.members.entries()) {
      seeds.set(host, secretOf(this.members.slice(0, index)).slice(0, SECRET_ADDRESSES));
      this.start(host, { retry_join: [], [this.joinOption]: seeds.get(host)!.map(({ host }) => host) });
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
    host.hasFailedToJoin = false;
    host.agent.leave().catch(() => {});
    this.later(LEAVE_MS, () => {
      host.shutdown();
      this.unplug(host);
    });
  }

  cutPower(host: Machine): void {
    host.hasFailedToJoin = false;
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

  /** Like systemd, restarts the agents that exited because `start_join` failed. */
  protected override beforeStep(): void {
    for (const host of this.members) if (host.hasFailedToJoin) this.start(host);
  }

  #writeBack(): void {
    for (const { disks } of this.members) {
      for (const disk of disks.values()) disk.syncedBytes = disk.content.length;
    }
    this.later(WRITEBACK_MS, () => this.#writeBack());
  }
}
