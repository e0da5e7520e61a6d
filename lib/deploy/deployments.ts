/**
 * Creates an agent's deployment components and wires them together. README.md in this folder lists the layers, and
 * the file to start with in each.
 */
import { SizeLimitError } from "../base/errors.ts";
import { LogLimiter } from "../base/log_limiter.ts";
import { once } from "../base/once.ts";
import { type Logger, LogLevel, type Storage } from "../base/ports.ts";
import type { EventHandler } from "../handlers/event_handler.ts";
import type { AdmittedRun, EventHandlers, RunAdmitter } from "../handlers/event_handlers.ts";
import { sourceOf } from "../handlers/event_source.ts";
import type { SurvivingScripts } from "../handlers/surviving_scripts.ts";
import type { DeploymentReport } from "../report/deployments.ts";
import type { Platform } from "../platform/platform.ts";
import { EventOrder } from "../retained/event_order.ts";
import { isNewer } from "../serf/event_log/newest_events.ts";
import type { UserEvent } from "../serf/events.ts";
import type { Serf } from "../serf/serf.ts";
import type { HostServices } from "../checks/host_services.ts";
import type { ExtraFile } from "../support/extra_file.ts";
import type { CommandUpload } from "./file_sets/command_upload.ts";
import { LocalSetManager } from "./file_sets/local_set_manager.ts";
import type { FileSupport } from "./file_sets/open_store.ts";
import { Deployer } from "./host/deployer.ts";
import type { Host } from "./host/host.ts";
import { HostHistory } from "./host/host_history.ts";
import { HostState } from "./host/host_state.ts";
import { pendingCatchUps } from "./host/pending_catch_ups.ts";
import { RolloutTarget } from "./host/target.ts";
import { Leader, type RolloutHistory } from "./leader/leader.ts";
import type { LeaderContext } from "./fleet/leader_context.ts";
import type { Rollout } from "./leader/rollout.ts";
import type { Announcement, StartingCommand } from "./leader/starting_commands.ts";
import { GrantedLeases } from "./leases/granted_leases.ts";
import type { RetainedEntry } from "../retained/entry.ts";
import type { RollbackRequest, RolloutRequest } from "./model/request.ts";
import type { Cluster } from "./peers/cluster.ts";
import type { PeerCalls } from "../peers/peer_calls.ts";
import { newestRevision } from "./records/handler_cursors.ts";
import { backupOf, restoreBackups } from "./records/cursor_backup.ts";
import { recordOfDelivery } from "./records/migrations.ts";
import { awayTimes, type NameRecord } from "./records/record.ts";
import { Records, type RecordStorage } from "./records/records.ts";
import { checkDeployable, RetainedValues } from "../retained/retained_values.ts";
import type { StopOthers } from "./rollback_plan/rollback_settings.ts";
import { type DiskReport, HostReport } from "./status/host_report.ts";
import { serveStops } from "./status/stop_answers.ts";
import type { Survey } from "./status/survey.ts";
import { SurveyAnswers } from "./status/survey_answers.ts";

/** Rate limit for logging, because other members can trigger log lines. */
const LINES_BURST = 600;
const LINES_PER_SECOND = 1;

/** The dependencies that the agent provides. */
export interface DeploymentsOptions {
  readonly serf: Serf;
  readonly calls: PeerCalls;
  readonly handlers: EventHandlers;
  /** Closed by `Deployments.stop`. */
  readonly survivors: SurvivingScripts;
  readonly services: HostServices;
  readonly platform: Pick<Platform, "clock" | "random" | "uptimeMs" | "runScript">;
  readonly logger: Logger;
  readonly history: RolloutHistory;
  /** Both storage fields are undefined if the agent has no snapshot. */
  readonly retainedStorage: Storage | undefined;
  readonly recordStorage: RecordStorage | undefined;
  /** Closed by `Deployments.stop`. */
  readonly extras: ExtraFile;
  readonly fileSupport: FileSupport;
  /** Returns the reason why the agent would fail to restart, or "" if it can restart. */
  startFault(): Promise<string>;
}

export class Deployments implements RunAdmitter {
  readonly retained: RetainedValues;
  readonly files: LocalSetManager;
  /** Loads the survey code on first use. A survey asks all members about their deployments. */
  readonly survey: () => Promise<Survey>;
  readonly #options: DeploymentsOptions;
  readonly #logger: Logger;
  readonly #cluster: Cluster;
  readonly #records: Records;
  readonly #host: Host;
  readonly #state: HostState;
  readonly #hostReport: HostReport;
  readonly #deployer: Deployer;
  readonly #leases: GrantedLeases;
  readonly #leader: Leader;

