/**
 * Receives the files that a client uploads for a rollout. The files are kept until the client has disconnected and the
 * rollout has finished.
 */
import { errorText } from "../../base/error_text.ts";
import type { FileList } from "../../transfer/file_list.ts";
import type { FileSet, NamedSize } from "../../transfer/file_set.ts";
import type { Claim } from "../../transfer/file_sets.ts";
import type { Upload, UploadUse } from "../../transfer/upload.ts";
import type { VersionIdentity } from "../model/version_identity.ts";
import type { FileClaims } from "./file_claims.ts";
import type { SetSearch } from "./set_search.ts";

/** The version from which `-keep-files` carries files over, and a member that has that version. */
export interface Base extends VersionIdentity {
  readonly holder: string;
}

export class CommandUpload {
  /** True if the pieces are not stored, so the set cannot be rolled out. */
  readonly isDryRun: boolean;
  readonly #claims: FileClaims;
  readonly #search: SetSearch;
  readonly #upload: Promise<Upload>;
  /** One per file set created. There is more than one only if the base changed during a wait. */
  readonly #made: Claim[] = [];
  readonly #names = new Set<string>();
  #isOver = false;
  #isClosed = false;

  constructor(claims: FileClaims, search: SetSearch, use: UploadUse) {
    this.isDryRun = use.isDryRun ?? false;
    this.#claims = claims;
    this.#search = search;
    this.#upload = claims.open().then((sets) => sets.upload(use));
  }

  /** True once a rollout has taken the files. */
  get isOver(): boolean {
    return this.#isOver;
  }

  /** The files that the client has sent. */
  get names(): string[] {
    return [...this.#names];
  }

  async announce(files: readonly NamedSize[]): Promise<void> {
    await (await this.#upload).announce(files);
  }

  /** @param bytes must not change until the promise settles. */
  async append(name: string, bytes: Uint8Array): Promise<void> {
    await (await this.#upload).append(name, bytes);
    this.#names.add(name);
  }

  /**
   * Finishes the upload and claims its file set. If a member has already deployed the same files with this version, the
   * existing set ID is reused, so that identical files have the same ID.
   * @returns the set ID.
   * @throws the first error that occurred during the upload.
   */
  async finish(name: string, version: string): Promise<string> {
    const claim = await this.#makeSet(name, version, undefined);
    if (claim.progress.isWhole || this.isDryRun) return claim.set.id;
    throw new Error(
      "the files were corrupted on the agent's disk. Check the disk, or use -rpc-addr to connect to another agent",
    );
  }

  /**
   * Like {@linkcode finish}, but also includes the remaining files from `base`. This agent fetches only their file
   * list, not their contents.
   * @returns the set ID, the names of the files kept from the base, and whether the set equals the base.
   */
  async finishWith(
    name: string,
    version: string,
    base: Base,
  ): Promise<{ id: string; kept: string[]; isUnchanged: boolean }> {
    const { list, digest } = await this.#fetchList(name, base).catch((error) => {
      const failure = `The files of ${base.version}@${base.files} cannot be kept: ${errorText(error)}`;
      throw new Error(`${failure}. Pass all files with -file, and omit -keep-files`);
    });
    const { set } = await this.#makeSet(name, version, list);
    const kept = (await this.#upload).keptOf(list).map((file) => file.name);
    return { id: set.id, kept, isUnchanged: set.digest === digest };
  }

  close(): void {
    this.#isClosed = true;
    for (const claim of this.#made) claim.release();
    this.#upload.then((upload) => upload.close(), () => {});
  }

  async #makeSet(name: string, version: string, base: FileList | undefined): Promise<Claim> {
    const made = await (await this.#upload).finish(base);
    const known: { readonly set: FileSet }[] = [
      ...await this.#search.knownSets(name, version),
      ...this.#made,
    ];
    const set = known.find(({ set }) => set.digest === made.digest)?.set ?? made;
    if (this.#isClosed) throw new Error("the upload has ended");
    const claim = this.#claims.claim(set, "", { isListOnly: base !== undefined || this.isDryRun });
    this.#made.push(claim);
    this.#isOver = true;
    await claim.loaded;
    return claim;
  }

  async #fetchList(
    name: string,
    { version, files: id, holder }: Base,
  ): Promise<{ list: FileList; digest: string }> {
    const set = await this.#search.byId({ name, version, id }, holder);
    if (set === undefined) throw new Error("no live member has them");
    const list = await this.#claims.fetchList(set, holder);
    if (list === undefined) throw new Error("no live member has sent them");
    return { list, digest: set.digest };
  }
}
