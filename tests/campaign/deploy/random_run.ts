/** Deploys to a fleet while hosts and the network fail, and holds what has run against docs/deploy.md. */
import type { Rollout } from "../../../lib/deploy/rollout/led_rollout.ts";
import { SeededRandom } from "../../../lib/base/seeded_random.ts";
import { CutKind } from "../../../lib/sim/faults.ts";
import { bytesOf, Fleet, type FleetHost, type Run } from "./fleet.ts";

const STEPS = 14;

export interface DeployResult {
  readonly breaches: string[];
  readonly story: string[];
  readonly runs: number;
  readonly results: number;
}

/** Payloads are `v1`, `v2` and so on, in the order of time. */
const numberOf = (payload: string) => Number(payload.slice(1));

class DeployRun {
  readonly breaches: string[] = [];
  readonly story: string[] = [];
  readonly fleet: Fleet;
  readonly rollouts: { rollout: Rollout; payload: string; endMs: number }[] = [];
  /** The runs and the passed checks of each host, also from before a rebuild. */
  readonly lives: { host: FleetHost; runs: Run[] }[] = [];
  readonly #random: SeededRandom;
  /** The hosts that an operator has drained. */
  readonly #drained = new Set<FleetHost>();
  readonly #hasWrongClocks: boolean;
  #version = 0;

  constructor(seed: number) {
    const random = this.#random = new SeededRandom(seed, "deploy");
    this.fleet = new Fleet(3 + random.below(3), seed);
    this.#hasWrongClocks = random.below(5) === 0;
    for (const host of this.fleet.hosts) {
      if (this.#hasWrongClocks) host.skewMs = this.#pick([0, -3_600_000, 3_600_000, 3e11]);
      host.behave = () => ({
        ms: this.#pick([10, 500, 3_000, 20_000]),
        outcome: this.#pick(["fails", "breaks", ...Array(14).fill("works")]),
      });
      this.lives.push({ host, runs: host.runs });
    }
  }

  async play(): Promise<void> {
    const { fleet } = this;
    const { faults } = fleet.network;
    await fleet.start();
    for (let step = 0; step < STEPS; step++) {
      const host = this.#pick(fleet.hosts);
      await (!host.isRunning
        ? this.#start(host)
        : this.#random.below(5) < 2
        ? this.#deploy(host)
        : this.#disturb(host));
      await this.#pass(this.#pick([50, 300, 2_000, 6_000, 20_000]));
    }
    faults.heal();
    faults.setEverywhere({ lossRatio: 0, breakRatio: 0 });
    for (const host of fleet.hosts) if (!host.isRunning) await this.#start(host);
    for (const host of fleet.hosts.slice(1)) {
      await fleet.until(host.agent.tryJoin([fleet.hosts[0]!.ip], true));
    }
    while (this.rollouts.some(({ endMs }) => endMs === Infinity)) await this.#pass(5_000);
    await this.#pass(100_000);
    this.#check();
    await this.#checkLastValue();
    for (const host of fleet.hosts) host.agent.shutdown();
  }

  #pick<T>(items: readonly T[]): T {
    return items[this.#random.below(items.length)]!;
  }

  #tell(text: string): void {
    this.story.push(`${Math.round(this.fleet.network.clock.nowMs())} ms: ${text}`);
  }

  async #pass(ms: number): Promise<void> {
    for (; ms > 0; ms -= 500) {
      await this.fleet.pass(Math.min(500, ms));
      for (const each of this.rollouts) {
        // Hosts catch up as soon as the value is retained, while the roll-out can still wait for a confirmation.
        const { results, end } = each.rollout.progress(0);
        if (end || results.length === each.rollout.plan.targets.length) {
          each.endMs = Math.min(each.endMs, this.fleet.network.clock.nowMs());
        }
      }
    }
  }

  async #start(host: FleetHost): Promise<void> {
    this.#tell(`${host.name} starts`);
    await host.start(this.#pick(this.fleet.hosts.filter((other) => other !== host)));
  }

