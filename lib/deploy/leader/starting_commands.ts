/**
 * Tracks the commands that have no running rollout yet, because they are uploading files or planning. Without this, a
 * rollback could not see the release that it is meant to undo, and would undo the previous one.
 */
import { peersOf } from "../../peers/roster.ts";
import type { LeaderContext } from "../fleet/leader_context.ts";
import { userOf } from "../model/labels.ts";
import { areFew, type Release } from "../model/release.ts";
import { markOfRollout } from "../model/release_outcome.ts";
import type { CommonRequest } from "../model/request.ts";
import { RECORD_OUTCOME, RECORD_RELEASE, RECORD_RESULT, type StopRequest } from "../peers/calls.ts";

/** What a command tells its agent first. */
export interface Announcement extends Pick<CommonRequest, "name" | "filterNodes" | "filterTags" | "user"> {
  /** The version that it would release. Undefined for a rollback, and for a command that can only be a repair. */
  readonly version?: string | undefined;
  readonly isRollback?: boolean;
}

export interface StartingCommand extends Announcement {
  /** On the monotonic clock. */
  readonly requestedMs: number;
  /** Undefined without a filter. */
  readonly selected: readonly string[] | undefined;
  /** Why the command was cancelled, or "". */
  readonly why: string;
  /** Call this when the command has started its rollout, or has ended. */
  end(): void;
}

/** Which commands to stop. */
export interface StopOrder extends Pick<StopRequest, "name" | "targets" | "rollback"> {
  readonly why: string;
  /** A command that was requested later continues. */
  readonly beforeMs: number;
}

/** @param why see {@linkcode StartingCommand.why}. */
export function cancelledText(why: string): string {
  return `${why} before it reached any host`;
}

export class StartingCommands {
  readonly #leader: LeaderContext;
  readonly #commands = new Set<StartingCommand & { why: string }>();

  constructor(leader: LeaderContext) {
    this.#leader = leader;
  }

  add(
    announced: Announcement,
    requestedMs: number,
    selected: readonly string[] | undefined,
  ): StartingCommand {
    const command = {
      ...announced,
      requestedMs,
      selected,
      why: "",
      end: () => void this.#commands.delete(command),
    };
    this.#commands.add(command);
    return command;
  }

  /** True if a rollout of this event is starting. */
  hasRollout(name: string): boolean {
    return this.#commands.values().some((command) => command.name === name && !command.isRollback);
  }

  /** @returns true if a command was cancelled. */
  cancel({ name, targets, rollback, why, beforeMs }: StopOrder): boolean {
    const wanted = targets && new Set(targets);
    const sharedBy = ({ selected }: StartingCommand) =>
      selected?.filter((member) => wanted?.has(member) ?? true);
    // Two rollbacks must not cancel each other.
    const commands = [...this.#commands].filter((command) =>
      command.name === name && command.requestedMs <= beforeMs && !(rollback && command.isRollback) &&
      sharedBy(command)?.length !== 0
    );
    for (const command of commands) {
      command.why = why;
      command.end();
      this.#recordNotBegun(command, sharedBy(command), rollback?.stamp);
    }
    return commands.length > 0;
  }

  /**
   * Records the command as a release that never began, so that no plain rollback undoes the release before it. This
   * member has the record when the call returns.
   * @param shared some of the selected members, to list if all of them are too many.
   */
  #recordNotBegun(
    { name, version, user = "", selected, why }: StartingCommand,
    shared: readonly string[] | undefined,
    stamp: number | undefined,
  ): void {
    const { cluster: { calls, order, roster, self: from }, records, retained } = this.#leader;
    if (version === undefined) return;
    const known = [records.releases.newestRevision(name), retained.table.get(name)?.revision];
    const revision = order.nextRevision(name, [stamp, ...known.map((each) => each?.stamp)]);
    const targets = selected && [selected, shared!, shared!.slice(0, 1)].find(areFew);
    const release: Release = {
      revision,
      version,
      isCancelled: true,
      namedFiles: [],
      keptFrom: "",
      retains: false,
      by: userOf(user),
      from,
      isSelection: selected !== undefined,
      ...targets && { targets },
    };
    const outcome = { kind: "not-begun", mark: markOfRollout({ version, files: "" }, revision) } as const;
    const end = { summary: "Stopped: 0 ok", fault: cancelledText(why), exitCode: 1 };
    const rollout = { stamp: revision.stamp, version, by: release.by, from, isCancelled: true, end };
    void calls.askEach([from, ...peersOf(roster)], (member) =>
      Promise.all([
        calls.ask(member, RECORD_RELEASE, { name, release, role: "other" }),
        calls.ask(member, RECORD_OUTCOME, { name, outcome }),
        calls.ask(member, RECORD_RESULT, { name, rollout }),
      ]));
  }
}
