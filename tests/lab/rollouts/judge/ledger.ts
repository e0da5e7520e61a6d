/** The true history of `deploy`: which commands were releases, and the good version of each host at each time. */
import type { Command } from "../world/command.ts";
import type { Host } from "../world/host.ts";
import type { World } from "../world/world.ts";
import { type Attempt, attemptsOf, isRemembered, takesPart } from "./attempts.ts";
import { all, any, type Certainty, MAYBE, maybeIf, NO, not, YES, yesOrMaybe } from "./certainty.ts";
import { GOSSIP_MS, handlerOf, selects, sendersOf } from "./facts.ts";

/** Stands among the good versions of a host that may have none. */
export const NONE = "(none)";

/** A roll-out or an event. */
export interface Sending {
  readonly command: Command;
  readonly version: string;
  /** NO for a repair. */
  readonly isRelease: Certainty;
  /** False if it can have changed places with another one. */
  readonly isInOrder: boolean;
  /** Whether a rollback has taken it back, on any host. */
  isTakenBack: Certainty;
}

/** The caller replays {@linkcode commands}: it adds each roll-out and event, and marks what each rollback takes back. */
export class Ledger {
  /** All commands that have sent a version, in the order of their starts. */
  readonly commands: readonly Command[];
  readonly sendings: Sending[] = [];
  readonly attempts: readonly Attempt[];

  constructor(readonly world: World) {
    this.commands = sendersOf(world).sort((a, b) => a.startMs - b.startMs);
    this.attempts = attemptsOf(world);
  }

  add(command: Command): Sending {
    const { payload: version, startMs } = command;
    const isAlone = this.overlapping(command).every((other) => other.isRollback && other.startMs > startMs);
    const isKnown = this.sendings.some((each) => each.version === version);
    const isOldRepeat = isKnown && this.involvesOldAgents(command);
    const changes = !isKnown ? YES : isAlone && !isOldRepeat ? this.#changesGoodVersion(command) : MAYBE;
    const isRelease = all([this.#hasBegun(command), changes]);
    const isInOrder = isAlone && this.#knowsOrder(command);
    // Version 1.5.0 records no intent, so its run of an earlier version can be read as a rollback.
    if (isOldRepeat) this.doubtAllBefore(startMs);
    this.sendings.push({ command, version, isRelease, isInOrder, isTakenBack: NO });
    return this.sendings.at(-1)!;
  }

  /** For a rollback of which nobody can say what it has marked. */
  doubtAllBefore(untilMs: number, spared?: Command): void {
    const attempts = this.attempts.filter(({ atMs, command }) =>
      atMs < untilMs && (!spared || command !== spared)
    );
    for (const each of [...attempts, ...this.sendings]) each.isTakenBack = any([each.isTakenBack, MAYBE]);
  }

  /** @returns a function that restores the present marks. */
  saveMarks(): () => void {
    const marks = new Map([...this.attempts, ...this.sendings].map((each) => [each, each.isTakenBack]));
    return () => marks.forEach((mark, each) => each.isTakenBack = mark);
  }

  /** The other commands that were at work at the same time. */
  overlapping(command: Command): Command[] {
    const endMs = this.#endOf(command);
    return this.commands.filter((other) =>
      other !== command && other.sequel !== command && command.sequel !== other && !other.isRefused &&
      other.startMs < endMs && command.startMs < this.#endOf(other)
    );
  }

  involvesOldAgents(command: Command): boolean {
    return command.isOld || this.runsOf(command).some(({ run }) => run!.agent.isOld);
  }

  /** The runs that a command has started. */
  runsOf(command: Command): Attempt[] {
    return this.attempts.filter((attempt) =>
      attempt.run !== undefined &&
      (attempt.command === command || command.isEvent && this.senderOf(attempt) === command)
    );
  }

  /** For a catch-up and for the run of a rollback, this is the last roll-out or event with the version. */
  senderOf({ command, version, atMs }: Pick<Attempt, "command" | "version" | "atMs">): Command | undefined {
    if (command !== undefined && !command.isRollback) return command;
    return this.commands.findLast((each) =>
      !each.isRollback && !each.isRefused && each.payload === version && each.startMs <= atMs
    );
  }

  /** The attempts that a host can still know when this command begins, and those of others during it. */
  pastOf(host: Host, command: Command): Attempt[] {
    const untilMs = command.isRollback ? command.endMs : command.startMs;
    return this.attempts.filter((attempt) =>
      attempt.host === host && attempt.atMs < untilMs && attempt.command !== command &&
      isRemembered(attempt, command.startMs) !== NO
    );
  }

  /** What the last success that was not taken back can be for this command, the newest first. */
  lastSuccesses(host: Host, command: Command): (Attempt | undefined)[] {
    const { startMs } = command;
    const candidates: Attempt[] = [];
    for (const attempt of this.pastOf(host, command).reverse()) {
      const isIntact = isRemembered(attempt, startMs) === YES;
      const isMarked = all([attempt.isTakenBack, yesOrMaybe(isIntact)]);
      const isGood = all([
        attempt.isSuccess,
        not(isMarked),
        yesOrMaybe(isIntact && attempt.settledMs <= startMs),
      ]);
      if (isGood !== NO) candidates.push(attempt);
      if (isGood === YES) return candidates;
    }
    return [...candidates, undefined];
  }

  /** Whether the value that this command finds is retained, and newer than the attempt. */
  isValueNewer(attempt: Attempt | undefined, command: Command): Certainty {
    if (command.valueBefore === "") return NO;
    const retainers = this.commands.filter((each) =>
      each.startMs < command.startMs && each.endMs > (attempt?.atMs ?? 0) && mayRetain(each)
    );
    const last = retainers.at(-1);
    if (last === undefined) return maybeIf(attempt === undefined);
    const index = this.sendings.findIndex(({ command }) => command === last);
    // A value that a repair has retained shares the fate of the last release of its version.
    const same = this.sendings.slice(0, index + 1).filter(({ version }) => version === last.payload);
    const since = same.slice(Math.max(0, same.findLastIndex(({ isRelease }) => isRelease === YES)));
    const isIntact = index >= 0 && this.sendings[index]!.isInOrder &&
      since.every(({ isTakenBack }) => isTakenBack === NO);
    return yesOrMaybe(
      isIntact && last.payload === command.valueBefore && last.startMs > (attempt?.atMs ?? 0),
    );
  }

  /** A roll-out is a release if it changes the good version of a target. */
  #changesGoodVersion(command: Command): Certainty {
    return any(this.world.hosts.map((host) => {
      const versions = this.#goodVersions(host, command);
      const isSure = !versions.includes(command.payload) && takesPart(this.world, host, command);
      const changes = versions.every((version) => version === command.payload) ? NO : yesOrMaybe(isSure);
      return all([selects(command, host), changes]);
    }));
  }

  /** The last success that was not taken back, or the retained value if that is newer. */
  #goodVersions(host: Host, command: Command): string[] {
    const { valueBefore } = command;
    const catchesUp = yesOrMaybe(handlerOf(host, "deploy")?.retained === true);
    if (valueBefore === undefined) return [command.payload, NONE];
    return this.lastSuccesses(host, command).flatMap((attempt) => {
      const isNewer = all([this.isValueNewer(attempt, command), catchesUp]);
      return [...isNewer === NO ? [] : [valueBefore], ...isNewer === YES ? [] : [attempt?.version ?? NONE]];
    });
  }

