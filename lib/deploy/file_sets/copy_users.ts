/**
 * Tracks which deployment files are in use by running handlers. If the agent is killed, its handlers may keep running.
 * The restarted agent must not delete the files that those handlers are still using.
 */
import { listOf, NUMBER, objectOf, type Of, TEXT } from "../../base/schema.ts";
import { Timer } from "../../base/timer_heap.ts";
import type { Platform } from "../../platform/platform.ts";
import type { ExtraFile } from "../../support/extra_file.ts";

const KEY = "files in use";
const POLL_MS = 1_000;
/** `copy` is the directory name. `uptimeMs` is the host's uptime when the process started. */
const USER = objectOf({ copy: TEXT, pid: NUMBER, uptimeMs: NUMBER });
type User = Of<typeof USER>;

export type UsersPlatform = Pick<Platform, "clock" | "uptimeMs" | "isScriptRunning">;

export class CopyUsers {
  readonly #platform: UsersPlatform;
  readonly #extras: ExtraFile;
  readonly #timer = new Timer(() => this.#poll());
  /** The copies from earlier agent processes that are still in use, each with a callback for when it becomes unused. */
  readonly #awaited = new Map<string, () => void>();
  /** Bounded by the number of running handlers, because every update drops the processes that have exited. */
  #users: readonly User[];
  #isClosed = false;

  constructor(platform: UsersPlatform, extras: ExtraFile) {
    this.#platform = platform;
    this.#extras = extras;
    this.#users = extras.get(KEY, listOf(USER)) ?? [];
  }

  /** Call this when a command has started with the copy at `path`. */
  add(path: string, pid: number): void {
    const copy = path.split(/[/\\]/).at(-1)!;
    this.#store([...this.#running(), { copy, pid, uptimeMs: this.#platform.uptimeMs() }]);
  }

  /** @returns a promise that resolves when no command uses this copy any more; undefined if none uses it now. */
  untilUnused(copy: string): Promise<void> | undefined {
    if (!this.#running().some((user) => user.copy === copy)) return undefined;
    if (!this.#isClosed) this.#platform.clock.arm(this.#timer, POLL_MS);
    return new Promise((resolve) => this.#awaited.set(copy, resolve));
  }

  /** Copies that are still in use are left for the next agent process to clean up. */
  close(): void {
    this.#isClosed = true;
    this.#platform.clock.disarm(this.#timer);
  }

  /** If the uptime has decreased, the host has rebooted, and the PID now belongs to a different process. */
  #running(): User[] {
    const platform = this.#platform;
    return this.#users.filter(({ pid, uptimeMs }) =>
      uptimeMs <= platform.uptimeMs() && platform.isScriptRunning?.(pid)
    );
  }

  #poll(): void {
    this.#store(this.#running());
    for (const [copy, resolve] of this.#awaited) {
      if (this.#users.some((user) => user.copy === copy)) continue;
      this.#awaited.delete(copy);
      resolve();
    }
    if (this.#awaited.size > 0) this.#platform.clock.arm(this.#timer, POLL_MS);
  }

  #store(users: readonly User[]): void {
    if (this.#isClosed) return;
    this.#users = users;
    this.#extras.set(KEY, users.length === 0 ? undefined : users);
  }
}
