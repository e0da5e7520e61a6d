/** Writes down what happens to an agent and to the members that it sees. */
import { ipText, joinHostPort } from "../../base/address.ts";
import { errorText } from "../../base/error_text.ts";
import { StorageError } from "../../base/errors.ts";
import { setNewest } from "../../base/newest_entries.ts";
import { type Clock, type Logger, LogLevel } from "../../base/ports.ts";
import type { Finding } from "../../health/finding.ts";
import { type Entry, type EntryKind, isOwn } from "../../health/history/entry.ts";
import { Journal } from "../../health/history/journal.ts";
import { MemberRecorder } from "../../health/history/recorder.ts";
import { problemId } from "../../health/history/story.ts";
import type { NameConflict } from "../../health/report.ts";
import { durationText } from "../../health/text.ts";
import type { SerfEvent } from "../../serf/events.ts";
import type { AgentConfig } from "../config/agent_config.ts";
import type { DiskWatch } from "../disk_watch.ts";
import { parseJson } from "../report/report_exchange.ts";
import {
  encodeHistoryPart,
  type HistoryPart,
  type HistoryPeriod,
  historyPeriodOf,
  limitPart,
} from "./history_exchange.ts";

/** Something that happens all the time, such as the failure of a handler at each event, has one entry in this time. */
const REPEAT_MS = 60_000;
/** The number of such things that are remembered. */
const REPEATED_MAX = 64;
const HOUR_MS = 3_600_000;
/** The maximum number of restarts in a report. */
const RESTARTS_MAX = 16;
/** Shorter pauses of the process are normal on a busy host. */
const PAUSE_MS_MIN = 1_000;

export class AgentHistory {
  readonly #clock: Clock;
  readonly #self: string;
  readonly #journal: Journal;
  readonly #members: MemberRecorder;
  /** When each thing that can repeat itself was written down, by kind and name. */
  readonly #repeated = new Map<string, number>();
  /** The texts of the problems of the last diagnosis, by code, members and {@linkcode problemId}. */
  #problems: ReadonlyMap<string, string> = new Map();

  /**
   * Opens the file of the history. If that fails, the history is kept in memory, and the log says why.
   */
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
      return new AgentHistory(clock, nodeName, new Journal(clock, logger, storage));
    } catch (error) {
      if (!(storage instanceof Error)) storage.close();
      const cause = error instanceof StorageError ? errorText(error) : `${path}: ${errorText(error)}`;
      const text = `agent: The history is kept in memory only, and lost when the agent stops: ${cause}`;
      logger.log(LogLevel.warn, text);
      return new AgentHistory(clock, nodeName, new Journal(clock, logger));
    }
  }

  /** @param self the name of this agent's own member, about which it only writes down its starts and stops. */
  constructor(clock: Clock, self: string, journal: Journal) {
    this.#self = self;
    this.#clock = clock;
    this.#journal = journal;
    this.#members = new MemberRecorder(journal, journal.between(0, Infinity));
  }

  /** The agent has its sockets, and will run. */
  onStart(): void {
    const lastRun = this.#journal.between(0, Infinity).findLast(({ kind }) =>
      kind === "started" || kind === "stopped"
    );
    this.#journal.add("started", "", lastRun?.kind === "started" ? "unexpectedly" : "");
    // An agent that ends within a second, again and again, is what an operator searches for.
    this.#journal.flush();
  }

  /** The last starts of the last hour after an unexpected end, the newest first. */
  get restartedAtMs(): number[] {
    const nowMs = this.#clock.wallMs();
    return this.#journal.between(nowMs - HOUR_MS, nowMs)
      .filter(({ kind, detail }) => kind === "started" && detail !== "")
      .map(({ atMs }) => atMs).reverse().slice(0, RESTARTS_MAX);
  }

  /** The agent shuts down. */
  onStop(): void {
    this.#journal.add("stopped", "");
    this.close();
  }

  onEvent(event: SerfEvent): void {
    if (event.type === "user" || event.type === "query") return;
    for (const { name, ip, port } of event.members) {
      if (name === this.#self) continue;
      if (event.type === "member-reap") this.#members.onRemoved(name);
      else if (event.type === "member-failed") this.#members.onGone(name, "failed");
      else if (event.type === "member-leave") this.#members.onGone(name, "left");
      else this.#members.onAlive(name, joinHostPort(ip.length === 0 ? "" : ipText(ip), port));
    }
  }

  onNameConflict({ name, addresses }: Pick<NameConflict, "name" | "addresses">): void {
    this.#addSometimes("conflict", name, addresses.join(" and "));
  }

  /** The process did not run for this time. */
  onStall(lengthMs: number): void {
    if (lengthMs >= PAUSE_MS_MIN) this.#journal.add("paused", "", durationText(lengthMs));
  }

  /** @param command without its arguments, which can contain secrets. */
  onHandlerFailure(command: string, failure: string): void {
    this.#addSometimes("handler-failed", command, failure);
  }

  /** Writes down which problems a diagnosis has found, if the one before it has not, and which are over. */
  onDiagnosis(findings: readonly Finding[]): void {
    const before = this.#problems;
    this.#problems = new Map(
      findings.map(({ code, members, text }) => [JSON.stringify([code, members, problemId(text)]), text]),
    );
    const add = (
      kind: EntryKind,
      from: ReadonlyMap<string, string>,
      without: ReadonlyMap<string, string>,
    ) => {
      for (const [key, text] of from) {
        if (!without.has(key)) this.#journal.add(kind, JSON.parse(key)[0], text);
      }
    };
    add("problem", this.#problems, before);
    add("solved", before, this.#problems);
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
   * The entries of a period. If it asks about one member, there are also those that show when this agent ran, because
   * only then could it see the member.
   */
  partOf({ beginAgeMs, endAgeMs, member }: HistoryPeriod): HistoryPart {
    const writtenAtMs = this.#clock.wallMs(), askedMs = writtenAtMs - beginAgeMs;
    const isWanted = ({ kind, about }: Entry) => (isOwn(kind) ? this.#self : about) === member;
    const entries = this.#journal.between(askedMs, writtenAtMs - endAgeMs);
    return limitPart({
      writtenAtMs,
      beginMs: Math.max(askedMs, Math.min(this.#journal.beginMs, writtenAtMs)),
      isCut: false,
      entries: member === ""
        ? entries
        : entries.filter((entry, i) =>
          isWanted(entry) || entry.kind === "started" || entries[i + 1]?.kind === "started"
        ),
    });
  }

  close(): void {
    this.#journal.close();
  }

  #addSometimes(kind: EntryKind, about: string, detail: string): void {
    const key = `${kind} ${about}`, nowMs = this.#clock.nowMs();
    if (nowMs - (this.#repeated.get(key) ?? -Infinity) < REPEAT_MS) return;
    setNewest(this.#repeated, key, nowMs, REPEATED_MAX);
    this.#journal.add(kind, about, detail);
  }
}
