/** Completes hosts and sets with their origins. If a set was stored without any, they are derived from its releases. */
import type { Revision } from "../../retained/revision.ts";
import { contentOf, type FileList } from "../../transfer/file_list.ts";
import { type Grant, hostList, keyOf, type Lineage, type Origins } from "../model/origins.ts";
import type { KnownRelease } from "../model/release.ts";
import type { Base } from "./command_upload.ts";
import type { Candidate, FileRun, HostFiles } from "./file_rule.ts";

/** The ID of the retained value's set, and the value's revision. */
export interface RetainedSet {
  readonly files: string;
  readonly revision: Revision;
}

export class OriginFinder {
  readonly #releases: readonly KnownRelease[];
  readonly #retained: RetainedSet | undefined;
  readonly #listOf: (set: Base) => Promise<FileList | undefined>;
  /** By set ID. A finder serves one decision, which limits its size. */
  readonly #derived = new Map<string, Promise<Origins | undefined>>();

  /** @param releases oldest first. */
  constructor(
    releases: readonly KnownRelease[],
    retained: RetainedSet | undefined,
    listOf: (set: Base) => Promise<FileList | undefined>,
  ) {
    this.#releases = releases;
    this.#retained = retained;
    this.#listOf = listOf;
  }

  async host(member: string, runs: readonly FileRun[]): Promise<HostFiles> {
    const [present, working] = await Promise.all(
      [runs.at(-1), runs.findLast(({ state }) => state === "ok")].map(async (run) => {
        const { version = "", files, origins } = run ?? {};
        return files ? (await this.set({ version, files, holder: member }, origins))?.origins : undefined;
      }),
    );
    return { member, runs, present, working };
  }

  /** @returns undefined if the set has no stored origins, and no live member has its file list. */
  async set(set: Base, stored: Origins | undefined): Promise<Candidate | undefined> {
    const { version, files } = set;
    if (stored === undefined && !this.#derived.has(files)) this.#derived.set(files, this.#derive(set));
    const origins = stored ?? await this.#derived.get(files);
    return origins && { version, files, origins };
  }

  async #derive(set: Base): Promise<Origins | undefined> {
    const list = await this.#listOf(set);
    if (list === undefined) return undefined;
    const files = contentsOf(list).files.map((file) => ({
      file,
      senders: this.#sendersOf(set.files, file.name),
    }));
    const retained = this.#retained?.files === set.files ? [this.#retained] : [];
    return {
      files: files.map(({ file, senders: [first] }) => this.#lineageOf(file, first, set.version)),
      grants: files.flatMap(({ file: { name }, senders }) => {
        const grants = senders.flatMap((each) => this.#grantOf(each, name));
        const isSettled = grants.some(({ hosts }) => hosts === undefined);
        const forAll = retained.map(({ revision: { stamp } }): Grant => ({
          kind: "named",
          names: [name],
          stamp,
        }));
        return isSettled ? grants : [...grants, ...forAll];
      }),
    };
  }

  /** The releases of the set that a file was first sent with, or else of the oldest known set that it was kept from. */
  #sendersOf(id: string, name: string): readonly KnownRelease[] {
    const own = this.#releases.filter(({ files }) => files === id);
    if (own.length === 0) return [];
    const { keptFrom, namedFiles } = own[0]!;
    const isNamed = !keptFrom || own.some((each) => each.namedFiles?.includes(name)) || !namedFiles;
    const isOlder = this.#releases.slice(0, this.#releases.indexOf(own[0]!)).some(({ files }) =>
      files === keptFrom
    );
    return isNamed || !isOlder ? own : this.#sendersOf(keptFrom, name);
  }

  #lineageOf({ name, key }: Lineage, sender: KnownRelease | undefined, version: string): Lineage {
    const firsts = [...Map.groupBy(this.#releases, (each) => each.version).values()].map(([first]) => first!);
    const code = firsts.findLast(({ revision, namedFiles, unchanged }) =>
      revision.stamp <= (sender?.revision.stamp ?? 0) && namedFiles?.includes(name) &&
      !unchanged?.names.includes(name)
    );
    const codeAt = code?.revision.stamp ?? 0;
    return sender === undefined || firsts.includes(sender)
      ? { name, key, codeAt, codeOf: sender?.version ?? version }
      : { name, key, codeAt, updatedAt: sender.revision.stamp, ...code && { codeOf: code.version } };
  }

  #grantOf(release: KnownRelease, name: string): Grant | [] {
    const { revision: { stamp }, files, hasSucceeded, isSelection, retains, isPromoted } = release;
    const isShared = isPromoted || files === this.#retained?.files;
    if (!hasSucceeded && !isShared) return [];
    const hosts = hostList([...release.away ?? [], ...release.targets ?? []]);
    return { kind: "named", names: [name], stamp, ...isSelection && !retains && !isShared && { hosts } };
  }
}

/** Origins that tell only which files a set has. */
export function contentsOf(list: FileList): Origins {
  const lineageOf = (name: string) => ({ name, key: keyOf(contentOf(list, name)!), codeAt: 0, replaces: [] });
  return { files: list.files.map(({ name }) => lineageOf(name)), grants: [] };
}
