/** One seed of the checker of rollouts: a random fleet, random deployments and faults, rest, and a good version. */
import { Dice } from "./dice.ts";
import { applicationFaults, healNetwork, hostFaults, networkFaults } from "./faults.ts";
import { Incidents } from "./incidents.ts";
import { needsAnotherLeader } from "./judge/another_leader.ts";
import { type Breach, handlerOf, sendersOf, Verdicts } from "./judge/facts.ts";
import { judge } from "./judge/judge.ts";
import { RestRules } from "./judge/rest_rules.ts";
import { judgeRecovery, judgeScreens } from "./judge/screen_rules.ts";
import { type Actions, Operator } from "./operator.ts";
import { drawFleet, LIMITS } from "./plan.ts";
import type { Command } from "./world/command.ts";
import type { Host } from "./world/host.ts";
import { ASSETS } from "./world/host_spec.ts";
import { World } from "./world/world.ts";

/**
 * Faults of agents and of the network excuse much, so some runs have none. In `dwindling`, hosts die one by one.
 */
const WEATHERS = ["calm", "calm", "calm", "hosts", "hosts", "stormy", "stormy"] as const;
type Weather = typeof WEATHERS[number] | "dwindling";

const STEPS = 8;
const PAUSES_MS = [50, 300, 2_000, 2_000, 6_000, 6_000, 15_000, 25_000];
/** The fleet is at rest if nothing has happened for this long. */
const REST_MS = 20_000;
/** Members find each other and compare their values within this time after a fault. */
const HEALING_MS = 45_000;
/** The catch-up of an added handler shows in no run, and can wait this long for the checks. */
const CATCH_UP_MS = 80_000;

export interface Outcome {
  readonly seed: number;
  readonly breaches: readonly Breach[];
  readonly counts: Readonly<Record<string, number>>;
}

export class RandomRun {
  readonly world: World;
  readonly #verdicts = new Verdicts();
  readonly #dice: Dice;
  readonly #weather: Weather;
  readonly #operator: Operator;
  readonly #rest: RestRules;
  /** True if the operator follows the advice after each failure. */
  readonly #isObedient: boolean;
  /** For the hosts without a service manager. It is separate, so that the other seeds keep their stories. */
  readonly #restartDice: Dice;
  readonly #examined = new Set<Command>();

