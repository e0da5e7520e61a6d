/** The sets of the retained values. A value has no field for its set, and the record of its run does not stay for ever. */
import { listOf, objectOf, type Of } from "../../base/schema.ts";
import { FILE_SET, type FileSet, isValidSet } from "../../files/file_set.ts";
import type { ExtraFile } from "../../support/extra_file.ts";
import { isSamePlace, PLACE, type Place } from "../retained/entry.ts";

const PREFIX = "files of ";
const PLACED_SETS = listOf(objectOf({ place: PLACE, set: FILE_SET }));

export class ValueSets {
  readonly #extras: Pick<ExtraFile, "get" | "keys" | "set">;
  /** A name has at most two: that of its value, and that of a roll-out that is about to be retained. */
  readonly #byName = new Map<string, Of<typeof PLACED_SETS>>();

  constructor(extras: Pick<ExtraFile, "get" | "keys" | "set">) {
    this.#extras = extras;
    for (const key of extras.keys(PREFIX)) {
      const stored = extras.get(key, PLACED_SETS) ?? [];
      this.#byName.set(key.slice(PREFIX.length), stored.filter(({ set }) => isValidSet(set)));
    }
  }

  at(name: string, place: Place | undefined): FileSet | undefined {
    return this.#byName.get(name)?.find((each) => isSamePlace(each.place, place))?.set;
  }

  /** @param retained the place of the present value. */
  add(name: string, place: Place, set: FileSet, retained: Place | undefined): void {
    if (this.at(name, place) !== undefined) return;
    const kept = (this.#byName.get(name) ?? []).filter((each) => isSamePlace(each.place, retained));
    this.#byName.set(name, [...kept, { place, set }]);
    this.#extras.set(PREFIX + name, this.#byName.get(name));
  }
}
