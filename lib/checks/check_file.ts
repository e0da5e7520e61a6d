/**
 * Saves the latest health check results and the list of drained services to disk, so that they survive an agent
 * restart.
 */
import { attempt } from "../base/attempt.ts";
import { errorText } from "../base/error_text.ts";
import { type Logger, LogLevel } from "../base/ports.ts";
import { listOf, NUMBER, objectOf, type Of, repair } from "../base/schema.ts";
import { StateFile } from "../base/state_file.ts";
import { Timer } from "../base/timer_heap.ts";
import { DRAIN, SERVICE_CHECK } from "../report/service_checks.ts";
import type { Platform } from "../platform/platform.ts";
import type { DiskWatch, WatchedStorage } from "../support/disk_watch.ts";
import { CHECKS_SIGNATURE } from "../support/file_signature.ts";
import { stateFileAdvice } from "../support/storage_advice.ts";

const REPORTED = { serviceChecks: listOf(SERVICE_CHECK), drainedAtMs: NUMBER, drains: listOf(DRAIN) };
/** `savedAt` holds the wall-clock time and the host's uptime. It is missing in old files. */
const SAVED = objectOf({ ...REPORTED, savedAt: listOf(NUMBER) }, ["drainedAtMs", "drains", "savedAt"]);
/** The part of an agent's report that is about checks. */
export type ChecksReport = Omit<Of<typeof SAVED>, "savedAt"> & { readonly isHeld?: boolean };

/** The file is rewritten at this interval, so that after a crash its age shows how long the agent was down. */
const HEARTBEAT_MS = 60_000;
/** Saved results older than this are too stale to use. */
const AGE_MAX_MS = 90_000;
/**
 * Wall-clock time and uptime advance together unless the host rebooted. The comparison needs a tolerance, because
 * uptime is only known in whole seconds.
 */
const CLOCKS_DIFFER_MS = 5_000;

export type CheckFilePlatform = Pick<Platform, "clock" | "uptimeMs">;

export class CheckFile {
  /**
   * The file's contents when it was opened. Check results are included only after a quick restart of the agent alone.
   */
  saved: ChecksReport = { serviceChecks: [] };
  /** The services listed in the file when it was opened, regardless of the file's age. */
  savedServices: readonly string[] = [];
  readonly #platform: CheckFilePlatform;
  readonly #heartbeat = new Timer(() => void this.#onHeartbeat());
  #hasLeft = false;
  readonly #logger: Logger;
  #storage: WatchedStorage | undefined = undefined;
  #file: StateFile | undefined = undefined;
  /** Why the file could not be opened, or why the last write failed. */
  #fault: Error | undefined = undefined;

  constructor(platform: CheckFilePlatform, logger: Logger) {
    this.#platform = platform;
    this.#logger = logger;
  }

  /**
   * Failures are logged, and don't prevent the agent from starting.
   * @param report returns the data to save.
   */
  async open(path: string, disk: Pick<DiskWatch, "open">, report: () => ChecksReport) {
    const storage = await disk.open(path, { mode: 0o600, signature: CHECKS_SIGNATURE }).catch((error) =>
      this.#onWritten(error)
    );
    if (storage === undefined) return;
    const json = storage.size === 0
      ? {}
      : attempt(() => JSON.parse(new TextDecoder().decode(storage.read())));
    if (json === undefined) {
      const text = `agent: ${path} is damaged, so the saved health check results and any drains were lost`;
      this.#logger.log(LogLevel.warn, text);
    }
    const { savedAt, ...saved } = repair(SAVED, json);
    this.saved = savedAt === undefined || this.#isRecent(savedAt) ? saved : { ...saved, serviceChecks: [] };
    this.savedServices = [...new Set(saved.serviceChecks.flatMap(({ tags }) => Object.keys(tags)))];
    this.#storage = storage;
    this.#file = new StateFile(this.#platform.clock, storage, {
      flushMs: 0,
      content: () =>
        new TextEncoder().encode(
          `${JSON.stringify({ ...report(), savedAt: this.#hasLeft ? [] : this.#now() })}\n`,
        ),
      bytesMax: () => Infinity,
      onWritten: (_mode, error) => this.#onWritten(error),
    });
  }

  /**
   * Rewrites the file, and retries on failure.
   * @param done receives the first attempt's error, if any.
   */
  save(done?: (error?: Error) => void): void {
    if (this.#file === undefined) return done?.(this.#fault);
    this.#platform.clock.arm(this.#heartbeat, HEARTBEAT_MS);
    this.#file.outdate();
    this.#file.flush();
    if (done !== undefined) this.#file.sync(done);
  }

  /** @param hasLeft true if the agent left the cluster, which means that the host is about to be stopped or changed. */
  close(hasLeft: boolean): void {
    this.#hasLeft = hasLeft;
    if (this.#heartbeat.armed) this.save();
    this.#platform.clock.disarm(this.#heartbeat);
    this.#file?.close();
    this.#file = undefined;
  }

  /** A heartbeat saves no change, so it must not undo a purge. */
  async #onHeartbeat(): Promise<void> {
    this.#platform.clock.arm(this.#heartbeat, HEARTBEAT_MS);
    const mayBePurged = this.#storage?.mayBePurged?.();
    if (!mayBePurged || !await mayBePurged) this.save();
  }

  #now(): [wallMs: number, uptimeMs: number] {
    return [Math.round(this.#platform.clock.wallMs()), this.#platform.uptimeMs()];
  }

  #isRecent([wallMs = NaN, uptimeMs = NaN]: readonly number[]): boolean {
    const [wallNowMs, uptimeNowMs] = this.#now();
    const ageMs = uptimeNowMs - uptimeMs;
    return ageMs >= 0 && ageMs <= AGE_MAX_MS && Math.abs(wallNowMs - wallMs - ageMs) <= CLOCKS_DIFFER_MS;
  }

  #onWritten(error: Error | undefined): undefined {
    if (error !== undefined && this.#fault === undefined) {
      const text = `Health check results and drains will not survive a restart: ${errorText(error)}`;
      this.#logger.log(LogLevel.warn, `agent: ${text}. ${stateFileAdvice(error)}`);
    }
    this.#fault = error;
  }
}
