/** What must be true when the faults have ended, and nothing runs any more. It asks with commands, as an operator does. */
import { type Command, valueIn } from "../world/command.ts";
import type { Host, Run } from "../world/host.ts";
import { drains, servicesOf } from "../world/host_spec.ts";
import type { World } from "../world/world.ts";
import { GOSSIP_MS, handlerOf, hasSkipped, isCalm, ledRunsOf, type Verdicts } from "./facts.ts";
import { isForgotten, OrderRules } from "./order_rules.ts";

/** A row of `serf deployed`. */
interface Shown {
  readonly version?: string;
  readonly state: string;
  readonly members: readonly string[];
}

export class RestRules {
  constructor(readonly world: World, readonly verdicts: Verdicts) {}

  get #live(): Host[] {
    return this.world.hosts.filter(({ isUp }) => isUp);
  }

  /** @returns the retained value. */
  async judge(): Promise<string | undefined> {
    const value = await this.retainedValue();
    const shown = await this.#deployed(this.#live[0]!);
    const order = new OrderRules(this.world, ledRunsOf(this.world), this.verdicts);
    for (const host of this.#live) {
      const rows = shown.filter(({ members }) => members.includes(host.name));
      const last = deploymentsOf(host).at(-1);
      this.#dns(host);
      if (last !== undefined && !isForgotten(last, host.agent)) this.#record(last, rows);
      if (value === undefined || !handlerOf(host, "deploy")?.retained) continue;
      if (hasSkipped(host, host.builtMs, this.world.nowMs, value)) continue;
      const isBehind = last === undefined || order.isOlder(last.payload, value, this.world.nowMs);
      this.#expect(
        "behind",
        !isBehind || rows.some(({ state }) => state === "failed"),
        `${host.name} has ${last?.payload}, not ${value}`,
      );
    }
    return value;
  }

  /** All members have the same value. */
  async retainedValue(): Promise<string | undefined> {
    const commands = this.#live.map((host) => this.world.type(host, "retained -format=json"));
    for (const command of commands) await this.world.finish(command);
    const outputs = new Set(commands.map(({ output }) => output));
    this.#expect("values", outputs.size === 1, `the members differ in their retained values`);
    return valueIn(commands[0]!.output, "deploy");
  }

  /** `serf deployed` agrees with a rollout that has just said FAILED for a host whose service is down. */
  async judgeFailure(command: Command): Promise<void> {
    const { world } = this;
    const ledRuns = ledRunsOf(world).filter((led) => led.command === command);
    const shown = await this.#deployed(command.host, command.name);
    for (const { host, run } of ledRuns) {
      const hasFailed = command.results.some(({ member, status }) =>
        member === host.name && status === "FAILED"
      );
      const isDown = run.services.some((service) =>
        !host.application.answering.get(service)!.ever(command.endMs, world.nowMs)
      );
      const row = shown.find(({ members }) => members.includes(host.name));
      if (
        !hasFailed || !isDown || host.runs.at(-1) !== run ||
        !isCalm(world, [host, command.host], command.startMs, world.nowMs)
      ) continue;
      const isOk = row?.state === "ok" && row.version === run.payload;
      this.#expect(
        "deployed",
        !isOk,
        `${command.label} says FAILED for ${host.name}, and 'serf deployed' says ok`,
      );
    }
  }

  /** A good version gets through, and is retained. Then each host runs it, and serves. */
  async judgeGoodVersion(command: Command): Promise<void> {
    const { label, payload, exitCode, summary } = command;
    const codes = this.#live.length === this.world.hosts.length ? [0] : [0, 2];
    this.#expect(
      "good",
      codes.includes(exitCode!),
      `${label} exits with ${exitCode}: ${summary || command.output}`,
    );
    if (!codes.includes(exitCode!)) return;
    this.#expect("good", await this.retainedValue() === payload, `${payload} is not retained`);
    for (const host of this.#live.filter((host) => handlerOf(host, "deploy"))) {
      const { version } = host.application;
      this.#expect("good", version === payload, `${host.name} runs ${version} after ${label}`);
      this.#dns(host);
    }
  }

  /** Each member's DNS has the copies that answer, unless they are drained or their host has never deployed well. */
  #dns(host: Host): void {
    const { world } = this;
    const viewer = this.#live.find((other) => other !== host) ?? host;
    const handler = handlerOf(host, "deploy");
    const last = deploymentsOf(host).at(-1);
    const isWell = servicesOf(host.spec).every((service) => host.application.answering.get(service)!.isOn);
    const mayBeHeld = handler?.retained && drains(handler) &&
      (last?.outcome !== "ok" || !isWell || host.troubled.ever(last.startMs, world.nowMs) ||
        wasEndedByOperator(world, last));
    // A run does not wait for a check with `may_fail`, and its tag can be late after several restarts.
    for (const { service, port, answers } of host.application.copies.filter(({ mayFail }) => !mayFail)) {
      const isListed = viewer.resolve(service).includes(`${host.name}:${port}`);
      const isDrained = host.drained.get(service)!.isOn;
      const hasServed = host.listed.get(service)!.ever(joinedMs(world, host), world.nowMs);
      if (answers && !isDrained && mayBeHeld && !hasServed) continue;
      const state = isDrained ? "is drained" : answers ? "answers" : "is down";
      const text = `${service} on ${host.name}:${port} ${state}, and is ${isListed ? "" : "not "}in DNS`;
      this.#expect("dns", isListed === (answers && !isDrained), text);
    }
  }

  /**
   * Unless `serf deployed` shows a failure, it shows the last version, and that was installed. Or it shows a later
   * one for which `only_if` has needed no run.
   * @param rows two if the handlers of the host have different versions.
   */
  #record(last: Run, rows: readonly Shown[]): void {
    const isTrue = ({ state, version = last.payload }: Shown) =>
      state === "failed" || state === "ok" && version === last.payload && last.outcome === "ok" ||
      state === "ok" && hasSkipped(last.host, last.startMs, this.world.nowMs, version);
    const shown = rows.map(({ version, state }) => `${version} ${state}`);
    const text =
      `${last.host.name} has run ${last.payload} (${last.outcome}), but 'serf deployed' says ${shown}`;
    this.#expect("record", rows.some(isTrue), text);
  }

  async #deployed(host: Host, name = "deploy"): Promise<Shown[]> {
    const { output, exitCode } = await this.world.run(host, `deployed -format=json ${name}`);
    if (exitCode !== 0) return [];
    return (JSON.parse(output) as { deployments: { runs: Shown[] }[] }).deployments.flatMap(({ runs }) =>
      runs
    );
  }

  #expect(kind: string, holds: boolean, text: string): void {
    this.verdicts.expect(kind, holds, this.world.nowMs, text);
  }
}

