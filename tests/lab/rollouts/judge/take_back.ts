/** What one rollback must take back, and where it may send each host. See "Rollbacks" in docs/deploy-rules.md. */
import type { Command } from "../world/command.ts";
import type { Host } from "../world/host.ts";
import { type Attempt, isRemembered, takesPart } from "./attempts.ts";
import {
  all,
  any,
  type Certainty,
  common,
  MAYBE,
  maybeIf,
  NO,
  not,
  sure,
  YES,
  yesOrMaybe,
} from "./certainty.ts";
import { GOSSIP_MS, selects } from "./facts.ts";
import { type Ledger, NONE, type Sending } from "./ledger.ts";

type Sent = Pick<Attempt, "command" | "version" | "atMs">;

export class TakeBack {
  /** The hosts that it may have selected, and those that surely take part. */
  readonly selected: readonly Host[];
  readonly present: readonly Host[];
  readonly #ledger: Ledger;
  readonly #command: Command;
  /** For each roll-out and event: whether it is a release that concerns the selected hosts, and whether it is taken back. */
  readonly #counts: Map<Sending, Certainty>;
  readonly #taken: Map<Sending, Certainty>;

  /** @param ledger has all that came before the rollback. */
  constructor(ledger: Ledger, command: Command) {
    const { world, sendings } = ledger;
    this.#ledger = ledger;
    this.#command = command;
    this.selected = world.hosts.filter((host) => selects(command, host) !== NO);
    this.present = this.selected.filter((host) =>
      selects(command, host) === YES && takesPart(world, host, command)
    );
    this.#counts = new Map(sendings.map((each) => [each, this.#countOf(each)]));
    this.#taken = new Map(sendings.map((each) => [each, this.#takes(each)]));
  }

