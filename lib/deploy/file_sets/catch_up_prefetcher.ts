/**
 * Downloads files in advance for a host that is catching up on a missed deployment. A deployment in progress can block
 * other deployments, so the host finishes the potentially slow download before it starts deploying.
 */
import type { Clock } from "../../base/ports.ts";
import { sleep } from "../../support/timing.ts";
import type { FetchAndCopyTask } from "./fetch_and_copy_task.ts";

/** Bounds of the exponential backoff after a failed attempt. */
const RETRY_MS_MIN = 1_000;
const RETRY_MS_MAX = 10_000;
/** If the files take longer than this, a host that has served before returns to DNS with its current version. */
const OVERDUE_MS = 60_000;

export interface PrefetchListener {
  /** Called when the files become ready or overdue. */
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

  /** Stops retrying, but leaves the pieces on disk for the next time the agent starts. */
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
      // Waiting doesn't help against a refusal, so let the run record it.
      this.isReady = failure === "" || this.files.isRefused;
      if (this.isReady) return onChanged();
      // Ignore numbers when comparing failures, because the amount of free disk space changes constantly.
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
