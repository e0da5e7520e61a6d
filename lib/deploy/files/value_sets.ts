/** The sets of the retained values. A value has no field for its set, and the record of its run does not stay for ever. */
import { listOf, objectOf, type Of } from "../../base/schema.ts";
import { FILE_SET, type FileSet, isValidSet } from "../../files/file_set.ts";
import type { ExtraFile } from "../../support/extra_file.ts";
import { isSameRevision, REVISION, type Revision } from "../model/entry.ts";
import { VALUES_MAX } from "../retained/retained_table.ts";

const PREFIX = "files of ";
const PLACED_SETS = listOf(objectOf({ place: REVISION, set: FILE_SET }));
/** Room for each retained value, and for as many roll-outs that are not retained yet. */
const NAMES_MAX = 2 * VALUES_MAX;

export class ValueSets {
  readonly #extras: Pick<ExtraFile, "get" | "keys" | "set">;
  readonly #retainedPlace: (name: string) => Revision | undefined;
  /** A name has at most two: that of its value, and that of a roll-out that is about to be retained. */
  readonly #byName = new Map<string, Of<typeof PLACED_SETS>>();

  /** @param retainedPlace returns the place of the present value of a name. */
  constructor(
    extras: Pick<ExtraFile, "get" | "keys" | "set">,
    retainedPlace: (name: string) => Revision | undefined,
  ) {
    this.#extras = extras;
    this.#retainedPlace = retainedPlace;
    for (const key of extras.keys(PREFIX)) {
      const stored = extras.get(key, PLACED_SETS) ?? [];
      this.#byName.set(key.slice(PREFIX.length), stored.filter(({ set }) => isValidSet(set)));
    }
  }

  at(name: string, place: Revision | undefined): FileSet | undefined {
    return this.#byName.get(name)?.find((each) => isSameRevision(each.place, place))?.set;
  }

  add(name: string, place: Revision, set: FileSet): void {
    if (this.at(name, place) !== undefined) return;
    const retained = this.#retainedPlace(name);
    const kept = (this.#byName.get(name) ?? []).filter((each) => isSameRevision(each.place, retained));
    // The map is in the order of the last changes.
    this.#byName.delete(name);
    this.#byName.set(name, [...kept, { place, set }]);
    this.#extras.set(PREFIX + name, this.#byName.get(name));
    if (this.#byName.size > NAMES_MAX) this.#forgetOldest();
  }

  /** Forgets a name whose value was deleted, or which was never retained. */
  #forgetOldest(): void {
    const name = [...this.#byName.keys()].find((name) => this.#retainedPlace(name) === undefined)!;
    this.#byName.delete(name);
    this.#extras.set(PREFIX + name, undefined);
  }
}