  /** Writes the marks into the ledger. A host that was absent, or catches up later, may or may not learn of them. */
  mark(): void {
    const ledger = this.#ledger;
    for (const attempt of ledger.attempts.filter(({ command }) => command !== this.#command)) {
      const { host, version, atMs } = attempt;
      const isLater = atMs >= this.#command.endMs;
      if (isLater ? !this.#isOfPast(attempt) : !this.selected.includes(host)) continue;
      const isTaken = all([this.marks(attempt), yesOrMaybe(!isLater && this.#canMark(host))]);
      // The rules leave open whether a named version loses its marks.
      const wasTaken = all([attempt.isTakenBack, yesOrMaybe(version !== this.#command.payload)]);
      attempt.isTakenBack = any([wasTaken, isTaken]);
    }
    for (const [sending, isTaken] of this.#taken) sending.isTakenBack = any([sending.isTakenBack, isTaken]);
  }

  /** Whether it marks a run. A repair and a catch-up share the fate of the last release of their version. */
  marks(sent: Sent): Certainty {
    const { command, version, atMs } = sent;
    const sentMs = this.#ledger.senderOf(sent)?.startMs ?? 0;
    const isTaken = any(
      [...this.#taken].filter(([each]) => each.version === version && each.command.startMs <= sentMs)
        .map(([, isTaken]) => isTaken),
    );
    const named = this.#command.payload;
    if (named === "") return all([isTaken, yesOrMaybe(!command?.isRollback)]);
    return any([isTaken, all([maybeIf(version !== named), this.#isSinceNamed(atMs)])]);
  }

  /** Whether it stops a roll-out: one that is open, and has a common target. */
  stops(other: Command): Certainty {
    const { startMs, endMs, isRefused } = this.#command;
    const { world } = this.#ledger;
    if (this.#own !== undefined || other.isEvent || other.endMs <= startMs || other.startMs > endMs) {
      return NO;
    }
    const shares = any(
      this.selected.map((host) =>
        all([selects(other, host), yesOrMaybe(this.present.includes(host) && takesPart(world, host, other))])
      ),
    );
    const isOpen = other.startMs + GOSSIP_MS < startMs &&
      !(other.hasSucceeded && other.endMs < startMs + GOSSIP_MS);
    return all([shares, yesOrMaybe(isOpen && !isRefused)]);
  }

  /** Whether the retained value that it finds is taken back. An earlier rollback may have left such a value. */
  get takesValue(): Certainty {
    const { valueBefore: version, startMs } = this.#command;
    if (version === undefined || version === "") return maybeIf(version === undefined);
    const retainer = this.#ledger.commands.findLast((each) =>
      each.startMs < startMs && each.valueAfter === version &&
      (each.isRetained || each.isEvent && each.has("retain"))
    );
    // The value can belong to the command that has retained it, or to the last release of its version.
    const isTaken = common(
      [retainer, undefined].map((command) => this.marks({ command, version, atMs: startMs })),
    );
    const sendings = this.#ledger.sendings.filter((each) => each.version === version);
    const own = sendings.findLastIndex((each) =>
      each.isRelease === YES && each.command.startMs <= (retainer?.startMs ?? 0)
    );
    const wasTaken = sendings.slice(Math.max(0, own)).some(({ isTakenBack }) => isTakenBack !== NO);
    return any([isTaken, maybeIf(wasTaken)]);
  }

  /** True if the last run of the host is surely taken back. Call {@linkcode mark} first, as for all that follows. */
  mustMove(host: Host): boolean {
    const last = this.#ledger.pastOf(host, this.#command).findLast(({ run }) => run !== undefined);
    return last !== undefined && this.present.includes(host) && last.isTakenBack === YES &&
      this.marks(last) === YES && isRemembered(last, this.#command.startMs) === YES;
  }

  /** False if the rollback has no business on this host. A host can record a run whose handler never starts. */
  mayMove(host: Host): boolean {
    const past = this.#ledger.pastOf(host, this.#command);
    const isTarget = [...this.#taken].some(([{ command }, isTaken]) =>
      isTaken !== NO && selects(command, host) !== NO
    );
    return this.selected.includes(host) &&
      (isTarget || past.some(({ isTakenBack }) => isTakenBack !== NO) || host.skips.length > 0);
  }

  /** The versions that the host may go to. With {@linkcode NONE}, it may have no way back. */
  waysBack(host: Host): string[] {
    if (this.#command.payload !== "") return [this.#command.payload];
    const own = this.ownWaysBack(host);
    const others = this.selected.filter((other) => other !== host);
    const offered = others.flatMap((other) => this.ownWaysBack(other)).filter((version) => version !== NONE);
    // A host that `only_if` has skipped is offered the version that will be retained.
    if (host.skips.some(({ atMs }) => atMs < this.#command.endMs)) return [...new Set([...own, ...offered])];
    if (!own.includes(NONE)) return own;
    const voters = others.filter((other) => this.present.includes(other)).map((other) =>
      this.ownWaysBack(other)
    );
    const agreed = offered.filter((version) =>
      voters.every((ways) => ways.includes(version) || ways.includes(NONE))
    );
    return [...new Set([...own, ...agreed])];
  }

  /** The last success without a mark. A host that has failed to catch up may also go to the retained value. */
  ownWaysBack(host: Host): string[] {
    const ledger = this.#ledger;
    const { valueBefore = "" } = this.#command;
    const successes = ledger.lastSuccesses(host, this.#command);
    const mayTakeValue = valueBefore !== "" && this.takesValue !== YES &&
      successes.some((attempt) => ledger.isValueNewer(attempt, this.#command) !== NO);
    return [
      ...new Set([
        ...successes.map((attempt) => attempt?.version ?? NONE),
        ...mayTakeValue ? [valueBefore] : [],
      ]),
    ];
  }

  /** The roll-out whose `-auto-rollback` this is. */
  get #own(): Sending | undefined {
    return this.#ledger.sendings.find(({ command }) => command.sequel === this.#command);
  }

  /** An agent of version 1.5.0 cannot mark its runs, but its successor can. */
  #canMark(host: Host): boolean {
    return this.present.includes(host) && host.upgradedMs < this.#command.startMs;
  }

  /** True if a later attempt can still belong to a release before the rollback. */
  #isOfPast(attempt: Attempt): boolean {
    return (this.#ledger.senderOf(attempt)?.startMs ?? 0) < this.#command.startMs &&
      !attempt.command?.isRollback;
  }

  #countOf(sending: Sending): Certainty {
    const { command, isRelease, isInOrder } = sending;
    if (sending === this.#own) return YES;
    const hasPlace = isInOrder || this.stops(command) === YES;
    const concerns = any(this.selected.map((host) => this.#concerns(sending, host)));
    // Without a selection, a member that is no target may know the release too.
    return all([isRelease, yesOrMaybe(hasPlace), any([concerns, maybeIf(!this.#command.hasSelection)])]);
  }

  /** A release concerns its targets, and the hosts that have caught up with it. YES also means that the host tells so. */
  #concerns(sending: Sending, host: Host): Certainty {
    const ledger = this.#ledger;
    const { command, version } = sending;
    const { startMs } = this.#command;
    const hasHeard = !command.isEvent && !command.isOld && host.upgradedMs < command.startMs &&
      takesPart(ledger.world, host, command) && host.up.always(command.startMs, startMs);
    const asTarget = all([selects(command, host), yesOrMaybe(hasHeard)]);
    const byRuns = ledger.pastOf(host, this.#command)
      .filter((attempt) => attempt.version === version && attempt.atMs >= command.startMs)
      .map((attempt) =>
        yesOrMaybe(
          attempt.run !== undefined && ledger.senderOf(attempt) === command && !attempt.command?.isRollback &&
            isRemembered(attempt, startMs) === YES,
        )
      );
    return all([any([asTarget, ...byRuns]), yesOrMaybe(this.present.includes(host))]);
  }

  #takes(sending: Sending): Certainty {
    const { command, version, isRelease } = sending;
    if (this.#command.payload !== "") {
      return all([
        sure(version !== this.#command.payload),
        any([isRelease, MAYBE]),
        this.#isSinceNamed(command.startMs),
      ]);
    }
    const later = this.#ledger.sendings.filter((each) => each.command.startMs > command.startMs);
    const isLast = all([this.#counts.get(sending)!, ...later.map((each) => this.#keepsRow(each, version))]);
    const isStopped = all([this.stops(command), any([isRelease, MAYBE])]);
    const precedesStopped = later.some((each) => each.version === version && this.stops(each.command) !== NO);
    return any([isLast, isStopped, maybeIf(precedesStopped)]);
  }

  /** Whether a later command leaves a release of this version among the last ones. */
  #keepsRow(later: Sending, version: string): Certainty {
    if (later.version === version) return YES;
    // The rules leave open whether a release that was taken back still parts two releases of one version.
    const isBetween = [...this.#counts].some(([each, counts]) =>
      each.version === version && each.command.startMs > later.command.startMs && counts !== NO
    );
    return any([not(this.#counts.get(later)!), maybeIf(isBetween && later.isTakenBack !== NO)]);
  }

  /** Whether the first release of the named version has begun before this time. */
  #isSinceNamed(ms: number): Certainty {
    const named = this.#ledger.sendings.filter(({ version, isRelease }) =>
      version === this.#command.payload && isRelease !== NO
    );
    return any(
      named.map((each) =>
        each.command.startMs < ms ? any([this.#counts.get(each)!, MAYBE]) : maybeIf(!each.isInOrder)
      ),
    );
  }
}
