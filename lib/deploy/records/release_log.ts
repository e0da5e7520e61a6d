/**
 * Keeps a release history for each event name. The history records how each release ended and whether it was rolled
 * back on this host. It is saved in the `<snapshot path>.extra` file.
 *
 * Every member keeps the list of releases, so that the list is still available if a bad release takes down all the
 * hosts that installed it.
 */
import { setNewest } from "../../base/newest_entries.ts";
import { FLAG, listOf, NUMBER, objectOf, type Of, toStored } from "../../base/schema.ts";
import { isNewer } from "../../serf/event_log/newest_events.ts";
import type { ExtraFile } from "../../support/extra_file.ts";
import { RELEASE_END, type ReleaseEnd } from "../model/inventory.ts";
import {
  byRevision,
  OPTIONAL_RELEASE_FIELDS,
  type Release,
  RELEASE_FIELDS,
  ROLE,
  type Role,
  ROLES,
  ROLLBACK_MARK,
  type RollbackMark,
} from "../model/release.ts";
import {
  markOfRollout,
  RELEASE_OUTCOME,
  type ReleaseOutcome,
  revisionOfOutcome,
} from "../model/release_outcome.ts";
import { isSameRevision, type Revision } from "../../retained/revision.ts";
import { identityOf, isSameIdentity, type VersionIdentity } from "../model/version_identity.ts";
import type { Turn } from "../peers/calls.ts";
import { newestAmong } from "./handler_cursors.ts";

/** Only the leader of a release records its `end`. */
const ENTRY = objectOf(
  { ...RELEASE_FIELDS, atMs: NUMBER, role: ROLE, end: RELEASE_END, hasSucceeded: FLAG, isPromoted: FLAG },
  [
    ...OPTIONAL_RELEASE_FIELDS,
    "end",
    "hasSucceeded",
    "isPromoted",
  ],
);
export type LoggedRelease = Of<typeof ENTRY>;

/** All lists are ordered oldest first. */
const NAME_LOG = objectOf({
  releases: listOf(ENTRY),
  outcomes: listOf(RELEASE_OUTCOME),
  marks: listOf(ROLLBACK_MARK),
});
export type NameLog = Of<typeof NAME_LOG>;

const EMPTY: NameLog = { releases: [], outcomes: [], marks: [] };
const PREFIX = "releases of ";
const NAMES_MAX = 256;
/**
 * Applies separately to this host's releases and to all other releases, so that staging releases do not push out
 * production releases. Outcomes are limited in the same way.
 */
const RELEASES_MAX = 16;
/** This many recent rollback marks are kept even if they match no recorded run, because a run may still be open. */
const NEWEST_MARKS = 4;
const MARKS_MAX = 24;

export class ReleaseLog {
  readonly #extras: ExtraFile;
  /** Ordered from least to most recently changed. */
  readonly #names = new Map<string, NameLog>();
  readonly #turns = new Map<string, Turn>();

  /** @param isForeign true if the stored logs come from another host's disk image. */
  constructor(extras: ExtraFile, isForeign: boolean) {
    this.#extras = extras;
    for (const key of extras.keys(PREFIX)) {
      if (isForeign) extras.set(key, undefined);
      else this.#names.set(key.slice(PREFIX.length), extras.get(key, NAME_LOG) ?? EMPTY);
    }
  }

