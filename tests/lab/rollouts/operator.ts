/** What operators do in a random run. Several of them work at once, and none waits for another. */
import type { Dice } from "./dice.ts";
import { beside, drawFlags, drawRelease, LIMITS } from "./plan.ts";
import type { Command } from "./world/command.ts";
import type { Host } from "./world/host.ts";
import { ASSETS, servicesOf } from "./world/host_spec.ts";
import type { World } from "./world/world.ts";

export type Actions = Record<string, () => unknown>;

export class Operator {
  readonly #world: World;
  readonly #dice: Dice;
  readonly #versions: string[] = [];
  #others = 0;

  constructor(world: World, dice: Dice) {
    this.#world = world;
    this.#dice = dice;
  }

  get #names(): string[] {
    return this.#world.hosts.filter(({ isUp }) => isUp).map(({ name }) => name);
  }

  /** @param isGood false for a version with random behaviour. */
  newVersion(isGood = false): string {
    const version = `v${this.#versions.length + 1}`;
    this.#versions.push(version);
    if (!isGood) this.#world.release(version, drawRelease(this.#dice, this.#names));
    return version;
  }

  /** For a name without versions. Each payload is used once, so that a second run shows. */
  newPayload(prefix: string): string {
    return `${prefix}${++this.#others}`;
  }

  /** A new version, or sometimes one of the last three again. */
  deploy(host: Host): Command {
    const isAgain = this.#versions.length > 0 && this.#dice.oneIn(4);
    if (!isAgain) return this.#rollOut(host, "deploy", this.newVersion());
    return this.#rollOut(host, "deploy", this.#dice.pick(this.#versions.slice(-3)), "-skip-current ");
  }

  /** Further ways to change the hosts. */
  changes(host: Host): Actions {
    const world = this.#world;
    return {
      "configures": () => this.#rollOut(host, "configure", this.newPayload("c")),
      "reboots": () => this.#rollOut(host, "reboot", this.newPayload("r")),
      "lets each host lead its own run": () => this.#leadOwnRuns(),
      "rolls back": () => this.rollBack(host, "rollback deploy"),
      "rolls back with flags": () =>
        this.rollBack(host, `rollback ${drawFlags(this.#dice, this.#names, "")} deploy`),
      "rolls back to a version": () =>
        this.rollBack(host, `rollback deploy ${this.#dice.pick(["v1", ...this.#versions])}`),
      "deploys a version that no longer starts": () => this.#deploySpoiled(host),
      "repairs a host": () => this.repair(host, world.hosts.find(isBroken) ?? host),
      "sends an event": () => world.type(host, `event deploy ${this.newVersion()}`),
      "retains an event": () => world.type(host, `event -retain deploy ${this.newVersion()}`),
    };
  }

  /** What gets in the way of a rollout, without being a fault. */
  interventions(host: Host): Actions {
    const world = this.#world;
    const running = world.rollouts.filter(({ isOver }) => !isOver);
    const command = running.length > 0 ? this.#dice.pick(running) : undefined;
    return {
      "presses Ctrl-C": () => command?.pressCtrlC(),
      "kills a command": () => command?.kill(),
      "stops": () => this.stop(host, `rollout -stop ${command?.name ?? "deploy"}`),
      "stops and kills": () => this.stop(host, "rollout -stop -kill deploy"),
      "watches": () => world.type(host, `rollout -watch ${command?.name ?? "deploy"}`),
      "plans": () =>
        world.type(host, `rollout -dry-run ${drawFlags(this.#dice, this.#names, "deploy")} deploy v0`),
      "deletes the value": () => world.type(host, "retained -delete=deploy"),
      "reloads": () => host.reconfigure({}),
      "edits a command": () => this.#editCommand(host),
      "changes a tag": () => this.#changeZone(host),
      "adds a handler": () => this.addHandler(host),
      "drains": () => this.#drain(host),
    };
  }

  /** @param line gets short limits, unless it has some. */
  rollBack(host: Host, line: string): Command {
    const world = this.#world;
    const rollback = world.type(
      host,
      line.includes(LIMITS) ? line : line.replace(" ", ` -check-timeout=15s ${LIMITS} `),
    );
    this.#askToStop(rollback);
    return rollback;
  }

  /** @returns the running rollouts with the name of this command. */
  #askToStop(stop: Command): Command[] {
    const world = this.#world;
    const running = world.rollouts.filter((each) => each !== stop && !each.isOver && each.name === stop.name);
    for (const command of running) command.askedToStopMs = Math.min(command.askedToStopMs, world.nowMs);
    return running;
  }

  /** The rollouts that the command names as stopped must start no further host. */
  stop(host: Host, line: string): void {
    const world = this.#world;
    const stop = world.type(host, line);
    // With -kill, it spares a rollout that waits for a killed handler.
    const running = this.#askToStop(stop).filter(({ output }) =>
      !stop.has("kill") || !output.includes(": waiting")
    );
    const begun = running.filter(({ lines }) => lines.some(({ text }) => /^\w+: |^Waiting/.test(text)));
    void stop.ended.then(() => {
      const leaders = /^Stopped the roll-outs? of \S+ on ([^.]*)/m.exec(stop.output)?.[1]?.split(/\W+/) ?? [];
      for (const command of begun.filter(({ host }) => leaders.includes(host.name))) {
        command.stoppedMs = Math.min(command.stoppedMs, world.nowMs);
      }
    });
  }

  #rollOut(host: Host, name: string, payload: string, flag = ""): Command {
    return this.#world.type(
      host,
      `rollout ${flag}${drawFlags(this.#dice, this.#names, name)} ${name} ${payload}`,
    );
  }

  /** As from a timer on each host. */
  #leadOwnRuns(): void {
    const dice = this.#dice;
    const name = dice.pick(["reboot", "configure"]);
    const flags = [...dice.sometimes(2, "-min-healthy=1", "-min-healthy=50%"), LIMITS].join(" ");
    for (const host of this.#world.hosts.filter(({ isUp }) => isUp).slice(0, 3)) {
      const line = `rollout -node=${host.name} ${flags} ${name} ${this.newPayload(name[0]!)}`;
      this.#world.after(dice.pick([0, 0, 100, 3_000]), () => this.#world.type(host, line));
    }
  }

  repair(leader: Host, host: Host): void {
    this.#world.type(leader, `rollout -node=${host.name} ${LIMITS} deploy ${this.newVersion(true)}`);
  }

  /** With tags, the handler does not count as a part of the first one, and catches up by itself. */
  addHandler(host: Host): void {
    const { handlers, tags = {} } = host.spec;
    if (handlers.length === 0 || handlers.some(({ command }) => command === ASSETS.command)) return;
    const assets = { ...ASSETS, ...!this.#dice.oneIn(3) && { tags } };
    host.reconfigure({ handlers: [...handlers, beside(handlers[0]!, assets)] });
  }

  #deploySpoiled(host: Host): void {
    if (this.#versions.length === 0) return;
    const version = this.#dice.pick(this.#versions);
    this.#world.release(version, { crashMs: 0 });
    this.#rollOut(host, "deploy", version);
  }

  /** The tags of a handler would start or end its catch-up, which the world does not see. */
  #changeZone(host: Host): void {
    const { handlers, tags } = host.spec;
    if (tags === undefined || handlers.some((handler) => handler.tags !== undefined)) return;
    host.reconfigure({ tags: { zone: tags["zone"] === "a" ? "b" : "a" } });
  }

  #editCommand(host: Host): void {
    const [deploy, ...others] = host.spec.handlers;
    if (deploy === undefined) return;
    host.reconfigure({ handlers: [{ ...deploy, command: `deploy -${this.#dice.below(3)}` }, ...others] });
  }

  /** A drain on a full disk would not survive a restart. */
  async #drain(host: Host): Promise<void> {
    const world = this.#world;
    const services = servicesOf(host.spec);
    if (services.length === 0 || host.hasFullDisk || host.troubled.isOn || host.isRestarting) return;
    const service = this.#dice.pick(services);
    const command = world.type(host, `drain ${service}`);
    host.drained.get(service)!.set(true, world.nowMs);
    await world.finish(command);
    if (this.#dice.oneIn(2)) {
      world.after(this.#dice.pick([3_000, 12_000]), () => this.#endDrain(host, service));
    }
  }

  async #endDrain(host: Host, service: string): Promise<void> {
    const world = this.#world;
    if (host.hasFullDisk || host.troubled.isOn || host.isRestarting) return;
    await world.type(host, `drain -off ${service}`).ended;
    host.drained.get(service)!.set(false, world.nowMs);
  }
}

function isBroken({ isUp, application }: Host): boolean {
  return isUp && application.copies.some(({ answers, mayFail }) => !answers && !mayFail);
}
