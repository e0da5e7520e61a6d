/** Records the history of an agent and of the members it observes. */
import { ipText, joinHostPort } from "../../base/address.ts";
import { errorText } from "../../base/error_text.ts";
import { StorageError } from "../../base/errors.ts";
import { type Clock, type Logger, LogLevel } from "../../base/ports.ts";
import { wallMsAt } from "../../base/wall_time.ts";
import type { Finding } from "../../doctor/finding.ts";
import { type Entry, isOwn, lastMsOf } from "../../history/entry.ts";
import { isEvent } from "../../history/event_share.ts";
import { isUnfinished, Journal } from "../../history/journal.ts";
import { mayBeReworded, problemId } from "../../history/problem_id.ts";
import { MemberRecorder } from "../../history/recorder.ts";
import { Tally } from "../../history/tally.ts";
import type { LossKind } from "../../report/loss_report.ts";
import { reasonText } from "../../report/reason_text.ts";
import type { AgentReport, NameConflict } from "../../report/report.ts";
import type { CheckChange } from "../../report/service_checks.ts";
import type { VanishedService } from "../../report/setup_report.ts";
import { durationText } from "../../base/human_text.ts";
import type { SkipCause } from "../../serf/event_log/event_log.ts";
import type { SerfEvent } from "../../serf/events.ts";
import type { AgentConfig } from "../config/agent_config.ts";
import type { DiskWatch } from "../../support/disk_watch.ts";
import { ownerAdvice } from "../../support/storage_advice.ts";
import {
  encodeHistoryPart,
  type HistoryPart,
  type HistoryPeriod,
  historyPeriodOf,
  limitPart,
} from "./history_exchange.ts";

const HOUR_MS = 3_600_000;
/** The maximum number of restarts in a report. */
const RESTARTS_MAX = 16;
/** The shortest process pause that is recorded in the history. Shorter pauses are normal on a busy host. */
const PAUSE_MS_MIN = 1_000;

/** A finding reported by `serf doctor`. */
type Problem = {
  readonly code: string;
  readonly text: string;
  /** True if the problem was read from the history file, and no diagnosis has repeated its text since. */
  readonly isRestored?: boolean;
};

export class AgentHistory {
  readonly #clock: Clock;
  readonly #self: string;
  readonly #journal: Journal;
  readonly #members: MemberRecorder;
  readonly #tally: Tally;
  /** Unresolved problems from earlier diagnoses, keyed by {@linkcode problemId}. */
  #problems: Map<string, Problem>;
  /** The last reload that changed something. Its timestamp uses the monotonic clock. */
  #lastReload: AgentReport["lastReload"];

  /** Opens the history file. On failure, logs the reason and keeps the history in memory instead. */
  static async open(
    { historyPath: path, nodeName }: Pick<AgentConfig, "historyPath" | "nodeName">,
    clock: Clock,
    disk: Pick<DiskWatch, "open">,
    logger: Logger,
  ): Promise<AgentHistory> {
    if (path === "") return new AgentHistory(clock, nodeName, new Journal(clock, logger));
    const storage = await disk.open(path, { isExclusive: true, mode: 0o600 }).catch((error) =>
      error as Error
    );
    try {
      if (storage instanceof Error) throw storage;
      return new AgentHistory(clock, nodeName, new Journal(clock, logger, { storage, node: nodeName }));
    } catch (error) {
      if (!(storage instanceof Error)) storage.close();
      const cause = error instanceof StorageError ? errorText(error) : `${path}: ${errorText(error)}`;
      const text = `agent: The history is kept in memory only, and lost when the agent stops: ${cause}`;
      const advice = ownerAdvice(error);
      logger.log(LogLevel.warn, advice === undefined ? text : `${text}. ${advice}`);
      return new AgentHistory(clock, nodeName, new Journal(clock, logger));
    }
  }

  /** @param self this agent's name. Member events about the agent itself are not recorded. */
  constructor(clock: Clock, self: string, journal: Journal) {
    this.#self = self;
    this.#clock = clock;
    this.#journal = journal;
    this.#tally = new Tally(clock, journal);
    const past = journal.between(0, Infinity);
    this.#members = new MemberRecorder(journal, past);
    this.#problems = openProblems(past);
  }

  /** False if the history is kept in memory only. */
  get isStored(): boolean {
    return this.#journal.isStored;
  }

