/** What the operator of a {@linkcode ReleaseRun} types. Each action ends when its commands have. */
import type { Dice } from "./dice.ts";
import { handlerOf } from "./judge/facts.ts";
import type { Actions } from "./operator.ts";
import type { Release } from "./world/application.ts";
import type { Command } from "./world/command.ts";
import type { Host } from "./world/host.ts";
import type { World } from "./world/world.ts";

/** The limits are short, so that a seed is cheap. */
const LIMITS = "-check-timeout=4s -wait=40s";
const QUICK = `-observe=0s ${LIMITS}`;
const CI_FLAGS = "-skip-current -retain -auto-rollback";
const FAST: Partial<Release> = { runMs: 100, startMs: 100 };
/** On a slow disk, a large file needs 6 s. */
const SLOW_BYTES_PER_SECOND = 2_000;
const LARGE_BYTES = 12_000;

export class ReleaseOperator {
  readonly #world: World;
  readonly #dice: Dice;
  readonly #versions: string[] = [];
  /** True in the seeds whose handlers take files, or can gain them. There, each version is sent only once. */
  readonly #usesFiles: boolean;

  constructor(world: World, dice: Dice) {
    this.#world = world;
    this.#dice = dice;
    this.#usesFiles = this.#hasFiles || !this.#targets[0]!.spec.isForgetful && dice.oneIn(8);
  }

  get mayGainFiles(): boolean {
    return this.#usesFiles && !this.#hasFiles;
  }

