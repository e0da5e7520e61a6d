/** The files that one client sends for its roll-out. They stay until the client is gone, and the roll-out has ended. */
import type { NamedSize } from "../../files/file_set.ts";
import type { Claim } from "../../files/file_sets.ts";
import type { Upload } from "../../files/upload.ts";
import type { FileClaims } from "./file_claims.ts";
import type { SetSearch } from "./set_search.ts";

export class CommandUpload {
  readonly #claims: FileClaims;
  readonly #search: SetSearch;
  readonly #upload: Promise<Upload>;
  #claim: Claim | undefined = undefined;
  #isOver = false;
  #isClosed = false;

  constructor(claims: FileClaims, search: SetSearch) {
    this.#claims = claims;
    this.#search = search;
    this.#upload = claims.open().then((sets) => sets.upload());
  }

  /** True once a roll-out has taken the files. */
  get isOver(): boolean {
    return this.#isOver;
  }

  async announce(files: readonly NamedSize[]): Promise<void> {
    await (await this.#upload).announce(files);
  }

  /** @param bytes must not change until the promise settles. */
  async append(name: string, bytes: Uint8Array): Promise<void> {
    await (await this.#upload).append(name, bytes);
  }

  /**
   * Ends the upload, and claims its set. If a member has already run the same files with this version, the set gets
   * the id that it had there. So equal ids stand for equal files.
   * @returns the id.
   * @throws the first error of the upload.
   */
  async finish(name: string, version: string): Promise<string> {
    const uploaded = await (await this.#upload).finish();
    const known = await this.#search.knownSets(name, version);
    const set = known.find(({ set }) => set.digest === uploaded.digest)?.set ?? uploaded;
    if (this.#isClosed) throw new Error("the upload has ended");
    this.#claim = this.#claims.claim(set, "");
    this.#isOver = true;
    await this.#claim.loaded;
    if (this.#claim.progress.isWhole) return set.id;
    throw new Error(
      "the agent's disk has damaged the files. Check the disk, or ask another agent with -rpc-addr",
    );
  }

  close(): void {
    this.#isClosed = true;
    this.#claim?.release();
    this.#upload.then((upload) => upload.close(), () => {});
  }
}
