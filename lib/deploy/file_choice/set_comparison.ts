/**
 * Compares the contents of file sets. If no live member still has a set, the releases show which other sets have the
 * same files.
 */
import { contentOf, type FileList } from "../../transfer/file_list.ts";
import type { Base } from "../file_sets/command_upload.ts";
import type { KnownRelease, Release } from "../model/release.ts";
import { hasSelection, type Settings } from "../model/request.ts";
import { identityOf } from "../model/version_identity.ts";
import type { HostFacts } from "../peers/calls.ts";
import type { LeaderContext } from "../fleet/leader_context.ts";

export class SetComparison {
  readonly #releases: readonly KnownRelease[];
  readonly #fetchList: (set: Base) => Promise<FileList | undefined>;
  /** By set ID. A comparison lasts for one choice of base, which limits its size. */
  readonly #lists = new Map<string, FileList | undefined>([["", { pieceBytes: 0, files: [] }]]);

  constructor(releases: readonly KnownRelease[], fetchList: (set: Base) => Promise<FileList | undefined>) {
    this.#releases = releases;
    this.#fetchList = fetchList;
  }

  /** The names of the files that differ between two sets, or that cannot be shown to be equal. */
  async differences(a: Base, b: Base, ignored: readonly string[]): Promise<string[]> {
    const names = new Set([...await this.#namesIn(a), ...await this.#namesIn(b)]).difference(
      new Set(ignored),
    );
    const different: string[] = [];
    for (const file of names) {
      if (this.#copiesOf(file, a).has(b.files)) continue;
      const content = await this.#contentOf(file, a);
      if (content === undefined || content !== await this.#contentOf(file, b)) different.push(file);
    }
    return different;
  }

  /** The files of `base` that every one of the sets is known to lack. Without sets, there are none. */
  async omittedBy(sets: readonly Base[], base: Base): Promise<string[]> {
    if (sets.length === 0) return [];
    const lists = await Promise.all(sets.map((set) => this.#namesIn(set)));
    return (await this.#namesIn(base))
      .filter((file) => lists.every((names) => names.length > 0 && !names.includes(file)));
  }

  async #listOf(set: Base): Promise<FileList | undefined> {
    if (!this.#lists.has(set.files)) this.#lists.set(set.files, await this.#fetchList(set));
    return this.#lists.get(set.files);
  }

  async #namesIn(set: Base): Promise<string[]> {
    return (await this.#listOf(set))?.files.map(({ name }) => name) ??
      this.#releases.flatMap(({ files = "", namedFiles = [] }) =>
        namedFiles.filter((file) => this.#copiesOf(file, set).has(files))
      );
  }

  /** @returns undefined if the set lacks the file, or if no live member has a copy. */
  async #contentOf(file: string, set: Base): Promise<string | undefined> {
    for (const files of this.#copiesOf(file, set)) {
      const { version } = this.#releases.find((each) => each.files === files) ?? set;
      const list = await this.#listOf({ version, files, holder: set.holder });
      if (list !== undefined) return contentOf(list, file);
    }
    return undefined;
  }

  /** The IDs of the sets that have the same copy of a file according to the releases, starting with `set`. */
  #copiesOf(file: string, set: Base): Set<string> {
    const links = this.#releases.flatMap(({ files, namedFiles, keptFrom, unchanged }) => {
      const origin = namedFiles?.includes(file)
        ? unchanged?.names.includes(file) && unchanged.from
        : keptFrom;
      return files && origin ? [[files, origin]] : [];
    });
    const ids = new Set([set.files]);
    for (const id of ids) links.filter((link) => link.includes(id)).flat().forEach((each) => ids.add(each));
    return ids;
  }
}

/**
 * Finds the named files that a target already has. Only a release to selected hosts needs this record, because its set
 * is gone when those hosts are down.
 */
export async function findUnchanged(
  { files }: LeaderContext,
  settings: Settings,
  targets: readonly string[],
  facts: ReadonlyMap<string, HostFacts>,
): Promise<Release["unchanged"]> {
  const { name, namedFiles } = settings;
  const holder = targets.find((member) => facts.get(member)?.good?.files);
  if (holder === undefined || namedFiles.length === 0 || !hasSelection(settings)) return undefined;
  const before = { ...identityOf(facts.get(holder)!.good!), holder };
  const [old, sent] = await Promise.all(
    [before, { ...identityOf(settings), holder: "" }].map((set) => files.listOf(name, set)),
  );
  const names = namedFiles.filter((file) => old && sent && contentOf(old, file) === contentOf(sent, file));
  return names.length === 0 ? undefined : { from: before.files, names };
}