  constructor(readonly seed: number) {
    const dice = this.#dice = new Dice(seed, "roll-outs");
    this.#weather = dice.oneIn(40) ? "dwindling" : dice.pick(WEATHERS);
    this.#restartDice = new Dice(seed, "restarts");
    const isUnmanaged = this.#weather !== "dwindling" && this.#restartDice.oneIn(3);
    const fleet = drawFleet(dice, this.#weather === "dwindling" ? 5 : undefined);
    this.world = new World(isUnmanaged ? fleet.map((spec) => ({ ...spec, isUnmanaged })) : fleet, seed);
    this.#isObedient = dice.oneIn(2);
    this.#operator = new Operator(this.world, dice);
    this.#rest = new RestRules(this.world, this.#verdicts);
  }

  async play(): Promise<Outcome> {
    const { world, seed } = this;
    this.#verdicts.count(`weather ${this.#weather}`);
    for (const { name, spec } of world.hosts) world.tell(name, JSON.stringify(spec));
    try {
      await this.#begin();
      await (this.#weather === "dwindling" ? this.#dwindle() : this.#disturb());
      await this.#endFaults();
      const value = await this.#rest.judge();
      await judgeScreens(world, this.#dice.pick(this.#live), value !== undefined, this.#verdicts);
      await this.#rollBackAtRest();
      await this.#deployGoodVersion();
    } catch (error) {
      this.#verdicts.noteError(error, world.nowMs);
    }
    const { breaches, counts } = judge(world, this.#verdicts);
    return { seed, breaches, counts };
  }

  get #live(): Host[] {
    return this.world.hosts.filter(({ isUp }) => isUp);
  }

  /** Most fleets have a retained version already. */
  async #begin(): Promise<void> {
    const { world } = this;
    await world.start();
    if (this.#dice.oneIn(4)) return;
    const version = this.#operator.newVersion(true);
    world.release(version, { runMs: 300, handler: "needsNoRestart" });
    await world.run(world.hosts[0]!, `rollout -batch=100% -observe=0s -retain deploy ${version}`);
    await world.pass(2_000);
  }

  async #disturb(): Promise<void> {
    const { isUnmanaged } = this.world.hosts[0]!.spec;
    if (isUnmanaged) await this.#playRestart();
    // An incident needs a quiet fleet, and a restart can leave hosts down or a handler hanging.
    const hasIncident = this.#dice.oneIn(4) && !isUnmanaged;
    if (hasIncident) await this.#playIncident();
    for (let step = 0; step < (hasIncident ? STEPS / 4 : STEPS); step++) {
      await this.#act(this.#dice.pick(this.world.hosts));
      await this.#pass(this.#dice.pick(PAUSES_MS));
    }
  }

  async #playIncident(): Promise<void> {
    const host = this.#dice.pick(this.#live.filter((each) => handlerOf(each, "deploy")));
    const leader = this.#dice.pick(this.#live.filter((each) => each !== host));
    await this.#choose(host, new Incidents(this.world, this.#dice, this.#operator).actions(leader, host));
    await this.#pass(this.#dice.pick(PAUSES_MS));
  }

  async #playRestart(): Promise<void> {
    const dice = this.#restartDice;
    const host = dice.pick(this.#live.filter((each) => handlerOf(each, "deploy")));
    const leader = dice.pick(this.#live.filter((each) => each !== host));
    const incidents = new Incidents(this.world, dice, this.#operator);
    const what = dice.pick(["outliveAgent", "forgetPartner"] as const);
    this.world.tell(host.name, `* ${what}`);
    this.#verdicts.count(`action ${what}`);
    await incidents[what](leader, host);
    await this.#pass(dice.pick(PAUSES_MS));
  }

  async #dwindle(): Promise<void> {
    const { world } = this;
    for (const host of world.hosts) host.start();
    await world.pass(HEALING_MS);
    for (const host of world.hosts.slice(2)) {
      host.terminate();
      await world.pass(150_000);
    }
    await world.run(world.hosts[0]!, `rollout -retain ${LIMITS} deploy ${this.#operator.newVersion(true)}`);
  }

  async #act(host: Host): Promise<void> {
    const { world } = this;
    const dice = this.#dice;
    if (!host.isUp) return host.isRestarting ? undefined : host.start();
    const isIdle = world.rollouts.every(({ isOver }) => isOver);
    if (dice.oneIn(isIdle ? 2 : 5)) return void this.#operator.deploy(host);
    const kinds: Actions[] = [
      this.#operator.changes(host),
      this.#operator.interventions(host),
      applicationFaults(world, dice, host),
      ...this.#weather === "calm" ? [] : [hostFaults(world, dice, host), hostFaults(world, dice, host)],
      ...this.#weather === "stormy" ? [networkFaults(world, dice, host)] : [],
    ];
    await this.#choose(host, dice.pick(kinds));
  }

  async #choose(host: Host, actions: Actions): Promise<void> {
    const [what, action] = this.#dice.pick(Object.entries(actions));
    this.world.tell(host.name, `* ${what}`);
    this.#verdicts.count(`action ${what}`);
    await action();
  }

