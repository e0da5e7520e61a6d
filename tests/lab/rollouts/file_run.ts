/** One seed of the checker for rollouts with files: random versions and secrets, lost senders, damaged and full disks, and rest. */
import { RESERVE_BYTES } from "../../../lib/transfer/piece_store.ts";
import { Dice } from "./dice.ts";
import { healNetwork, hostFaults, networkFaults } from "./faults.ts";
import { handlerOf, Verdicts } from "./judge/facts.ts";
import { type Build, FileRules } from "./judge/file_rules.ts";
import { SECRET_NAMES, SecretRules, type Send } from "./judge/secret_rules.ts";
import type { Actions } from "./operator.ts";
import { LIMITS } from "./plan.ts";
import type { Outcome } from "./run.ts";
import type { Command } from "./world/command.ts";
import type { Host } from "./world/host.ts";
import { DEPLOY, type HostSpec, WEB } from "./world/host_spec.ts";
import type { Executable } from "./world/program.ts";
import { World } from "./world/world.ts";

const STEPS = 12;
/** A transfer takes about half a second here, so the short pauses put faults into it. */
const PAUSES_MS = [100, 300, 500, 800, 1_200, 3_000, 8_000, 15_000, 70_000];
/** Each file has pieces of its own, so small files make a transfer of several pieces too. */
const SIZES = [0, 1, 300, 300, 5_000, 5_000, 5_000, 600_000];
const NAMES = ["app", "config", "data"];
const GROUPS = ["a", "b"];
const PAYLOADS = ["v1", "v2", "v3"];
/** Longer than the two minutes that a host may take to notice a missed secret, plus the run that follows. */
const REST_MS = 140_000;

export class FileRun {
  readonly world: World;
  readonly #verdicts = new Verdicts();
  readonly #dice: Dice;
  /** Separate, so that forgetting `-drop` doesn't change the other steps of a seed. */
  readonly #dropDice: Dice;
  readonly #rules: FileRules;
  readonly #builds: Build[] = [];
  /** Separate, so that secrets and tags don't change the other steps of a seed. */
  readonly #secretDice: Dice;
  /** The name of this fleet's secret, if it has one. */
  readonly #secret: string | undefined;
  readonly #secretRules: SecretRules;
  readonly #sends: Send[] = [];

