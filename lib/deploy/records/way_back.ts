/** Reads from the runs of the hosts which version is the newest, which were taken back, and where a rollback goes. */
import type { RunSummary } from "../model/inventory.ts";
import type { Origin, Version } from "../model/progress.ts";
import type { HeardRollout } from "../peers/calls.ts";

/** The runs of one name for each host, the newest first. */
export type Histories = ReadonlyMap<string, readonly RunSummary[]>;

/** A start of a version on a host. For a roll-out of which no record is left, the host is missing. */
interface Start extends Origin {
  readonly member?: string;
  /**
   * True if this entry does not show a new roll-out of the version. That applies to a catch-up, and to a roll-out that
   * members remember if the hosts have also recorded its runs.
   */
  readonly isEcho: boolean;
}

/**
 * Replays the starts on all hosts in the order of their times. A host that goes from a newer version to an older one
 * takes the newer one back.
 */
export class VersionOrder {
  readonly #histories: Histories;
  /** The oldest first, by their first runs. A version that is rolled out again after a way back comes last. */
  readonly #origins = new Map<string, Origin>();
  /** Each version that was taken back, with the one that a host has gone to. */
  readonly #takenBack = new Map<string, string>();

  /** @param heard roll-outs and retained values. The hosts that have run them first may be gone. */
  constructor(histories: Histories, heard: readonly Omit<HeardRollout, "stamp" | "isTarget">[] = []) {
    this.#histories = histories;
    const starts = [...histories].flatMap(([member, runs]) => startsOf(member, runs));
    const isRecorded = ({ version, ageMs }: Origin) =>
      starts.some((start) => start.version === version && start.ageMs <= ageMs);
    const present = new Map<string | undefined, string>();
    const all: Start[] = [...starts, ...heard.map((each) => ({ ...each, isEcho: isRecorded(each) }))];
    for (const start of all.sort((a, b) => b.ageMs - a.ageMs)) {
      this.#onStart(start, present.get(start.member));
      if (start.member !== undefined) present.set(start.member, start.version);
    }
  }

  /** The oldest first. */
  get versions(): string[] {
    return [...this.#origins.keys()];
  }

  originOf(version: string): Origin | undefined {
    return this.#origins.get(version);
  }

  isTakenBack(version: string): boolean {
    return this.#takenBack.has(version);
  }

  /** The versions that are newer than all of these. */
  after(known: readonly string[]): string[] {
    const { versions } = this;
    return versions.slice(versions.findLastIndex((version) => known.includes(version)) + 1);
  }

  /** The hosts that have begun one of these versions, and have had no success with another one since. */
  hostsWith(versions: readonly string[]): string[] {
    const isOne = ({ version }: RunSummary) => version !== undefined && versions.includes(version);
    return [...this.#histories].filter(([, runs]) => {
      const last = runs.find((run) => isOne(run) || run.state === "ok");
      return last !== undefined && isOne(last);
    }).map(([member]) => member);
  }

  /**
   * Where the hosts with this version would go back to: each earlier version, with its hosts. If no such host has an
   * earlier version, the answer is that of a former rollback, or else comes from all hosts.
   */
  waysBack(bad: string): Map<string, string[]> {
    const answers = this.#answers(this.hostsWith([bad]), bad);
    if (answers.size > 0) return answers;
    const taken = this.#takenBack.get(bad);
    return taken !== undefined && !this.isTakenBack(taken)
      ? new Map([[taken, []]])
      : this.presentVersions(bad);
  }

  /** Where all hosts would go back to after a run of this version: each answer with its hosts. */
  presentVersions(bad: string): Map<string, string[]> {
    return this.#answers([...this.#histories.keys()], bad);
  }

  /** The version with its payload, if a list of runs has that. */
  find(wanted: string): Version {
    const run = [...this.#histories.values()].flat().find(({ version, payload }) =>
      version === wanted && payload !== undefined
    );
    return { version: wanted, ...run && { payload: run.payload! } };
  }

  #answers(members: readonly string[], bad: string): Map<string, string[]> {
    const answers = new Map<string, string[]>();
    for (const member of members) {
      const version = this.#before(this.#histories.get(member)!, bad);
      if (version !== undefined) answers.set(version, answers.get(version) ?? []).get(version)!.push(member);
    }
    return answers;
  }

  /**
   * Where one host would go back to: the version to which its rollback has already begun, or else its last good one.
   */
  #before(runs: readonly RunSummary[], bad: string): string | undefined {
    const isGood = (version: string | undefined) => version !== bad && !this.isTakenBack(version ?? bad);
    const [last] = runs;
    if (last?.version !== undefined && last.version === this.#takenBack.get(bad) && isGood(last.version)) {
      return last.version;
    }
    // The search ends at the run of an older agent, whose version is unknown.
    return runs.find(({ version, state }) => version === undefined || state === "ok" && isGood(version))
      ?.version;
  }

  /** Applies one start to the order. @param left the version that the host had begun before. */
  #onStart({ version, by, from, ageMs, isEcho }: Start, left: string | undefined): void {
    const { versions } = this;
    const rank = versions.indexOf(version);
    const isBack = rank >= 0 && left !== undefined && rank < versions.indexOf(left);
    const isAgain = !isEcho && left !== version && this.#takenBack.delete(version);
    if (isBack) this.#takenBack.set(left, version);
    else if (isAgain) this.#origins.delete(version);
    if (!this.#origins.has(version)) this.#origins.set(version, { version, by, from, ageMs });
  }
}

/** The oldest first. A step of the host's clock must not change their order, so no age is below that of a later run. */
function startsOf(member: string, runs: readonly RunSummary[]): Start[] {
  let ageMs = 0;
  return runs.flatMap(({ version, by, from, way, ...run }) => {
    ageMs = Math.max(ageMs, run.ageMs);
    return version === undefined ? [] : { version, by, from, ageMs, member, isEcho: way === "catch-up" };
  }).reverse();
}