  async #deploy(host: FleetHost): Promise<void> {
    const kind = this.#pick([
      "rollout",
      "rollout -retain",
      "rollout -retain",
      "event -retain",
      "event",
      "delete",
    ]);
    const payload = `v${++this.#version}`;
    const { agent } = host;
    const ignore = () => {};
    this.#tell(`${host.name}: ${kind} ${payload}`);
    if (kind === "event") agent.userEvent("deploy", bytesOf(payload), true);
    else if (kind === "event -retain") {
      agent.deployments.retained.send("deploy", bytesOf(payload)).catch(ignore);
    } else if (kind === "delete") agent.deployments.retained.delete("deploy").catch(ignore);
    else {
      const pace = { batch: this.#pick(["1", "2", "50%"]), maxFailures: this.#pick(["0", "1", "100%"]) };
      const rollout = await this.fleet.plan(host, payload, { ...pace, retain: kind !== "rollout" });
      this.rollouts.push({ rollout, payload, endMs: Infinity });
      rollout.start();
    }
  }

  async #disturb(host: FleetHost): Promise<void> {
    const { fleet } = this;
    const { faults } = fleet.network;
    const other = this.#pick(fleet.hosts);
    const actions: Record<string, () => unknown> = {
      "stops": () => host.agent.shutdown(),
      "loses power": () => host.cutPower(),
      "restarts": () => (host.agent.shutdown(), host.start(other)),
      "leaves": () => fleet.until(host.agent.leave()).then(() => host.agent.shutdown()),
      "is rebuilt":
        () => (host.rebuild(), this.#drained.delete(host), this.lives.push({ host, runs: host.runs })),
      "reloads": () =>
        host.agent.handlers.replace(host.agent.handlers.configured.map((handler) => ({ ...handler }))),
      "is drained":
        () => (this.#drained.add(host), fleet.until(host.agent.hostServices.drain(true).catch(() => {}))),
      "is cut off": () =>
        faults.partition(
          [[host], fleet.hosts.filter((each) => each !== host)].map((side) =>
            side.map(({ ip }) => `${ip}:7946`)
          ),
        ),
      "has no TCP": () => faults.cut("*", `${host.ip}:7946`, CutKind.exchanges),
      "sees loss": () => faults.setEverywhere({ lossRatio: 0.2, breakRatio: 0.3 }),
      "sees the network heal": () => (faults.heal(), faults.setEverywhere({ lossRatio: 0, breakRatio: 0 })),
    };
    const action = this.#pick(Object.keys(actions));
    this.#tell(`${host.name} ${action}`);
    await actions[action]!();
  }

  #check(): void {
    for (const { host, runs } of this.lives) {
      const payloads = runs.map(({ payload }) => payload);
      if (new Set(payloads).size < payloads.length) {
        this.breaches.push(`twice: ${host.name} has run ${payloads}`);
      }
      const isOrdered = payloads.every((payload, i) =>
        i === 0 || numberOf(payloads[i - 1]!) <= numberOf(payload)
      );
      if (!isOrdered && !this.#hasWrongClocks) this.breaches.push(`order: ${host.name} has run ${payloads}`);
    }
    for (const each of this.rollouts) this.#checkRollout(each);
    const tables = this.fleet.hosts.map(({ agent }) =>
      agent.deployments.retained.table.entries.map(({ payload, place }) => `${payload} ${place.stamp}`).join()
    );
    if (new Set(tables).size > 1) this.breaches.push(`tables: ${tables.join(" ")}`);
    for (const host of this.fleet.hosts) {
      const { agent, name, payloads } = host;
      const [value] = agent.deployments.retained.list();
      const isDrained = agent.serf.localMember().copies![0]!.state === "drained";
      if (isDrained !== this.#drained.has(host)) {
        this.breaches.push(`drain: ${name} is ${isDrained ? "" : "not "}drained`);
      }
      const isBehind = value && !this.#hasWrongClocks &&
        numberOf(payloads.at(-1) ?? "v0") < numberOf(atob(value.payload));
      if (isBehind && agent.deployments.report().failedRuns === undefined) {
        this.breaches.push(`behind: ${name} has run ${payloads}`);
      }
    }
  }

  #checkRollout({ rollout, payload, endMs }: DeployRun["rollouts"][number]): void {
    const runs = this.lives.flatMap(({ host, runs }) =>
      runs.filter((run) => run.payload === payload).map((run) => ({ host, ...run }))
    );
    const { results, end } = rollout.progress(0);
    const paced = runs.filter(({ atMs }) => !end!.isRetained || atMs <= endMs);
    const atWork = paced.map(({ atMs }) =>
      paced.filter((other) => other.atMs <= atMs && atMs < other.atMs + other.ms).length
    );
    if (Math.max(0, ...atWork) > rollout.plan.batch) {
      this.breaches.push(`batch: ${Math.max(...atWork)} hosts run ${payload}`);
    }
    if (paced.some(({ wasInDns }) => wasInDns)) {
      this.breaches.push(`dns: a host runs ${payload} without a drain`);
    }
    for (const { member } of results.filter(({ status }) => status === "ok")) {
      const run = paced.find(({ host }) => host.name === member);
      const hasPassed = run?.host.passedMs.some((ms) => ms >= run.atMs + run.ms && ms <= endMs);
      const wasDrained = this.story.some((line) => line.endsWith(`${member} is drained`));
      if (run === undefined || run.outcome === "fails" || !hasPassed && !wasDrained) {
        this.breaches.push(`ok: ${payload} on ${member}`);
      }
    }
    if (end!.isRetained && results.some(({ status }) => status !== "ok")) {
      this.breaches.push(`retained: ${payload}`);
    }
  }

  /** No clock has made a retained value unbeatable. */
  async #checkLastValue(): Promise<void> {
    const { fleet } = this;
    const payload = `v${++this.#version}`;
    for (const host of fleet.hosts) host.behave = () => ({ ms: 10, outcome: "works" });
    await fleet.finish(await fleet.plan(this.#pick(fleet.hosts), payload, { retain: true, batch: "100%" }));
    await fleet.pass(3_000);
    for (const { name, payloads, agent } of fleet.hosts) {
      const kept = agent.deployments.retained.list().map((value) => atob(value.payload));
      if (payloads.at(-1) !== payload || `${kept}` !== payload) {
        this.breaches.push(`last: ${name} has run ${payloads}, and keeps ${kept}`);
      }
    }
  }
}

export async function runDeployments(seed: number): Promise<DeployResult> {
  const run = new DeployRun(seed);
  await run.play();
  const runs = run.lives.flatMap(({ host, runs }) =>
    runs.map(({ atMs, payload, outcome }) =>
      `${Math.round(atMs)} ms:   ${host.name} runs ${payload}, which ${outcome}`
    )
  );
  const story = [...run.story, ...runs].sort((a, b) => parseInt(a) - parseInt(b));
  const results = run.rollouts.reduce((sum, { rollout }) => sum + rollout.progress(0).results.length, 0);
  return { breaches: run.breaches, story, runs: runs.length, results };
}
