/**
 * Downloads files in advance for a host that is catching up on a missed deployment. A deployment in progress can block
 * other deployments, so the host finishes the potentially slow download before it starts deploying.
 */
import type { Clock } from "../../base/ports.ts";
import { sleep } from "../../support/timing.ts";
import type { FetchAndCopyTask } from "./fetch_and_copy_task.ts";

/** The pause after a failed attempt doubles within these limits. */
const RETRY_MS_MIN = 1_000;
const RETRY_MS_MAX = 10_000;
/** After this time without its files, a host that has served before returns to DNS with the version that it has. */
const OVERDUE_MS = 60_000;

export interface PrefetchListener {
  /** Called when the files have become ready, or overdue. */
  onChanged(): void;
  /** Called when an attempt fails for a new reason. */
  onFailure(failure: string): void;
}

export class CatchUpPrefetcher {
  readonly files: FetchAndCopyTask;
  readonly sinceWallMs: number;
  isReady = false;
  isOverdue = false;
  #isClosed = false;

  /** @param count the number of handlers with `files`. */
  constructor(clock: Clock, files: FetchAndCopyTask, count: number, listener: PrefetchListener) {
    this.files = files;
    this.sinceWallMs = clock.wallMs();
    void this.#keepTrying(clock, count, listener);
  }

  /** Ends the attempts, but leaves the pieces on the disk for the next start of the agent. */
  stop(): void {
    this.#isClosed = true;
  }

  close(): void {
    this.stop();
    this.files.close();
  }

  async #keepTrying(
    clock: Clock,
    count: number,
    { onChanged, onFailure }: PrefetchListener,
  ): Promise<void> {
    const overdueAtMs = clock.nowMs() + OVERDUE_MS;
    let last = "";
    for (let pauseMs = RETRY_MS_MIN; !this.#isClosed; pauseMs = Math.min(RETRY_MS_MAX, 2 * pauseMs)) {
      const failure = await this.files.prepare(count);
      if (this.#isClosed) return;
      this.isReady = failure === "";
      if (this.isReady) return onChanged();
      // A failure that differs only in its numbers is not new: the free space on a disk changes all the time.
      if (failure.replace(/\d/g, "") !== last.replace(/\d/g, "")) onFailure(failure);
      last = failure;
      const leftMs = overdueAtMs - clock.nowMs();
      if (leftMs <= 0 && !this.isOverdue) {
        this.isOverdue = true;
        onChanged();
      }
      await sleep(clock, leftMs > 0 ? Math.min(pauseMs, leftMs) : pauseMs);
    }
  }
}
