/** Writes down what happens to an agent and to the members that it sees. */
import { ipText, joinHostPort } from "../../base/address.ts";
import { errorText } from "../../base/error_text.ts";
import { StorageError } from "../../base/errors.ts";
import { type Clock, type Logger, LogLevel } from "../../base/ports.ts";
import { wallMsAt } from "../../base/wall_time.ts";
import type { Finding } from "../../doctor/finding.ts";
import { type Entry, isOwn, lastMsOf } from "../../history/entry.ts";
import { isEvent } from "../../history/event_share.ts";
import { isUnfinished, Journal } from "../../history/journal.ts";
import { problemId } from "../../history/problem_id.ts";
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
import { parseJson } from "../diagnosis/report_exchange.ts";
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
/** Shorter pauses of the process are normal on a busy host. */
const PAUSE_MS_MIN = 1_000;

/** A finding of `serf doctor`. */
type Problem = { readonly code: string; readonly text: string };

export class AgentHistory {
  readonly #clock: Clock;
  readonly #self: string;
  readonly #journal: Journal;
  readonly #members: MemberRecorder;
  readonly #tally: Tally;
  /** The findings since the last complete diagnosis, by {@linkcode problemId}. */
  #problems: Map<string, Problem>;
  /** Its time is one of the monotonic clock. */
  #lastReload: AgentReport["lastReload"];

  /** Opens the file of the history. If that fails, the history is kept in memory, and the log says why. */
  static async open(
    { historyPath: path, nodeName }: Pick<AgentConfig, "historyPath" | "nodeName">,
    clock: Clock,
    disk: Pick<DiskWatch, "open">,
    logger: Logger,
  ): Promise<AgentHistory> {
    if (path === "") return new AgentHistory(clock, nodeName, new Journal(clock, logger));
    const storage = await disk.open(path, { isExclusive: true }).catch((error) => error as Error);
    try {
      if (storage instanceof Error) throw storage;
      return new AgentHistory(clock, nodeName, new Journal(clock, logger, { storage, node: nodeName }));
    } catch (error) {
      if (!(storage instanceof Error)) storage.close();
      const cause = error instanceof StorageError ? errorText(error) : `${path}: ${errorText(error)}`;
      const text = `agent: The history is kept in memory only, and lost when the agent stops: ${cause}`;
      logger.log(LogLevel.warn, text);
      return new AgentHistory(clock, nodeName, new Journal(clock, logger));
    }
  }

  /** @param self the name of this agent. The history leaves out the member events about this name. */
  constructor(clock: Clock, self: string, journal: Journal) {
    this.#self = self;
    this.#clock = clock;
    this.#journal = journal;
    this.#tally = new Tally(clock, journal);
    const past = journal.between(0, Infinity);
    this.#members = new MemberRecorder(journal, past);
    this.#problems = openProblems(past);
  }

