/** Holds what has run in a fleet against docs/deploy.md. */
import type { Agent } from "../../../lib/agent/agent.ts";
import type { Rollout } from "../../../lib/deploy/rollout/led_rollout.ts";
import type { Fleet, FleetHost, Run } from "./fleet.ts";

const LOOK_MS = 100;
/** A leader learns of a change by gossip, so it cannot heed one of the last moment. */
const GOSSIP_MS = 1_000;

interface Followed {
  readonly leader: FleetHost;
  readonly payload: string;
  /** Both change if the leader continues after a restart. */
  agent: Agent;
  rollout: Rollout;
  endMs: number;
  hadTwoHealthy: boolean;
}

const stateOf = (host: FleetHost) => host.isRunning ? host.agent.hostServices.copies[0]!.state : "down";

export class Rules {
  readonly breaches: string[] = [];
  readonly rollouts: Followed[] = [];
  /** The runs of each host, also from before a rebuild. */
  readonly lives: { host: FleetHost; runs: Run[] }[];
  readonly #fleet: Fleet;
  readonly #options: { hasWrongClocks: boolean; isCalm: boolean };
  /** The time in which each payload took its place in the order. A roll-out does that when its turn comes. */
  readonly #placed = new Map<string, { fromMs: number; untilMs: number }>();
  /** The hosts that an operator has drained, now and ever. */
  readonly #drained = new Set<FleetHost>();
  readonly #everDrained = new Set<FleetHost>();
  readonly #states = new Map<FleetHost, { state: string; sinceMs: number }>();

  constructor(fleet: Fleet, options: { hasWrongClocks: boolean; isCalm: boolean }) {
    this.#fleet = fleet;
    this.#options = options;
    this.lives = fleet.hosts.map((host) => ({ host, runs: host.runs }));
  }

  onEvent(payload: string): void {
    this.#placed.set(payload, { fromMs: this.#nowMs, untilMs: this.#nowMs });
  }

  onRollout(leader: FleetHost, rollout: Rollout, payload: string): void {
    this.#placed.set(payload, { fromMs: this.#nowMs, untilMs: Infinity });
    this.rollouts.push({
      leader,
      agent: leader.agent,
      rollout,
      payload,
      endMs: Infinity,
      hadTwoHealthy: false,
    });
  }

  onDrained(host: FleetHost): void {
    this.#drained.add(host);
    this.#everDrained.add(host);
  }

  onRebuilt(host: FleetHost): void {
    this.#drained.delete(host);
    this.lives.push({ host, runs: host.runs });
  }

