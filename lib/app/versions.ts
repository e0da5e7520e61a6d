/**
 * Manages the unpacked versions of an application. This code only runs as the application's user.
 *
 * ```
 * current                  a link to the running version
 * public-NAME              a link that exists if process NAME has listened on a public address
 * killed-NAME              a link that is updated whenever systemd has to kill process NAME
 * rescued/v2               the files that the deleted version v2 wrote into its directory
 * versions/7/app           the unpacked archive
 * versions/7/run/NAME      a script for each line of the Procfile
 * versions/7/run/.env      a script that enters the app directory and exports the variables from .env
 * versions/7/env           the original .env file, for `serf app env`
 * versions/7/label         the name that this version was last deployed under, such as `v2`
 * versions/7/built-files   the files in the app directory after the build, with their sizes and times
 * versions/7/record.json   a file that is written once the build succeeds
 * ```
 * Version directories are numbered because their paths appear in logs. Naming them by hash would be unsafe, since a
 * version's hash is derived partly from secrets.
 */
import { basename } from "node:path";
import { RESCUED_DIRECTORY } from "../app_contract/directories.ts";
import { attempt } from "../base/attempt.ts";
import { described, FLAG, listOf, NUMBER, objectOf, type Of, readStored, TEXT } from "../base/schema.ts";
import type { Files } from "../platform/platform.ts";
import { publicLink } from "./app.ts";

const RECORD = objectOf({
  digest: TEXT,
  hasEnv: FLAG,
  isReleased: described(FLAG, "True if its command 'release' has succeeded on this host."),
  lastUse: described(NUMBER, "Each switch gives a version the highest number. 0 if it has never run."),
  notes: described(listOf(TEXT), "What each deployment of it tells the user."),
});

export interface Version extends Of<typeof RECORD> {
  readonly path: string;
}

/** The name that a version was last deployed under. Undefined if it has never run. */
export function labelOf(path: string): string | undefined {
  return attempt(() => Deno.readTextFileSync(`${path}/label`).trim());
}

export class Versions {
  readonly #givenRoot: string;
  readonly #root: string;
  readonly #files: Files;

  constructor(root: string, files: Files) {
    this.#givenRoot = root;
    this.#root = Deno.realPathSync(root);
    this.#files = files;
    Deno.mkdirSync(`${root}/versions`, { recursive: true, mode: 0o750 });
  }

  /** The value of `DATA_DIR`. */
  get dataDirectory(): string {
    return `${this.#givenRoot}/data`;
  }

  get rescueDirectory(): string {
    return `${this.#givenRoot}/${RESCUED_DIRECTORY}`;
  }

  get running(): Version | undefined {
    const path = this.#runningPath();
    return this.#built().find((version) => version.path === path);
  }

  /** The versions on the disk that have run on this host. */
  get used(): Version[] {
    return this.#built().filter(({ lastUse }) => lastUse > 0);
  }

  find(digest: string): Version | undefined {
    return this.#built().find((version) => version.digest === digest);
  }

  /** True if the version has run on this host, and the running version was built after it. */
  hasBeenReplaced({ path, lastUse }: Version): boolean {
    return lastUse > 0 && Number(basename(path)) < Number(basename(this.#runningPath() ?? ""));
  }

  /** Returns the path for a new version. */
  nextPath(): string {
    return `${this.#root}/versions/${Math.max(0, ...this.#names().map(Number)) + 1}`;
  }

  /**
   * Returns the paths of the versions to delete. Three versions are kept: the running version, the version being
   * prepared, and the most recently used of the rest.
   */
  surplus(prepared: string): string[] {
    const kept = [this.#runningPath(), prepared];
    const [last] = this.used.filter(({ path }) => !kept.includes(path))
      .sort((a, b) => b.lastUse - a.lastUse);
    return this.#paths().filter((path) => !kept.includes(path) && path !== last?.path);
  }

  async save({ path, ...record }: Version): Promise<void> {
    await this.#files.writeText(`${path}/record.json`, `${JSON.stringify(record)}\n`, 0o600);
  }

  /** Points `current` at the version. Each process picks it up the next time it starts. */
  async switchTo(version: Version, label: string): Promise<void> {
    await this.#files.writeText(`${version.path}/label`, `${label}\n`, 0o600);
    await this.save({ ...version, lastUse: Math.max(...this.#built().map(({ lastUse }) => lastUse)) + 1 });
    const link = `${this.#root}/current`;
    await this.#files.remove(`${link}.new`);
    await Deno.symlink(version.path, `${link}.new`);
    await Deno.rename(`${link}.new`, link);
    using directory = await Deno.open(this.#root);
    await directory.sync();
  }

  async setPublic(process: string, isPublic: boolean): Promise<void> {
    const link = publicLink(this.#root, process);
    await this.#files.remove(link);
    if (isPublic) await Deno.symlink("current", link);
  }

  #runningPath(): string | undefined {
    return attempt(() => Deno.readLinkSync(`${this.#root}/current`));
  }

  #names(): string[] {
    const entries = this.#files.listDirectory(`${this.#root}/versions`);
    return entries.map(({ name }) => name).filter((name) => /^\d{1,9}$/.test(name));
  }

  #paths(): string[] {
    return this.#names().map((name) => `${this.#root}/versions/${name}`);
  }

  #built(): Version[] {
    return this.#paths().flatMap((path) => {
      const record = readStored(
        RECORD,
        attempt(() => JSON.parse(this.#files.readText(`${path}/record.json`))),
      );
      return record === undefined ? [] : { ...record, path };
    });
  }
}
