/**
 * Records which files belong to each retained value. A retained value is an event payload, such as `v2`, that the
 * cluster keeps so that new and returning hosts can deploy it.
 *
 * This mapping needs its own storage, because the retained value format has no field for files. The deployment records
 * cannot be used either, because old records are eventually discarded.
 */
import { listOf, objectOf, type Of, toStored } from "../../base/schema.ts";
import { isValidSet } from "../../transfer/file_set.ts";
import type { ExtraFile } from "../../support/extra_file.ts";
import { isSameRevision, type Revision, REVISION_FIELD } from "../../retained/revision.ts";
import { VALUES_MAX } from "../../retained/retained_table.ts";
import { SENT_SET, type SentSet } from "../model/origins.ts";
import { isEmptySet } from "./empty_set.ts";

const PREFIX = "files of ";
const SETS_BY_REVISION = listOf(objectOf({ revision: REVISION_FIELD, set: SENT_SET }));
/** Enough for every retained value, plus the same number of rollouts that are not retained yet. */
const NAMES_MAX = 2 * VALUES_MAX;

export class ValueSets {
  readonly #extras: ExtraFile;
  readonly #retainedRevision: (name: string) => Revision | undefined;
  /** At most two sets per name: one for the retained value, and one for a rollout that is about to be retained. */
  readonly #byName = new Map<string, Of<typeof SETS_BY_REVISION>>();

  /** @param retainedRevision returns the revision of an event's current retained value. */
  constructor(
    extras: ExtraFile,
    retainedRevision: (name: string) => Revision | undefined,
  ) {
    this.#extras = extras;
    this.#retainedRevision = retainedRevision;
    for (const key of extras.keys(PREFIX)) {
      const stored = extras.get(key, SETS_BY_REVISION) ?? [];
      this.#byName.set(
        key.slice(PREFIX.length),
        stored.filter(({ set }) => isValidSet(set) || isEmptySet(set)),
      );
    }
  }

  at(name: string, revision: Revision | undefined): SentSet | undefined {
    return this.#byName.get(name)?.find((each) => isSameRevision(each.revision, revision))?.set;
  }

  add(name: string, revision: Revision, set: SentSet): void {
    if (this.at(name, revision) !== undefined) return;
    const retained = this.#retainedRevision(name);
    const kept = (this.#byName.get(name) ?? []).filter((each) => isSameRevision(each.revision, retained));
    // Delete first, to keep the map ordered by last change.
    this.#byName.delete(name);
    this.#byName.set(name, [...kept, { revision, set }]);
    this.#extras.set(PREFIX + name, toStored(SETS_BY_REVISION, this.#byName.get(name)));
    if (this.#byName.size > NAMES_MAX) this.#forgetOldest();
  }

  /** Forgets a name whose value was deleted, or which was never retained. */
  #forgetOldest(): void {
    const name = [...this.#byName.keys()].find((name) => this.#retainedRevision(name) === undefined)!;
    this.#byName.delete(name);
    this.#extras.set(PREFIX + name, undefined);
  }
}
