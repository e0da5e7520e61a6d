/**
 * Verifies a version's signature and runs the handler's `prepare` command. Used during rollouts, and when a host
 * catches up on a missed deployment.
 */
import type { EventHandlers } from "../../handlers/event_handlers.ts";
import type { Admission, RunEnd, RunWatcher, ScriptRun } from "../../handlers/script_queue.ts";

const CANCELLED: RunEnd = { failure: "its 'prepare' command did not start", lines: () => [] };

/** Runs in the handler's queue, so that it never overlaps with an earlier run of the handler or of `prepare`. */
export class Preparation {
  #state: "queued" | "started" | "cancelled" = "queued";
  readonly #end = Promise.withResolvers<RunEnd>();

  constructor(
    handlers: EventHandlers,
    run: ScriptRun,
    watcher: Pick<RunWatcher, "signal" | "env" | "files" | "onOutput">,
  ) {
    handlers.add({
      ...run,
      isDeployment: true,
      isPreparation: true,
      watcher: { ...watcher, admit: () => this.#admit(), onEnd: this.#end.resolve },
    });
  }

  get isQueued(): boolean {
    return this.#state === "queued";
  }

  get end(): Promise<RunEnd> {
    return this.#end.promise;
  }

  /** Has no effect once the command has started. From then on, only the abort signal can stop it. */
  cancel(): void {
    if (this.#state !== "queued") return;
    this.#state = "cancelled";
    this.#end.resolve(CANCELLED);
  }

  #admit(): Admission {
    if (this.#state === "cancelled") return "skip";
    this.#state = "started";
    return "start";
  }
}
