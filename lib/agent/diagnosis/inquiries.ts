/** Handles user requests for an agent's report, the service list, a diagnosis or the cluster history. */
import { compareBytewise } from "../../base/go_text.ts";
import type { Deployed } from "../../deploy/model/inventory.ts";
import type { DiskReport } from "../../deploy/status/host_report.ts";
import type { Diagnosis } from "../../doctor/finding.ts";
import type { ClusterHistory } from "../../history/schema.ts";
import type { MemberHistory } from "../../report/member_history.ts";
import type { NextStart } from "../../report/next_start.ts";
import type { AgentReport, Overview } from "../../report/report.ts";
import {
  type ConfigWarning,
  MISTAKES_MAX,
  type SilentName,
  type UnboundCopy,
  type UnknownName,
} from "../../report/setup_report.ts";
import type { Services } from "../../report/services.ts";
import type { Platform } from "../../platform/platform.ts";
import { waitAtMost } from "../../support/timing.ts";
import { ListPacer } from "../../support/list_pacer.ts";
import type { DiskWatch } from "../../support/disk_watch.ts";
import type { HostServices } from "../../checks/host_services.ts";
import type { EventHandlers } from "../../handlers/event_handlers.ts";
import { roleOfEveryUser } from "../file_modes.ts";
import type { AgentHistory } from "../history/agent_history.ts";
import type { Losses } from "../losses.ts";
import type { AgentParts } from "./agent_diagnosis.ts";
import type { HistoryPeriod } from "../history/history_exchange.ts";
import { PacedTrial } from "./paced_trial.ts";
import { type HostReport, Reporter } from "./reporter.ts";
import { bridgeWith } from "../config/container_bridges.ts";
import { attempt } from "../../base/attempt.ts";
import type { Logger } from "../../base/ports.ts";
import type { ClosedCopy } from "../../report/service_checks.ts";

export type { NextStart, StartFault } from "../../report/next_start.ts";
export { type ConfigWarning, MISTAKE_LENGTH_MAX } from "../../report/setup_report.ts";

/**
 * How long to wait for other members to send their software versions and failed members. Late replies are included in
 * the next answer. Reports are polled, whereas a list of services is often read only once.
 */
const REPORT_WAIT_MS = 300;
const SERVICES_WAIT_MS = 1_000;

/** The parts of the agent that {@linkcode Inquiries} needs. */
interface AskedAgent extends AgentParts {
  readonly disk: DiskWatch;
  readonly handlers: EventHandlers;
  readonly history: AgentHistory;
  readonly logger: Logger;
  readonly losses: Losses;
  readonly hostServices: HostServices;
  lastDiagnosis: Diagnosis | undefined;
}

/**
 * Answers user requests for a diagnosis, the cluster's history or the service list. The code for each request is loaded
 * on demand, because most agents never need it.
 */
export class Inquiries {
  /** Performs a dry run of agent startup. Set by the code that loaded the configuration. */
  tryStart = (): Promise<NextStart | undefined> => Promise.resolve(undefined);
  /** Returns any configuration warnings. Set by the code that loaded the configuration. */
  findWarnings = (): Promise<ConfigWarning[]> => Promise.resolve([]);
  /** Returns nonexistent DNS names that clients keep looking up. Set when the DNS server starts. */
  unknownNames = (): UnknownName[] => [];
  /** Returns DNS names that clients recently stopped looking up. Set when the DNS server starts. */
  silentNames = (): SilentName[] => [];
  /** Tests whether the agent could start again. The result is undefined if the configuration cannot be reread. */
  readonly nextStart: PacedTrial<NextStart | undefined>;
  readonly reporter: Reporter;
  readonly #agent: AskedAgent;
  readonly #platform: Platform;
  readonly #pacer: ListPacer;
  readonly #closedCopies: PacedTrial<ClosedCopy[]>;
  readonly #unboundCopies: PacedTrial<UnboundCopy[]>;
  readonly #warnings: PacedTrial<ConfigWarning[]>;
  readonly #rescuedFiles: PacedTrial<string[]>;
  readonly #disk: PacedTrial<DiskReport>;
  /** Diagnoses in progress, at most one per combination of `all` and `forGuest`. */
  readonly #diagnoses = new Map<string, Promise<Diagnosis>>();

