/** Remembers, for each name, the newest event that this host has run. So nothing runs twice, or after something newer. */
import type { Clock } from "../../base/ports.ts";
import { FLAG, NUMBER, objectOf, type Of, repair, TEXT } from "../../base/schema.ts";
import type { FailedRun } from "../../health/deployments.ts";
import { isNewer } from "../../serf/event_log/newest_events.ts";
import type { SavedNotes } from "../../handlers/saved_events.ts";
import { isValidPlace, PLACE, type Place } from "../retained/entry.ts";

const NAMES_MAX = 4_096;

/**
 * Catching up runs only the handlers with `retained`. So `any` is the newest place for which a handler has started, and
 * `all` the newest for which all were meant. `failure` is about `any`.
 */
const RECORD = objectOf(
  { name: TEXT, any: PLACE, all: PLACE, atMs: NUMBER, isRunning: FLAG, failure: TEXT },
  ["all"],
);
type RunRecord = Of<typeof RECORD>;
type Places = Pick<RunRecord, "any" | "all">;

/** An event with its place, for all matching handlers or only for those with `retained`. */
export interface Claim {
  readonly name: string;
  readonly place: Place;
  readonly scope: keyof Places;
}

export class RunRecords {
  /** `claimed` includes the runs that still wait. `saved` does not, because a restart ends the wait of a roll-out. */
  readonly #names = new Map<string, { claimed: Places; saved?: RunRecord }>();
  readonly #notes: SavedNotes | undefined;
  readonly #clock: Pick<Clock, "wallMs">;
  readonly #isKept: (name: string) => boolean;

  /** @param isKept true for a name that must not be forgotten. */
  constructor(
    notes: SavedNotes | undefined,
    clock: Pick<Clock, "wallMs">,
    isKept: (name: string) => boolean,
  ) {
    this.#notes = notes;
    this.#clock = clock;
    this.#isKept = isKept;
    for (const record of (notes?.restored ?? []).map((note) => repair(RECORD, note))) {
      const failure = record.failure || (record.isRunning ? "the agent has ended during the run" : "");
      const isValid = isValidPlace(record.any) && isValidPlace(record.all ?? record.any);
      if (isValid) {
        this.#names.set(record.name, { claimed: record, saved: { ...record, isRunning: false, failure } });
      }
    }
    if (notes !== undefined) {
      notes.current = () => [...this.#names.values()].flatMap(({ saved }) => saved ?? []);
    }
  }

  get failures(): FailedRun[] {
    return [...this.#names.values()].flatMap(({ saved }) =>
      saved?.failure ? { name: saved.name, atMs: saved.atMs, failure: saved.failure } : []
    );
  }

  get places(): [name: string, place: Place][] {
    return Array.from(this.#names, ([name, { claimed }]) => [name, claimed.any]);
  }

  /** The newest place that has run or waits. */
  last(name: string, scope: Claim["scope"] = "any"): Place | undefined {
    return this.#names.get(name)?.claimed[scope];
  }

  isNew({ name, place, scope }: Claim): boolean {
    const last = this.last(name, scope);
    return last === undefined || isNewer(place, last);
  }

  /** Call this method when a run begins to wait. */
  claim(claim: Claim): void {
    const known = this.#names.get(claim.name);
    this.#names.delete(claim.name);
    this.#names.set(claim.name, { ...known, claimed: raised(known?.claimed, claim) });
    if (this.#names.size > NAMES_MAX) {
      this.#names.delete(this.#names.keys().find((name) => !this.#isKept(name))!);
    }
  }

  /** Takes back the claim of a run that will never start. */
  release({ name, place }: Claim): void {
    const { claimed, saved } = this.#names.get(name) ?? {};
    if (claimed?.any !== place) return;
    if (saved === undefined) this.#names.delete(name);
    else this.#names.set(name, { claimed: saved, saved });
  }

  /** Call this method before a handler starts. The record reaches the disk with that start. */
  onStart(claim: Claim): void {
    const saved = this.#names.get(claim.name)?.saved;
    const places = raised(saved, claim);
    const state = { atMs: Math.round(this.#clock.wallMs()), isRunning: true, failure: "" };
    if (places.any !== saved?.any) this.#save({ name: claim.name, ...places, ...state });
    else if (places.all !== saved.all) this.#save({ ...saved, ...places });
  }

  /** The first failure counts. */
  onEnd({ name, place }: Claim, failure: string): void {
    const saved = this.#names.get(name)?.saved;
    if (saved === undefined || isNewer(saved.any, place) || isNewer(place, saved.any)) return;
    if (saved.isRunning || failure !== "") {
      this.#save({ ...saved, isRunning: false, failure: saved.failure || failure });
    }
  }

  #save(saved: RunRecord): void {
    this.#names.set(saved.name, { claimed: this.#names.get(saved.name)?.claimed ?? saved, saved });
    this.#notes?.append(saved);
  }
}

function raised(places: Places | undefined, { place, scope }: Claim): Places {
  const newest = (known: Place | undefined) => known === undefined || isNewer(place, known) ? place : known;
  const all = scope === "all" ? newest(places?.all) : places?.all;
  return { any: newest(places?.any), ...all && { all } };
}
