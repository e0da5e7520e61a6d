/** Answers the agents that lead roll-outs, and runs each roll-out at most once. */
import { type Logger, LogLevel } from "../../base/ports.ts";
import type { Of } from "../../base/schema.ts";
import type { Serf } from "../../serf/serf.ts";
import { namesEvent } from "../../handlers/event_handler.ts";
import type { PeerCalls } from "../peer_calls.ts";
import { eventOf, isValidEvent, isValidPlace, keyOf } from "../retained/entry.ts";
import { drainedBy, type HostParts, HostRun, servicesOf } from "./host_run.ts";
import { PLAN, type RunState, START, STATUS } from "./rollout_calls.ts";

/** The maximum number of roll-outs that run on this host, and of ended ones that it can still tell about. */
const RUNNING_MAX = 16;
const ENDED_MAX = 256;
export const CHECK_MS_MAX = 3_600_000;

const UNKNOWN: RunState = { step: "unknown", failure: "", output: [] };

export class RolloutTarget {
  /** By the keys of their places, the oldest first. */
  readonly #runs = new Map<number, HostRun>();
  readonly #serf: Serf;
  readonly #parts: HostParts;
  readonly #logger: Logger;
  readonly #process: number;

  /** @param process a random number above 0. */
  constructor(
    serf: Serf,
    calls: PeerCalls,
    parts: HostParts,
    logger: Logger,
    process: number,
  ) {
    this.#serf = serf;
    this.#parts = parts;
    this.#logger = logger;
    this.#process = process;
    calls.serve(PLAN, (request) => this.#plan(request));
    calls.serve(START, (request) => this.#start(request));
    calls.serve(STATUS, (place) => this.#runs.get(keyOf(place))?.state ?? UNKNOWN);
  }

  /** A handler for all events runs on a target, but makes none. One with `once` would need the others to agree. */
  #handlersOf(name: string, tags?: ReadonlyMap<string, string>) {
    const all = this.#parts.handlers.matching(name, tags);
    const handlers = all.filter(({ once }) => !once);
    const isTarget = this.#serf.state === "alive" && handlers.some((handler) => namesEvent(handler, name));
    return { handlers, isTarget, hasOnce: handlers.length < all.length };
  }

  #plan({ name, stamp }: Of<typeof PLAN.request>): Of<typeof PLAN.reply> {
    const { handlers, isTarget, hasOnce } = this.#handlersOf(name);
    const last = this.#parts.records.last(name);
    // A later event of this member must be newer than the roll-out, whatever the clocks say.
    if (isValidPlace({ stamp, log: 0, number: 0 })) this.#serf.events.onStamp(name, stamp);
    const { checks } = this.#parts.tags;
    const isFailing = checks?.isFailing(servicesOf(handlers)) ?? false;
    const drained = checks?.tagsLostBy(drainedBy(handlers)) ?? [];
    return {
      isTarget,
      hasOnce,
      isFailing,
      drained,
      process: this.#process,
      ...last && { lastStamp: last.stamp },
    };
  }

  #start(request: Of<typeof START.request>): RunState {
    const { name, place, from } = request;
    const known = this.#runs.get(keyOf(place));
    if (request.process !== this.#process || !isValidEvent(request)) return UNKNOWN;
    if (known !== undefined) return known.state;
    const { isTarget } = this.#handlersOf(name);
    const claim = { name, place, scope: "all" } as const;
    const refusal = !isTarget
      ? "it no longer has a handler for this event"
      : !this.#parts.records.isNew({ ...claim, scope: "any" })
      ? "it has had a newer event with this name"
      : [...this.#runs.values()].filter(({ isOver }) => !isOver).length >= RUNNING_MAX
      ? `${RUNNING_MAX} other roll-outs run on it`
      : "";
    if (refusal !== "") return { step: "failed", failure: refusal, output: [] };
    const checkMs = Math.min(CHECK_MS_MAX, Math.max(0, request.checkMs));
    const run = new HostRun(
      this.#parts,
      claim,
      eventOf(request),
      (tags) => this.#handlersOf(name, tags).handlers,
      { checkMs },
    );
    this.#serf.events.onStamp(name, place.stamp);
    this.#logger.log(
      LogLevel.info,
      `agent: The roll-out of '${name}' from ${from.slice(0, 256)} begins here`,
    );
    void run.ended.then(() => this.#onEnded(name, run));
    this.#runs.set(keyOf(place), run);
    return run.state;
  }

  #onEnded(name: string, { state: { failure } }: HostRun): void {
    if (this.#serf.state === "shutdown") return;
    const text = `agent: The roll-out of '${name}' has ${
      failure === "" ? "succeeded here" : `failed here: ${failure}`
    }`;
    this.#logger.log(failure === "" ? LogLevel.info : LogLevel.error, text);
    const ended = [...this.#runs].filter(([, { isOver }]) => isOver);
    for (const [key] of ended.slice(0, -ENDED_MAX)) this.#runs.delete(key);
  }
}