/**
 * The time from which a host's own DNS shows what the cluster sees. A host that is built while all other agents are down
 * lists itself, but no other member can send it traffic.
 */
function joinedMs({ hosts }: World, host: Host): number {
  const others = hosts.filter((other) => other !== host);
  const startMs = host.up.changesMs.find((ms) => ms >= host.builtMs && host.up.at(ms))!;
  if (others.some(({ up }) => up.at(startMs))) return host.builtMs;
  const returnsMs = others.flatMap(({ up }) => up.changesMs).filter((ms) => ms > startMs);
  return returnsMs.length === 0 ? host.builtMs : Math.min(...returnsMs) + GOSSIP_MS;
}

/**
 * True if `-stop -kill` reported ending a run on the host after this handler had finished. The simulated host sees only
 * handlers, so the command's output is the only sign of a run that was killed during its checks.
 */
function wasEndedByOperator({ commands }: World, { host, name, endMs }: Run): boolean {
  const report = new RegExp(`Ended the run on [^.]*\\b${host.name}\\b`);
  return commands.some((each) =>
    each.has("kill") && each.name === name && each.endMs >= endMs && report.test(each.output)
  );
}

/** The runs of `deploy` since the host was built. */
export function deploymentsOf({ runs, image }: Host): Run[] {
  return runs.filter((run) => run.name === "deploy" && run.image === image);
}
