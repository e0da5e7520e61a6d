/**
 * Provides read-only access to this host's deployment history, for agents that coordinate rollouts. Also determines
 * whether a deployment is a _release_, meaning that it changes this host's version.
 */
import { omit } from "../../base/collections.ts";
import type { Clock } from "../../base/ports.ts";
import { ageAt } from "../../base/wall_time.ts";
import { isNewer } from "../../serf/event_log/newest_events.ts";
import type { LocalSetManager } from "../file_sets/local_set_manager.ts";
import { versionIn } from "../../retained/entry.ts";
import {
  belongsTo,
  byRevision,
  changesGoodVersion,
  eventRevisionOf,
  type GoodVersion,
  goodVersionOf,
  type Intent,
  isMarkedBy,
  type KnownRelease,
  type PastRun,
} from "../model/release.ts";
import { isSameRevision, type Revision } from "../../retained/revision.ts";
import type { RunRequest } from "../model/run_request.ts";
import { identityOf, isCompatible, type VersionIdentity } from "../model/version_identity.ts";
import type { ToldRelease, Turn } from "../peers/calls.ts";
import { newestAmong, newestOf, newestRevision } from "../records/handler_cursors.ts";
import { type MarkedRun, markRuns } from "../records/marked_runs.ts";
import { isSameVersion, type RecordedRun } from "../records/record.ts";
import type { Records } from "../records/records.ts";
import type { RetainedValues } from "../../retained/retained_values.ts";

/** A survey reply has no use for these fields of a release, and little space. */
const UNTOLD_FIELDS = ["targets", "namedFiles", "retains", "away", "keptFrom", "unchanged"] as const;

interface Sources {
  readonly records: Records;
  readonly retained: RetainedValues;
  readonly files: LocalSetManager;
  readonly clock: Clock;
}

export class HostHistory {
  readonly #host: Sources;

  constructor(host: Sources) {
    this.#host = host;
  }

