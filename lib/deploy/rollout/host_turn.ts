/** The leader's side of one target: start its run, follow it, see it return to DNS, and observe it. */
import { formatGoDuration } from "../../base/go_duration.ts";
import { listNames } from "../../health/text.ts";
import { MemberStatus } from "../../serf/members/member.ts";
import { sleep, waitAtMost } from "../../support/timing.ts";
import { type HostFacts, type RunState, START, STATUS, STEPS } from "../calls.ts";
import { deploymentText, NOT_RETURNED_TEXT, relapseText, requesterText } from "../labels.ts";
import type { PlacedEvent } from "../retained/entry.ts";
import type { Fleet, FleetParts } from "./fleet.ts";
import type { LeaseKeeper } from "./lease_keeper.ts";
import type { HostPhase } from "./next_step.ts";
import type { HostResult, RunningHost, SkippedHost } from "./progress.ts";
import type { Settings } from "./request.ts";

/** After this time without an answer, the result of a host is unknown. */
const SILENCE_MS = 15_000;
const REPEAT_MS = 500;
/** The pause between two requests to a host is a tenth of its time so far, within these limits. */
const PAUSE_MS_MIN = 100;
const PAUSE_MS_MAX = 1_000;
/** How often the leader looks at its own member list. */
const LOOK_MS = 100;

export interface TurnParts extends FleetParts {
  readonly fleet: Fleet;
  readonly lease: Pick<LeaseKeeper, "ask" | "expectRestart">;
  readonly settings: Settings;
  readonly event: PlacedEvent;
  isStopped(): boolean;
  /** True after `serf rollout -stop`. */
  isDismissed(): boolean;
  /** Called if a stop cuts the observation short. */
  onUnobserved(): void;
  /** Called before a run that restarts its agent. @returns why it must not start, or "". */
  prepareRestart(member: string): Promise<string>;
  /** Called when the phase has changed. */
  onChanged(result?: HostResult): void;
}

type Ending = Pick<HostResult, "status" | "failure">;

const OK: Ending = { status: "ok", failure: "" };
const failed = (failure: string): Ending => ({ status: "failed", failure });

export class HostTurn {
  readonly member: string;
  phase: HostPhase = "pending";
  isFirst = false;
  step = "starting";
  readonly #parts: TurnParts;
  #waitingFor = "";
  #output: readonly string[] = [];
  #news = Promise.withResolvers<void>();
  #beganMs = 0;
  #durationMs = 0;
  #isCurrent = false;

  constructor(parts: TurnParts, member: string) {
    this.#parts = parts;
    this.member = member;
  }

  /** True until the host has reported the end of its run. */
  get isRunning(): boolean {
    return this.phase === "working" && this.step !== "returning";
  }

