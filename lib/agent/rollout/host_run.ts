/** One roll-out or catch-up on this host: drain, run the handlers, wait for the checks, and end the drain. */
import { formatGoDuration } from "../../base/go_duration.ts";
import type { Clock } from "../../base/ports.ts";
import { isNewer } from "../../serf/event_log/newest_events.ts";
import type { UserEvent } from "../../serf/events.ts";
import type { AgentTags } from "../agent_tags.ts";
import type { NewResult } from "../../services/service_checks.ts";
import type { EventHandler } from "../../handlers/event_handler.ts";
import type { EventHandlers } from "../../handlers/event_handlers.ts";
import type { RunEnd } from "../../handlers/script_queue.ts";
import { sleep, waitAtMost } from "../../support/timing.ts";
import type { RunState } from "./rollout_calls.ts";
import type { Claim, RunRecords } from "./run_records.ts";

/** The default time that checks have to pass after the handlers. */
export const CHECK_MS = 60_000;
/** The pause between two runs of the checks. */
const CHECK_PAUSE_MS = 1_000;
const OUTPUT_LINES_MAX = 10;
/** The target of a drain that stands for all services. */
const ALL = "";

export interface HostParts {
  readonly clock: Clock;
  readonly handlers: EventHandlers;
  readonly tags: Pick<AgentTags, "checks">;
  readonly records: RunRecords;
}

export interface RunOptions {
  readonly checkMs: number;
  /** True if the services have not been in DNS since the start of the agent, so that no request runs. */
  readonly isUnused?: boolean;
}

/** The services that these handlers name. */
export function servicesOf(handlers: readonly EventHandler[]): string[] {
  return [...new Set(handlers.flatMap(({ services }) => services ?? [ALL]))];
}

/** Finds the handlers of a run. @param tags those that the host lacks only because of this run's drain. */
type FindHandlers = (tags?: ReadonlyMap<string, string>) => readonly EventHandler[];

export function drainedBy(handlers: readonly EventHandler[]): string[] {
  return servicesOf(handlers.filter(({ drainMs }) => drainMs !== undefined));
}

export class HostRun {
  state: RunState = { step: "draining", failure: "", output: [] };
  /** False until the record says that it has run. */
  hasStarted = false;
  /** Never rejects. */
  readonly ended: Promise<void>;
  readonly #parts: HostParts;
  readonly #claim: Claim;

  /** Starts at once. @param claim must be new. */
  constructor(
    parts: HostParts,
    claim: Claim,
    event: UserEvent,
    find: FindHandlers,
    options: RunOptions,
  ) {
    this.#parts = parts;
    this.#claim = claim;
    this.ended = this.#run(event, find, options).then((failure) => {
      if (this.hasStarted) parts.records.onEnd(claim, failure);
      else parts.records.release(claim);
      this.state = { ...this.state, step: failure === "" ? "ok" : "failed", failure };
    });
  }

  get isOver(): boolean {
    return this.state.step === "ok" || this.state.step === "failed";
  }

  /** @returns why it has failed, or "". */
  async #run(event: UserEvent, find: FindHandlers, { checkMs, isUnused }: RunOptions): Promise<string> {
    const handlers = find();
    const { clock, records, tags: { checks } } = this.#parts;
    const services = servicesOf(handlers);
    const drained = drainedBy(handlers);
    records.claim(this.#claim);
    const unknown = services.find((service) => service !== ALL && !checks?.has(service));
    if (unknown !== undefined) {
      this.#onStart();
      return `the handler names the service '${unknown}', but no check has this tag`;
    }
    const hold = checks?.hold(drained);
    try {
      if (hold?.hasCopies && !isUnused) {
        await hold.sent;
        await sleep(clock, Math.max(...handlers.map(({ drainMs = 0 }) => drainMs)));
      }
      const failure = await this.#runHandlers(event, find(hold?.tags), hold?.tags ?? new Map());
      this.state = { ...this.state, step: "checking" };
      if (failure === "") return await this.#verify(services, checkMs);
      // The service may be down now. Its last result must not bring it back.
      await waitAtMost(clock, Promise.resolve(checks?.runAnew(drained)), checkMs);
      return failure;
    } finally {
      await hold?.release();
    }
  }

  async #runHandlers(
    event: UserEvent,
    handlers: readonly EventHandler[],
    tags: ReadonlyMap<string, string>,
  ): Promise<string> {
    const { records } = this.#parts;
    const claim = this.#claim;
    if (isNewer(records.last(claim.name) ?? claim.place, claim.place)) {
      return "a newer event with this name has arrived";
    }
    if (handlers.length === 0) return "a reload has removed the handler";
    this.state = { ...this.state, step: "running" };
    const ends = await Promise.all(handlers.map((handler) =>
      new Promise<RunEnd>((onEnd) => {
        const watcher = { turn: () => "start" as const, onStart: () => this.#onStart(), onEnd };
        this.#parts.handlers.add({ handler, event, watcher, tags, isDeployment: true });
      })
    ));
    // The output of a failure comes last, where the user sees it.
    const sorted = ends.toSorted((a, b) => Number(a.failure !== "") - Number(b.failure !== ""));
    this.state = { ...this.state, output: sorted.flatMap(({ lines }) => lines()).slice(-OUTPUT_LINES_MAX) };
    return sorted.at(-1)!.failure;
  }

  #onStart(): void {
    this.hasStarted = true;
    this.#parts.records.onStart(this.#claim);
  }

  /** Each check must pass in new runs, as often in a row as its threshold says. */
  async #verify(services: readonly string[], limitMs: number): Promise<string> {
    const { clock, tags } = this.#parts;
    const endMs = clock.nowMs() + limitMs;
    let fault = "a check has no result";
    let passes = 0;
    do {
      let results: NewResult[] | undefined;
      const run = Promise.resolve(tags.checks?.runAnew(services) ?? []).then((all) => results = all);
      await waitAtMost(clock, run, Math.max(CHECK_PAUSE_MS, endMs - clock.nowMs()));
      if (results === undefined) break;
      const failed = results.find(({ failure }) => failure !== "");
      passes = failed === undefined ? passes + 1 : 0;
      if (results.every(({ threshold }) => passes >= threshold)) return "";
      if (failed !== undefined) fault = `the check '${failed.name}' fails: ${failed.failure}`;
      this.state = { ...this.state, failure: failed === undefined ? "" : fault };
      await sleep(clock, CHECK_PAUSE_MS);
    } while (passes > 0 || clock.nowMs() < endMs);
    return `after ${formatGoDuration(limitMs)}, ${fault}`;
  }
}
