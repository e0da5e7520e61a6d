/**
 * What holds for each rollback, also amid faults and other commands. No rule here says which release a rollback takes
 * back, or where a host goes: tests/lab/rollouts/sequences judges that.
 */
import type { Command } from "../world/command.ts";
import type { Host, Run } from "../world/host.ts";
import type { World } from "../world/world.ts";
import { NO, YES } from "./certainty.ts";
import {
  CONFUSION_MS,
  GOSSIP_MS,
  handlerOf,
  isCalm,
  selects,
  sendersOf,
  serves,
  takesPart,
  type Verdicts,
} from "./facts.ts";
import { isForgotten } from "./order_rules.ts";

/** The handlers of a plain event have begun this long after its command. */
const EVENT_MS = 5 * GOSSIP_MS;
/** The leader of a killed command may notice that late. */
const KILLED_MS = 15 * GOSSIP_MS;

export class RollbackRules {
  /** All commands that have sent a version, in the order of their starts. */
  readonly #commands: readonly Command[];

  constructor(readonly world: World, readonly verdicts: Verdicts) {
    this.#commands = sendersOf(world).sort((a, b) => a.startMs - b.startMs);
  }

  judge(): void {
    for (const [index, command] of this.#commands.entries()) {
      const { sequel, exitCode, isRollback } = command;
      if (sequel !== undefined) this.#expect(command, "auto", exitCode === 1, `exits with ${exitCode}`);
      if (!isRollback) continue;
      for (const run of this.#runsOf(command)) this.#destination(command, run);
      if (exitCode === undefined || !takesPart(this.world, command.host, command)) continue;
      const others = this.#overlapping(command);
      for (const other of others) this.#stop(command, other);
      if (others.length > 0) continue;
      this.#value(command);
      if (index > 0) this.#toggle(this.#commands[index - 1]!, command);
      if (command.isRetained) { for (const host of this.world.hosts) this.#atOnce(command, host); }
    }
  }

  /** It runs only on selected hosts. It installs the named version, or else one that has worked or was retained. */
  #destination(command: Command, { host, payload, startMs }: Run): void {
    const sends = `sends ${host.name} to ${payload}`;
    this.#expect(command, "untouched", selects(command, host) !== NO, `${sends}, but has not selected it`);
    if (command.payload !== "") return this.#expect(command, "named", payload === command.payload, sends);
    const hasWorked = this.world.hosts.some(({ runs, skips }) =>
      runs.some((run) => run.payload === payload && run.startMs < startMs && this.#mayHaveWorked(run)) ||
      skips.some((skip) => skip.payload === payload && skip.atMs < startMs)
    );
    const wasRetained = this.#commands.some((each) =>
      each.startMs <= startMs && each.payload === payload && (each.has("retain") || each.isRetained) &&
      each.exitCode !== 1
    );
    this.#expect(command, "never-worked", hasWorked || wasRetained, `${sends}, which has never worked`);
  }

  /** It stops the open rollouts with a common target, and no others. */
  #stop(command: Command, other: Command): void {
    const { world } = this;
    const isAutomatic = this.#triggerOf(command) !== undefined;
    if (!other.isRollout || other.isRollback || isAutomatic) return;
    const common = world.hosts.filter((host) => selects(command, host) !== NO && selects(other, host) !== NO);
    const mayBeOthers = world.commands.some((each) =>
      each !== command && (each.isRollback || each.has("stop")) && each.startMs <= other.endMs &&
      other.startMs <= each.endMs
    );
    if (common.length === 0 && !mayBeOthers) {
      const isStopped = /^It was stopped by/m.test(other.output);
      this.#expect(command, "bystander", !isStopped, `stops ${other.label}, which has other targets`);
    }
    const isSure = (host: Host) =>
      [command, other].every((each) => selects(each, host) === YES && takesPart(world, host, each));
    const wasOpen = other.startMs + GOSSIP_MS < command.startMs && command.startMs + GOSSIP_MS <= other.endMs;
    if (common.some(isSure) && wasOpen && !command.isRefused && command.askedToStopMs === Infinity) {
      this.#expect(command, "unstopped", !other.hasSucceeded, `does not stop ${other.label}`);
    }
  }