  /** Looks at the fleet again and again. */
  watch(): void {
    for (const followed of this.rollouts) this.#follow(followed);
    if (this.#options.isCalm) this.#checkLastHealthy();
    this.#fleet.hosts[0]!.after(LOOK_MS, () => this.watch());
  }

  /** Waits until nothing has run for a while. */
  async settle(): Promise<void> {
    const fleet = this.#fleet;
    const count = () => this.lives.flatMap(({ runs }) => runs).length;
    const isOver = () =>
      fleet.hosts.every(({ isRunning }) => isRunning) && this.rollouts.every(({ rollout }) => rollout.isOver);
    const isIdle = ({ agent }: FleetHost) =>
      agent.deployments.report().deployed!.every(({ state }) => /ok|failed/.test(state)) &&
      !agent.hostServices.checks.report().isHeld;
    for (let before = -1; before < count() || !isOver() || !fleet.hosts.every(isIdle);) {
      if (this.#nowMs > 3_600_000) throw new Error("the fleet does not come to rest");
      before = count();
      await fleet.pass(40_000);
    }
  }

  async check(): Promise<void> {
    const fleet = this.#fleet;
    for (const { host, runs } of this.lives) this.#checkOrder(host, runs);
    for (const followed of this.rollouts) this.#checkRollout(followed);
    const tables = fleet.hosts.map(({ agent }) =>
      agent.deployments.retained.table.entries.map(({ payload, place }) => `${payload} ${place.stamp}`).join()
    );
    if (new Set(tables).size > 1) this.breaches.push(`tables: ${tables.join(" ")}`);
    for (const host of fleet.hosts) {
      const isDrained = stateOf(host) === "drained";
      if (isDrained !== this.#drained.has(host)) {
        this.breaches.push(`drain: ${host.name} is ${stateOf(host)}`);
      }
      if (isDrained) await fleet.until(host.agent.hostServices.drain(false));
    }
    if (this.#drained.size > 0) await this.settle();
    for (const host of fleet.hosts) this.#checkVersion(host);
  }

  /** A new roll-out gets its turn, and no clock has made a retained value unbeatable. */
  async checkLastValue(leader: FleetHost, payload: string): Promise<void> {
    const fleet = this.#fleet;
    const rollout = await fleet.plan(leader, payload, {
      retain: true,
      batch: "100%",
      wait: "20s",
      observe: "0s",
    });
    await fleet.finish(rollout);
    await fleet.pass(3_000);
    if (rollout.view().end!.exitCode !== 0) this.breaches.push(`turn: ${JSON.stringify(rollout.view())}`);
    for (const { name, payloads, agent, isInDns } of fleet.hosts) {
      const kept = agent.deployments.retained.list().map((value) => atob(value.payload));
      if (payloads.at(-1) !== payload || `${kept}` !== payload || !isInDns) {
        this.breaches.push(`last: ${name} has run ${payloads}, and keeps ${kept}`);
      }
    }
  }

  get #nowMs(): number {
    return this.#fleet.network.clock.nowMs();
  }

  #follow(followed: Followed): void {
    const { leader, rollout, payload } = followed;
    if (leader.agent !== followed.agent) {
      followed.agent = leader.agent;
      void leader.agent.deployments.rollout(rollout.plan.id).then((resumed) => {
        if (resumed !== undefined) Object.assign(followed, { rollout: resumed, endMs: Infinity });
      });
    }
    if (followed.endMs < Infinity) return;
    const { results, running, waiting, end } = rollout.progress(0);
    const placed = this.#placed.get(payload)!;
    if (waiting.includes("the roll-out of")) placed.fromMs = this.#nowMs;
    else if (results.length + running.length > 0) placed.untilMs = Math.min(placed.untilMs, this.#nowMs);
    // Hosts catch up as soon as the value is retained, while the roll-out can still wait for a confirmation.
    const isRetained = followed.agent.deployments.retained.table.valueOf("deploy")?.payload === btoa(payload);
    if (end || isRetained) followed.endMs = this.#nowMs;
  }

  /** With the defaults, a roll-out never removes the last healthy host if there were two. */
  #checkLastHealthy(): void {
    const { hosts } = this.#fleet;
    const before = new Map(this.#states);
    for (const host of hosts) {
      const state = stateOf(host);
      if (state !== before.get(host)?.state) this.#states.set(host, { state, sinceMs: this.#nowMs });
    }
    const states = [...this.#states.values()];
    const isOld = ({ sinceMs }: { sinceMs: number }) => this.#nowMs - sinceMs >= GOSSIP_MS;
    const hasOther = states.some((each) =>
      each.state === "passing" || each.state === "failing" && !isOld(each)
    );
    const removed = hosts.filter((host) =>
      before.get(host)?.state === "passing" && stateOf(host) === "drained"
    );
    for (const followed of this.rollouts.filter(({ endMs }) => endMs === Infinity)) {
      const { running, waiting } = followed.rollout.progress(Infinity);
      const last = removed.find(({ name }) => running.some(({ member }) => member === name));
      const isHealthy = (each) => each.state === "passing" && isOld(each);
      followed.hadTwoHealthy ||= waiting === "" && [...before.values()].filter(isHealthy).length >= 2;
      // Two hosts that deployments have drained or restart are two healthy ones, too.
      const hadTwo = followed.hadTwoHealthy ||
        states.filter(({ state }) => state === "drained" || state === "down").length >= 2;
      if (last && hadTwo && !hasOther) {
        this.breaches.push(
          `healthy: ${followed.payload} removes ${last.name} at ${Math.round(this.#nowMs)} ms`,
        );
      }
    }
  }

  #isBefore(a: string, b: string): boolean {
    return !this.#options.hasWrongClocks && this.#placed.get(a)!.untilMs < this.#placed.get(b)!.fromMs;
  }

  /** An agent cannot remember a run on a full disk over its restart, and its log says so. */
  #isForgotten({ unsavedBy }: Run, agent: Agent): boolean {
    return unsavedBy !== undefined && unsavedBy !== agent;
  }

  #checkOrder({ name }: FleetHost, runs: readonly Run[]): void {
    const payloads = runs.map(({ payload }) => payload);
    for (const [index, run] of runs.entries()) {
      const earlier = runs.slice(0, index).filter((each) => !this.#isForgotten(each, run.agent));
      if (earlier.some(({ payload }) => payload === run.payload)) {
        this.breaches.push(`twice: ${name} has run ${payloads}`);
      }
      if (earlier.some(({ payload }) => this.#isBefore(run.payload, payload))) {
        this.breaches.push(`order: ${name} has run ${payloads}`);
      }
    }
  }

  /** A host has the retained value or something newer, unless it reports a failure. Its record tells the truth. */
  #checkVersion({ name, agent, runs, payloads }: FleetHost): void {
    const [value] = agent.deployments.retained.list();
    const { failedRuns, deployed: [recorded] = [] } = agent.deployments.report();
    const last = runs.at(-1);
    const isBehind = value && (last === undefined || this.#isBefore(last.payload, atob(value.payload)));
    if (isBehind && failedRuns === undefined) this.breaches.push(`behind: ${name} has run ${payloads}`);
    if (last === undefined || this.#isForgotten(last, agent) || recorded?.state === "failed") return;
    if (
      recorded === undefined || (recorded.version ?? last.payload) !== last.payload ||
      last.outcome === "fails"
    ) {
      this.breaches.push(`record: ${name} has run ${payloads}, and says ${JSON.stringify(recorded)}`);
    }
  }

  #checkRollout({ rollout, payload, endMs }: Followed): void {
    const runs = this.lives.flatMap(({ host, runs }) =>
      runs.filter((run) => run.payload === payload).map((run) => ({ host, ...run }))
    );
    const { results, end } = rollout.progress(0);
    const paced = runs.filter(({ atMs }) => atMs <= endMs || results.some(({ status }) => status !== "ok"));
    const atWork = paced.map(({ atMs }) =>
      paced.filter((other) => other.atMs <= atMs && atMs < other.atMs + other.ms).length
    );
    if (Math.max(0, ...atWork) > rollout.plan.batch) {
      this.breaches.push(`batch: ${Math.max(...atWork)} hosts run ${payload}`);
    }
    if (runs.some(({ wasInDns }) => wasInDns)) {
      this.breaches.push(`dns: a host runs ${payload} without a drain`);
    }
    for (const { member } of results.filter(({ status }) => status === "ok")) {
      const run = paced.find(({ host }) => host.name === member);
      // A run that asks for a restart needs a check of the next process.
      const doneMs = run &&
        (run.atEnd ? run.host.startedMs.find((ms) => ms > run.atMs) ?? Infinity : run.atMs + run.ms);
      const hasPassed = run?.host.passedMs.some((ms) => ms >= doneMs && ms <= endMs);
      if (run === undefined || run.outcome === "fails" || !hasPassed && !this.#everDrained.has(run.host)) {
        this.breaches.push(`ok: ${payload} on ${member}`);
      }
    }
    if (end!.isRetained && results.some(({ status }) => status !== "ok")) {
      this.breaches.push(`retained: ${payload}`);
    }
  }
}
