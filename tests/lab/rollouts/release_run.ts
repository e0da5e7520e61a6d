/**
 * One seed of the checker for rollbacks: a long history of releases, repairs and rollbacks in a small fleet. Unlike the
 * sequences in tests/lab/rollouts/sequences, it has tags, events, open rollouts, wrong clocks and older agents.
 */
import { Dice } from "./dice.ts";
import { handlerOf, JOIN_MS, Verdicts } from "./judge/facts.ts";
import { judge } from "./judge/judge.ts";
import type { Actions } from "./operator.ts";
import { ReleaseOperator } from "./release_operator.ts";
import type { Outcome } from "./run.ts";
import type { Host } from "./world/host.ts";
import { CONDITION, DEPLOY, type HandlerSpec, type HostSpec, WEB } from "./world/host_spec.ts";
import type { Executable } from "./world/program.ts";
import { World } from "./world/world.ts";

/** Few enough that the history of a host fits the 20 runs that it records. */
const STEPS = 9;
/** The time for a host to join and to catch up. */
const BOOT_MS = JOIN_MS + 6_000;
const WRONG_SKEWS_MS = [-3_600_000, -3_600_000, 3_600_000];

export class ReleaseRun {
  readonly world: World;
  readonly #verdicts = new Verdicts();
  readonly #dice: Dice;
  readonly #operator: ReleaseOperator;

  /** @param oldExecutable with it, the hosts begin with the last release, and are upgraded on the way. */
  constructor(readonly seed: number, oldExecutable?: Executable) {
    this.#dice = new Dice(seed, oldExecutable === undefined ? "releases" : "upgrade");
    this.world = new World(drawFleet(this.#dice), seed);
    this.#operator = new ReleaseOperator(this.world, this.#dice);
    if (oldExecutable !== undefined) { for (const host of this.world.hosts) host.installOld(oldExecutable); }
  }

  async play(): Promise<Outcome> {
    const { world, seed } = this;
    for (const { name, spec } of world.hosts) world.tell(name, JSON.stringify(spec));
    try {
      await world.start();
      await this.#operator.begin();
      for (let step = 0; step < STEPS; step++) {
        await this.#upgrade(step);
        await this.#act();
      }
      await this.#operator.rollBack();
      await world.pass(JOIN_MS);
    } catch (error) {
      this.#verdicts.noteError(error, world.nowMs);
    }
    const { breaches, counts } = judge(world, this.#verdicts);
    return { seed, breaches, counts };
  }

  /** Upgrades one old host or all. The last third of the steps has none left. */
  async #upgrade(step: number): Promise<void> {
    const old = this.world.hosts.filter(({ oldExecutable }) => oldExecutable !== undefined);
    const isLate = step >= STEPS * 2 / 3;
    if (old.length === 0 || !isLate && !this.#dice.oneIn(3)) return;
    const chosen = isLate || this.#dice.oneIn(2) ? old : [this.#dice.pick(old)];
    this.#verdicts.count(`action upgrades ${chosen.length === old.length ? "all" : "one"}`);
    for (const host of chosen) void host.upgrade();
    await this.world.pass(BOOT_MS);
  }

  /** A mishap matters most between a release and its rollback. */
  async #act(): Promise<void> {
    const dice = this.#dice;
    const host = dice.pick(this.world.hosts.filter((each) => handlerOf(each, "deploy")));
    const release = () => this.#choose(host, this.#operator.releases);
    const rollBack = () => this.#choose(host, this.#operator.rollbacks);
    const mishap = () => this.#choose(host, this.#mishaps(host));
    const steps = dice.pick([[release], [release], [release], [rollBack], [rollBack], [mishap], [
      release,
      mishap,
      rollBack,
    ]]);
    for (const step of steps) await step();
  }

  async #choose(host: Host, actions: Actions): Promise<void> {
    const [what, action] = this.#dice.pick(Object.entries(actions));
    this.world.tell(host.name, `* ${what}`);
    this.#verdicts.count(`action ${what}`);
    await action();
  }

  #mishaps(host: Host): Actions {
    const { world } = this;
    const dice = this.#dice;
    const absent = world.hosts.find(({ isUp }) => !isUp);
    const mayGo = host.isUp && world.hosts.filter(({ isUp }) => isUp).length > 1;
    const restart = () => this.#after(() => host.killAgent(), 300).then(() => this.#boot(host));
    if (host.spec.isForgetful && mayGo && dice.oneIn(2)) return { "forgets its runs": restart };
    if (this.#operator.mayGainFiles && dice.oneIn(2)) {
      return { "the handlers gain files": () => this.#after(() => this.#addFiles(), 2_000) };
    }
    if (absent !== undefined && dice.oneIn(2)) {
      return {
        "starts": () => this.#boot(absent),
        "starts with a wrong clock": () => this.#bootWithWrongClock(absent),
      };
    }
    return {
      ...mayGo && {
        "leaves": () => this.#after(() => host.leave(), 7_000),
        "restarts": restart,
        "is replaced": () => this.#after(() => host.rebuild(), 300).then(() => this.#boot(host)),
      },
      "falls sick, or recovers": () => this.#after(() => toggleHealth(host), 6_000),
      "changes its zone": () => this.#after(() => host.reconfigure({ tags: drawTags(dice) }), 11_000),
      "steps its clock": () => host.setClock(host.skewMs === 0 ? dice.pick(WRONG_SKEWS_MS) : 0),
      ...host.spec.handlers[0]!.only_if &&
        { "only_if changes its answer": () => host.needs = dice.pick([() => true, () => false]) },
    };
  }

  async #after(change: () => unknown, waitMs: number): Promise<void> {
    change();
    await this.world.pass(waitMs);
  }

  #boot(host: Host): Promise<void> {
    return this.#after(() => host.start(), BOOT_MS);
  }

  async #bootWithWrongClock(host: Host): Promise<void> {
    host.setClock(this.#dice.pick(WRONG_SKEWS_MS));
    await this.#boot(host);
    host.setClock(0);
  }

  #addFiles(): void {
    for (const host of this.world.hosts) {
      host.reconfigure({ handlers: host.spec.handlers.map((handler) => ({ ...handler, files: true })) });
    }
  }
}

function toggleHealth(host: Host): void {
  const isSick = host.handlerFault !== undefined;
  host.handlerFault = isSick ? undefined : "fails";
  if (!host.isUp) return;
  if (isSick) host.application.restart();
  else host.application.stop();
}

function drawTags(dice: Dice): Record<string, string> {
  return { zone: dice.pick(["a", "b"]) };
}

/** One to four targets, and often a member that only leads. */
function drawFleet(dice: Dice): HostSpec[] {
  const isForgetful = dice.oneIn(8);
  const handler: HandlerSpec = {
    ...DEPLOY,
    drain: "0s",
    retained: !isForgetful && !dice.oneIn(8),
    ...dice.oneIn(6) && { only_if: CONDITION },
    ...!isForgetful && dice.oneIn(6) && { files: true },
  };
  const targets = Array.from({ length: dice.pick([1, 2, 2, 3, 3, 3, 4]) }, (_, index) => ({
    name: `h${index + 1}`,
    copies: [WEB],
    handlers: [handler],
    tags: drawTags(dice),
    isLate: index > 1 && dice.oneIn(2),
    isForgetful,
  }));
  return [...targets, ...dice.sometimes(2, { name: "lb", copies: [], handlers: [] })];
}