  get releases(): Actions {
    const dice = this.#dice;
    const send = (version: string) => this.#rollOut(version, this.#drawFlags());
    return {
      "releases": () => send(this.#newVersion()),
      "releases to all": () => this.#rollOut(this.#newVersion(), "-retain -batch=100%"),
      "releases a bad version": () => send(this.#spoil(this.#newVersion())),
      "releases to a canary": () => this.#rollOut(this.#drawVersion(), this.#drawSelection()),
      ...this.#hasFiles && { "starts two jobs": () => this.#startTwoJobs() },
      ...!this.#usesFiles && {
        "releases a version again": () => send(dice.pick(this.#versions)),
        "releases a version that no longer works": () => send(this.#spoil(dice.pick(this.#versions))),
        "repeats the job": () => this.#rollOut(this.#presentVersion, CI_FLAGS),
        "repeats the version": () => send(this.#presentVersion),
        "sends an event": () => this.#sendEvent(),
      },
    };
  }

  get rollbacks(): Actions {
    return {
      "rolls back": () => this.rollBack(),
      "rolls back twice": () => this.rollBack().then(() => this.rollBack()),
      "rolls back some hosts": () => this.rollBack(this.#drawSelection()),
      "rolls back to a version": () =>
        this.rollBack(this.#dice.oneIn(4) ? this.#drawSelection() : "", this.#dice.pick(this.#versions)),
      "rolls back an open roll-out": () => this.#interrupt(),
      "rolls back one zone while the other deploys": () => this.#rollBackOtherZone(),
    };
  }

  /** Most fleets begin with one or two versions on all hosts. */
  async begin(): Promise<void> {
    const dice = this.#dice;
    const versions = [this.#newVersion(), this.#newVersion()].slice(0, dice.pick([0, 1, 2, 2, 2, 2]));
    for (const version of versions) {
      await this.#rollOut(version, `-batch=100% ${dice.oneIn(4) ? "-retain=false" : "-retain"}`);
    }
  }

  rollBack(selection = "", version = ""): Promise<void> {
    const batch = this.#dice.oneIn(2) ? "-batch=100%" : "";
    return this.#finish(this.#type(`rollback ${selection} ${batch} ${QUICK} deploy ${version}`));
  }

  get #targets(): Host[] {
    return this.#world.hosts.filter((host) => handlerOf(host, "deploy"));
  }

  get #hasFiles(): boolean {
    return this.#targets[0]!.spec.handlers[0]!.files === true;
  }

  get #presentVersion(): string {
    return this.#dice.pick(this.#targets).payloads.at(-1) ?? this.#versions[0]!;
  }

  #newVersion(): string {
    const version = `v${this.#versions.length + 1}`;
    this.#versions.push(version);
    this.#world.release(version, FAST);
    return version;
  }

  #drawVersion(): string {
    return this.#usesFiles || this.#dice.oneIn(2) ? this.#newVersion() : this.#dice.pick(this.#versions);
  }

  /** From now on, the version fails or does not start, on one host or on all. */
  #spoil(version: string): string {
    const dice = this.#dice;
    const flaw = dice.pick<Partial<Release>>([{ handler: "fails" }, { crashMs: 0 }, { crashMs: 0 }]);
    this.#world.release(version, {
      ...FAST,
      ...flaw,
      ...dice.oneIn(2) && { hosts: [dice.pick(this.#targets).name] },
    });
    return version;
  }

  #drawSelection(): string {
    const node = () => `-node=${this.#dice.pick(this.#targets).name}`;
    return this.#dice.pick([node(), node(), `${node()} ${node()}`, "-tag=zone=a", "-tag=zone=b"]);
  }

  #drawFlags(): string {
    const dice = this.#dice;
    return [
      dice.pick(["-retain", "-retain", "-retain", "", "-retain=false", this.#drawSelection()]),
      ...dice.sometimes(3, "-skip-current"),
      ...dice.sometimes(3, "-auto-rollback"),
      ...dice.sometimes(2, "-batch=100%", "-batch=100%", "-max-failures=1"),
    ].join(" ");
  }

  /** The operator often follows the advice after a failure. */
  async #rollOut(version: string, flags: string): Promise<void> {
    const command = this.#start(version, `${flags} ${QUICK}`);
    await this.#finish(command);
    if (command.advice === undefined || this.#dice.oneIn(3)) return;
    await this.#finish(this.#type(command.advice.replace(" ", ` ${QUICK} `)));
  }

  async #sendEvent(): Promise<void> {
    this.#type(`event ${this.#dice.oneIn(2) ? "-retain" : ""} deploy ${this.#drawVersion()}`);
    await this.#world.pass(9_000);
  }

  /** The rollout observes a host or sends its files. Sometimes a second one waits. */
  async #interrupt(): Promise<void> {
    const world = this.#world;
    const dice = this.#dice;
    const draw = () => dice.pick(["-retain", "", this.#drawSelection()]);
    const open = [this.#start(this.#drawVersion(), `${draw()} -observe=8s ${LIMITS}`, LARGE_BYTES)];
    await world.pass(3_000);
    if (dice.oneIn(4)) {
      open.push(this.#start(this.#drawVersion(), `${draw()} ${QUICK}`));
      await world.pass(2_500);
    }
    await this.rollBack(dice.oneIn(2) ? this.#drawSelection() : "");
    await this.#finish(...open);
  }

  async #rollBackOtherZone(): Promise<void> {
    const rollout = this.#start(this.#drawVersion(), `-tag=zone=a -observe=5s ${LIMITS}`);
    await this.#world.pass(3_000);
    await this.rollBack("-tag=zone=b");
    await this.#finish(rollout);
  }

  /** The second job starts while the files of the first one travel. */
  async #startTwoJobs(): Promise<void> {
    const first = this.#start(this.#newVersion(), `-retain ${QUICK}`, LARGE_BYTES);
    await this.#world.pass(3_000);
    await this.#finish(first, this.#start(this.#newVersion(), `-retain ${QUICK}`));
  }

  /** @param size that of its file, if the handlers take files. */
  #start(version: string, flags: string, size = 10): Command {
    if (!this.#hasFiles) return this.#type(`rollout ${flags} deploy ${version}`);
    const leader = this.#drawLeader();
    leader.largeFiles.inputs.set(`${version}/app`, new TextEncoder().encode(version.padEnd(size, ".")));
    // The rollout begins only when its leader has the file.
    for (const host of this.#world.hosts) {
      host.largeFiles.bytesPerSecond = host === leader ? Infinity : SLOW_BYTES_PER_SECOND;
    }
    return this.#type(`rollout -file=${version}/app ${flags} deploy ${version}`, leader);
  }

  #drawLeader(): Host {
    return this.#dice.pick(this.#world.hosts.filter(({ isUp }) => isUp));
  }

  #type(line: string, leader = this.#drawLeader()): Command {
    return this.#world.type(leader, line.trim().replace(/ +/g, " "));
  }

  /** Afterwards, the members have heard of the results. */
  async #finish(...commands: Command[]): Promise<void> {
    for (const command of commands) await this.#world.finish(command);
    await this.#world.pass(2_000);
  }
}