  /** A roll-out that ends while it waits for its turn may be unknown to the members. A rollback counts it. */
  #hasBegun(command: Command): Certainty {
    const { startMs, endMs, output } = command;
    if (this.runsOf(command).length > 0) return YES;
    if (command.isRefused && endMs - startMs < GOSSIP_MS && takesPart(this.world, command.host, command)) {
      return NO;
    }
    const isStopped = this.overlapping(command).some((other) =>
      other.isRollback && other.startMs > startMs + GOSSIP_MS && !other.isRefused && !other.isOld &&
      other.startMs <= command.askedToStopMs && endMs - other.startMs < GOSSIP_MS
    );
    const hasTargets = this.world.hosts.some((host) =>
      selects(command, host) === YES && takesPart(this.world, host, command)
    );
    return yesOrMaybe(isStopped && hasTargets && !command.isOld && /^Stopped: /m.test(output));
  }

  /** Wall clocks decide between two commands if the second leader has not heard of the first. */
  #knowsOrder(command: Command): boolean {
    const { world } = this;
    if (!takesPart(world, command.host, command)) return false;
    if (!world.hosts.some(({ hadWrongClock }) => hadWrongClock)) return true;
    return this.commands.every((earlier) =>
      earlier.startMs >= command.startMs ||
      takesPart(world, command.host, earlier) && command.host.up.always(earlier.startMs, command.startMs)
    );
  }

  /** An event is at work until its handlers have ended. The leader of a killed command may notice that late. */
  #endOf(command: Command): number {
    if (command.exitCode === undefined) return command.endMs + 15 * GOSSIP_MS;
    if (!command.isEvent) return command.endMs;
    const runs = this.runsOf(command).filter(({ atMs }) => atMs < command.endMs + 5 * GOSSIP_MS);
    return Math.max(command.endMs + GOSSIP_MS, ...runs.map(({ run }) => run!.endMs));
  }
}

function mayRetain(command: Command): boolean {
  if (command.isEvent) return command.has("retain");
  const asks = command.isRollback || command.has("retain") || command.has("auto-rollback");
  return command.isRetained || asks && command.summary === "" && !command.isRefused;
}
