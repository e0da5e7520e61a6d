/** Builds the parts of deployments for an agent, and connects them. architecture.md has the way of a deployment. */
import { errorText } from "../base/error_text.ts";
import { SizeLimitError } from "../base/errors.ts";
import { LogLimiter } from "../base/log_limiter.ts";
import { once } from "../base/once.ts";
import { type Logger, LogLevel, type Storage } from "../base/ports.ts";
import type { EventHandler } from "../handlers/event_handler.ts";
import type { AdmittedRun, EventHandlers, RunGate } from "../handlers/event_handlers.ts";
import { sourceOf } from "../handlers/event_source.ts";
import type { DeploymentReport } from "../health/deployments.ts";
import type { Platform } from "../platform/platform.ts";
import { isNewer } from "../serf/event_log/newest_events.ts";
import type { UserEvent } from "../serf/events.ts";
import type { Serf } from "../serf/serf.ts";
import type { HostServices } from "../services/host_services.ts";
import type { ExtraFile } from "../support/extra_file.ts";
import { EventOrder, newId } from "./peers/cluster.ts";
import { HostFiles } from "./files/host_files.ts";
import type { FileSupport } from "./files/opening.ts";
import { Deployer } from "./host/deployer.ts";
import { Explanations } from "./host/explanations.ts";
import { HeardRollouts } from "./records/heard_rollouts.ts";
import { HostState } from "./host/host_state.ts";
import { PostRunMonitor } from "./host/post_run_monitor.ts";
import { GrantedLeases } from "./leases/granted_leases.ts";
import { newestRevision } from "./records/handler_cursors.ts";
import { mergeOlderState, noteOf } from "./records/older_agents.ts";
import { awayTimes, type NameRecord } from "./records/record.ts";
import { Records, type RecordStorage } from "./records/records.ts";
import { whenSpare } from "./leases/catch_up_turn.ts";
import { RolloutTarget } from "./host/target.ts";
import { Leader, type RolloutHistory } from "./leader/leader.ts";
import { PeerCalls } from "./peers/peer_calls.ts";
import type { Entry } from "./model/entry.ts";
import { checkDeployable, RetainedValues } from "./retained/retained_values.ts";
import type { RollbackRequest, RolloutRequest } from "./model/request.ts";
import type { Rollout } from "./leader/rollout.ts";
import type { Survey } from "./status/survey.ts";
import { answerSurveys } from "./status/survey_answers.ts";

/** The maximum burst and rate of log lines. Other members cause them. */
const LINES_BURST = 600;
const LINES_PER_SECOND = 1;

export interface DeploymentParts {
  readonly serf: Serf;
  readonly handlers: EventHandlers;
  readonly services: HostServices;
  readonly platform: Pick<Platform, "clock" | "random" | "uptimeMs" | "runScript">;
  readonly logger: Logger;
  readonly history: RolloutHistory;
  /** Both are undefined without a snapshot. */
  readonly retainedStorage: Storage | undefined;
  readonly recordStorage: RecordStorage | undefined;
  /** Deployments close it. */
  readonly extras: ExtraFile;
  readonly fileSupport: FileSupport;
  /** Why the agent would not start again; "" if it would. */
  startFault(): Promise<string>;
}

export class Deployments implements RunGate {
  readonly retained: RetainedValues;
  readonly files: HostFiles;
  /** Asks the other members. It is loaded on demand. */
  readonly survey: () => Promise<Pick<Survey, keyof Survey>>;
  readonly #parts: DeploymentParts;
  readonly #logger: Logger;
  readonly #order: EventOrder;
  readonly #records: Records;
  readonly #state: HostState;
  readonly #deployer: Deployer;
  readonly #leases: GrantedLeases;
  readonly #leader: Leader;

