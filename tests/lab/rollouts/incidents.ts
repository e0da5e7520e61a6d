/** Several steps that belong together. Single random actions would seldom meet in this order. */
import type { Dice } from "./dice.ts";
import type { Actions, Operator } from "./operator.ts";
import { LIMITS } from "./plan.ts";
import type { Host } from "./world/host.ts";
import type { World } from "./world/world.ts";

export class Incidents {
  constructor(readonly world: World, readonly dice: Dice, readonly operator: Operator) {}

  /** @param leader runs. @param host is another one, and runs too. */
  actions(leader: Host, host: Host): Actions {
    return {
      "a catch-up hangs": () => this.#hangInCatchUp(leader, host),
      "a new host gets a slow version": () => this.#startSlowly(leader, host),
      "a canary gets a handler": () => this.#splitHandler(leader, host),
      "a canary waits for a broken host": () => this.#waitForRepair(leader, host),
      "a host is terminated in its reboot": () => this.#terminateInReboot(leader, host),
      "a leader is overtaken": () => this.#overtake(leader, host),
    };
  }

  /** The agent restarts during a slow run, and another deployment follows. */
  async outliveAgent(leader: Host, host: Host): Promise<void> {
    const { world, dice, operator } = this;
    const version = operator.newVersion(true);
    world.release(version, { runMs: 40_000, hosts: [host.name], ...dice.oneIn(3) && { handler: "hangs" } });
    const slow = world.type(leader, `rollout -batch=100% -observe=0s ${LIMITS} deploy ${version}`);
    await world.reach(() => slow.isOver || host.payloads.includes(version));
    await this.#restartAgent(host);
    if (dice.oneIn(3)) operator.rollBack(leader, "rollback deploy");
    else {world.type(
        leader,
        `${dice.pick(["event", `rollout ${LIMITS}`])} deploy ${operator.newVersion(true)}`,
      );}
    await world.pass(10_000);
    if (dice.oneIn(3)) operator.stop(leader, "rollout -stop -kill deploy");
  }

  /** All other hosts of the leader's zone or of the fleet crash, agents restart, and a rollout to that group follows. */
  async forgetPartner(leader: Host): Promise<void> {
    const { world, dice, operator } = this;
    const zone = leader.spec.tags?.["zone"];
    const others = world.hosts.filter((host) => host !== leader && host.isUp);
    const neighbors = others.filter(({ spec }) => zone !== undefined && spec.tags?.["zone"] === zone);
    const filter = neighbors.length > 0 && !dice.oneIn(4) ? `-tag=zone=${zone} ` : "";
    const partners = filter === "" ? others : neighbors;
    await world.pass(10_000);
    for (const host of partners) host.killAgent();
    await world.pass(dice.pick([1_000, 20_000]));
    for (const host of world.hosts.filter(({ isUp }) => isUp && !dice.oneIn(4))) {
      await this.#restartAgent(host);
    }
    await world.pass(45_000);
    const line = `rollout ${filter}-observe=0s -wait=10s -restart-timeout=1m deploy ${
      operator.newVersion(true)
    }`;
    await world.run(leader, line);
    for (const host of partners) host.start();
  }

  async #restartAgent(host: Host): Promise<void> {
    host.killAgent();
    await this.world.pass(300);
    host.start();
    await this.world.pass(5_000);
  }

  async #hangInCatchUp(leader: Host, host: Host): Promise<void> {
    const { world, dice, operator } = this;
    host.rebuild();
    host.handlerFault = "hangs";
    host.start();
    await world.pass(8_000);
    if (dice.oneIn(2)) host.handlerFault = undefined;
    if (dice.oneIn(2)) operator.repair(leader, host);
    await world.pass(8_000);
    operator.stop(leader, "rollout -stop -kill deploy");
  }

  async #startSlowly(leader: Host, host: Host): Promise<void> {
    const { world, operator } = this;
    const version = operator.newVersion(true);
    world.release(version, { startMs: 70_000, hosts: [host.name] });
    host.rebuild();
    await world.pass(10_000);
    await world.run(leader, `rollout -batch=100% -observe=0s -retain ${LIMITS} deploy ${version}`);
    host.start();
  }

  async #splitHandler(leader: Host, host: Host): Promise<void> {
    const { world, operator } = this;
    const { version } = host.application;
    await world.run(
      leader,
      `rollout -node=${host.name} -observe=0s ${LIMITS} deploy ${operator.newVersion(true)}`,
    );
    operator.addHandler(host);
    await world.pass(5_000);
    world.type(leader, `rollout -skip-current -observe=0s ${LIMITS} deploy ${version}`);
  }

  async #waitForRepair(leader: Host, host: Host): Promise<void> {
    const { world, dice, operator } = this;
    const minimum = world.hosts.filter(({ listed }) => listed.get("web")?.isOn).length - 1;
    host.application.stop();
    await world.pass(7_000);
    const flags = `-node=${leader.name} -min-healthy=${Math.max(1, minimum)} ${LIMITS}`;
    world.type(leader, `rollout ${flags} deploy ${operator.newVersion(true)}`);
    await world.pass(3_000);
    world.type(
      host,
      `rollout ${dice.oneIn(2) ? `-node=${host.name} ` : ""}${LIMITS} deploy ${operator.newVersion(true)}`,
    );
    await world.pass(dice.pick([0, 60_000]));
  }

  async #terminateInReboot(leader: Host, host: Host): Promise<void> {
    const { world, dice, operator } = this;
    if (world.hosts.length < 3 || world.hosts.some(({ isTerminated }) => isTerminated)) return;
    const line = `rollout -node=${host.name} -wait=20s -restart-timeout=2m reboot ${
      operator.newPayload("r")
    }`;
    const reboot = world.type(dice.pick([leader, host]), line);
    await world.reach(() => reboot.isOver || host.isRestarting && !host.isUp);
    if (reboot.isOver) return;
    host.terminate();
    if (reboot.host === host) reboot.kill();
    await world.pass(5_000);
    await world.run(leader, `force-leave -prune ${host.name}`);
    world.type(leader, `rollout -min-healthy=0 ${LIMITS} deploy ${operator.newVersion(true)}`);
    await world.pass(dice.pick([0, 60_000]));
  }

  async #overtake(leader: Host, host: Host): Promise<void> {
    const { world, dice, operator } = this;
    const { version } = host.application;
    world.type(leader, `rollout -retain ${LIMITS} deploy ${operator.newVersion(true)}`);
    await world.pass(dice.pick([1_000, 8_000, 20_000]));
    leader.pause(35_000);
    await world.pass(dice.pick([1_000, 12_000]));
    world.type(host, `rollout -skip-current -observe=2s ${LIMITS} deploy ${version}`);
  }
}