  /** @param oldExecutable the program of all hosts, if it is not this one. */
  constructor(readonly seed: number, readonly oldExecutable?: Executable) {
    this.#dice = new Dice(seed, "files");
    this.#dropDice = new Dice(seed, "drops");
    this.#secretDice = new Dice(seed, "secrets");
    // The last release has no `secrets` key.
    const names = oldExecutable ? [".env"] : SECRET_NAMES;
    this.#secret = this.#secretDice.oneIn(5) ? undefined : this.#secretDice.pick(names);
    this.world = new World(drawFleet(this.#dice, oldExecutable ? undefined : names.slice(1)), seed);
    if (oldExecutable !== undefined) this.world.hosts.forEach((host) => host.installOld(oldExecutable));
    this.#rules = new FileRules(this.world, this.#builds, this.#verdicts);
    this.#secretRules = new SecretRules(this.world, this.#sends, this.#verdicts);
  }

  async play(): Promise<Outcome> {
    const { world, seed } = this;
    try {
      await world.start();
      await world.finish(this.#send(world.hosts[0]!, "v1", "-retain -batch=100%", { hasSecret: true }));
      for (let step = 0; step < STEPS; step++) {
        await this.#act(this.#dice.pick(world.hosts));
        await world.pass(this.#dice.pick(PAUSES_MS));
        if (this.#secret !== undefined && this.#secretDice.oneIn(3)) await this.#changeSecrets();
      }
      await this.#endFaults();
      this.#rules.judgeAtRest();
      this.#secretRules.judgeAtRest();
      await this.#deployAndGoBack();
    } catch (error) {
      this.#verdicts.noteError(error, world.nowMs);
    }
    this.#rules.judge();
    this.#secretRules.judge();
    return { seed, breaches: this.#verdicts.breaches, counts: this.#verdicts.counts };
  }

  get #live(): Host[] {
    return this.world.hosts.filter(({ isUp }) => isUp);
  }

  /**
   * Rolls out a new set. Some of its files are those of the previous one. With `-keep-files`, it names only two.
   * @param isCareful false if the operator may forget `-drop`.
   */
  #send(
    host: Host,
    payload: string,
    flags: string,
    { isCareful = false, hasSecret = this.#secretDice.oneIn(5) } = {},
  ): Command {
    const dice = this.#dice;
    const number = this.#builds.length + 1;
    const earlier = [...this.#builds.at(-1)?.files ?? []].filter(([name]) =>
      name !== "number" && dice.oneIn(3)
    );
    const drawn = NAMES.slice(dice.below(3)).map((name) => [name, this.#drawContent()] as const);
    const named = flags.includes("-keep-files") ? drawn.slice(0, 1) : [...drawn, ...earlier];
    const files = new Map([["number", new TextEncoder().encode(`${number}`)], ...named]);
    for (const [name, content] of files) host.largeFiles.inputs.set(`${number}/${name}`, content);
    const drops = !flags.includes("-keep-files") && !this.oldExecutable &&
      (isCareful || !this.#dropDice.oneIn(6));
    const fileFlags = [
      ...files.keys().map((name) => `-file=${number}/${name}`),
      ...NAMES.filter((name) => drops && !files.has(name) && this.#isInUse(name)).map((name) =>
        `-drop=${name}`
      ),
    ].join(" ");
    const command = this.#rollOut(host, payload, `${fileFlags} ${flags}`, hasSecret);
    this.#builds.push({ number, payload, files, command });
    return command;
  }

  /** `-drop` is refused for a file that no host has. */
  #isInUse(name: string): boolean {
    return this.#live.some(({ runs, image }) => {
      const own = runs.filter((run) => run.image === image);
      return (own.findLast(({ outcome }) => outcome === "ok") ?? own.at(-1))?.files?.has(name);
    });
  }

  #rollOut(host: Host, payload: string, flags: string, hasSecret: boolean): Command {
    const type = (all: string) =>
      this.world.type(host, `rollout ${all} -observe=0s ${LIMITS} deploy ${payload}`);
    if (!hasSecret || this.#secret === undefined) return type(flags);
    const number = this.#sends.length + 1;
    // The number is repeated, so that one damaged byte can't turn a secret into another.
    const [path, content] = [`s${number}/${this.#secret}`, `SECRET=${number}-${number}\n`];
    host.largeFiles.inputs.set(path, new TextEncoder().encode(content));
    const command = type(`${flags} -file=${path}`);
    this.#sends.push({ content, command });
    return command;
  }

  /** Rotates a secret under the payload that a host runs, or moves that host to another group. */
  async #changeSecrets(): Promise<void> {
    const dice = this.#secretDice;
    const host = dice.pick(this.world.hosts);
    const payload = host.runs.findLast(({ outcome, image }) => outcome === "ok" && image === host.image)
      ?.payload;
    if (!host.isUp || payload === undefined) return;
    const group = `-tag=group=^${host.spec.tags!["group"]}$`;
    const flags = [group, group, `${group} -auto-rollback`, `-node=${host.name}`, this.#allGroups];
    const isRetagged = dice.oneIn(5);
    this.#verdicts.count(`action ${isRetagged ? "retags" : "rotates a secret"}`);
    if (isRetagged) {
      const tags = { group: GROUPS.find((each) => each !== host.spec.tags!["group"])! };
      this.world.tell(host.name, `* moves to group ${tags.group}`);
      host.reconfigure({ tags });
    } else this.#rollOut(host, payload, dice.pick(flags) + (this.oldExecutable ? " -keep-files" : ""), true);
    await this.world.pass(dice.pick(PAUSES_MS));
  }

  get #allGroups(): string {
    return this.oldExecutable ? "-retain" : "-all-groups";
  }

  #drawContent(): Uint8Array {
    const content = new Uint8Array(this.#dice.pick(SIZES));
    this.#dice.fill(content.subarray(0, 300));
    return content;
  }

  async #act(host: Host): Promise<void> {
    const { world } = this;
    const dice = this.#dice;
    if (!host.isUp) return host.start();
    const kinds = [this.#changes(host), this.#changes(host), this.#fileFaults(host), this.#fileFaults(host)];
    const actions = dice.pick([
      ...kinds,
      hostFaults(world, dice, host),
      ...dice.sometimes(3, networkFaults(world, dice, host)),
    ]);
    const [what, action] = dice.pick(Object.entries(actions));
    world.tell(host.name, `* ${what}`);
    this.#verdicts.count(`action ${what}`);
    await action();
  }

  #changes(host: Host): Actions {
    const { world } = this;
    const dice = this.#dice;
    const payload = dice.pick(PAYLOADS);
    const flags = dice.pick([
      "-retain",
      "-retain -skip-current",
      "-batch=2 -retain",
      "-auto-rollback",
      `-node=${host.name}`,
    ]);
    return {
      "sends files": () => this.#send(host, payload, flags),
      "keeps files": () => this.#send(host, payload, `${flags} -keep-files`),
      "keeps files behind another roll-out": () => {
        this.#send(host, payload, flags);
        const other = dice.pick(this.#live);
        world.after(
          dice.below(6_000),
          () => other.isUp && this.#send(other, dice.pick(PAYLOADS), "-retain -keep-files"),
        );
      },
      "sends files, and is lost": () => {
        this.#send(host, payload, flags);
        world.after(dice.below(4_000), () => host.cutPower());
      },
      "rolls out without files": () =>
        world.type(host, `rollout ${flags} -observe=0s ${LIMITS} deploy ${payload}`),
      "rolls back": () => world.type(host, `rollback -observe=0s ${LIMITS} deploy`),
      "sends an event": () =>
        world.type(host, `event ${dice.pick(["-retain", "-coalesce=false"])} deploy ${payload}`),
    };
  }

  #fileFaults(host: Host): Actions {
    const { world } = this;
    const dice = this.#dice;
    const { disk } = host.largeFiles;
    const damageAll = ({ largeFiles }: Host) =>
      largeFiles.disk.pieces.forEach((name) => largeFiles.disk.damage(dice, name));
    return {
      "a kept piece is damaged": () => disk.damage(dice),
      "all kept pieces are damaged": () => damageAll(host),
      "the pieces are damaged everywhere": () =>
        world.hosts.forEach(({ largeFiles }) => largeFiles.disk.damage(dice)),
      // A host passes on a piece that it has just verified without hashing it again.
      "pieces are damaged during a transfer": () => {
        this.#send(host, dice.pick(PAYLOADS), "-retain");
        for (let ms = 500; ms < 4_000; ms += 500) {
          world.after(ms, () => dice.pick(world.hosts).largeFiles.disk.damage(dice));
        }
      },
      "little room": () =>
        disk.capacityBytes = disk.usedBytes + RESERVE_BYTES + dice.pick([0, 6_000, 700_000]),
      "deployments fail": () => host.handlerFault = "fails",
    };
  }

  async #endFaults(): Promise<void> {
    const { world } = this;
    await world.pass(5_000);
    world.tell("", "* the faults end");
    healNetwork(world);
    for (const host of world.hosts) {
      host.setDiskFull(false);
      host.handlerFault = undefined;
      host.start();
    }
    await world.reach(() => world.commands.every((command) => (command.sequel ?? command).isOver));
    await world.pass(REST_MS);
    // An agent that was told to leave while it was paused has exited only now.
    const late = world.hosts.filter(({ isUp }) => !isUp);
    for (const host of late) host.start();
    if (late.length > 0) await world.pass(REST_MS);
  }

  /** Two sets with one payload get through, a rollback needs no upload, and a new host needs no sender. */
  async #deployAndGoBack(): Promise<void> {
    const { world } = this;
    const targets = this.#live.filter((host) => handlerOf(host, "deploy")?.files);
    if (targets.length === 0) return;
    const sender = this.#dice.pick(this.#live);
    const follow = async (command: Command, build: Build) => {
      await world.finish(command);
      await world.pass(8_000);
      this.#judgeArrival(command, build, targets);
    };
    const first = this.#send(sender, "good", `-retain ${this.#allGroups}`, {
      isCareful: true,
      hasSecret: true,
    });
    await follow(first, this.#builds.at(-1)!);
    const flags = this.#dice.pick(["-retain -skip-current", "-retain -skip-current -keep-files"]);
    await follow(
      this.#send(sender, "good", flags, { isCareful: true, hasSecret: false }),
      this.#builds.at(-1)!,
    );
    const rollback = world.type(this.#dice.pick(this.#live), "rollback -observe=0s deploy");
    await follow(rollback, this.#builds.at(-2)!);
    const [fresh, holder] = targets.filter((host) => host !== sender);
    if (holder === undefined) return;
    sender.leave();
    fresh!.rebuild();
    await world.pass(10_000);
    fresh!.start();
    await world.pass(30_000);
    this.#judgeArrival(rollback, this.#builds.at(-2)!, [fresh!]);
  }

  #judgeArrival(command: Command, build: Build, hosts: readonly Host[]): void {
    this.#rules.judgeArrival(command, build, hosts);
    if (this.#secret !== undefined) this.#secretRules.judgeArrival(this.#sends.at(-1)!, hosts);
  }
}

/** All but the first two hosts can be late, take the payload alone, or be no target. */
function drawFleet(dice: Dice, secrets: readonly string[] | undefined): HostSpec[] {
  const handler = { ...DEPLOY, files: true, ...secrets && { secrets }, ...dice.oneIn(2) && { retries: 2 } };
  return Array.from({ length: dice.pick([2, 3, 4, 4, 5, 6]) }, (_, index) => ({
    name: `h${index + 1}`,
    copies: [WEB],
    tags: { group: GROUPS[index % GROUPS.length]! },
    handlers: index < 2 ? [handler] : dice.pick([[handler], [handler], [handler], [DEPLOY], []]),
    isLate: index > 1 && dice.oneIn(5),
  }));
}