  constructor(agent: AskedAgent, platform: Platform, observed: MemberHistory) {
    const { clock } = platform;
    this.#agent = agent;
    this.#platform = platform;
    this.#pacer = new ListPacer(clock);
    this.nextStart = new PacedTrial(clock, agent.logger, () => this.tryStart());
    this.#closedCopies = new PacedTrial(clock, agent.logger, () => this.#findClosedCopies());
    this.#unboundCopies = new PacedTrial(clock, agent.logger, () => this.#findUnboundCopies());
    this.#warnings = new PacedTrial(clock, agent.logger, () => this.findWarnings());
    this.#rescuedFiles = new PacedTrial(clock, agent.logger, () => this.#findRescuedFiles());
    this.#disk = new PacedTrial(clock, agent.logger, () => agent.deployments.inspectDisk());
    this.reporter = new Reporter({
      clock,
      serf: agent.serf,
      history: observed,
      handlers: agent.handlers,
      snapshotPath: agent.config.snapshotPath,
      slowWrites: () => agent.disk.slowWrites(platform.ui.waitingMs),
      serviceChecks: () => agent.hostServices.checks?.report(),
      deployments: () => ({ ...agent.deployments.report(), ...this.#disk.recent }),
      losses: () => agent.losses.recent(),
      host: () => this.#hostReport(),
      onDiagnosis: () => this.#runTrials(),
      past: agent.history,
    });
  }

  /**
   * Returns what this agent knows about itself and the cluster, after fetching the software versions of any new
   * members. Reports are built one at a time.
   */
  async report(member?: string): Promise<AgentReport> {
    const { peers } = this.reporter;
    const asked = member === undefined ? peers.catchUp(true) : peers.learnVersion(member);
    await waitAtMost(this.#platform.clock, asked, REPORT_WAIT_MS);
    return await this.#pacer.run(() => this.reporter.report(member));
  }

  /** Like {@linkcode report}, for metrics and services. */
  async overview(service = "", waitMs = REPORT_WAIT_MS): Promise<Overview> {
    await waitAtMost(this.#platform.clock, this.reporter.peers.catchUp(false), waitMs);
    return await this.#pacer.run(() => this.reporter.overview(service));
  }

  /**
   * Lists the cluster's services.
   * @param name the service to list, or "" for all services. Failure reasons are fetched only for a named service.
   */
  async services(name: string): Promise<Services> {
    const { findServices } = await import("./find_services.ts");
    return await findServices(await this.overview(name, SERVICES_WAIT_MS), this.reporter.peers, name);
  }

  /** Asks all members what is deployed. Like {@linkcode services}, it counts the failed members that only peers list. */
  async deployed(name: string, withHistory: boolean): Promise<Deployed> {
    const { peers } = this.reporter;
    const [deployed] = await Promise.all([
      this.#agent.deployments.survey().then((survey) => survey.deployed(name, withHistory)),
      waitAtMost(this.#platform.clock, peers.catchUp(false), SERVICES_WAIT_MS),
    ]);
    const elsewhere = peers.failures.report().failedElsewhere?.map((member) => member.name) ?? [];
    return { ...deployed, down: [...new Set([...deployed.down, ...elsewhere])].sort(compareBytewise) };
  }

  /**
   * Looks for problems in the cluster. Selects a sample of members and tests the network links between them. Usually
   * takes 2 to 6 s. Concurrent calls with the same arguments share one result.
   * @param all if true, each participating agent tests every member in the sample instead of a subset.
   * @param forGuest true if the caller is not allowed to see the output of handlers and health checks.
   */
  diagnose(all: boolean, forGuest: boolean): Promise<Diagnosis> {
    const kind = `${all} ${forGuest}`;
    const running = this.#diagnoses.get(kind) ??
      this.#diagnose(all, forGuest).finally(() => this.#diagnoses.delete(kind));
    this.#diagnoses.set(kind, running);
    return running;
  }

  /** Builds the cluster history by querying several other members. Takes at most 4 s. */
  async findHistory(period: HistoryPeriod): Promise<ClusterHistory> {
    const { findClusterHistory } = await import("../history/cluster_history.ts");
    const { history, serf } = this.#agent;
    // Merging long histories blocks the agent for 0.1 s, so run one merge at a time, with pauses in between.
    const paced = <T>(work: () => T) => this.#pacer.run(work);
    return await findClusterHistory(history, serf, this.#platform, period, paced);
  }

  /**
   * Checks whether the agent would come back up after a restart.
   * @returns the startup error with secrets removed, or "" if the agent would start.
   */
  async startFault(): Promise<string> {
    return (await this.nextStart.run())?.fault?.text ?? "";
  }

  async #diagnose(all: boolean, forGuest: boolean): Promise<Diagnosis> {
    void this.#runTrials();
    void this.reporter.peers.refreshFailures();
    const { diagnoseAgent } = await import("./agent_diagnosis.ts");
    const agent = this.#agent;
    const diagnosis = await diagnoseAgent(agent, this.#platform, all, forGuest);
    agent.lastDiagnosis = diagnosis;
    if (!forGuest && agent.serf.state !== "shutdown") {
      agent.history.onDiagnosis(diagnosis.findings, diagnosis.isIncomplete);
    }
    return diagnosis;
  }

  /** Runs all self-tests. Never rejects. */
  #runTrials(): Promise<unknown> {
    const trials = [
      this.nextStart,
      this.#closedCopies,
      this.#unboundCopies,
      this.#warnings,
      this.#rescuedFiles,
      this.#disk,
    ];
    return Promise.allSettled(trials.map((trial) => trial.run()));
  }

  async #findClosedCopies(): Promise<ClosedCopy[]> {
    const checks = this.#agent.hostServices.checks;
    if (checks === undefined) return [];
    const { findClosedCopies } = await import("../../checks/closed_copies.ts");
    return await findClosedCopies(checks, this.#agent.serf.memberlist.local.address, this.#platform);
  }

  async #findUnboundCopies(): Promise<UnboundCopy[]> {
    const checks = this.#agent.hostServices.checks;
    if (checks === undefined) return [];
    const { findUnboundCopies } = await import("./unbound_copies.ts");
    return await findUnboundCopies(checks, this.#agent.serf.memberlist.local.address, this.#platform);
  }

  async #findRescuedFiles(): Promise<string[]> {
    const { findRescuedFiles } = await import("./rescued_files.ts");
    return findRescuedFiles(this.#agent.handlers.configured, this.#platform.files);
  }

  #setupReport(): HostReport {
    const { history, hostServices, serf } = this.#agent;
    const isBack = (name: string) =>
      serf.tags.has(name) || hostServices.copies.some(({ service }) => service === name);
    const lists = {
      vanishedServices: history.lostServices("service-vanished").filter(({ service }) => !isBack(service)),
      removedServices: history.lostServices("service-removed").filter(({ service }) => !isBack(service)),
      unknownNames: this.unknownNames(),
      silentNames: this.silentNames(),
      configWarnings: this.#warnings.recent ?? [],
      rescuedFiles: this.#rescuedFiles.recent ?? [],
      unboundCopies: this.#unboundCopies.recent ?? [],
    } satisfies HostReport;
    return Object.fromEntries(
      Object.entries(lists).flatMap(([key, list]) =>
        list.length === 0 ? [] : [[key, list.slice(0, MISTAKES_MAX)]]
      ),
    );
  }

  #advertisedBridge(): string | undefined {
    const { aliveCount, local } = this.#agent.serf.memberlist;
    return aliveCount > 1
      ? undefined
      : attempt(() => bridgeWith(local.address.ip, this.#platform.interfaces()));
  }

  /**
   * Reports when the host last booted and when the configuration was last reloaded. Either event could explain why a
   * health check started failing.
   */
  #lastChanges(): HostReport {
    const { history: { lastReload }, hostServices } = this.#agent;
    const hasFailure = hostServices.copies.some(({ state }) => state === "failing");
    const platform = this.#platform;
    return {
      ...hasFailure && { bootedAtMs: Math.round(platform.clock.wallMs() - platform.uptimeMs()) },
      ...lastReload && { lastReload },
    };
  }

  #hostReport(): HostReport {
    const advertisedBridge = this.#advertisedBridge();
    const failedWrites = this.#agent.disk.failedWrites();
    const nextStart = this.nextStart.recent;
    const closedCopies = this.#closedCopies.recent ?? [];
    const { cluster, advertisedName } = this.#agent.config;
    return {
      ...cluster !== "" && { cluster },
      ...failedWrites.length > 0 && { failedWrites },
      ...nextStart !== undefined && { nextStart },
      ...closedCopies.length > 0 && { closedCopies },
      ...advertisedBridge !== undefined && { advertisedBridge },
      ...advertisedName !== undefined && { advertisedName },
      ...this.#setupReport(),
      ...this.#lastChanges(),
      ...isKeyReadable(this.#agent) && { isKeyReadable: true },
    };
  }
}

function isKeyReadable({ serf, config }: AgentParts): boolean {
  return serf.memberlist.keyring !== undefined && roleOfEveryUser(config) === "admin";
}
