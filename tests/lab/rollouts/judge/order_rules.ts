/** No host runs a deployment twice, or after a newer one. */
import { parseGoDuration } from "../../../../lib/base/go_duration.ts";
import type { Command } from "../world/command.ts";
import type { Run } from "../world/host.ts";
import { ASSETS, CHECK_INTERVAL_MS } from "../world/host_spec.ts";
import type { World } from "../world/world.ts";
import { GOSSIP_MS, isCalm, type LedRun, sendersOf, type Verdicts } from "./facts.ts";

/** An agent cannot remember a run over its restart without a snapshot, or on a full disk. */
export function isForgotten(run: Run, agent: Run["agent"] | undefined): boolean {
  return (run.hadFullDisk || run.host.spec.isForgetful === true) && run.agent !== agent;
}

export class OrderRules {
  constructor(readonly world: World, readonly ledRuns: readonly LedRun[], readonly verdicts: Verdicts) {}

  judge(): void {
    for (const run of this.world.runs) {
      const earlier = run.host.runs.filter((other) =>
        other.number < run.number && other.name === run.name && other.image === run.image &&
        !isForgotten(other, run.agent)
      );
      const place = `${run.host.name} runs ${run.payload} (run #${run.number})`;
      const newer = earlier.find(({ payload }) => this.isOlder(run.payload, payload, run.startMs));
      this.verdicts.expect("order", newer === undefined, run.startMs, `${place} after ${newer?.payload}`);
      this.#once(run, earlier, place);
      this.#afterSurvivors(run, earlier, place);
      this.#timeout(run);
    }
    for (const command of this.world.rollouts) this.#overtaken(command);
  }