  /** Lets time pass, and looks at each rollout that fails meanwhile. */
  async #pass(durationMs: number): Promise<void> {
    const { world } = this;
    const endMs = world.nowMs + durationMs;
    const findFailed = () =>
      world.rollouts.find((command) =>
        command.exitCode === 1 && command.endMs + 2_000 <= world.nowMs && !this.#examined.has(command)
      );
    while (world.nowMs < endMs) {
      await world.reach(() => world.nowMs >= endMs || findFailed());
      const failed = findFailed();
      if (failed === undefined) return;
      this.#examined.add(failed);
      if (!failed.host.isUp || failed.host.troubled.isOn) continue;
      await this.#rest.judgeFailure(failed);
      if (this.#isObedient && failed.advice !== undefined && !failed.isRollback) {
        this.#verdicts.count("action follows the advice");
        this.#operator.rollBack(failed.host, failed.advice);
      }
    }
  }

  async #endFaults(): Promise<void> {
    const { world } = this;
    world.tell("", "* the faults end");
    healNetwork(world);
    for (let calmMs = 0; calmMs < REST_MS;) {
      if (world.nowMs > 3_600_000) throw new Error("The fleet does not come to rest");
      for (const host of world.hosts) this.#mend(host);
      await this.#pass(1_000);
      calmMs = world.nowMs - this.#lastActivityMs();
    }
  }

  #mend(host: Host): void {
    host.setDiskFull(false);
    host.handlerFault = undefined;
    host.needs = () => true;
    host.endHangs();
    if (!host.isRestarting) host.start();
  }

  #lastActivityMs(): number {
    const { hosts, rollouts, runs, cut, nowMs } = this.world;
    const faults = [
      cut,
      ...hosts.filter(({ isTerminated }) => !isTerminated).map(({ troubled }) => troubled),
    ];
    const services = hosts.flatMap((
      { listed, application },
    ) => [...listed.values(), ...application.answering.values()]);
    const times = [
      ...rollouts.map(({ endMs }) => endMs),
      ...runs.filter(({ host }) => !host.isTerminated).map((run) => run.backMs + settlingMs(run)),
      ...faults.map((spans) =>
        spans.isOn ? nowMs : (spans.changesMs.at(-1) ?? -Infinity) + HEALING_MS - REST_MS
      ),
      ...hosts.map(({ up }) => up.changesMs.at(-1) ?? 0),
      ...hosts.filter(({ spec }) => spec.handlers.some(({ command }) => command === ASSETS.command))
        .map(({ reconfiguredMs }) => reconfiguredMs + CATCH_UP_MS),
      ...services.map((spans) => spans.changesMs.at(-1) ?? 0),
    ];
    return Math.min(nowMs, Math.max(...times));
  }

  /** Finishes a rollback that faults have stopped, or sometimes begins one. Typed again, it must not toggle. */
  async #rollBackAtRest(): Promise<void> {
    const { world } = this;
    const last = sendersOf(world).sort((a, b) => a.startMs - b.startMs).at(-1);
    const line = last?.isRollback ? last.advice : this.#dice.oneIn(4) ? "rollback deploy" : undefined;
    if (line === undefined) return;
    const rollback = await this.#rollBack(line);
    if (rollback.hasSucceeded) await this.#rollBack(line);
    await this.#endFaults();
    await this.#rest.judge();
  }

  /** A version that has worked on some hosts can hang on another. Where no `timeout` would end that, the test does. */
  async #rollBack(line: string): Promise<Command> {
    const { world } = this;
    const command = this.#operator.rollBack(this.#dice.pick(this.#live), line);
    const unlimited = world.hosts.filter((host) => handlerOf(host, "deploy")?.timeout === undefined);
    await world.reach(() => {
      for (const host of unlimited) host.endHangs();
      return command.isOver;
    }, `the end of ${command.label}`);
    return command;
  }

  /** If a rollout waits for a host that was terminated, removes that host, as the command advises. */
  async #runWithoutGoneHosts(leader: Host, line: string): Promise<Command> {
    const { world } = this;
    const command = world.type(leader, line);
    const gone = new Set(world.hosts.filter(({ isTerminated }) => isTerminated));
    await world.reach(() => {
      for (const host of gone) {
        const advice = `force-leave -prune ${host.name}`;
        if (command.output.includes(advice) && gone.delete(host)) world.type(leader, advice);
      }
      return command.isOver;
    }, `the end of ${command.label}`);
    return command;
  }

  async #deployGoodVersion(): Promise<void> {
    const { world } = this;
    if (!this.#live.some((host) => handlerOf(host, "deploy"))) return;
    for (const host of this.#live.filter(({ drained }) => drained.values().some(({ isOn }) => isOn))) {
      await world.run(host, "drain -off");
      for (const spans of host.drained.values()) spans.set(false, world.nowMs);
    }
    const version = this.#operator.newVersion(true);
    world.release(version, { runMs: 100, startMs: 100, handler: "needsNoRestart" });
    const observe = this.#dice.pick(["0s", "0s", "3s"]);
    const line = `rollout -retain -observe=${observe} deploy ${version}`;
    const first = await this.#runWithoutGoneHosts(this.#dice.pick(this.#live), line);
    const command = needsAnotherLeader(first)
      ? await world.run(this.#live.find((host) => host !== first.host)!, line)
      : first;
    await world.pass(3_000);
    await this.#rest.judgeGoodVersion(command);
    if (command.exitCode === 0) await judgeRecovery(world, this.#live[0]!, this.#verdicts);
  }
}

/** The time after a run in which its service can still start or crash, or its host can still wait for the checks. */
function settlingMs({ release, host, services, backMs, outcome }: Host["runs"][number]): number {
  const isWell = services.every((service) =>
    host.application.answering.get(service)!.always(
      backMs + release.startMs + 1,
      backMs + release.startMs + 4_000,
    )
  );
  if (outcome !== "ok") return 0;
  return isWell ? release.startMs + (release.crashMs < Infinity ? release.crashMs : 0) : 75_000;
}