  /** Most recently changed first. */
  get names(): string[] {
    return [...this.#names.keys()].reverse();
  }

  /** The returned log is immutable. Each update replaces it with a new object. */
  of(name: string): NameLog {
    return this.#names.get(name) ?? EMPTY;
  }

  /** The newest release or rollback. */
  newestRevision(name: string): Revision | undefined {
    const { releases, marks } = this.of(name);
    return newestAmong([...releases.map(({ revision }) => revision), ...marks.map(({ until }) => until)]);
  }

  /** The most recently requested rollout that has had its turn here since the agent started. */
  lastTurn(name: string): Turn | undefined {
    return this.#turns.get(name);
  }

  onTurn(name: string, turn: Turn): void {
    const known = this.#turns.get(name);
    if (known === undefined || !isNewer(known.revision, turn.revision)) {
      setNewest(this.#turns, name, turn, NAMES_MAX);
    }
  }

  /** Adds a release, amends it, or raises this member's role in it. */
  add(name: string, release: Release, role: Role, wallMs: number): void {
    const log = this.of(name);
    const known = log.releases.find(({ revision }) => isSameRevision(revision, release.revision));
    const isRaised = known === undefined || ROLES.indexOf(role) > ROLES.indexOf(known.role);
    if (!isRaised && (known.isAmended || !release.isAmended)) return;
    const entry = {
      ...known,
      ...known?.isAmended ? known : release,
      atMs: known?.atMs ?? Math.round(wallMs),
      role: isRaised ? role : known.role,
    };
    const all = [...log.releases.filter((each) => each !== known), entry].sort(byRevision);
    const groups = Map.groupBy(all, (each) => each.role === "other").values();
    const releases = [...groups].flatMap((group) => group.slice(-RELEASES_MAX)).sort(byRevision);
    this.#set(name, { ...log, releases });
    // After a power failure, the leader needs this entry to record that the release was interrupted.
    void this.#extras.save();
  }

  /** Records how a release led by this member ended. */
  end(name: string, revision: Revision, end: ReleaseEnd): void {
    const log = this.of(name);
    const releases = log.releases.map((each) =>
      isSameRevision(each.revision, revision) ? { ...each, end } : each
    );
    if (releases.length > 0) this.#set(name, { ...log, releases });
  }

  /**
   * Records that this member's restart interrupted a release that it was leading. Marks the version bad, unless it
   * succeeded before. The other members are not told, because this member has not reconnected to them yet.
   * @param self the name of this member.
   */
  cut(name: string, revision: Revision, self: string): void {
    this.end(name, revision, "cut");
    const { releases } = this.of(name);
    const release = releases.find((each) => isSameRevision(each.revision, revision));
    if (release === undefined || release.isWithdrawn) return;
    const version = identityOf(release);
    if (releases.some((each) => each.hasSucceeded && isSameIdentity(identityOf(each), version))) return;
    const hosts = release.isSelection && release.targets;
    this.addOutcome(name, {
      kind: "failed",
      mark: markOfRollout(version, revision),
      wasStopped: true,
      ...hosts && { hosts },
    }, self);
  }

  /**
   * Adds an outcome. A success is added to the list only if it clears an earlier, unsuccessful outcome of its version.
   * @param self the name of this member.
   */
  addOutcome(name: string, outcome: ReleaseOutcome, self: string): void {
    const [version] = outcome.mark.versions;
    if (outcome.isForAll && version !== undefined) this.promote(name, version);
    const log = this.of(name);
    const isSuccess = outcome.kind === "succeeded";
    const hasSucceeded = ({ revision }: LoggedRelease) =>
      isSuccess && isSameRevision(revision, revisionOfOutcome(outcome));
    const releases = log.releases.map((each) => hasSucceeded(each) ? { ...each, hasSucceeded: true } : each);
    const isAboutSame = ({ kind, mark }: ReleaseOutcome) =>
      kind !== "succeeded" &&
      mark.versions.some((each) => each.version === version?.version);
    const added = !isSuccess || log.outcomes.some(isAboutSame) ? [outcome] : [];
    if (added.length === 0 && !log.releases.some(hasSucceeded)) return;
    const all = [...log.outcomes.filter((each) => subjectOf(each) !== subjectOf(outcome)), ...added];
    const groups = Map.groupBy(all, ({ hosts }) => hosts?.includes(self) ?? true).values();
    const kept = new Set(groups.flatMap((group) => group.slice(-RELEASES_MAX)));
    this.#set(name, { ...log, releases, outcomes: all.filter((each) => kept.has(each)) });
    if (added.length > 0) void this.#extras.save();
  }

  /** Records that a version belongs to every host, even though its releases selected only some. */
  promote(name: string, version: VersionIdentity): void {
    const log = this.of(name);
    const isDue = (each: LoggedRelease) =>
      each.isSelection && !each.isPromoted && isSameIdentity(identityOf(each), version);
    if (!log.releases.some(isDue)) return;
    const releases = log.releases.map((each) => isDue(each) ? { ...each, isPromoted: true } : each);
    this.#set(name, { ...log, releases });
  }

  /** Adds a rollback mark. @param isInUse returns true if an earlier mark still applies to a run. */
  mark(name: string, mark: RollbackMark, isInUse: (mark: RollbackMark) => boolean): void {
    const log = this.of(name);
    const others = log.marks.filter(({ until }) => !isSameRevision(until, mark.until));
    const kept = others.filter((each, index) => index > others.length - NEWEST_MARKS || isInUse(each));
    this.#set(name, { ...log, marks: [...kept, mark].slice(-MARKS_MAX) });
    void this.#extras.save();
  }

  #set(name: string, log: NameLog): void {
    this.#names.delete(name);
    this.#names.set(name, log);
    this.#extras.set(PREFIX + name, toStored(NAME_LOG, log));
    if (this.#names.size <= NAMES_MAX) return;
    const oldest = this.#names.keys().next().value!;
    this.#names.delete(oldest);
    this.#extras.set(PREFIX + oldest, undefined);
  }
}

/** A repeated rollback or success replaces the earlier record, so that repeats do not push out other outcomes. */
function subjectOf({ kind, hosts, mark: { versions, to, since } }: ReleaseOutcome): string {
  return JSON.stringify([kind, hosts, versions, to, kind !== "succeeded" && since]);
}
