/** Triggers garbage collection when the agent is idle and its memory usage has grown. */
import type { Clock } from "../base/ports.ts";
import { Timer } from "../base/timer_heap.ts";
import type { MemoryUsage } from "../platform/platform.ts";

/** An agent is idle if it uses at most 80 ms of CPU time (2 %) in 4 s. */
const REST_MS = 4_000;
const REST_CPU_MS = 80;
/**
 * The agent requests a garbage collection only if the process's memory has grown by this number of bytes since the last
 * request. A collection takes about 50 ms of CPU time, and two checks leave this much garbage in a minute.
 */
const GROWTH_BYTES_MIN = 2 * 1024 * 1024;
/**
 * Regular collections leave many half-empty pages in V8's heap. A thorough collection runs once a regular one leaves
 * this much more memory in use than the baseline (`#compactBytes`). After 200 rollouts, it frees about 15 MiB.
 */
const RESIDUE_BYTES_MAX = 8 * 1024 * 1024;
/**
 * The agent requests no garbage collection if V8's heap is larger than this. The collection would stop the agent for
 * too long.
 */
const HEAP_BYTES_MAX = 40 * 1024 * 1024;

export interface CollectorPlatform {
  readonly clock: Clock;
  cpuTimeMs(): number;
  memoryUsage(): MemoryUsage;
  /** @param isThorough true also compacts the heap and returns its free pages, which takes twice as long. */
  collectGarbage(isThorough: boolean): void;
}

/**
 * Requests a garbage collection when the agent is idle, and its memory has grown. Without the request, V8 would keep
 * the garbage of a burst of work, because it collects only when the program allocates memory. And the C library would
 * keep what was freed.
 */
export class IdleCollector {
  readonly #platform: CollectorPlatform;
  readonly #isBusy: () => boolean;
  readonly #timer: Timer = new Timer(() => this.#onTimer());
  #cpuMs = 0;
  /** The lowest memory usage since the last requested collection. Starts at 0, so that startup garbage is collected. */
  #keptBytes = 0;
  /** The lowest memory after a collection, since the last thorough one. */
  #compactBytes = Infinity;

  /**
   * Starts the timer.
   * @param isBusy is needed because low CPU usage does not prove that the agent is idle. A CPU-starved agent uses
   *   little too, and a collection would pause that agent for seconds.
   */
  constructor(platform: CollectorPlatform, isBusy: () => boolean) {
    this.#platform = platform;
    this.#isBusy = isBusy;
    this.#wait();
  }

  /** Stops the timer. Idempotent. */
  stop(): void {
    this.#platform.clock.disarm(this.#timer);
  }

  #wait(): void {
    this.#cpuMs = this.#platform.cpuTimeMs();
    this.#platform.clock.arm(this.#timer, REST_MS);
  }

  #onTimer(): void {
    const isIdle = this.#platform.cpuTimeMs() - this.#cpuMs <= REST_CPU_MS && !this.#isBusy();
    if (isIdle) this.#collectIfGrown();
    this.#wait();
  }

  #collectIfGrown(): void {
    const { residentBytes, usedBytes } = this.#platform.memoryUsage();
    // The OS reclaims unused pages of the executable. Don't let that mask growth elsewhere.
    this.#keptBytes = Math.min(this.#keptBytes, residentBytes);
    if (residentBytes - this.#keptBytes < GROWTH_BYTES_MIN || usedBytes > HEAP_BYTES_MAX) return;
    this.#collect(false);
    this.#compactBytes = Math.min(this.#compactBytes, this.#keptBytes);
    if (this.#keptBytes - this.#compactBytes < RESIDUE_BYTES_MAX) return;
    this.#collect(true);
    this.#compactBytes = this.#keptBytes;
  }

  #collect(isThorough: boolean): void {
    this.#platform.collectGarbage(isThorough);
    this.#keptBytes = this.#platform.memoryUsage().residentBytes;
  }
}