  /**
   * Returns the runs, oldest first. A release that skipped this host because it was already current is included as a
   * successful run.
   * @param marked the recorded runs, plus any open runs to include.
   */
  runsOf(name: string, marked: readonly MarkedRun[] = this.#host.records.markedRuns(name)): PastRun[] {
    const { releases, marks } = this.#host.records.releases.of(name);
    const runs: PastRun[] = marked.map(({ recorded, ...run }) => ({
      ...run,
      ...this.#host.files.buildOf(name, recorded.files),
      ageMs: this.#age(recorded),
      ...!recorded.intent && !recorded.files && { mayLackFiles: true },
    }));
    for (const { role, revision, version, files, by, from, atMs, isMixed } of releases) {
      if (role !== "current" || isMixed) continue;
      const release = { revision, version, ...files && { files }, by, from };
      const run = { ...release, intent: "release", state: "ok", wasCurrent: true } as const;
      const before = runs.findLastIndex(({ revision }) =>
        revision === undefined || !isNewer(revision, release.revision)
      );
      const isTakenBack = marks.some((mark) => isMarkedBy(mark, run));
      runs.splice(before + 1, 0, { ...run, isTakenBack, ageMs: this.#age({ atMs }) });
    }
    return runs;
  }

  /**
   * Returns the known releases, oldest first. Combines the rollouts in the release log with the releases known only
   * from their runs: plain events, and rollouts in old records.
   */
  releasesOf(name: string): KnownRelease[] {
    const { records } = this.#host;
    const logged = records.releases.of(name).releases.map(({ atMs, role, end: _, ...release }) => ({
      ...release,
      ageMs: this.#age({ atMs }),
      isTarget: role !== "other",
    }));
    const others = records.markedRuns(name).flatMap(
      ({ recorded, intent, revision, version, files, by, from }) => {
        const isLogged = recorded.way === "rollout" && recorded.intent !== undefined;
        if (intent !== "release" || isLogged || revision === undefined || version === undefined) return [];
        const release = { revision, version, ...files && { files }, by, from, ageMs: this.#age(recorded) };
        return { ...release, isTarget: true, ...recorded.way === "event" && { isSelection: false } };
      },
    );
    return [...logged, ...others].sort(byRevision);
  }

  /** Describes the newest known release for a survey reply. */
  lastRelease(name: string): ToldRelease | undefined {
    const { records } = this.#host;
    const newest = this.#newestRelease(name);
    if (newest === undefined) return undefined;
    const release = omit(newest, [...UNTOLD_FIELDS, "isPromoted", "isTarget", "hasSucceeded"]);
    const { releases, marks } = records.releases.of(name);
    const end = releases.find(({ revision }) => isSameRevision(revision, release.revision))?.end;
    const runs = records.markedRuns(name);
    const last = runs.findLast((run) => belongsTo(run, release));
    const isMarked = marks.some((mark) => isMarkedBy(mark, { ...release, intent: "release" }));
    return {
      name,
      ...release,
      isTakenBack: last?.isTakenBack ?? isMarked,
      isInUse: last !== undefined && last === runs.at(-1) && !last.isTakenBack,
      ...end && { end },
    };
  }

  /** Returns the last release's run, if it failed on this host and the release was rolled back. */
  failedRun(name: string): RecordedRun | undefined {
    const { records } = this.#host;
    const release = this.#newestRelease(name);
    if (release === undefined) return undefined;
    const { runs } = records.of(name);
    // Include runs that failed before their handlers started, because such a failure may have caused the rollback.
    const marked = markRuns(runs.map(({ hasNotBegun: _, ...run }) => run), records.releases.of(name).marks);
    const index = marked.findLastIndex((run) => belongsTo(run, release));
    return marked[index]?.isTakenBack && marked[index].state === "failed" ? runs[index] : undefined;
  }

  /** If the run returned this host to an earlier version, finds the release of that version. */
  releaseRestoredBy(name: string, recorded: RecordedRun): KnownRelease | undefined {
    const runs = this.#host.records.markedRuns(name);
    const index = runs.findIndex((run) => run.recorded === recorded);
    const [before, run] = [runs[index - 1], runs[index]];
    if (run?.intent !== "rollback" && run?.intent !== "repair") return undefined;
    if (run.intent === "repair" && (before === undefined || isSameVersion(before.recorded, recorded))) {
      return undefined;
    }
    return this.releasesOf(name).findLast((release) => belongsTo(run, release));
  }

  /** @param before if set, the retained value counts only if it is older. */
  goodVersion(name: string, before?: Revision): GoodVersion | undefined {
    const { retained, records, files } = this.#host;
    const entry = retained.table.valueOf(name);
    const value = entry && { ...versionIn(entry), ...files.retainedOf(name), revision: entry.revision };
    const counts = value !== undefined && (before === undefined || isNewer(before, value.revision)) &&
      !records.releases.of(name).marks.some((mark) => isMarkedBy(mark, { ...value, intent: "catch-up" }));
    return goodVersionOf(this.runsOf(name), counts ? value : undefined);
  }

  /** The newest request that started here: either a rollout that got its lease, or a plain event that was a release. */
  lastTurn(name: string): Turn | undefined {
    const { records } = this.#host;
    const run = records.markedRuns(name).findLast(({ recorded, intent }) =>
      recorded.way === "event" && intent === "release"
    );
    const event = run?.revision &&
      { ...identityOf(run), revision: run.revision, by: run.by, from: run.from, isRelease: true };
    return newestOf([records.releases.lastTurn(name), event].flatMap((turn) => turn ?? []));
  }

  /** True if the last release of this version was rolled back here. */
  isTakenBack(name: string, identity: VersionIdentity): boolean {
    const runs = this.#host.records.markedRuns(name);
    return runs.findLast((run) => isCompatible(identityOf(run), identity))?.isTakenBack ?? false;
  }

  /**
   * Returns the record fields that say why a run happened. For a rollout, only the leader knows the intent.
   * @param files the ID of the run's file set, or "".
   */
  reasonOf(
    request: RunRequest,
    revision: Revision | undefined,
    files: string,
  ): { readonly intent?: Intent; readonly eventRevision?: Revision } {
    const { trigger, name, intent } = request;
    if (request.isForSecrets) return { intent: "repair" };
    if (trigger !== "event") {
      return trigger === "catch-up" ? { intent: trigger } : { ...intent && { intent } };
    }
    const identity = { version: versionIn(request).version, files };
    const isRelease = changesGoodVersion(identity, this.goodVersion(name, revision), true);
    return {
      intent: isRelease ? "release" : "repair",
      ...revision === undefined && { eventRevision: this.#revisionOfEvent(request) },
    };
  }

  /** Orders an event that has no revision after all deployments known to this host. */
  #revisionOfEvent({ name, lTime }: RunRequest): Revision {
    const { records, retained } = this.#host;
    const known = [
      newestRevision(records.of(name)),
      retained.table.get(name)?.revision,
      records.releases.newestRevision(name),
    ];
    return eventRevisionOf(newestAmong(known)?.stamp ?? 0, lTime);
  }

  #newestRelease(name: string): KnownRelease | undefined {
    return this.releasesOf(name).findLast(({ isWithdrawn }) => !isWithdrawn);
  }

  #age({ atMs }: { readonly atMs: number }): number {
    return ageAt(this.#host.clock.wallMs(), atMs);
  }
}
