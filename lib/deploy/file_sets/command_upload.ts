/**
 * Receives the files that a client uploads for a rollout. The files are kept until the client has disconnected and the
 * rollout has finished.
 */
import { contentKey, type SecretCopy } from "../model/sends.ts";
import { contentOf, type FileList } from "../../transfer/file_list.ts";
import type { FileSet, NamedSize } from "../../transfer/file_set.ts";
import type { Claim } from "../../transfer/file_sets.ts";
import type { Upload, UploadUse } from "../../transfer/upload.ts";
import type { VersionIdentity } from "../model/version_identity.ts";
import type { KnownSet } from "./calls.ts";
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
  /** One per file set created. The files are chosen again when the rollout gets its turn. */
  readonly #made: Claim[] = [];
  /** The earlier sets that this agent fetches for the targets. */
  readonly #relayed: Claim[] = [];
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

  /** Marks the files as taken, so that the client's next rollout does not use them. */
  take(): void {
    this.#isOver = true;
  }

  /**
   * Makes and claims a version's set. If a member has already deployed the same files with this version, the existing
   * set ID is reused, so that identical files have the same ID.
   * @param names the uploaded files that belong to the version.
   * @param base more files, whose contents this agent doesn't fetch.
   * @throws the first error that occurred during the upload.
   */
  async makeVersion(
    name: string,
    version: string,
    names: readonly string[],
    base?: FileList,
  ): Promise<FileSet> {
    const made = await (await this.#upload).finish(base, (file) => names.includes(file));
    return (await this.#claim(made, await this.#search.knownSets(name, version), base !== undefined)).set;
  }

  /** Makes and claims a set with only this secret. @throws like {@linkcode makeVersion}. */
  async makeSecret(file: string): Promise<SecretCopy> {
    const claim = await this.#claim(await (await this.#upload).finish(undefined, (each) => each === file));
    return { file, key: contentKey(contentOf(await claim.list(), file)!), set: claim.set };
  }

  /** Fetches a set unless its holder has it. Targets look for the new set, so they would not find this one's files. */
  async relay(name: string, { version, files: id, holder }: Base): Promise<void> {
    const set = this.isDryRun ? undefined : await this.#search.byId({ name, version, id }, holder);
    if (set === undefined) return;
    const [source = ""] = await this.#search.holders(set, [holder]);
    if (source !== holder && !this.#isClosed) this.#relayed.push(this.#claims.claim(set, source));
  }

  close(): void {
    this.#isClosed = true;
    for (const claim of [...this.#made, ...this.#relayed]) claim.release();
    this.#upload.then((upload) => upload.close(), () => {});
  }

  async #claim(made: FileSet, known: readonly KnownSet[] = [], isListOnly = false): Promise<Claim> {
    if (this.#isClosed) throw new Error("the upload has ended");
    const set = [...known, ...this.#made].find(({ set }) => set.digest === made.digest)?.set ?? made;
    const claim = this.#claims.claim(set, "", { isListOnly: isListOnly || this.isDryRun });
    this.#made.push(claim);
    await claim.loaded;
    if (claim.progress.isWhole || isListOnly || this.isDryRun) return claim;
    throw new Error(
      "the files were corrupted on the agent's disk. Check the disk, or use -rpc-addr to connect to another agent",
    );
  }
}
