/** Judges each rollback by the true history of the hosts. See "Rollbacks" in docs/deploy-rules.md. */
import type { Command } from "../world/command.ts";
import type { Host } from "../world/host.ts";
import { ASSETS } from "../world/host_spec.ts";
import type { World } from "../world/world.ts";
import { takesPart } from "./attempts.ts";
import { NO, YES } from "./certainty.ts";
import {
  CONFUSION_MS,
  GOSSIP_MS,
  handlerOf,
  isCalm,
  mayHaveUnseenSequel,
  selects,
  type Verdicts,
} from "./facts.ts";
import { Ledger } from "./ledger.ts";
import { TakeBack } from "./take_back.ts";
import { WayBackRules } from "./way_back_rules.ts";

export class RollbackRules {
  readonly #ledger: Ledger;

  constructor(readonly world: World, readonly verdicts: Verdicts) {
    this.#ledger = new Ledger(world);
  }

  judge(): void {
    const { commands } = this.#ledger;
    for (const [index, command] of commands.entries()) {
      if (!command.isRollback) this.#onSending(command);
      else {
        this.#onRollback(command);
        if (index > 0) this.#toggle(commands[index - 1]!, command);
      }
    }
  }

  /** No rollback is made or advised for a repair. */
  #onSending(command: Command): void {
    const { label, sequel, advice, exitCode, endMs } = command;
    const { isRelease } = this.#ledger.add(command);
    this.verdicts.count(`sending: ${["repair", "unclear", "release"][isRelease]}`);
    if (mayHaveUnseenSequel(command)) this.#ledger.doubtAllBefore(endMs + CONFUSION_MS);
    if (sequel !== undefined) {
      this.verdicts.expect("auto", exitCode === 1, endMs, `${label} exits with ${exitCode}`);
    }
    if (exitCode !== 1 || command.isRefused || !this.#isVisible(command)) return;
    if (isRelease === YES && command.has("auto-rollback")) this.#due(command);
    if (isRelease !== NO) return;
    const text = `${label} is a repair, but ${sequel ? "makes" : "advises"} a rollback`;
    this.verdicts.expect("repair", sequel === undefined && advice === undefined, endMs, text);
  }

  /** `-auto-rollback` takes back a release that a failure has stopped, if all targets had one other version. */
  #due(command: Command): void {
    const { world } = this;
    const ledger = this.#ledger;
    const { label, results, payload, sequel, endMs } = command;
    const targets = world.hosts.filter((host) => selects(command, host) !== NO);
    const before = targets.flatMap((host) => ledger.lastSuccesses(host, command));
    const isPlain = before.every((each) =>
      each?.version === before[0]?.version && each?.run?.agent.isOld === false
    );
    const hasRun = (member: string) => ledger.runsOf(command).some(({ host }) => host.name === member);
    const isStopped = results.some(({ member, status }) => status === "FAILED" && hasRun(member)) &&
      command.values("max-failures").length === 0;
    if (!isPlain || before[0]?.version === payload || !isStopped || command.askedToStopMs < Infinity) return;
    if (ledger.overlapping(command).length > 0 || !targets.every((host) => takesPart(world, host, command))) {
      return;
    }
    this.verdicts.expect(
      "auto",
      sequel !== undefined,
      endMs,
      `${label} does not go back to ${before[0]?.version}`,
    );
  }

  #onRollback(command: Command): void {
    const ledger = this.#ledger;
    const isClear = this.#isClear(command);
    this.verdicts.count(`rollback is ${isClear ? "judged by all rules" : "disturbed"}`);
    this.#neverWorked(command);
    if (!isClear) {
      const lateMs = takesPart(this.world, command.host, command) && command.exitCode !== undefined
        ? 0
        : CONFUSION_MS;
      return ledger.doubtAllBefore(command.endMs + lateMs, command);
    }
    const restoreMarks = ledger.saveMarks();
    const takeBack = new TakeBack(ledger, command);
    takeBack.mark();
    new WayBackRules(ledger, command, takeBack, this.verdicts).judge();
    // A rollback that refuses changes nothing.
    if (command.isRefused) restoreMarks();
  }

  /** True if the leader was undisturbed, and no other command has come between, except for roll-outs that were open. */
  #isClear(command: Command): boolean {
    const { world } = this;
    const { startMs, endMs, exitCode, askedToStopMs } = command;
    const isAutomatic = world.rollouts.some(({ sequel }) => sequel === command);
    const wasOpen = (other: Command) =>
      !isAutomatic && other.isRollout && !other.isRollback && !other.has("auto-rollback") &&
      other.startMs + GOSSIP_MS < startMs && takesPart(world, other.host, other);
    const deletes = world.commands.some((other) =>
      other.values("delete").length > 0 && other.startMs <= endMs && startMs <= other.endMs + GOSSIP_MS
    );
    return exitCode !== undefined && askedToStopMs === Infinity && this.#isVisible(command) && !deletes &&
      this.#ledger.overlapping(command).every(wasOpen);
  }

  /** True if a leader of this version was undisturbed, and no added handler has had runs that the world does not see. */
  #isVisible(command: Command): boolean {
    const hasAssets = (host: Host) =>
      host.specsIn(0, command.endMs).some(({ handlers }) =>
        handlers.some((each) => each.command === ASSETS.command)
      );
    return !command.isOld && takesPart(this.world, command.host, command) &&
      !this.world.hosts.some(hasAssets);
  }

  /** Whatever has disturbed it, a rollback installs no version that has never worked, unless it is named or retained. */
  #neverWorked(command: Command): void {
    const { attempts, commands } = this.#ledger;
    if (command.payload !== "") return;
    for (const { host, version, atMs } of this.#ledger.runsOf(command)) {
      const hasWorked = attempts.some((each) =>
        each.version === version && each.atMs < atMs && each.isSuccess !== NO
      );
      const wasRetained = commands.some((each) =>
        each.startMs <= atMs && each.payload === version && each.has("retain") && each.exitCode !== 1
      );
      const text = `${command.label} sends ${host.name} to ${version}, which has never worked`;
      this.verdicts.expect("never-worked", hasWorked || wasRetained, atMs, text);
    }
  }

  /** A rollback that is repeated after its success changes no version. */
  #toggle(earlier: Command, later: Command): void {
    const { world } = this;
    const ledger = this.#ledger;
    const choiceOf = (each: Command) => `${each.values("node")} ${each.values("tag")} ${each.payload}`;
    if (
      !earlier.isRollback || earlier.exitCode !== 0 || later.isOld || choiceOf(earlier) !== choiceOf(later)
    ) return;
    const hosts = world.hosts.filter((host) => handlerOf(host, "deploy"));
    const isSteady = (host: Host) =>
      host.up.always(earlier.startMs - CONFUSION_MS / 4, later.startMs) &&
      host.specsIn(earlier.startMs, later.endMs).length === 1;
    const isAlone = [earlier, later].every((each) => ledger.overlapping(each).length === 0);
    if (!isAlone || !hosts.every(isSteady) || !isCalm(world, world.hosts, earlier.startMs, later.endMs)) {
      return;
    }
    const moved = ledger.runsOf(later).find(({ host, version }) =>
      host.skips.length === 0 && ledger.pastOf(host, later).at(-1)?.version !== version
    );
    const text =
      `${later.label} repeats ${earlier.label}, but sends ${moved?.host.name} to ${moved?.version}`;
    this.verdicts.expect("toggle", moved === undefined, later.startMs, text);
  }
}