  /** The agent has its sockets, and will run. */
  onStart(): void {
    const hasCrashed = isUnfinished(this.#journal.between(0, Infinity));
    this.#journal.add("started", "", hasCrashed ? "unexpectedly" : "");
    // The entry is written at once, because an agent in a crash loop can end before the next regular write.
    this.#journal.flush();
  }

  /** The times in the last hour at which the agent started after an unexpected end, the newest first. */
  get restartedAtMs(): number[] {
    const nowMs = this.#clock.wallMs();
    return this.#journal.between(nowMs - HOUR_MS, nowMs)
      .filter(({ kind, detail }) => kind === "started" && detail !== "")
      .map(({ atMs }) => atMs).reverse().slice(0, RESTARTS_MAX);
  }

  /** The services that have lost their checks in this way in the last hour, the newest first. */
  lostServices(way: "service-vanished" | "service-removed"): VanishedService[] {
    const nowMs = this.#clock.wallMs();
    return this.#journal.between(nowMs - HOUR_MS, nowMs).filter(({ kind }) => kind === way)
      .map(({ about: service, atMs }) => ({ service, atMs })).reverse();
  }

  /** The last reload since the start that has changed something. */
  get lastReload(): AgentReport["lastReload"] {
    const reload = this.#lastReload;
    return reload && { ...reload, atMs: wallMsAt(this.#clock, reload.atMs) };
  }

  /** The agent shuts down. */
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

  /** The process did not run for this time. */
  onStall(lengthMs: number): void {
    if (lengthMs < PAUSE_MS_MIN) return;
    // Only pauses of a similar length share an entry, so that a long one among many short ones keeps its time.
    const magnitude = Math.floor(Math.log2(lengthMs / PAUSE_MS_MIN) / 2);
    this.#tally.count("paused", "", durationText(lengthMs), `${magnitude}`, lengthMs);
  }

  /** @param command the handler without its arguments, which can contain secrets. */
  onHandlerFailure(command: string, failure: string): void {
    this.#tally.count("handler-failed", command, failure);
  }

  /** A check has begun to fail or to pass again, a service has lost its last check, or a drain has begun or ended. */
  onCheck(change: CheckChange, name: string, reason: string): void {
    if (change !== "check-failed" && change !== "check-passed") this.#journal.add(change, name);
    // The output of a command can differ in each run, and must not give each failure an entry of its own.
    else this.#tally.count(change, name, reason, reason.split(": ")[0]);
  }

  /** The agent has missed events of `sender`, or has not passed them on. */
  onLoss(kind: LossKind, sender: string, count: number, detail: string): void {
    this.#tally.add(kind, sender, detail, count);
  }

  /** The agent has joined as a new member, although it was one before. */
  onEventsSkipped(cause: SkipCause): void {
    this.#journal.add("events-skipped", "", cause);
  }

  /** A roll-out that this agent has led is over. */
  onRollout(name: string, summary: string): void {
    this.#journal.add("rollout", name, summary);
  }

  /** The agent has applied a new configuration. @param keys the options that have changed. */
  onReload(keys: readonly string[]): void {
    // Tools that manage hosts often reload without a change.
    if (keys.length === 0) return;
    this.#tally.count("reloaded", "", keys.join(", "));
    this.#lastReload = { atMs: this.#clock.nowMs(), keys };
  }

  /** A roll-out that this agent leads lets a member restart. */
  onRestart(member: string, name: string): void {
    this.#journal.add("rollout-restart", member, name);
  }

  /** The agent has refused a new configuration, and keeps its old one. */
  onReloadFailure(reason: string): void {
    this.#tally.count("reload-failed", "", reason);
  }

  /**
   * Writes down which findings are new since the previous diagnosis, and which are gone.
   * @param isIncomplete true if the diagnosis ran out of time. A problem that it has not found can still be there.
   */
  onDiagnosis(findings: readonly Finding[], isIncomplete = false): void {
    const before = this.#problems;
    this.#problems = new Map(findings.map(({ code, text }) => [problemId(code, text), { code, text }]));
    for (const [id, { code, text }] of this.#problems) {
      if (!before.has(id)) this.#tally.count("problem", code, text, id);
    }
    for (const [id, problem] of before) {
      if (this.#problems.has(id)) continue;
      if (isIncomplete) this.#problems.set(id, problem);
      else this.#tally.count("solved", problem.code, problem.text, id);
    }
  }

  /** How often this agent was started again in the last `periodMs`, as far as its history goes back. */
  restartsIn(periodMs: number): number {
    const nowMs = this.#clock.wallMs();
    const isEnd = ({ kind, detail }: Entry) => kind === "stopped" || kind === "started" && detail !== "";
    return this.#journal.between(nowMs - periodMs, nowMs).filter(isEnd).length;
  }

  /** Answers another agent. @returns undefined if `request` does not ask for the history. */
  answer(request: Uint8Array): Uint8Array | undefined {
    const period = historyPeriodOf(parseJson(request));
    return period && encodeHistoryPart(this.partOf(period));
  }

  /**
   * Returns the entries of a period. Entries about other members than the requested one are left out only if the answer
   * would be too long, because they show whether the cluster was split.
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
    // Each start and the entry before it show when this agent ran, and so when it could see the member.
    const isNeeded = (entry: Entry, i: number) =>
      isWanted(entry) || entry.kind === "started" || entries[i + 1]?.kind === "started";
    return limitPart({ ...part, entries: entries.filter(isNeeded) });
  }

  close(): void {
    this.#journal.close();
  }
}

/** Returns the findings of the last diagnosis before a restart, so that the next diagnosis can tell their end. */
function openProblems(past: readonly Entry[]): Map<string, Problem> {
  const problems = new Map<string, Problem>();
  const entries = past.filter(({ kind }) => kind === "problem" || kind === "solved");
  for (const { kind, about: code, detail: text } of entries.sort((a, b) => lastMsOf(a) - lastMsOf(b))) {
    if (kind === "problem") problems.set(problemId(code, text), { code, text });
    else problems.delete(problemId(code, text));
  }
  return problems;
}
