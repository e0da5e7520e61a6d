/** The steps of the scenarios about releases and rollbacks. The host `lb` leads, and the name is always `deploy`. */
import { DEPLOY } from "../../lab/rollouts/world/host_spec.ts";
import { deepEqual, ok } from "../../support/assert.ts";
import { scenario, untilPrinted, webHosts } from "./fleets.ts";

/** Flags that save time. A step can override them. */
const QUICK = ["-observe=0s", "-check-timeout=4s"];
/** A host that starts has joined and caught up after this time. */
export const CATCH_UP_MS = 18_000;

/** The flags of the job in "Deploy from CI" in docs/deploy.md. */
export const CI_FLAGS = ["-skip-current", "-retain", "-auto-rollback"];
export const WITH_FILES = { handlers: [{ ...DEPLOY, files: true, secrets: [] }] };

/** Hosts that run from the start, and then those that join later. */
export function withLateHosts(count: number, lateCount: number) {
  return webHosts(count + lateCount).map((host, i) => ({ ...host, isLate: i >= count }));
}

/** Like {@linkcode scenario}, but `play` gets the steps, and the hosts without `lb`. */
export function releaseScenario(title: string, hosts, play: (fleet: Fleet, ...hosts) => Promise<void>): void {
  scenario(title, hosts, (world, lb, ...others) => play(new Fleet(world, lb, others), ...others));
}

export class Fleet {
  constructor(readonly world, readonly lb, readonly hosts) {}

  /** Starts a rollout, and does not wait for it. */
  begin(version: string, ...flags: string[]) {
    return this.#type("rollout", flags, `deploy ${version}`);
  }

  /** Runs a rollout, which may fail. */
  attempt(version: string, ...flags: string[]) {
    return this.finish(this.begin(version, ...flags));
  }

  /** Runs a rollout that must succeed. */
  async rollOut(version: string, ...flags: string[]) {
    const command = await this.attempt(version, ...flags);
    ok(command.hasSucceeded, command.output);
    return command;
  }

  /** Rolls these versions out to all hosts, one after the other, and retains each. */
  async retain(...versions: string[]): Promise<void> {
    for (const version of versions) await this.rollOut(version, "-retain", "-batch=100%");
  }

  /** Runs a rollout in which the version does not start on this host. The host stays down until its next run. */
  async failOn(host, version: string, ...flags: string[]) {
    this.world.release(version, { crashMs: 0, hosts: [host.name] });
    const command = await this.attempt(version, ...flags);
    this.world.release(version, {});
    deepEqual(command.exitCode, 1);
    return command;
  }

  /** Starts a rollout that stays open, because it observes its first host for a long time. */
  async beginCanary(version: string, ...flags: string[]) {
    const command = this.begin(version, ...withDefaults(flags, ["-observe=5m"]));
    await untilPrinted(this.world, command, /: observing/);
    return command;
  }

  /** @returns the flag for a file with this size, whose content depends on the version. */
  file(version: string, size = 10): string {
    const content = new TextEncoder().encode(version.padEnd(size, "."));
    for (const host of this.world.hosts) host.largeFiles.inputs.set(`${version}/app`, content);
    return `-file=${version}/app`;
  }

  /** Starts a rollout whose file needs 30 s to reach the hosts. */
  async beginTransfer(version: string, ...flags: string[]) {
    for (const host of this.hosts) host.largeFiles.bytesPerSecond = 2_000;
    const command = this.begin(version, this.file(version, 60_000), ...flags);
    await this.world.pass(5_000);
    ok(!command.isOver && this.hosts.every(({ payloads }) => !payloads.includes(version)), command.output);
    return command;
  }

  rollBack(...flags: string[]) {
    return this.finish(this.#type("rollback", flags, "deploy"));
  }

  rollBackTo(version: string, ...flags: string[]) {
    return this.finish(this.#type("rollback", flags, `deploy ${version}`));
  }

  /** Waits for the end of a command, and until the members have heard of its result. */
  async finish(command) {
    await this.world.finish(command);
    await this.world.pass(2_500);
    return command;
  }

  /** Starts hosts that are new or were down, and lets them catch up. */
  async start(...hosts): Promise<void> {
    for (const host of hosts) host.start();
    await this.world.pass(CATCH_UP_MS);
  }

  async leave(...hosts): Promise<void> {
    for (const host of hosts) host.leave();
    await this.world.reach(() => hosts.every(({ isUp }) => !isUp));
    await this.world.pass(2_000);
  }

  /** The service of the host goes down, and each run there fails. */
  async makeSick(host): Promise<void> {
    host.handlerFault = "fails";
    host.application.stop();
    await this.world.pass(7_000);
  }

  /** Replaces the leader by a new host, and restarts the other agents. They then know only what they have saved. */
  async replaceLeader(): Promise<void> {
    const live = this.hosts.filter(({ isUp }) => isUp);
    this.lb.rebuild();
    for (const host of live) host.killAgent();
    await this.start(this.lb, ...live);
  }

  /**
   * Compares the end of a scenario, after the hosts had the time to catch up.
   * @param versions the one that each live host has begun last.
   * @param retained undefined if no value must be retained.
   */
  async endsOn(versions: Record<string, string>, retained?: string): Promise<void> {
    await this.world.pass(CATCH_UP_MS);
    const live = this.hosts.filter(({ isUp }) => isUp);
    const value = await this.world.run(this.lb, "retained deploy");
    deepEqual({
      ...Object.fromEntries(live.map(({ name, payloads }) => [name, payloads.at(-1)])),
      retained: value.exitCode === 0 ? value.output : undefined,
    }, { ...versions, retained });
  }

  #type(command: string, flags: readonly string[], words: string) {
    return this.world.type(this.lb, [command, ...withDefaults(flags, QUICK), words].join(" "));
  }
}

function withDefaults(flags: readonly string[], defaults: readonly string[]): string[] {
  const names = flags.map((flag) => flag.split("=")[0]);
  return [...defaults.filter((flag) => !names.includes(flag.split("=")[0])), ...flags];
}
