/**
 * Manages the directory where transferred files are stored. Detects whether another agent is using the same directory,
 * and tracks the entries that could not be deleted.
 */
import { errorText } from "../base/error_text.ts";
import { setNewest } from "../base/newest_entries.ts";
import type { FileDisk } from "../platform/platform.ts";
import type { Reporter } from "./reporter.ts";
import { isCopyName } from "./store_layout.ts";

const UNREMOVED_MAX = 16;

export class StoreDirectory {
  /** The path under which another agent stores sets in this directory, as of the last {@linkcode isShared} call. */
  otherUser: string | undefined = undefined;
  readonly #disk: FileDisk;
  readonly #reporter: Reporter;
  /** The errors for the most recent copies that could not be deleted, keyed by directory name. */
  readonly #unremoved = new Map<string, string>();
  /** Null until this process has written or removed the marker. */
  #marker: string | undefined | null = null;

  constructor(disk: FileDisk, reporter: Reporter) {
    this.#disk = disk;
    this.#reporter = reporter;
  }

  /**
   * Checks whether another agent is using this directory, and warns if so. Each agent may need the other's pieces, so
   * neither may delete any.
   */
  async isShared(): Promise<boolean> {
    const other = await this.#disk.findOtherUser();
    if (other !== undefined && other !== this.otherUser) {
      this.#reporter.warn(
        `${this.#disk.path} is the same directory as another agent's ${other}, so old files there will not be deleted. ` +
          "Give each agent its own directory",
      );
    }
    this.otherUser = other;
    return other !== undefined;
  }

  /** See {@linkcode FileDisk.writeMarker}. Calls must not overlap. Never rejects. */
  async saveMarker(marker: string | undefined): Promise<void> {
    if (marker === this.#marker) return;
    try {
      await this.#disk.writeMarker(marker);
      this.#marker = marker;
      await this.isShared();
    } catch (error) {
      this.#reporter.warn(`Cannot save the list of stored files: ${errorText(error)}. Check the disk`);
    }
  }

  /** Never rejects. */
  async remove(name: string): Promise<void> {
    try {
      await this.#disk.remove(name);
    } catch (error) {
      if (isCopyName(name)) setNewest(this.#unremoved, name, errorText(error), UNREMOVED_MAX);
      this.#reporter.warn(
        `Cannot delete unused files: ${
          errorText(error)
        }. Unmount anything that is mounted there, then delete them`,
      );
    }
  }

  /** The copies that could not be deleted, and are still there. */
  async unremoved(): Promise<{ path: string; failure: string }[]> {
    const entries = this.#unremoved.size === 0 ? [] : await this.#disk.list().catch(() => []);
    return entries.filter(({ name }) => this.#unremoved.has(name))
      .map(({ name }) => ({ path: `${this.#disk.path}/${name}`, failure: this.#unremoved.get(name)! }));
  }
}