  /**
   * It retains only a version that a host has begun. After a success on all hosts, none has left the retained one. The
   * three exceptions all require a warning about that value: a host has forgotten its run of the retained version, an
   * automatic rollback (whose command always fails) leaves the hosts on different versions, or a host is away that an
   * earlier rollback may have given the version.
   */
  #value(command: Command): void {
    const { valueBefore, valueBeforeMs, valueAfter, startMs, endMs } = command;
    const deletes = this.world.commands.some((other) =>
      other.values("delete").length > 0 && other.startMs <= endMs && valueBeforeMs <= other.endMs + GOSSIP_MS
    );
    if (valueBefore === undefined || valueAfter === undefined || deletes) return;
    const has = (host: Host) => lastRunOf(host, endMs)?.payload === valueAfter;
    const isKept = this.world.hosts.some((host) => has(host) || host.skips.length > 0);
    if (valueAfter !== valueBefore) {
      const text = `retains ${valueAfter || "nothing"} in place of ${valueBefore || "nothing"}`;
      this.#expect(command, "value", isKept && !command.isRefused, text);
    }
    const runs = this.#runsOf(command);
    if (command.exitCode !== 0 || command.hasSelection || valueBefore === "" || runs.length === 0) return;
    const hasWarned = command.output.includes(`'${valueAfter}' is still retained`);
    const versions = new Set(this.world.hosts.flatMap((host) => lastRunOf(host, endMs)?.payload ?? []));
    if (hasWarned && versions.size > 1 && this.#triggerOf(command) !== undefined) return;
    if (this.#warnsOfFailedRollback(command, valueAfter)) return;
    const wasLeft = runs.some(({ host, agent }) => {
      const left = lastRunOf(host, startMs);
      return left?.payload === valueAfter && !(hasWarned && isForgotten(left, agent));
    });
    this.#expect(command, "taken-back", isKept || !wasLeft, `leaves ${valueAfter} retained`);
  }

  /** True if a failed rollback named the value, a host is away, and the command says that the value stays retained. */
  #warnsOfFailedRollback({ startMs, endMs, output }: Command, value: string): boolean {
    const wasNamed = this.#commands.some((each) =>
      each.isRollback && each.startMs < startMs && each.payload === value && each.exitCode !== 0
    );
    // A host that never started is not a member, so it cannot be running the value.
    const isAway = ({ up }: Host) => up.ever(-Infinity, startMs) && !up.always(startMs, endMs);
    return wasNamed && this.world.hosts.some(isAway) &&
      output.includes(`Warning: ${value} is still retained from an earlier rollback`);
  }

  /** A rollback that is repeated after its success changes no version. */
  #toggle(earlier: Command, later: Command): void {
    const { world } = this;
    const choiceOf = (each: Command) => `${each.values("node")} ${each.values("tag")} ${each.payload}`;
    if (!earlier.isRollback || earlier.exitCode !== 0 || choiceOf(earlier) !== choiceOf(later)) return;
    const isSteady = (host: Host) =>
      !handlerOf(host, "deploy") ||
      host.up.always(earlier.startMs - CONFUSION_MS / 4, later.startMs) &&
        host.specsIn(earlier.startMs, later.endMs).length === 1;
    if (this.#overlapping(earlier).length > 0 || !world.hosts.every(isSteady)) return;
    if (!isCalm(world, world.hosts, earlier.startMs, later.endMs)) return;
    const moved = this.#runsOf(later).find((run) =>
      run.host.skips.length === 0 && lastRunOf(run.host, later.startMs)?.payload !== run.payload &&
      !extendsAutomatic(run, this.#triggerOf(earlier), this.#runsOf(earlier))
    );
    const text = `repeats ${earlier.label}, but sends ${moved?.host.name} to ${moved?.payload}`;
    this.#expect(later, "toggle", moved === undefined, text);
  }

  /** The new value makes no healthy host change its version by a catch-up. */
  #atOnce(command: Command, host: Host): void {
    const { startMs, endMs } = command;
    const last = lastRunOf(host, endMs - GOSSIP_MS);
    if (last?.outcome !== "ok" || host.skips.length > 0 || last.image !== host.image) return;
    const isWell = last.services.every((service) => serves(host, service, startMs - 2 * GOSSIP_MS, endMs));
    if (
      !isWell || !host.up.always(startMs - EVENT_MS, endMs) || !isCalm(this.world, [host], startMs, endMs)
    ) return;
    const next = host.runs.find(({ name, number }) => name === "deploy" && number > last.number);
    // If an automatic rollback ends quickly, `next` can be the failed run that triggered it.
    const catchesUp = next !== undefined && next.payload !== last.payload &&
      !this.#commands.some((each) => each.hasFollowed(next)) &&
      !this.#commands.some((each) => each.startMs > startMs && each.startMs <= next.startMs);
    const text = `makes ${host.name} catch up from ${last.payload} to ${next?.payload}`;
    this.#expect(command, "at-once", !catchesUp, text);
  }

  /** False if its handler has failed, or if its rollout has rightly called it failed. */
  #mayHaveWorked(run: Run): boolean {
    const { host, services, outcome } = run;
    const command = this.#commands.find((each) => each.hasFollowed(run));
    const failure = command?.results.find(({ member, status }) =>
      member === host.name && status === "FAILED"
    );
    const wasDown = failure !== undefined &&
      services.some((service) => !host.application.answering.get(service)!.at(failure.atMs));
    return outcome === "ok" && !(wasDown && takesPart(this.world, host, command!));
  }

  /** The rollout whose failure started an automatic rollback, or undefined for a manual rollback. */
  #triggerOf(rollback: Command): Command | undefined {
    return this.world.rollouts.find(({ sequel }) => sequel === rollback);
  }

  #runsOf(command: Command): Run[] {
    return this.world.runs.filter((run) => run.name === "deploy" && command.hasFollowed(run));
  }

  /** The other commands that were at work at the same time. */
  #overlapping(command: Command): Command[] {
    const endOf = ({ exitCode, isEvent, endMs }: Command) =>
      endMs + (exitCode === undefined ? KILLED_MS : isEvent ? EVENT_MS : 0);
    return this.#commands.filter((other) =>
      other !== command && other.sequel !== command && !other.isRefused &&
      other.startMs < endOf(command) && command.startMs < endOf(other)
    );
  }

  #expect({ label, endMs }: Command, kind: string, holds: boolean, text: string): void {
    this.verdicts.expect(kind, holds, endMs, `${label} ${text}`);
  }
}

/**
 * An automatic rollback undoes only its own rollout, so a host that `-skip-current` skipped keeps the bad version.
 * True if `run` takes a skipped host from that version to one that the automatic rollback `restored` elsewhere.
 */
export function extendsAutomatic(run: Run, rollout: Command | undefined, restored: readonly Run[]): boolean {
  if (rollout?.sequel === undefined || !rollout.has("skip-current")) return false;
  const kept = lastRunOf(run.host, rollout.sequel.endMs);
  return kept?.payload === rollout.payload && kept.startMs < rollout.startMs &&
    restored.some(({ payload }) => payload === run.payload);
}

/** The run of `deploy` that the host has begun last before this time. */
function lastRunOf({ runs }: Host, ms: number): Run | undefined {
  return runs.findLast(({ name, startMs }) => name === "deploy" && startMs < ms);
}
