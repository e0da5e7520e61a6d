/** Leads one roll-out: starts the targets at the planned pace, and follows each until its result. See deploy.md. */
import { errorText } from "../../base/error_text.ts";
import type { Clock } from "../../base/ports.ts";
import {
  type HostResult,
  type RolloutPlan,
  type RolloutProgress,
  rolloutSummary,
  STEPS,
} from "../../health/deployments.ts";
import { MemberStatus } from "../../serf/members/member.ts";
import type { Serf } from "../../serf/serf.ts";
import type { PeerCalls } from "../peer_calls.ts";
import { payloadText, type PlacedEvent } from "../retained/entry.ts";
import { checkDeployable, type RetainedValues } from "../retained/retained_values.ts";
import { sleep } from "../../support/timing.ts";
import { CHECK_MS } from "./host_run.ts";
import { PLAN, type RunState, START, STATUS } from "./rollout_calls.ts";
import { amountOf, planRollout, type Selection } from "./rollout_plan.ts";
import { CHECK_MS_MAX } from "./rollout_target.ts";

/** The pause between two requests to a host is a tenth of its time so far, within these limits. */
const PAUSE_MS_MIN = 100;
const PAUSE_MS_MAX = 1_000;
/** After this time without an answer, the result of a host is unknown. */
const SILENCE_MS = 15_000;

export interface RolloutRequest extends Selection {
  readonly payload: Uint8Array | null;
  /** Like the batch: how many hosts may fail before no further one starts. */
  readonly maxFailures: string;
  /** 0 for the default. */
  readonly checkMs: number;
  readonly retain: boolean;
}

export interface LeaderParts {
  readonly serf: Serf;
  readonly calls: PeerCalls;
  readonly clock: Clock;
  readonly retained: RetainedValues;
  onEnded(name: string, summary: string): void;
}

type Outcome = Pick<HostResult, "status" | "failure" | "output">;

export class Rollout {
  readonly #results: HostResult[] = [];
  readonly #running = new Map<string, { step: string; failure: string; readonly beganMs: number }>();
  #end: RolloutProgress["end"] = undefined;
  #hasStarted = false;
  #isStopped = false;
  readonly #parts: LeaderParts;
  readonly #request: RolloutRequest;

  /** Asks the members, and starts nothing. @throws {Error} for an invalid request. */
  static async plan(parts: LeaderParts, request: RolloutRequest): Promise<Rollout> {
    const { serf, calls, clock, retained } = parts;
    const { name, payload, retain, filterNodes, filterTags } = request;
    if (retain && filterNodes.length + filterTags.size > 0) {
      throw new Error(
        "A retained roll-out cannot select members, because all others would then deploy at once",
      );
    }
    if (request.checkMs < 0 || request.checkMs > CHECK_MS_MAX) {
      throw new Error("The time for the checks must be at most 1h");
    }
    amountOf(request.maxFailures || "0", 0, "the allowed failures");
    checkDeployable(serf, name);
    serf.checkEventSize(name, payload);
    if (retain) retained.checkRoom(name);
    return new Rollout(parts, request, await planRollout(serf, calls, clock, request));
  }

  private constructor(
    parts: LeaderParts,
    request: RolloutRequest,
    readonly plan: RolloutPlan,
  ) {
    this.#parts = parts;
    this.#request = request;
  }

