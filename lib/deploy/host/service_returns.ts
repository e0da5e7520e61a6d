/**
 * Puts services back into DNS after a deployment. Each service is handled separately, so a slow one does not delay the
 * others. A service must first be running the new version, and then pass its health checks `threshold` times in a row.
 */
import { serviceInNotice } from "../../app_contract/restart_notice.ts";
import type { EventHandler } from "../../handlers/event_handler.ts";
import type { RunWatcher } from "../../handlers/script_queue.ts";
import type { CheckResult } from "../../checks/service_checks.ts";
import { checkedBy } from "./handler_scope.ts";
import type { Host } from "./host.ts";
import type { Run } from "./run.ts";

/** The interval between rounds of health checks. */
export const CHECK_PAUSE_MS = 1_000;
/** A longer line cannot be a restart notice, because a member's tags total at most 512 bytes. */
const LINE_LENGTH_MAX = 1_000;

export class ServiceReturns {
  /** When a handler reported that it had restarted each of its services, on the monotonic clock. */
  readonly restartedMs = new Map<string, number>();
  readonly #host: Host;
  readonly #run: Run;
  readonly #publishHolds: () => Promise<void>;
  /** For each handler, the services that it may still interrupt. Cleared when the handler succeeds. */
  readonly #unfinished: Set<string>[] = [];
  /** For each drained service, the number of consecutive rounds in which all its checks passed. */
  readonly #passes = new Map<string, number>();
  #runningHandlers = 0;
  #isChecking = false;

  constructor(host: Host, run: Run, publishHolds: () => Promise<void>) {
    this.#host = host;
    this.#run = run;
    this.#publishHolds = publishHolds;
  }

  /** Tracks a handler. The handler is done with a service once it succeeds or prints `serf: restarted SERVICE`. */
  watch(handler: EventHandler, watcher: RunWatcher): RunWatcher {
    const unfinished = new Set(this.#host.services.namesOf(checkedBy([handler])));
    const decoder = new TextDecoder();
    let rest = "";
    this.#unfinished.push(unfinished);
    this.#runningHandlers++;
    return {
      ...watcher,
      onOutput: (chunk) => {
        watcher.onOutput(chunk);
        const lines = (rest + decoder.decode(chunk, { stream: true })).split("\n");
        rest = lines.pop()!.slice(0, LINE_LENGTH_MAX);
        const restarted = lines.flatMap((line) => serviceInNotice(line) ?? []);
        for (const service of restarted) {
          if (unfinished.delete(service)) this.restartedMs.set(service, this.#host.clock.nowMs());
        }
        if (restarted.length > 0) void this.#checkDuringHandlers();
      },
      onEnd: (end) => {
        this.#runningHandlers--;
        if (end.failure === "") unfinished.clear();
        watcher.onEnd({
          ...end,
          lines: () => end.lines().filter((line) => serviceInNotice(line) === undefined),
        });
        void this.#checkDuringHandlers();
      },
    };
  }

  /** Counts a round of health checks. The services must have been on the new version when the round started. */
  count(results: readonly CheckResult[], services: readonly string[] = this.#due): void {
    for (const service of services) {
      const own = results.filter((result) => result.services.includes(service));
      const hasPassed = own.length > 0 && own.every(({ failure }) => failure === "");
      const passes = hasPassed ? (this.#passes.get(service) ?? 0) + 1 : 0;
      this.#passes.set(service, passes);
      if (!hasPassed || own.some(({ threshold }) => passes < threshold)) continue;
      this.#run.returned.add(service);
      void this.#publishHolds();
    }
  }

  /** The services that are still drained, but that all handlers are done with. */
  get #due(): string[] {
    return this.#host.services.namesOf(this.#run.scope.drains).filter((service) =>
      !this.#run.returned.has(service) && !this.#unfinished.some((services) => services.has(service))
    );
  }

  /**
   * False once the handlers finish, because the run then does its own checking. Also false if an agent restart or a
   * reboot is expected, because that would interrupt every service again.
   */
  get #mayCheck(): boolean {
    const { interruption, restart } = this.#run;
    return this.#runningHandlers > 0 && interruption === undefined && restart === undefined;
  }

  async #checkDuringHandlers(): Promise<void> {
    const { clock, services } = this.#host;
    if (this.#isChecking) return;
    this.#isChecking = true;
    for (let due = this.#due; due.length > 0 && this.#mayCheck; due = this.#due) {
      const beganMs = clock.nowMs();
      const results = await services.rerunChecks(due);
      if (this.#mayCheck) this.count(results, due);
      await this.#run.wait(Math.max(0, beganMs + CHECK_PAUSE_MS - clock.nowMs()));
    }
    this.#isChecking = false;
  }
}