  /** True while another leader could not see that the host is at work: before its drain, and during a restart. */
  get needsLease(): boolean {
    const restarts = this.#parts.fleet.facts.get(this.member)?.restarts || this.step === "restarting";
    return this.phase === "working" && (this.step === "starting" || restarts && !this.#parts.isDismissed());
  }

  get progress(): RunningHost {
    const { member, step } = this;
    return {
      member,
      step,
      failure: this.#waitingFor,
      // The observation counts from its own start.
      durationMs: this.#elapsedMs - this.#durationMs,
      lastLine: this.#output.at(-1) ?? "",
    };
  }

  async start(isFirst: boolean): Promise<void> {
    const { clock, lease, fleet, isStopped, onChanged } = this.#parts;
    this.phase = "working";
    this.isFirst = isFirst;
    this.#beganMs = clock.nowMs();
    // The agent may have restarted since the plan, which does no harm until it is asked to start.
    const facts = await this.#insist(() => lease.ask(this.member));
    if (isStopped() || fleet.targetState(this.member).skip !== undefined) {
      this.phase = "pending";
      return onChanged();
    }
    if (facts?.restarts) lease.expectRestart(this.member, true);
    const ending = await this.#run(facts);
    if (facts?.restarts) lease.expectRestart(this.member, false);
    await this.#finish(ending);
  }

  /** Follows the leader's own run after its restart. @param agoMs the time since it began. */
  async resume(agoMs: number): Promise<void> {
    this.phase = "working";
    this.step = "restarting";
    this.#beganMs = this.#parts.clock.nowMs() - agoMs;
    await this.#finish(await this.#follow(() => this.#askStatus(), true));
  }

  /** A host that has the payload already, such as a canary, is watched like a finished one. */
  skip(reason: SkippedHost["reason"]): void {
    this.phase = "skipped";
    this.#isCurrent = reason === "current";
  }

  /** The host says that its run has ended, so the next request need not wait. */
  onEnded(): void {
    this.#news.resolve();
  }

  /** Takes the success of a finished host back if it is no longer well. */
  watch(): void {
    const ending = this.phase === "ok" || this.phase === "skipped" && this.#isCurrent ? this.#health() : OK;
    if (ending !== OK) this.#end(ending);
  }

  /** For a host that had its result before the leader restarted. */
  restore({ status, durationMs }: HostResult): void {
    this.phase = status;
    this.#durationMs = durationMs;
  }

  get #elapsedMs(): number {
    return Math.round(this.#parts.clock.nowMs() - this.#beganMs);
  }

  async #run(facts: HostFacts | undefined): Promise<Ending> {
    const { calls, roster, event, settings: { by, checkMs, observeMs, restartMs }, prepareRestart } =
      this.#parts;
    if (facts === undefined) return failed("it does not answer, and was not started");
    const { holder, restarts, process } = facts;
    if (holder !== undefined) {
      return failed(
        `the roll-out of ${deploymentText(holder.name, holder.version)} ${
          requesterText(holder)
        } has taken it`,
      );
    }
    const fault = restarts ? await prepareRestart(this.member) : "";
    if (fault !== "") return failed(fault);
    const start = { ...event, process, by, from: roster.localMember().name, checkMs, observeMs, restartMs };
    return await this.#follow(() => calls.ask(this.member, START, start), restarts);
  }

  async #follow(askFirst: () => Promise<RunState | undefined>, restarts: boolean): Promise<Ending> {
    const { clock, settings } = this.#parts;
    for (let ask = askFirst;; ask = () => this.#askStatus()) {
      this.#news = Promise.withResolvers();
      const state = await (restarts ? this.#awaitReturn(ask) : this.#insist(ask));
      if (state === undefined) {
        const late = `${NOT_RETURNED_TEXT} within ${formatGoDuration(settings.restartMs)}`;
        return {
          status: "unknown",
          failure: restarts && !this.#parts.isDismissed() ? late : "its agent no longer answers",
        };
      }
      const { step, phase = step } = state;
      const failure = state.failure.slice(0, 512);
      if (state.output.length > 0) this.#output = state.output.slice(-10).map((line) => line.slice(0, 256));
      if (step === "ok" || step === "failed") return { status: step, failure };
      if (!STEPS.some((known) => known === step)) {
        return {
          status: "unknown",
          failure: `its agent has restarted${restarts ? " before its handler had ended" : ""}`,
        };
      }
      this.#show(phase === "starting" ? step : phase.slice(0, 32), failure);
      await waitAtMost(
        clock,
        this.#news.promise,
        Math.min(PAUSE_MS_MAX, Math.max(PAUSE_MS_MIN, this.#elapsedMs / 10)),
      );
    }
  }

  async #finish(ran: Ending): Promise<void> {
    const { fleet, settings } = this.#parts;
    const hasChecks = ran.status === "ok" && fleet.checksOf(this.member).length > 0;
    const ending = hasChecks ? await this.#awaitTags() : ran;
    this.#durationMs = this.#elapsedMs;
    this.#end(hasChecks && ending === OK && settings.observeMs > 0 ? await this.#observe() : ending);
  }

  /** Gossip can be late. The next host must not leave DNS before this one is back. */
  async #awaitTags(): Promise<Ending> {
    const { clock, fleet, settings, isStopped } = this.#parts;
    const endMs = clock.nowMs() + Math.max(SILENCE_MS, settings.waitMs);
    if (!await this.#insist(() => fleet.ask(this.member))) return this.#lost();
    while (fleet.unseenTags(this.member).length > 0 && this.#isAlive && !isStopped()) {
      const unseen = `gossip has not brought its tag ${listNames(fleet.unseenTags(this.member))} back`;
      if (clock.nowMs() >= endMs) return failed(`${unseen}. Run 'serf doctor'`);
      this.#show("returning", `${unseen}; -wait limits this`);
      await sleep(clock, LOOK_MS);
    }
    return this.#health();
  }

  async #observe(): Promise<Ending> {
    const { clock, fleet, settings: { observeMs }, isStopped, onChanged } = this.#parts;
    const endMs = clock.nowMs() + observeMs;
    this.phase = "observed";
    this.#show(
      "observing",
      `its checks must keep passing for ${formatGoDuration(observeMs)}; -observe sets this`,
    );
    onChanged();
    while (clock.nowMs() < endMs) {
      if (isStopped()) this.#parts.onUnobserved();
      if (this.#health() !== OK || isStopped()) return this.#health();
      await sleep(clock, Math.min(LOOK_MS, endMs - clock.nowMs()));
    }
    // Silence is no proof of health, and gossip can miss a short failure.
    const state = await this.#askStatus();
    if (state?.step === "failed") return failed(state.failure.slice(0, 512));
    return await this.#insist(() => fleet.ask(this.member)) ? this.#health() : this.#lost();
  }

