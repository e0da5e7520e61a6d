/** Completes hosts and sets with their origins. If a set was stored without any, they are derived from its releases. */
import { SIGNATURE_FILE } from "../../app_contract/file_names.ts";
import type { Revision } from "../../retained/revision.ts";
import { contentOf, type FileList } from "../../transfer/file_list.ts";
import {
  differingFiles,
  type Grant,
  hostList,
  isOnlyCode,
  keyOf,
  type Lineage,
  lineageOf,
  type Origins,
} from "../model/origins.ts";
import type { KnownRelease } from "../model/release.ts";
import { identityOf } from "../model/version_identity.ts";
import type { Base } from "./command_upload.ts";
import type { Candidate, FileRun, HostFiles } from "./file_rule.ts";

/** The ID of the retained value's set, and the value's revision. */
export interface RetainedSet {
  readonly files: string;
  readonly revision: Revision;
}

/** How many earlier sets to look for, per set. Each search for a set that is gone asks all members. */
const EARLIER_MAX = 4;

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
    const contents = contentsOf(list);
    const retained = this.#retained?.files === set.files ? [this.#retained] : [];
    return {
      files: await this.#lineagesOf(set, contents),
      grants: contents.files.flatMap(({ name }) => {
        const grants = this.#sendersOf(set.files, name).flatMap((each) => this.#grantOf(each, name));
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

  /** Compares a set with the last one that its targets had before, and that a live member still has. */
  async #lineagesOf({ version, files: id, holder }: Base, contents: Origins): Promise<Origins["files"]> {
    const firstOf = (id: string | undefined) => this.#releases.findIndex(({ files }) => files === id);
    const sender = this.#releases[firstOf(id)];
    if (sender === undefined) return contents.files;
    const { targets = [], keptFrom, namedFiles, unchanged, revision: { stamp } } = sender;
    const older = this.#releases.slice(0, firstOf(id)).filter(({ files }) => files);
    const reached = (release: KnownRelease) =>
      targets.filter((member) =>
        release.retains || !release.isSelection || release.targets?.includes(member)
      );
    const base = older.findLast(({ files }) => files === keptFrom);
    const earlier = [
      ...older.filter((each) => !sender.targets || reached(each).length > 0),
      ...base ? [base] : [],
    ];
    for (const release of earlier.slice(-EARLIER_MAX).reverse()) {
      const before = await this.set({ ...identityOf(release), holder }, undefined);
      if (before === undefined) continue;
      const changes = differingFiles(before.origins, contents).filter((name) => name !== SIGNATURE_FILE);
      const isExact = release === earlier.at(-1) && targets.length > 0 &&
        reached(release).length === targets.length &&
        !older.some((each) => each.version === version);
      return contents.files.map(({ name, key }): Lineage => {
        const old = lineageOf(before.origins, name);
        if (old.key === key) return old;
        const isSent = (namedFiles?.includes(name) ?? true) && !unchanged?.names.includes(name);
        if (isSent && before.version !== version) {
          const replaces = changes.length === 1 ? [old.key, ...old.replaces] : isExact ? [old.key] : [];
          return { name, key, codeOf: version, codeAt: stamp, replaces };
        }
        return {
          ...old,
          key,
          updatedAt: stamp,
          ...!isOnlyCode(before.origins, name, version) && { replaces: [] },
        };
      });
    }
    return contents.files;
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
  const files = list.files.map(({ name }) => ({
    name,
    key: keyOf(contentOf(list, name)!),
    codeAt: 0,
    replaces: [],
  }));
  return { files, grants: [] };
}