  /** Records that the agent started. Called once its sockets are bound. */
  onStart(): void {
    const hasCrashed = isUnfinished(this.#journal.between(0, Infinity));
    this.#journal.add("started", "", hasCrashed ? "unexpectedly" : "");
    // Flush immediately, because an agent in a crash loop may exit before the next scheduled write.
    this.#journal.flush();
  }

  /** The times in the last hour when the agent restarted after an unexpected exit, newest first. */
  get restartedAtMs(): number[] {
    const nowMs = this.#clock.wallMs();
    return this.#journal.between(nowMs - HOUR_MS, nowMs)
      .filter(({ kind, detail }) => kind === "started" && detail !== "")
      .map(({ atMs }) => atMs).reverse().slice(0, RESTARTS_MAX);
  }

  /**
   * Returns the services whose health checks were removed in the last hour, newest first.
   * @param way `service-removed` for checks removed by a reload, or `service-vanished` for checks missing after a
   *   restart.
   */
  lostServices(way: "service-vanished" | "service-removed"): VanishedService[] {
    const nowMs = this.#clock.wallMs();
    return this.#journal.between(nowMs - HOUR_MS, nowMs).filter(({ kind }) => kind === way)
      .map(({ about: service, atMs }) => ({ service, atMs })).reverse();
  }

  /** The most recent reload that changed the configuration, if there has been one since startup. */
  get lastReload(): AgentReport["lastReload"] {
    const reload = this.#lastReload;
    return reload && { ...reload, atMs: wallMsAt(this.#clock, reload.atMs) };
  }

  /** Records the agent's shutdown and closes the history. */
  onStop(): void {
    this.#journal.add("stopped", "");
    this.close();
  }

  onEvent(event: SerfEvent): void {
    if (event.type === "user") return this.#tally.countEvent(event.name);
    if (event.type === "query") return;
    for (const { name, ip, port, reason } of event.members) {
      if (name === this.#self) continue;
      if (event.type === "member-reap") this.#members.onRemoved(name);
      else if (event.type === "member-failed") {
        this.#members.onGone(name, "failed", reasonText("failed", reason));
      } else if (event.type === "member-leave") {
        this.#members.onGone(name, "left", reasonText("left", reason));
      } else this.#members.onAlive(name, joinHostPort(ip.length === 0 ? "" : ipText(ip), port));
    }
  }

  onNameConflict({ name, addresses }: Pick<NameConflict, "name" | "addresses">): void {
    this.#tally.count("conflict", name, addresses.join(" and "), "");
  }

  /** Records that the process was paused for `lengthMs`. */
  onStall(lengthMs: number): void {
    if (lengthMs < PAUSE_MS_MIN) return;
    // Group pauses by approximate length, so that an unusually long pause gets its own history entry and timestamp.
    const magnitude = Math.floor(Math.log2(lengthMs / PAUSE_MS_MIN) / 2);
    this.#tally.count("paused", "", durationText(lengthMs), `${magnitude}`, lengthMs);
  }

  /**
   * Records that an event handler failed.
   * @param command the handler's command. Leave out the arguments, because they may contain secrets.
   */
  onHandlerFailure(command: string, failure: string): void {
    this.#tally.count("handler-failed", command, failure);
  }

  /**
   * Records a change to this host's services. For example, a health check failed or recovered, a service's last check
   * was removed, or a service was drained (taken out of DNS).
   */
  onCheck(change: CheckChange, name: string, reason: string): void {
    if (change !== "check-failed" && change !== "check-passed") this.#journal.add(change, name);
    else this.#tally.count(change, name, reason, variantOf(reason));
  }

  /** Records that the agent missed events from `sender` or failed to deliver them. */
  onLoss(kind: LossKind, sender: string, count: number, detail: string): void {
    this.#tally.add(kind, sender, detail, count);
  }

  /** Records that earlier user events were skipped because the agent rejoined as a new member. */
  onEventsSkipped(cause: SkipCause): void {
    this.#journal.add("events-skipped", "", cause);
  }

  /** Records the end of a rollout that this agent coordinated. */
  onRollout(name: string, summary: string): void {
    this.#journal.add("rollout", name, summary);
  }

  /**
   * Records a successful reload.
   * @param keys the options that changed.
   */
  onReload(keys: readonly string[]): void {
    // Configuration management tools often trigger a reload when nothing has changed.
    if (keys.length === 0) return;
    this.#tally.count("reloaded", "", keys.join(", "));
    this.#lastReload = { atMs: this.#clock.nowMs(), keys };
  }

  /** Records that a member is about to restart as part of a rollout that this agent is coordinating. */
  onRestart(member: string, name: string): void {
    this.#journal.add("rollout-restart", member, name);
  }

  /** Records that the agent rejected a new configuration and kept the old one. */
  onReloadFailure(reason: string): void {
    this.#tally.count("reload-failed", "", reason);
  }

  /**
   * Records which problems appeared or were resolved since the previous diagnosis.
   * @param isIncomplete true if the diagnosis timed out and may have missed problems.
   */
  onDiagnosis(findings: readonly Finding[], isIncomplete = false): void {
    const before = this.#problems;
    this.#problems = new Map(findings.map(({ code, text }) => [problemId(code, text), { code, text }]));
    for (const [id, { code, text }] of this.#problems) {
      if (!before.has(id)) this.#tally.count("problem", code, text, id);
    }
    for (const [id, problem] of before) {
      if (this.#problems.has(id)) continue;
      // An upgrade can change a finding's wording, and therefore its ID.
      const isStillOpen = problem.isRestored && findings.some((finding) => mayBeReworded(problem, finding));
      if (isIncomplete || isStillOpen) this.#problems.set(id, problem);
      else this.#tally.count("solved", problem.code, problem.text, id);
    }
  }

  /** Returns the number of times this agent restarted in the last `periodMs`, according to its history. */
  restartsIn(periodMs: number): number {
    const nowMs = this.#clock.wallMs();
    const isEnd = ({ kind, detail }: Entry) => kind === "stopped" || kind === "started" && detail !== "";
    return this.#journal.between(nowMs - periodMs, nowMs).filter(isEnd).length;
  }

  /** Answers another agent's history request. @returns null if `asked` is not a period. */
  answer(asked: unknown): Uint8Array | null {
    const period = historyPeriodOf(asked);
    return period === undefined ? null : encodeHistoryPart(this.partOf(period));
  }

  /**
   * Returns the history entries for a period. Even if the request asks about a single `member`, the reply includes
   * entries about other members, because they help detect network partitions. Those extra entries are dropped if the
   * reply would be too large.
   */
  partOf({ beginAgeMs, endAgeMs, member }: HistoryPeriod): HistoryPart {
    const writtenAtMs = this.#clock.wallMs();
    const askedMs = writtenAtMs - beginAgeMs;
    const isWanted = (entry: Entry) =>
      !isEvent(entry) && (isOwn(entry.kind) ? this.#self : entry.about) === member;
    const entries = this.#journal.between(askedMs, writtenAtMs - endAgeMs);
    const part = {
      writtenAtMs,
      beginMs: Math.max(askedMs, Math.min(this.#journal.beginMs, writtenAtMs)),
      isCut: false,
      knowsMember: member !== "" && this.#journal.between(0, Infinity).some(isWanted),
    };
    const whole = limitPart({ ...part, entries });
    if (member === "" || !whole.isCut) return whole;
    // Besides the entries about `member`, keep the `started` entries and the entry just before each one. Each such pair
    // shows when this agent was down and not recording anything.
    const isNeeded = (entry: Entry, i: number) =>
      isWanted(entry) || entry.kind === "started" || entries[i + 1]?.kind === "started";
    return limitPart({ ...part, entries: entries.filter(isNeeded) });
  }

  close(): void {
    this.#journal.close();
  }
}

/** Returns the unresolved problems in the saved history, so that the agent can keep tracking them after a restart. */
function openProblems(past: readonly Entry[]): Map<string, Problem> {
  const problems = new Map<string, Problem>();
  const entries = past.filter(({ kind }) => kind === "problem" || kind === "solved");
  for (const { kind, about: code, detail: text } of entries.sort((a, b) => lastMsOf(a) - lastMsOf(b))) {
    if (kind === "problem") problems.set(problemId(code, text), { code, text, isRestored: true });
    else problems.delete(problemId(code, text));
  }
  return problems;
}

/**
 * Returns the key for grouping a check's failures. It omits the words with digits from the command's output, because
 * times, IDs and measurements differ on every run.
 */
function variantOf(reason: string): string {
  const [cause, ...output] = reason.split(": ");
  return [cause, ...output.join(" ").split(/\s+/).filter((word) => !/\d/.test(word))].join(" ");
}