  #health(): Ending {
    const relapse = this.#parts.fleet.relapseOf(this.member);
    return relapse === "" ? OK : failed(relapseText(relapse));
  }

  /** A host may leave after its success, as in scaling in. */
  #lost(): Ending {
    const hasLeft = this.#parts.fleet.targetState(this.member).skip === "left";
    return hasLeft ? OK : failed(relapseText("its agent does not answer"));
  }

  #show(step: string, waitingFor: string): void {
    const limit = `for at most ${
      formatGoDuration(this.#parts.settings.restartMs)
    }; -restart-timeout sets this`;
    this.step = step;
    this.#waitingFor = step === "restarting" ? limit : waitingFor;
  }

  #end(ending: Ending): void {
    this.phase = ending.status;
    this.#parts.onChanged({
      member: this.member,
      durationMs: this.#durationMs,
      ...ending,
      output: this.#output,
    });
  }

  get #isAlive(): boolean {
    const { roster } = this.#parts;
    return roster.state !== "shutdown" && roster.member(this.member)?.status === MemberStatus.alive;
  }

  #askStatus(): Promise<RunState | undefined> {
    const { calls, event: { name, place } } = this.#parts;
    return calls.ask(this.member, STATUS, { ...place, name });
  }

  /** Repeats a request until the member answers, is gone, or has been silent for too long. */
  async #insist<T>(ask: () => Promise<T | undefined>): Promise<T | undefined> {
    const { clock } = this.#parts;
    const endMs = clock.nowMs() + SILENCE_MS;
    for (;;) {
      const reply = await ask();
      if (reply !== undefined || !this.#isAlive || clock.nowMs() >= endMs) return reply;
      await sleep(clock, REPEAT_MS);
    }
  }

  /** Like {@linkcode #insist}, for a member that is expected to be away. It has returned when it is in the cluster. */
  async #awaitReturn(ask: () => Promise<RunState | undefined>): Promise<RunState | undefined> {
    const { clock, roster, settings, isDismissed } = this.#parts;
    const beganMs = clock.nowMs();
    for (;;) {
      const reply = this.#isAlive ? await ask() : undefined;
      const limitMs = isDismissed() ? Math.min(SILENCE_MS, settings.restartMs) : settings.restartMs;
      if (reply !== undefined || roster.state === "shutdown" || clock.nowMs() - beganMs >= limitMs) {
        return reply;
      }
      this.#show("restarting", "");
      await sleep(clock, REPEAT_MS);
    }
  }
}