  /** Idempotent. */
  start(): void {
    if (!this.#hasStarted) void this.#lead();
    this.#hasStarted = true;
  }

  /** Starts no further host, and retains nothing. */
  stop(): void {
    this.#isStopped = true;
  }

  /** @param known the number of results that the caller has. */
  progress(known: number): RolloutProgress {
    const nowMs = this.#parts.clock.nowMs();
    const running = Array.from(
      this.#running,
      ([member, { beganMs, ...state }]) => ({ member, ...state, durationMs: Math.round(nowMs - beganMs) }),
    );
    return { results: this.#results.slice(Math.max(0, known)), running, ...this.#end && { end: this.#end } };
  }

  async #lead(): Promise<void> {
    const { serf, retained, onEnded } = this.#parts;
    const { name, payload, retain, maxFailures } = this.#request;
    const { plan } = this;
    const place = serf.events.nextPlace(name);
    const queue = plan.targets.values();
    const event = { name, payload: payloadText(payload), lTime: `${serf.lamportTimes.event}`, place };
    let allowed = amountOf(maxFailures || "0", plan.targets.length, "the allowed failures");
    await Promise.all(Array.from({ length: Math.min(plan.batch, plan.targets.length) }, async () => {
      for (const member of queue) {
        if (allowed < 0 || this.#isStopped || serf.state !== "alive") return;
        const status = await this.#deploy(member, event);
        if (status !== "ok") allowed--;
        // The host may still be at work, so it keeps its place in the batch.
        if (status === "unknown") return;
      }
    }));
    const okCount = this.#results.filter(({ status }) => status === "ok").length;
    const isDue = retain && !this.#isStopped && okCount === plan.targets.length && okCount > 0;
    const retainFault = isDue ? await retained.keep(event).then(() => "", errorText) : "";
    this.#end = { isRetained: retained.table.valueOf(name)?.place === place, retainFault };
    if (this.#results.length > 0) onEnded(name, rolloutSummary(plan, this.#results));
  }

  async #deploy(member: string, event: PlacedEvent): Promise<HostResult["status"]> {
    const { clock } = this.#parts;
    const beganMs = clock.nowMs();
    this.#running.set(member, { step: "starting", failure: "", beganMs });
    const outcome = await this.#follow(member, event, beganMs);
    this.#running.delete(member);
    this.#results.push({ member, durationMs: Math.round(clock.nowMs() - beganMs), ...outcome });
    return outcome.status;
  }

  async #follow(member: string, event: PlacedEvent, beganMs: number): Promise<Outcome> {
    const { calls, clock, serf } = this.#parts;
    const { name, place } = event;
    // The agent may have restarted since the plan, which does no harm until it is asked to start.
    const ready = await this.#insist(member, () => calls.ask(member, PLAN, { name, stamp: place.stamp }));
    if (ready === undefined) {
      return { status: "failed", failure: "it does not answer, and was not started", output: [] };
    }
    const start = {
      ...event,
      process: ready.process,
      checkMs: this.#request.checkMs || CHECK_MS,
      from: serf.localMember().name,
    };
    let state = await this.#insist(member, () => calls.ask(member, START, start));
    while (STEPS.some((step) => step === state?.step)) {
      this.#running.set(member, { step: state!.step, failure: state!.failure, beganMs });
      await sleep(clock, Math.min(PAUSE_MS_MAX, Math.max(PAUSE_MS_MIN, (clock.nowMs() - beganMs) / 10)));
      state = await this.#insist(member, () => calls.ask(member, STATUS, place));
    }
    return outcomeOf(state);
  }

  /** Repeats a request until the member answers, is gone, or has been silent for too long. */
  async #insist<T>(member: string, ask: () => Promise<T | undefined>): Promise<T | undefined> {
    const { clock, serf } = this.#parts;
    const endMs = clock.nowMs() + SILENCE_MS;
    for (;;) {
      const reply = await ask();
      const isGone = serf.state === "shutdown" || serf.member(member)?.status !== MemberStatus.alive;
      if (reply !== undefined || isGone || clock.nowMs() >= endMs) return reply;
      await sleep(clock, PAUSE_MS_MAX / 2);
    }
  }
}

function outcomeOf(state: RunState | undefined): Outcome {
  if (state === undefined) return { status: "unknown", failure: "its agent no longer answers", output: [] };
  const { step, failure, output } = state;
  if (step === "ok" || step === "failed") {
    return {
      status: step,
      failure: failure.slice(0, 512),
      output: output.slice(-10).map((line) => line.slice(0, 256)),
    };
  }
  return { status: "unknown", failure: "its agent has restarted", output: [] };
}
