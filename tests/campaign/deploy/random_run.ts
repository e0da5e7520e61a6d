/** Deploys to a fleet while hosts, disks and the network fail. rules.ts judges what has happened. */
import { SeededRandom } from "../../../lib/base/seeded_random.ts";
import { CutKind } from "../../../lib/sim/faults.ts";
import { bytesOf, CHECK, Fleet, type FleetHost, HANDLER } from "./fleet.ts";
import { Rules } from "./rules.ts";

const STEPS = 14;
const ROLE = new Map([["role", "web"]]);
const LOGGER = { command: "logger", events: ["user"] };
const NOTIFIER = { command: "notify", events: ["user:deploy"], tags: { role: "web" } };
const SECOND = { command: "assets", events: ["user:deploy"], tags: { role: "web" }, retained: true };

export interface DeployResult {
  readonly breaches: string[];
  readonly story: string[];
  readonly runs: number;
  readonly results: number;
}

class DeployRun {
  readonly story: string[] = [];
  readonly fleet: Fleet;
  readonly rules: Rules;
  readonly #random: SeededRandom;
  /** True for only roll-outs with the defaults, and no faults but those of the versions. */
  readonly #isCalm: boolean;
  readonly #restarts: "agent" | "host" | undefined;
  /** The hosts that a handler restarts now. */
  readonly #away = new Set<FleetHost>();
  #version = 0;