  /** Must be called before the handlers restore their queued events, and before the first health check result. */
  constructor(options: DeploymentsOptions) {
    const { serf, calls, platform: { clock, random }, extras } = options;
    const self = serf.localMember().name;
    const cluster: Cluster = { self, roster: serf, calls, order: new EventOrder(serf), clock, random };

    this.#options = options;
    this.#cluster = cluster;
    this.#logger = new LogLimiter(clock, options.logger, LINES_BURST, LINES_PER_SECOND);
    this.retained = this.#openRetained();
    this.#records = this.#openRecords();
    this.#leases = new GrantedLeases(cluster);
    this.files = this.#openFiles();

    const host = this.#host = this.#createHost();
    this.#state = new HostState(host);
    this.#hostReport = new HostReport(host, this.#state, options.fileSupport);
    this.#restoreCursors();
    // Read these times before creating the deployer, which updates the records of the runs that it resumes.
    const awayMs = awayTimes(this.#records.all, clock.wallMs());
    this.#deployer = new Deployer(host, this.#state);
    host.survivors.onExit = () => {
      host.handlers.startAll();
      this.#deployer.review();
    };

    const context: LeaderContext = {
      cluster,
      retained: this.retained,
      files: this.files,
      leases: this.#leases,
      records: this.#records,
      extras,
      awayMs,
    };
    this.#leader = new Leader(context, options.logger, options.history);
    const target = new RolloutTarget(host, this.#state, this.#deployer);
    target.serve();
    new SurveyAnswers(host, this.#state, this.#leader).serve();
    serveStops(host, this.#state, this.#leader, target.process);
    this.survey = once(async () => new (await import("./status/survey.ts")).Survey(context));
    this.#warnOfHandlers();
  }

  /** Builds the deployment section of the agent's report. */
  report(): DeploymentReport {
    const { failures, versions, unhandled, undeployed, undeployedServices } = this.#state;
    const restarting = this.#leases.running.flatMap(({ name, restarting }) =>
      restarting.map((member) => ({ member, name }))
    );
    const { awaited } = this.files;
    const { installations } = this.#hostReport;
    return {
      ...awaited.length > 0 && { awaitedFiles: awaited.slice(0, 16) },
      ...failures.length > 0 && { failedRuns: failures },
      ...pendingCatchUps(this.#host, this.#state, this.#deployer.missedSecrets),
      deployed: versions,
      ...installations.length > 0 && { installations },
      ...unhandled.length > 0 && { unhandled },
      ...undeployed.length > 0 && { undeployed },
      ...undeployedServices.length > 0 && { undeployedServices },
      ...restarting.length > 0 && { restarting: restarting.slice(0, 64) },
    };
  }

  /** Builds the part of the deployment report that requires disk access. */
  inspectDisk(): Promise<DiskReport> {
    return this.#hostReport.inspectDisk();
  }

  /** See {@linkcode Leader.announce}. @throws {Error} if the name is invalid. */
  async announce(command: Announcement): Promise<StartingCommand> {
    checkDeployable(this.#options.serf, command.name);
    return await this.#leader.announce(command);
  }

  /** Plans a rollout by querying the members, but does not start it. @throws {Error} if the request is invalid. */
  async plan(request: RolloutRequest, upload?: CommandUpload): Promise<Rollout> {
    const { name, payload, retain } = request;
    checkDeployable(this.#options.serf, name);
    this.#checkSize(name, payload);
    if (retain) this.retained.checkRoom(name);
    return await this.#leader.plan(request, upload);
  }

  /**
   * Plans a rollback. Except in a dry run, first stops any rollouts of the same event that share a target with it.
   * @throws the same errors as {@linkcode plan}.
   */
  async planRollback(request: RollbackRequest): Promise<Rollout> {
    const { name, dryRun, user = "" } = request;
    checkDeployable(this.#options.serf, name);
    const stop: StopOthers = async (targets, stamp) =>
      dryRun ? undefined : await (await this.survey()).stopOn(targets, name, user, stamp);
    return await this.#leader.planRollback(request, stop);
  }

  /** Finds a rollout that this agent is leading or recently led. */
  async rollout(id: number): Promise<Rollout | undefined> {
    await this.#leader.resumed;
    return this.#leader.find(id);
  }

  /** See {@linkcode Deployer.admit}. */
  admit(event: UserEvent, handlers: readonly EventHandler[], isRestored: boolean): AdmittedRun[] {
    return this.#deployer.admit(event, handlers, isRestored);
  }

  /** See {@linkcode Deployer.forget}. */
  forget(name: string, command: string, keepsHistory = false): Promise<boolean> {
    return this.#deployer.forget(name, command, keepsHistory);
  }

  /** Called after a reload replaces the handlers. */
  onReplaced(): void {
    this.#warnOfHandlers();
    this.#deployer.review();
  }

  /** Called when the tags or health checks change, because different handlers may match now. */
  onTags(): void {
    this.#deployer.review();
  }

  /** Called when an operator ends the drain of these services. */
  onUndrain(targets: readonly string[]): void {
    this.#deployer.endHolds(targets);
  }

  stop(): void {
    this.files.close();
    this.#host.survivors.close();
    this.#deployer.close();
    this.#leases.close();
    this.#records.close();
    this.retained.close();
    this.#options.extras.close();
  }

  #checkSize(name: string, payload: Uint8Array | null): void {
    try {
      this.#options.serf.checkEventSize(name, payload);
    } catch (error) {
      if (!(error instanceof SizeLimitError)) throw error;
      throw new SizeLimitError(
        `${error.message}. Send it with -file, or raise the agent's option user_event_size_limit`,
      );
    }
  }

  #openRetained(): RetainedValues {
    const { serf, platform, logger, retainedStorage } = this.#options;
    const onValues = (entries: readonly RetainedEntry[]) => this.#onValues(entries);
    return new RetainedValues(serf, this.#cluster.calls, platform, logger, retainedStorage, onValues);
  }

  #openRecords(): Records {
    const { logger, extras, recordStorage } = this.#options;
    const { clock, self: node } = this.#cluster;
    const isKept = (name: string) => this.retained.table.valueOf(name) !== undefined;
    const onChanged = (record: NameRecord) => this.#onRecord(record);
    return new Records({ clock, logger, extras, node, isKept, onChanged }, recordStorage);
  }

  #openFiles(): LocalSetManager {
    const { serf, extras, fileSupport, survivors } = this.#options;
    return new LocalSetManager({
      cluster: this.#cluster,
      support: fileSupport,
      serf,
      extras,
      survivors,
      records: this.#records,
      retained: this.retained,
      logger: this.#logger,
      handlersOf: (name) => this.#state.handlersOf(name),
      checkTags: () => new Map(Object.entries(this.#options.services.checks?.configuredTags ?? {})),
      onChanged: () => this.#deployer.review(),
    });
  }

  #createHost(): Host {
    const { serf, handlers, survivors, services, platform, startFault } = this.#options;
    const { retained, files } = this;
    return {
      cluster: this.#cluster,
      leases: this.#leases,
      handlers,
      survivors,
      services,
      records: this.#records,
      history: new HostHistory({ records: this.#records, retained, files, clock: platform.clock }),
      retained,
      files,
      clock: platform.clock,
      platform,
      logger: this.#logger,
      senderOf: (event) => sourceOf(serf, event) ?? "",
      startFault,
    };
  }

  /** Completes the records from the cursor backups, and keeps the backups up to date from then on. */
  #restoreCursors(): void {
    const { serf, handlers: { backups } } = this.#options;
    const records = this.#records;
    restoreBackups(records, backups?.restored ?? [], (name) => this.retained.table.valueOf(name));
    for (const [name, revision] of records.isFirstStart ? serf.events.newestDelivered : []) {
      const handlers = this.#state.handlersOf(name).filter(({ once }) => !once);
      if (handlers.length > 0 && newestRevision(records.of(name)) === undefined) {
        records.put(recordOfDelivery(name, revision, handlers));
      }
    }
    backups?.keep(() => records.all.flatMap((record) => backupOf(record) ?? []));
    for (const record of records.all) this.#onRecord(record);
  }

  /** Backs up a changed record, and ensures that future events are ordered after its cursors. */
  #onRecord(record: NameRecord): void {
    const backup = backupOf(record);
    if (backup !== undefined) this.#options.handlers.backups?.append(backup);
    if (record.runs.some(({ files, secrets }) => files || secrets)) this.files.sets?.saveMarker();
    this.files.secrets.onRecord(record);
    this.#cluster.order.observeStamp(record.name, newestRevision(record)?.stamp);
  }

  /** Warns about incoming values that are older than what this host has run, and starts any catch-ups that are due. */
  #onValues(entries: readonly RetainedEntry[]): void {
    for (const { name, revision, from, isDeleted } of entries) {
      const last = newestRevision(this.#records.of(name));
      if (
        isDeleted || !last || !isNewer(last, revision) || this.#state.retainedHandlersOf(name).length === 0
      ) {
        continue;
      }
      const advice =
        "If the skipped event is actually newer, check the clocks and deploy it with 'serf rollout'";
      this.#warn(
        `The retained event '${name}' from ${from} was skipped, because a newer event has already run. ${advice}`,
      );
    }
    this.#deployer.review();
  }

  #warnOfHandlers(): void {
    this.files.warnIfOpen(this.#options.handlers.configured);
    if (this.#records.isSaved || !this.#options.handlers.configured.some(({ retained }) => retained)) return;
    this.#warn(
      "Handlers will not catch up on retained events, because their runs cannot be saved. Restart the agent with a snapshot file",
    );
  }

  #warn(text: string): void {
    this.#logger.log(LogLevel.warn, `agent: ${text}`);
  }
}