  /** A handler waits for its previous run, even if an earlier agent started that. */
  #afterSurvivors(run: Run, earlier: readonly Run[], place: string): void {
    const previous = earlier.findLast(({ handler }) => handler.command === run.handler.command);
    if (previous === undefined || previous.agent === run.agent || previous.outcome === "cut") return;
    if (previous.host.up.always(previous.startMs, previous.endMs)) return;
    const text = `${place} while run #${previous.number} is still going on`;
    this.verdicts.expect("survivor", previous.endMs <= run.startMs, run.startMs, text);
  }

  /** Whichever agent is running by then enforces a handler's `timeout`. */
  #timeout({ handler, host, startMs, endMs, number, hadFullDisk }: Run): void {
    if (handler.timeout === undefined || hadFullDisk || host.spec.isForgetful) return;
    const dueMs = startMs + parseGoDuration(handler.timeout);
    const lastMs = Math.min(endMs, this.world.nowMs);
    if (lastMs < dueMs) return;
    const fromMs = lastMs - 3 * GOSSIP_MS;
    const isLate = fromMs > dueMs && host.up.always(fromMs, lastMs) && !host.troubled.ever(fromMs, lastMs);
    this.verdicts.expect("timeout", !isLate, lastMs, `run #${number} outlasts its timeout on ${host.name}`);
  }

  /**
   * A rollout has its place while its files travel. So it does not replace one that has begun meanwhile: it runs before
   * that one, or not at all.
   */
  #overtaken(command: Command): void {
    const { label, lines, startMs } = command;
    if (command.isRollback) return;
    if (command.values("file").length === 0) return;
    const sentMs = lines.find(({ text }) => /^Sending .*: done/.test(text))?.atMs ?? 0;
    const rivals = this.ledRuns.filter(({ command: other, run }) =>
      run.name === command.name && !other.isRollback &&
      startMs + GOSSIP_MS < other.startMs && other.startMs < sentMs
    );
    for (const { command: rival, host, run: { number } } of rivals) {
      const own = this.ledRuns.findLast((led) => led.command === command && led.host === host)?.run;
      const atMs = own?.startMs ?? sentMs;
      if (!isCalm(this.world, [host, command.host, rival.host], startMs, atMs)) continue;
      // A rollout that waits for the turn of a third one takes a new place.
      if (this.#othersOpen(command, startMs, atMs).some((other) => other !== rival)) continue;
      const text = `${label} runs on ${host.name} after ${rival.label}, which began later`;
      this.verdicts.expect("overtaken", own === undefined || own.number < number, atMs, text);
    }
  }

  /** True if each command for the first payload has taken its place in the order before any command for the second one. */
  isOlder(first: string, second: string, nowMs: number): boolean {
    if (this.world.hosts.some(({ hadWrongClock }) => hadWrongClock)) return false;
    const beginMs = Math.min(...this.#sendersOf(second, nowMs).map(({ startMs }) => startMs));
    const senders = this.#sendersOf(first, nowMs);
    return beginMs < Infinity && senders.length > 0 &&
      senders.every((command) => this.#placedMs(command) < beginMs);
  }

  #once(run: Run, earlier: readonly Run[], place: string): void {
    if (this.#mayRepeatOtherHandler(run)) return;
    const same = earlier.filter(({ payload }) => payload === run.payload);
    const last = same.at(-1);
    const count = same.filter((other) => !this.#mayBeRepeated(other)).length;
    const kind = last !== undefined && this.#wasKilled(last) ? "killed-twice" : "twice";
    this.verdicts.expect(
      kind,
      count < this.#sendersOf(run.payload, run.startMs).length,
      run.startMs,
      `${place} again`,
    );
  }

  /** The catch-up of an added handler can fail too, and `retries` then repeats all retained handlers. */
  #mayRepeatOtherHandler(run: Run): boolean {
    const { host, handler } = run;
    const hasAssets = host.spec.handlers.some(({ command }) => command === ASSETS.command);
    const hasFailed =
      [...host.application.answering.values()].some((spans) =>
        !spans.always(host.reconfiguredMs, run.startMs)
      ) ||
      !host.up.always(host.reconfiguredMs, run.startMs);
    return hasAssets && hasFailed && Boolean(handler.retries) && !this.ledRuns.some((led) => led.run === run);
  }

  /** `retries` repeats a catch-up that has failed by itself. */
  #mayBeRepeated(run: Run): boolean {
    const { host, handler, services, backMs, outcome } = run;
    if (!handler.retries || this.ledRuns.some((led) => led.run === run) || this.#wasKilled(run)) return false;
    const checkedMs = backMs + run.release.startMs + 2 * CHECK_INTERVAL_MS;
    const hasPassed = run.release.startMs < 50_000 && handler.check_timeout === undefined &&
      services.every((service) =>
        host.application.answering.get(service)!.always(backMs + run.release.startMs + 1, checkedMs)
      );
    return outcome !== "ok" || !hasPassed || host.troubled.ever(run.startMs, checkedMs);
  }

  #wasKilled({ outcome, endMs, host, name }: Run): boolean {
    const hasKilled = (command: Command) =>
      command.has("kill") && command.name === name && command.startMs <= endMs &&
      endMs <= command.endMs + 100;
    return outcome === "aborted" && this.world.commands.some(hasKilled) &&
      !host.troubled.ever(endMs, endMs + 1_000);
  }

  #sendersOf(payload: string, nowMs: number): Command[] {
    return sendersOf(this.world, payload).filter(({ startMs }) => startMs <= nowMs);
  }

  /** The other rollouts that have started a host, and were open at some time in this period. */
  #othersOpen(command: Command, fromMs: number, untilMs: number): Command[] {
    const isOpen = ({ command: other, goMs }: LedRun) =>
      other !== command && other !== command.sequel && goMs <= untilMs && fromMs <= other.endMs;
    return this.ledRuns.filter(isOpen).map((led) => led.command);
  }

  /** A rollout takes its place when its turn comes, and again after it has given way. */
  #placedMs(command: Command): number {
    const first = this.ledRuns.find((led) => led.command === command);
    const mayGiveWay = first !== undefined && this.#othersOpen(command, first.goMs, command.endMs).length > 0;
    const led = command.isRollback || mayGiveWay ? undefined : first;
    return led?.goMs ??
      (command.exitCode === undefined || command.host.troubled.ever(command.startMs, command.endMs)
        ? Infinity
        : command.endMs);
  }
}
