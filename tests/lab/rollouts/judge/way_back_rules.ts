/** The verdicts on one rollback that nothing has disturbed: on its hosts, the retained value, and other roll-outs. */
import type { Command } from "../world/command.ts";
import type { Host } from "../world/host.ts";
import { isRemembered } from "./attempts.ts";
import { NO, YES } from "./certainty.ts";
import { GOSSIP_MS, handlerOf, hasSkipped, serves, type Verdicts } from "./facts.ts";
import { type Ledger, NONE } from "./ledger.ts";
import type { TakeBack } from "./take_back.ts";

export class WayBackRules {
  /** The hosts whose last run is surely taken back. */
  readonly #marked: readonly Host[];

  constructor(
    readonly ledger: Ledger,
    readonly command: Command,
    readonly takeBack: TakeBack,
    readonly verdicts: Verdicts,
  ) {
    this.#marked = takeBack.present.filter((host) => takeBack.mustMove(host));
  }

  judge(): void {
    const { ledger, command, takeBack } = this;
    for (const { host, version } of ledger.runsOf(command)) this.#destination(host, version);
    for (const host of this.#marked) this.#arrival(host);
    for (const host of takeBack.present) this.#forgotten(host);
    for (const other of ledger.overlapping(command)) this.#stop(other);
    this.#doubt();
    this.#value();
    if (command.isRetained) { for (const host of ledger.world.hosts) this.#bystander(host); }
  }

  /** It runs only on hosts that it concerns, and there the last success without a mark. */
  #destination(host: Host, version: string): void {
    const ways = this.takeBack.waysBack(host);
    this.#expect(
      "untouched",
      this.takeBack.mayMove(host),
      `runs ${version} on ${host.name}, which it does not concern`,
    );
    this.#expect(
      "way-back",
      ways.includes(version),
      `sends ${host.name} to ${version}, not to ${ways.join(" or ")}`,
    );
    if (ways.length === 1) this.verdicts.count("way back without an alternative");
  }

  /** After a success, no host has a run that is taken back. A host with a way back fails only in its handler or its checks. */
  #arrival(host: Host): void {
    const { command, takeBack } = this;
    const { startMs, endMs, results } = command;
    if (hasSkipped(host, startMs, endMs)) return;
    const ways = takeBack.waysBack(host);
    const version = this.#versionOf(host);
    if (command.hasSucceeded) {
      const isBack = ways.includes(version) || takeBack.ownWaysBack(host).includes(version);
      this.#expect(
        "not-back",
        isBack,
        `has succeeded, but ${host.name} has ${version}, not ${ways.join(" or ")}`,
      );
    }
    const result = results.find(({ member }) => member === host.name);
    const isAble = !host.diskFaults.ever(0, endMs) &&
      host.runs.every((run) => run.endMs < startMs || command.hasFollowed(run));
    if (result === undefined || ways.includes(NONE) || command.payload !== "" || !isAble) return;
    const hasRun = host.runs.some((run) => command.hasFollowed(run));
    this.#expect("no-run", hasRun, `does not run ${ways.join(" or ")} on ${host.name}: ${result.text}`);
  }

  /** A host that has forgotten a run which is taken back is named, and the exit code is not 0. */
  #forgotten(host: Host): void {
    const { ledger, command } = this;
    const last = ledger.attempts.findLast((each) => each.host === host && each.atMs < command.endMs);
    if (
      !host.spec.isForgetful || last?.run === undefined || last.isTakenBack !== YES ||
      this.#marked.length === 0
    ) return;
    if (
      isRemembered(last, command.startMs) !== NO || last.atMs < host.builtMs ||
      this.takeBack.marks(last) !== YES
    ) return;
    const isNamed = command.exitCode === 1 || command.exitCode === 2 && command.output.includes(host.name);
    this.#expect(
      "forgotten",
      isNamed,
      `exits with ${command.exitCode}, but ${host.name} has forgotten ${last.version}`,
    );
  }

  /** It stops the roll-outs with a common target, and no others. */
  #stop(other: Command): void {
    const stops = this.takeBack.stops(other);
    const isStopped = /^It was stopped by/m.test(other.output);
    const mayBeOthers = this.ledger.world.commands.some((each) =>
      each !== this.command && (each.isRollback || each.has("stop")) && each.startMs <= other.endMs &&
      other.startMs <= each.endMs
    );
    // A leader of version 1.5.0 does not compare the targets.
    if (stops === NO && !mayBeOthers && !other.isOld) {
      this.#expect("bystander", !isStopped, `stops ${other.label}, which has other targets`);
    }
    if (stops === YES) this.#expect("unstopped", !other.hasSucceeded, `does not stop ${other.label}`);
  }

  /** It refuses if it must replace the retained value and the hosts would differ. Without a doubt, it does not refuse. */
  #doubt(): void {
    const { command, takeBack } = this;
    const ways = this.#marked.map((host) => takeBack.waysBack(host));
    const areApart = ways.some((a) =>
      ways.some((b) => ![...a, ...b].includes(NONE) && !a.some((each) => b.includes(each)))
    );
    if (areApart && takeBack.takesValue === YES && !command.hasSelection) {
      this.#expect(
        "doubt",
        this.ledger.runsOf(command).length === 0,
        "parts the hosts, although the value is taken back",
      );
    }
    if (this.#isBeyondDoubt()) this.#expect("refused", !command.isRefused, `refuses: ${command.output}`);
  }

  #isBeyondDoubt(): boolean {
    const { ledger, command, takeBack } = this;
    const { selected, present } = takeBack;
    if (!command.values("node").every((name) => present.includes(ledger.world.host(name)))) return false;
    if (this.#marked.length === 0 || ledger.world.hosts.some((host) => this.#hasUnclearOldRuns(host))) {
      return false;
    }
    if (command.payload !== "") {
      // The hosts keep the files of only a few versions.
      return present.flatMap((host) => ledger.pastOf(host, command)).some((attempt) =>
        attempt.version === command.payload && attempt.isSuccess === YES &&
        attempt.run?.files === undefined &&
        isRemembered(attempt, command.startMs) === YES
      );
    }
    const hasWayBack = this.#marked.some((host) => !takeBack.ownWaysBack(host).includes(NONE));
    const versions = new Set(
      selected.flatMap((host) => takeBack.waysBack(host)).filter((version) => version !== NONE),
    );
    return hasWayBack && (takeBack.takesValue === NO || versions.size === 1);
  }

  /** Runs of version 1.5.0 have no places. They leave no doubt if all targets have run the same versions. */
  #hasUnclearOldRuns(host: Host): boolean {
    const { ledger, command } = this;
    const versionsOf = (each: Host) => `${ledger.pastOf(each, command).map(({ version }) => version)}`;
    if (!ledger.pastOf(host, command).some(({ run }) => run?.agent.isOld)) return false;
    return ledger.world.hosts.some((other) =>
      handlerOf(other, "deploy") &&
      (versionsOf(other) !== versionsOf(host) || other.upgradedMs > command.startMs)
    );
  }

  /** The version of the hosts is retained anew if the value is taken back, or is where they all go. Else the value stays. */
  #value(): void {
    const { command, takeBack } = this;
    const { valueBefore, valueAfter } = command;
    if (
      valueBefore === undefined || valueAfter === undefined ||
      this.ledger.overlapping(command).some((each) => each.isRetained)
    ) return;
    if (valueAfter !== valueBefore) {
      const isOfHosts = takeBack.selected.some((host) => takeBack.waysBack(host).includes(valueAfter));
      const isRight = isOfHosts && takeBack.takesValue !== NO && !command.isRefused;
      this.#expect(
        "value",
        isRight,
        `retains ${valueAfter || "nothing"} in place of ${valueBefore || "nothing"}`,
      );
    }
    if (!command.hasSucceeded || command.hasSelection || valueBefore === "") return;
    const mayStay = takeBack.selected.some((host) => takeBack.ownWaysBack(host).includes(valueBefore));
    if (takeBack.takesValue === YES && !mayStay) {
      this.#expect("taken-back", valueAfter !== valueBefore, `leaves ${valueBefore} retained`);
    }
    const allGoThere = takeBack.present.every((host) => this.#versionOf(host) === valueBefore);
    const isMajority =
      takeBack.selected.every((host) =>
        takeBack.present.includes(host) || !host.up.ever(command.startMs, command.endMs)
      ) &&
      takeBack.present.length > this.ledger.world.hosts.length / 2;
    if (
      allGoThere && isMajority &&
      this.#marked.some((host) => host.runs.some((run) => command.hasFollowed(run)))
    ) {
      this.#expect("anew", command.isRetained, `does not retain ${valueBefore} anew`);
    }
  }

  /** The new value makes no healthy host change its version by a catch-up. */
  #bystander(host: Host): void {
    const { ledger, command } = this;
    const { startMs, endMs } = command;
    const [last, next] = [
      ledger.attempts.findLast((each) => each.host === host && each.atMs < endMs - GOSSIP_MS),
      ledger.attempts.find((each) => each.host === host && each.atMs >= endMs - GOSSIP_MS),
    ];
    if (
      last?.run === undefined || last.isSuccess !== YES || !host.up.always(startMs - 5 * GOSSIP_MS, endMs)
    ) return;
    if (host.troubled.ever(startMs - 20 * GOSSIP_MS, endMs) || host.skips.length > 0) return;
    if (
      !last.run.services.every((service) =>
        serves(host, service, Math.max(startMs - 2 * GOSSIP_MS, last.settledMs), endMs)
      )
    ) return;
    const catchesUp = next !== undefined && next.command === undefined && next.version !== last.version &&
      !ledger.commands.some((each) => each.startMs > startMs && each.startMs <= next.atMs);
    this.#expect(
      "at-once",
      !catchesUp,
      `makes ${host.name} catch up from ${last.version} to ${next?.version}`,
    );
  }

  /** The version that the host has begun last at the end of the rollback. */
  #versionOf({ runs }: Host): string {
    return runs.findLast(({ name, startMs }) => name === "deploy" && startMs <= this.command.endMs)
      ?.payload ?? NONE;
  }

  #expect(kind: string, holds: boolean, text: string): void {
    this.verdicts.expect(kind, holds, this.command.endMs, `${this.command.label} ${text}`);
  }
}
