/**
 * Notices that a state file was deleted while it is in use, for example by a temp file cleaner, and has its owner write
 * it again. See interfaces.md 5.2.
 */
import { type Clock, type Logger, LogLevel } from "../base/ports.ts";
import { Timer } from "../base/timer_heap.ts";
import type { MissingPart } from "../platform/platform.ts";

const CHECK_MS = 40_000;
/**
 * A file must be missing in two checks this far apart. Whoever deleted it may be about to restore a backup, or to stop
 * the agent.
 */
const RECHECK_MS = 10_000;

interface WatchedFile {
  findMissing(): Promise<MissingPart | undefined>;
  /** Writes the whole file. Called at each check for as long as the file is missing. */
  rewrite(): void;
  /** The result of the last check. */
  missing: MissingPart | undefined;
  /** How many checks have had this result since it changed. Checks count only while files may be recreated. */
  sightings: number;
}

export class DeletedFiles {
  /** False once the member is leaving or has shut down. Then not even an ordinary write brings a file back. */
  mayRecreate = (): boolean => true;
  #mustWait = (): boolean => false;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #timer = new Timer(() => void this.#checkAll());
  /** The open files by path. */
  readonly #files = new Map<string, WatchedFile>();

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock;
    this.#logger = logger;
  }

  /** The files that cannot be written again, because their directory is gone. */
  get withoutDirectory(): string[] {
    return [...this.#files].filter(([, file]) => file.missing === "directory" && file.sightings >= 2)
      .map(([path]) => path);
  }

  /** Whether a file is missing while a handler is running, which may have deleted it on purpose. */
  mayBePurged(path: string): Promise<boolean> | false {
    return this.#mustWait() && this.#files.get(path)?.findMissing().then((missing) => missing === "file") ||
      false;
  }

  add(path: string, file: Pick<WatchedFile, "findMissing" | "rewrite">): void {
    this.#files.set(path, { ...file, missing: undefined, sightings: 0 });
  }

  remove(path: string): void {
    this.#files.delete(path);
    if (this.#files.size === 0) this.stop();
  }

  /**
   * Call this once, when the owners of all files can write them.
   * @param mustWait true while a missing file may have been deleted on purpose. This delays only the checks' rewrites,
   *   because dropping an ordinary write would lose a change that was reported as saved.
   */
  start(mayRecreate: () => boolean, mustWait = this.#mustWait): void {
    this.mayRecreate = mayRecreate;
    this.#mustWait = mustWait;
    this.#arm();
  }

  stop(): void {
    this.#files.clear();
    this.#clock.disarm(this.#timer);
  }

  #arm(): void {
    const isAnyMissing = [...this.#files.values()].some(({ missing }) => missing !== undefined);
    if (this.#files.size > 0) this.#clock.arm(this.#timer, isAnyMissing ? RECHECK_MS : CHECK_MS);
  }

  /** Checks one file at a time, so that a stalled disk blocks only one thread. */
  async #checkAll(): Promise<void> {
    for (const [path, file] of this.#files) {
      const missing = await file.findMissing();
      if (missing !== file.missing) file.sightings = 0;
      file.missing = missing;
      if (missing === undefined || !this.mayRecreate() || this.#mustWait()) continue;
      file.sightings++;
      if (file.sightings === 2) this.#logger.log(LogLevel.warn, `agent: ${warningText(path, missing)}`);
      if (file.sightings >= 2 && missing === "file") file.rewrite();
    }
    this.#arm();
  }
}

function warningText(path: string, missing: MissingPart): string {
  return missing === "file"
    ? `${path} was deleted, so it is being written again. Keep it in a directory that is not cleaned automatically`
    : `The directory of ${path} was deleted, so a restart would lose the file's contents. Create the directory again`;
}
