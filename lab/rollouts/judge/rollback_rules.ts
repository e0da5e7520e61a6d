/** A version that was taken back stays so, until somebody sends it again. See "Rollbacks" in docs/deploy-rules.md. */
import type { Command } from "../world/command.ts";
import type { Host } from "../world/host.ts";
import type { World } from "../world/world.ts";
import { GOSSIP_MS, handlerOf, isCalm, sendersOf, targetsOf, type Verdicts } from "./facts.ts";
import { deploymentsOf } from "./rest_rules.ts";

export class RollbackRules {
  constructor(readonly world: World, readonly verdicts: Verdicts) {}

  get #rollbacks(): Command[] {
    return this.world.rollouts.filter(({ isRollback, name }) => isRollback && name === "deploy");
  }

  judge(): void {
    for (const command of this.world.rollouts.filter(({ sequel }) => sequel)) {
      this.verdicts.expect(
        "auto",
        command.exitCode === 1,
        command.endMs,
        `${command.label} exits with ${command.exitCode}`,
      );
    }
    for (const rollback of this.#rollbacks) {
      for (const earlier of this.#rollbacks) {
        if (earlier.endMs <= rollback.startMs) this.#toggle(earlier, rollback);
      }
    }
  }

  /**
   * At rest, no host that can work has a version that a rollback has taken back, and no new host would install it.
   * @param value the retained one.
   */
  judgeAtRest(value: string | undefined): void {
    const { world, verdicts } = this;
    for (
      const rollback of this.#rollbacks.filter(({ hasSucceeded, isRetained }) => hasSucceeded || isRetained)
    ) {
      const { label, hasSelection, output } = rollback;
      for (
        const version of rollback.takesBack.filter((version) =>
          this.#staysBack(version, rollback, world.nowMs)
        )
      ) {
        if (hasSelection || output.includes("will not be retained")) continue;
        verdicts.expect(
          "taken-back",
          value !== version,
          world.nowMs,
          `${version} is retained after ${label}`,
        );
        for (
          const host of targetsOf(world, rollback).filter((host) => this.#isCovered(host, rollback, value))
        ) {
          const text = `${host.name} runs ${version} after ${label}`;
          verdicts.expect("taken-back", host.application.version !== version, world.nowMs, text);
        }
      }
    }
  }

  /** True if the rollback has reached the host, or the retained value must. A host whose last run has failed cannot work. */
  #isCovered(host: Host, rollback: Command, value: string | undefined): boolean {
    const { startMs, endMs, hasSucceeded, payload } = rollback;
    const isPresent = host.up.always(startMs - 2 * GOSSIP_MS, endMs) &&
      isCalm(this.world, [host, rollback.host], startMs, endMs);
    const catchesUp = value === payload && handlerOf(host, "deploy")!.retained === true;
    return host.isUp && deploymentsOf(host).at(-1)?.outcome === "ok" &&
      (isPresent && hasSucceeded || catchesUp);
  }

  /** A further rollback does not return to the version. Without news in between, it finds nothing to do. */
  #toggle(earlier: Command, later: Command): void {
    const { world, verdicts } = this;
    const hasRecords = isCalm(world, world.hosts, earlier.startMs, later.endMs) &&
      !world.runs.some((run) => run.hadFullDisk);
    if (
      !earlier.hasSucceeded || earlier.results.length === 0 || later.args.at(-1) !== "deploy" || !hasRecords
    ) return;
    if (earlier.hasSelection || later.hasSelection) return;
    const isBack = earlier.takesBack.includes(later.payload) &&
      this.#staysBack(later.payload, earlier, later.startMs - 1);
    verdicts.expect(
      "toggle",
      !isBack,
      later.startMs,
      `${later.label} goes to ${later.payload}, which ${earlier.label} took back`,
    );
    const isNews = (other: Command) =>
      other !== earlier && other !== later && other.endMs > earlier.startMs && other.startMs <= later.endMs;
    if (
      sendersOf(world).some(isNews) ||
      world.runs.some(({ endMs, startMs }) => endMs > earlier.endMs && startMs < later.startMs)
    ) return;
    const other = later.takesBack.find((version) => !earlier.takesBack.includes(version));
    verdicts.expect(
      "toggle",
      other === undefined,
      later.startMs,
      `${later.label} repeats ${earlier.label}, but takes back ${other}`,
    );
  }

  /** True if nobody has sent the version again since the rollback began, and it could stop those who were sending it. */
  #staysBack(version: string, rollback: Command, untilMs: number): boolean {
    const { world } = this;
    const { startMs, endMs } = rollback;
    // An automatic rollback lets the waiting roll-outs go on.
    const stopsOthers = !world.rollouts.some(({ sequel }) => sequel === rollback);
    return sendersOf(world, version).every((sender) =>
      sender === rollback || sender.startMs > untilMs || sender.sequel === rollback ||
      sender.startMs < startMs - GOSSIP_MS &&
        (sender.endMs < startMs || stopsOthers && isCalm(world, [sender.host, rollback.host], startMs, endMs))
    );
  }
}