  constructor(seed: number) {
    this.#random = new SeededRandom(seed, "deploy");
    this.#isCalm = this.#random.below(4) === 0;
    this.#restarts = this.#pick(["agent", "host", ...Array(6)]);
    this.fleet = new Fleet((this.#isCalm ? 2 : 3) + this.#random.below(this.#isCalm ? 2 : 3), seed);
    const hasWrongClocks = this.#random.below(5) === 0;
    this.rules = new Rules(this.fleet, { hasWrongClocks, isCalm: this.#isCalm });
    for (const host of this.fleet.hosts) {
      if (hasWrongClocks) host.skewMs = this.#pick([0, -3_600_000, 3_600_000, 3e11]);
      const others = this.#pick([[], [LOGGER], [NOTIFIER], [SECOND, LOGGER]]);
      const tags = { ...others.length > 0 && { role: "web" }, ...this.#pick([{}, {}, CHECK.tags]) };
      const own = { ...HANDLER, tags, ...this.#restarts && { restarts: this.#restarts } };
      // A second handler that names the event would make a target of a host without the first one.
      host.configure({
        tags: ROLE,
        eventHandlers: [own, ...others.map((other) => other.tags ? { ...other, tags } : other)],
      });
      host.behave = () => this.#behave(host);
    }
  }

  async play(): Promise<void> {
    const { fleet, rules } = this;
    await fleet.start();
    rules.watch();
    for (let step = 0; step < (this.#isCalm ? STEPS / 2 : STEPS); step++) {
      await this.#act(this.#pick(fleet.hosts));
      await fleet.pass(this.#pick([50, 300, 2_000, 6_000, 20_000]));
    }
    await this.#endFaults();
    await rules.settle();
    await rules.check();
    for (const host of fleet.hosts) {
      host.behave = () => ({ ms: 10, outcome: "works", ...this.#restarts && { exitCode: 99 } });
    }
    await rules.checkLastValue(this.#pick(fleet.hosts), `v${++this.#version}`);
    for (const host of fleet.hosts) host.agent.shutdown();
  }

  #pick<T>(items: readonly T[]): T {
    return items[this.#random.below(items.length)]!;
  }

  #tell(text: string): void {
    this.story.push(`${Math.round(this.fleet.network.clock.nowMs())} ms: ${text}`);
  }

  #otherThan(host: FleetHost): FleetHost {
    return this.#pick(this.fleet.hosts.filter((other) => other !== host));
  }

  #behave(host: FleetHost) {
    const ms = this.#pick([10, 500, 3_000, 20_000]);
    const outcome = this.#pick(["fails", "breaks", "crashes", ...Array(17).fill("works")]);
    if (this.#restarts === undefined || outcome === "fails") return { ms, outcome };
    if (this.#random.below(4) === 0) return { ms, outcome, exitCode: 99 };
    return { ms, outcome, atEnd: () => host.after(this.#pick([60, 500, 4_000]), () => this.#restart(host)) };
  }

  async #restart(host: FleetHost): Promise<void> {
    if (!host.isRunning) return;
    if (this.#away.has(host)) return host.after(500, () => this.#restart(host));
    const awayMs = this.#restarts === "host" ? 20_000 : 300;
    this.#tell(`${host.name} restarts for its handler`);
    this.#away.add(host);
    await host.restart(this.#restarts!, awayMs, this.#otherThan(host));
    host.after(awayMs + 1_000, () => this.#away.delete(host));
  }

  async #act(host: FleetHost): Promise<void> {
    if (this.#away.has(host)) return;
    if (!host.isRunning) return await this.#start(host);
    if (this.#isCalm && this.#random.below(5) === 0) {
      this.#tell("the oldest command ends");
      return this.rules.rollouts.find(({ rollout }) => !rollout.isOver)?.rollout.abandon();
    }
    await (this.#isCalm || this.#random.below(5) < 2 ? this.#deploy(host) : this.#disturb(host));
  }

  async #start(host: FleetHost): Promise<void> {
    this.#tell(`${host.name} starts`);
    await host.start(this.#otherThan(host));
  }

  async #deploy(host: FleetHost): Promise<void> {
    const kind = this.#pick([
      "rollout",
      "rollout -retain",
      ...this.#isCalm ? [] : ["rollout -retain", "event -retain", "event", "delete"],
    ]);
    const payload = `v${++this.#version}`;
    const { agent } = host;
    const ignore = () => {};
    this.#tell(`${host.name}: ${kind} ${payload}`);
    if (kind === "delete") return void agent.deployments.retained.delete("deploy").catch(ignore);
    if (kind.startsWith("event")) {
      this.rules.onEvent(payload);
      if (kind === "event") agent.userEvent("deploy", bytesOf(payload), true);
      else agent.deployments.retained.send("deploy", bytesOf(payload)).catch(ignore);
      return;
    }
    const pace = this.#isCalm ? {} : {
      batch: this.#pick(["1", "2", "50%"]),
      maxFailures: this.#pick(["0", "1", "100%"]),
      observe: this.#pick(["0s", ""]),
      wait: "1m",
    };
    const rollout = await this.fleet.plan(host, payload, {
      ...pace,
      restartTimeout: "1m",
      retain: kind !== "rollout",
    });
    this.rules.onRollout(host, rollout, payload);
    rollout.start();
  }

  async #disturb(host: FleetHost): Promise<void> {
    const actions = { ...this.#hostFaults(host), ...this.#networkFaults(host) };
    const action = this.#pick(Object.keys(actions));
    this.#tell(`${host.name} ${action}`);
    await actions[action]!();
  }

  #hostFaults(host: FleetHost): Record<string, () => unknown> {
    const { fleet, rules } = this;
    const { agent } = host;
    const [own, ...others] = host.config.eventHandlers;
    const lose = (path: string) => () => {
      agent.shutdown();
      host.disks.delete(path);
    };
    return {
      "stops": () => agent.shutdown(),
      "loses power": () => host.cutPower(),
      "restarts": () => {
        agent.shutdown();
        return host.start(this.#otherThan(host));
      },
      "leaves": () => fleet.until(agent.leave()).then(() => agent.shutdown()),
      "is rebuilt": () => {
        host.rebuild();
        rules.onRebuilt(host);
      },
      "loses its positions": lose("/s.events"),
      "loses its values": lose("/s.retained"),
      "has a full disk": () => host.setDiskFull(true),
      "has room again": () => host.setDiskFull(false),
      "reloads": () => host.reload(own, ...others),
      "has its command edited": () =>
        host.reload({ ...own, command: `deploy -${this.#random.below(3)}` }, ...others),
      "changes its role": () => this.#setRole(host, !agent.serf.tags.has("role")),
      "is drained": () => {
        host.setDiskFull(false);
        rules.onDrained(host);
        return fleet.until(agent.hostServices.drain(true).catch(() => {}));
      },
    };
  }

  #networkFaults(host: FleetHost): Record<string, () => unknown> {
    const { hosts, network: { faults } } = this.fleet;
    const sides = [[host], hosts.filter((each) => each !== host)].map((side) =>
      side.map(({ ip }) => `${ip}:7946`)
    );
    return {
      "is cut off": () => faults.partition(sides),
      "has no TCP": () => faults.cut("*", `${host.ip}:7946`, CutKind.exchanges),
      "sees loss": () => faults.setEverywhere({ lossRatio: 0.2, breakRatio: 0.3 }),
      "sees the network heal": () => this.#heal(),
    };
  }

  #setRole(host: FleetHost, hasRole: boolean): void {
    const tags = hasRole ? ROLE : new Map();
    host.configure({ tags }).agent.setTags(tags, ["role"]).catch(() => {});
  }

  #heal(): void {
    this.fleet.network.faults.heal();
    this.fleet.network.faults.setEverywhere({ lossRatio: 0, breakRatio: 0 });
  }

  async #endFaults(): Promise<void> {
    const { fleet } = this;
    this.#tell("the faults end");
    this.#heal();
    for (const host of fleet.hosts) {
      host.setDiskFull(false);
      if (!host.isRunning && !this.#away.has(host)) await this.#start(host);
      this.#setRole(host, true);
    }
    for (const host of fleet.hosts.slice(1)) {
      const join = () => host.agent.tryJoin([fleet.hosts[0]!.ip], true).then(() => true, () => false);
      while (!await fleet.until(join())) await fleet.pass(1_000);
    }
  }
}

export async function runDeployments(seed: number): Promise<DeployResult> {
  const run = new DeployRun(seed);
  const { breaches, lives, rollouts } = run.rules;
  await run.play().catch((error) => breaches.push(`error: ${error.stack}`));
  const runs = lives.flatMap(({ host, runs }) =>
    runs.map(({ atMs, ms, payload, outcome }) =>
      `${Math.round(atMs)} ms:   ${host.name} runs ${payload} for ${ms} ms, which ${outcome}`
    )
  );
  const ends = rollouts.map(({ rollout, payload, endMs }) =>
    `${Math.round(endMs)} ms:   ${payload}: ${rollout.view().end?.summary}`
  );
  const story = [...run.story, ...runs, ...ends].sort((a, b) => parseInt(a) - parseInt(b));
  const results = rollouts.reduce((sum, { rollout }) => sum + rollout.progress(0).results.length, 0);
  return { breaches, story, runs: runs.length, results };
}