  /** Create it before the handlers restore their events, and before the first result of a check. */
  constructor(parts: DeploymentParts) {
    const { serf, handlers, services, platform, extras, startFault } = parts;
    const { clock, random } = platform;
    const calls = new PeerCalls(serf, clock);
    const order = new EventOrder(serf);
    const logger = new LogLimiter(clock, parts.logger, LINES_BURST, LINES_PER_SECOND);
    const onValues = (entries: readonly Entry[]) => this.#onValues(entries);
    const retained = new RetainedValues(serf, calls, platform, parts.logger, parts.retainedStorage, onValues);
    this.#parts = parts;
    this.#logger = logger;
    this.#order = order;
    this.retained = retained;
    this.#records = this.#openRecords();
    this.#leases = new GrantedLeases({ clock, calls, roster: serf });
    const files = new HostFiles({
      ...parts.fileSupport,
      serf,
      calls,
      extras,
      retained,
      logger,
      records: this.#records,
      handlersOf: (name) => this.#state.handlersOf(name),
      onChanged: () => this.#deployer.review(),
    });
    this.files = files;
    // Each part declares which of these it uses.
    const cluster = { roster: serf, calls, order, clock, random, retained, files, leases: this.#leases };
    const host = { ...cluster, handlers, services, records: this.#records };
    const state = new HostState(host);
    this.#state = state;
    this.#mergeOlderState();
    const awayMs = awayTimes(this.#records.all, clock.wallMs());
    const heard = new HeardRollouts(clock, extras);
    const explanations = new Explanations(clock, services);
    const runs = {
      ...host,
      state,
      heard,
      explanations,
      monitor: new PostRunMonitor({ ...host, state, explanations }),
    };
    this.#deployer = new Deployer({
      ...runs,
      platform,
      logger,
      startFault,
      senderOf: (event) => sourceOf(serf, event) ?? "",
      whenSpare: (...request) => whenSpare(cluster, ...request),
    });
    const save = (text: string) => this.#records.saveLeading(text);
    this.#leader = new Leader(
      { ...cluster, save, extras, awayMs },
      parts.logger,
      parts.history,
      this.#records.leading,
    );
    new RolloutTarget({ ...runs, deployer: this.#deployer, process: newId(random) }).serve();
    answerSurveys(calls, { ...runs, leader: this.#leader });
    this.survey = once(async () =>
      new (await import("./status/survey.ts")).Survey({ ...cluster, table: retained.table })
    );
    this.#warnOfHandlers();
  }

  /** For the report of the agent. */
  report(): DeploymentReport {
    const { failures, versions, unhandled, undeployed } = this.#state;
    const restarting = this.#leases.running.flatMap(({ name, restarting }) =>
      restarting.map((member) => ({ member, name }))
    );
    const { awaited } = this.files;
    return {
      ...awaited.length > 0 && { awaitedFiles: awaited.slice(0, 16) },
      ...failures.length > 0 && { failedRuns: failures },
      deployed: versions,
      ...unhandled.length > 0 && { unhandled },
      ...undeployed.length > 0 && { undeployed },
      ...restarting.length > 0 && { restarting: restarting.slice(0, 64) },
    };
  }

  /** Asks the members, and starts nothing. @throws {Error} for an invalid request. */
  async plan(request: RolloutRequest): Promise<Rollout> {
    const { name, payload, retain } = request;
    checkDeployable(this.#parts.serf, name);
    this.#checkSize(name, payload);
    if (retain) this.retained.checkRoom(name);
    return await this.#leader.plan(request);
  }

  /** Stops the roll-outs of the name, unless it is a dry run, and then plans the way back. @throws like {@linkcode plan}. */
  async planRollback(request: RollbackRequest): Promise<Rollout> {
    const { name, dryRun, user = "" } = request;
    checkDeployable(this.#parts.serf, name);
    const { leaders = [] } = dryRun ? {} : await (await this.survey()).stop(name, false, user);
    return await this.#leader.planRollback(request).catch((cause) => {
      throw leaders.length === 0
        ? cause
        : new Error(`${errorText(cause)}. The running roll-out is stopped`, { cause });
    });
  }

  /** A roll-out that this agent leads, or has led lately. */
  async rollout(id: number): Promise<Rollout | undefined> {
    await this.#leader.resumed;
    return this.#leader.find(id);
  }

  /** See {@linkcode Deployer.admit}. */
  admit(event: UserEvent, handlers: readonly EventHandler[], isRestored: boolean): AdmittedRun[] {
    return this.#deployer.admit(event, handlers, isRestored);
  }

  /** A reload has replaced the handlers. */
  onReplaced(): void {
    this.#warnOfHandlers();
    this.#deployer.review();
  }

  /** With other tags or checks, other handlers can match. */
  onTags(): void {
    this.#deployer.review();
  }

  /** An operator ends the drains of these services. */
  onUndrain(targets: readonly string[]): void {
    this.#deployer.release(targets);
  }

  stop(): void {
    this.files.close();
    this.#deployer.close();
    this.#records.close();
    this.retained.close();
    this.#parts.extras.close();
  }

  #checkSize(name: string, payload: Uint8Array | null): void {
    try {
      this.#parts.serf.checkEventSize(name, payload);
    } catch (error) {
      if (!(error instanceof SizeLimitError)) throw error;
      throw new SizeLimitError(
        `${error.message}. Send it with -file, or raise the agent's option user_event_size_limit`,
      );
    }
  }

  #openRecords(): Records {
    const { serf, platform: { clock }, logger, extras, recordStorage } = this.#parts;
    const isKept = (name: string) => this.retained.table.valueOf(name) !== undefined;
    const onChanged = (record: NameRecord) => this.#onRecord(record);
    return new Records(
      { clock, logger, extras, node: serf.localMember().name, isKept, onChanged },
      recordStorage,
    );
  }

  /** Reads what older agents have run on this host, and keeps their notes up to date. See older_agents.ts. */
  #mergeOlderState(): void {
    const { serf, handlers: { notes }, platform: { clock } } = this.#parts;
    mergeOlderState(this.#records, {
      notes: notes?.restored ?? [],
      delivered: serf.events.newestDelivered,
      wallMs: clock.wallMs(),
      valueOf: (name) => this.retained.table.valueOf(name),
      handlersOf: (name) => this.#state.handlersOf(name).filter(({ once }) => !once),
    });
    notes?.keep(() => this.#records.all.flatMap((record) => noteOf(record) ?? []));
    for (const record of this.#records.all) this.#onRecord(record);
  }

  /** After each change of a record: writes its note for older agents, and lets later events come after its marks. */
  #onRecord(record: NameRecord): void {
    const note = noteOf(record);
    if (note !== undefined) this.#parts.handlers.notes?.append(note);
    this.#order.hear(record.name, newestRevision(record)?.stamp);
  }

  /** Warns of new values that are older than what this host has run, and starts the catch-ups that are due. */
  #onValues(entries: readonly Entry[]): void {
    for (const { name, place, from, isDeleted } of entries) {
      const last = newestRevision(this.#records.of(name));
      if (isDeleted || !last || !isNewer(last, place) || this.#state.retainedHandlersOf(name).length === 0) {
        continue;
      }
      const advice = "If it is the newer one, check the clocks, and use 'serf rollout'";
      this.#warn(
        `The retained event '${name}' from ${from} does not run, because a newer event has. ${advice}`,
      );
    }
    this.#deployer.review();
  }

  #warnOfHandlers(): void {
    this.files.warnIfOpen(this.#parts.handlers.configured);
    if (this.#records.isSaved || !this.#parts.handlers.configured.some(({ retained }) => retained)) return;
    this.#warn(
      "No handler catches up with retained events, because their runs cannot be saved. Restart with a snapshot",
    );
  }

  #warn(text: string): void {
    this.#logger.log(LogLevel.warn, `agent: ${text}`);
  }
}
