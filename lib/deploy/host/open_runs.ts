/** Tracks the deployments that are in progress on this host. */
import { isSameRevision, type Revision } from "../../retained/revision.ts";
import type { Run } from "./run.ts";

/** How many finished rollouts to remember, so that their leaders can still ask for the result. */
const ENDED_RUNS_MAX = 64;

export class OpenRuns {
  /** Rollouts and catch-ups. The callers limit how many can be open. */
  readonly #nonEventRuns = new Set<Run>();
  /** Plain events, by name. Bounded by the size of the handler queues. */
  readonly #events = new Map<string, Set<Run>>();
  #ended: readonly Run[] = [];

  /** The open rollouts and catch-ups. Unlike plain events, they drain services and wait for health checks. */
  get nonEventRuns(): Run[] {
    return [...this.#nonEventRuns];
  }

  get all(): Run[] {
    return [...this.#nonEventRuns, ...this.#events.values().flatMap((runs) => runs)];
  }

  add(run: Run): void {
    const { trigger, name } = run.request;
    if (trigger === "event") this.#events.set(name, (this.#events.get(name) ?? new Set<Run>()).add(run));
    else this.#nonEventRuns.add(run);
  }

  delete(run: Run): void {
    const { trigger, name } = run.request;
    const events = this.#events.get(name);
    this.#nonEventRuns.delete(run);
    events?.delete(run);
    if (events?.size === 0) this.#events.delete(name);
    if (trigger === "rollout") this.#ended = [...this.#ended, run].slice(-ENDED_RUNS_MAX);
  }

  /** The revisions of the open rollouts and catch-ups with this name. */
  revisionsOf(name: string): Revision[] {
    return this.nonEventRuns.flatMap(({ request }) => request.name === name ? request.revision! : []);
  }

  /** For a plain event, the queued rollouts and catch-ups with the same name. For any other run, the queued events. */
  aheadOf({ trigger, name }: Run["request"]): Run[] {
    const others = trigger === "event" ? this.#nonEventRuns : this.#events.get(name) ?? [];
    return [...others].filter(({ isQueued, request }) => isQueued && request.name === name);
  }

  hasRetainedEvents(name: string): boolean {
    return this.#events.get(name)?.values().some(({ hasRetained }) => hasRetained) ?? false;
  }

  /** Finds the rollout run with this revision. Includes recently finished runs, even if they were never recorded. */
  rolloutAt(revision: Revision): Run | undefined {
    return [...this.#nonEventRuns, ...this.#ended]
      .find(({ request }) => request.trigger === "rollout" && isSameRevision(request.revision, revision));
  }
}
