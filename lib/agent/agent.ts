/**
 * The Agent class, which connects Serf to real sockets, a log and files. Methods that wait for the cluster return
 * promises.
 */
import { withoutSecret } from "../access/misplaced_secret.ts";
import { type Logger, LogLevel } from "../base/ports.ts";
import { errorText } from "../base/error_text.ts";
import { JoinError } from "../base/errors.ts";
import type { Coordinate } from "../coordinate/coordinate.ts";
import type { JoinResult } from "../memberlist/push_pull/joiner.ts";
import type { GossipTransport, Platform } from "../platform/platform.ts";
import type { ListedMember } from "../serf/members/member.ts";
import type { QuerySink, RunningQuery } from "../serf/queries/query_collector.ts";
import { INTERNAL_PREFIX, PING_QUERY } from "../serf/queries/internal_queries.ts";
import type { QueryParams } from "../serf/queries/query_sender.ts";
import type { Serf } from "../serf/serf.ts";
import type { AgentConfig, ReloadResult } from "./config/agent_config.ts";
import { AgentKeys } from "./agent_keys.ts";
import { makePrivate } from "./file_modes.ts";
import { AgentLogger } from "./log/agent_logger.ts";
import { RequestLog } from "./log/request_log.ts";
import { AgentMetrics, type AgentReadings } from "./metrics/agent_metrics.ts";
import { type AgentStats, AgentStatsReport } from "./agent_stats.ts";
import { type StartedSerf, startSerf } from "./agent_start.ts";
import type { AgentTags } from "./agent_tags.ts";
import { DiskWatch } from "../support/disk_watch.ts";
import { AgentHistory } from "./history/agent_history.ts";
import type { HistoryPeriod } from "./history/history_exchange.ts";
import { EventHandlers } from "../handlers/event_handlers.ts";
import { SurvivingScripts } from "../handlers/surviving_scripts.ts";
import { type EventListener, EventOutlet } from "./event_outlet.ts";
import type { Deployed } from "../deploy/model/inventory.ts";
import type { Diagnosis } from "../doctor/finding.ts";
import type { ClusterHistory } from "../history/schema.ts";
import { MemberHistory } from "../report/member_history.ts";
import type { Services } from "../report/services.ts";
import type { AgentReport, Overview } from "../report/report.ts";
import type { LogRing } from "./log/log_ring.ts";
import { type AddressChoice, type Contact, contact, type Reached } from "./contact.ts";
import { SelfJoinWarning } from "./join/self_join.ts";
import { answerListQuestion } from "./join/shared_search.ts";
import { joinFaultText } from "./join_fault.ts";
import { type Invitation, invitationOf } from "./invitation.ts";
import { Losses } from "./losses.ts";
import { Inquiries } from "./diagnosis/inquiries.ts";
import { countTraffic, type Reporter } from "./diagnosis/reporter.ts";
import { Deployments } from "../deploy/deployments.ts";
import { finished } from "../support/timing.ts";
import type { HostServices } from "../checks/host_services.ts";
import { PeerCalls } from "../peers/peer_calls.ts";
import { connectOnceRuns } from "./once_calls.ts";
import { answerQuestion, type Answers } from "./questions.ts";

/**
 * A Serf agent. The diagram shows its states and the methods that change them:
 * ```
 * create --> running --leave--> left --shutdown--> finished
 *               +-------------shutdown----------------^
 * ```
 * In the `left` state, the agent has left the cluster but still answers RPC requests.
 */
export class Agent {
  readonly config: AgentConfig;
  /**
   * True if this agent shut down because another node had the same name and the cluster voted to keep that node. See
   * protocol.md D.10.
   */
  hasLostName = false;
  /** The result of the most recent diagnosis that this agent ran. */
  lastDiagnosis: Diagnosis | undefined = undefined;
  /** Reloads the configuration. Set by the code that loaded the config files. */
  reload = (): Promise<ReloadResult> => Promise.reject(new Error("this agent has no configuration files"));
  readonly serf: Serf;
  readonly transport: GossipTransport;
  readonly logger: Logger;
  readonly logRing: LogRing;
  readonly metrics: AgentMetrics;
  /** Runs the configured scripts when events arrive. */
  readonly handlers: EventHandlers;
  readonly losses: Losses;
  /** Sends requests to other members, and answers theirs. Each feature registers its own kinds of request. */
  readonly calls: PeerCalls;
  /** Runs deployments, and keeps their payloads so that hosts that missed a deployment can catch up. */
  readonly deployments: Deployments;
  /** Changes and lists the encryption keys of the whole cluster. */
  readonly keys: AgentKeys;
  readonly tags: AgentTags;
  /** Runs this host's health checks, and tracks which services are drained (taken out of DNS). */
  readonly hostServices: HostServices;
  /** Creates reports about this agent and its cluster. */
  readonly reporter: Reporter;
  readonly inquiries: Inquiries;
  /** The record of what has happened to this agent and to other members. */
  readonly history: AgentHistory;
  /** Tracks file writes. Some may still be in progress after {@linkcode shutdown}. */
  readonly disk: DiskWatch;
  /** Resolves at the end of {@linkcode shutdown}. */
  readonly finished: Promise<void>;
  readonly #platform: Platform;
  readonly #outlet: EventOutlet;
  readonly #requests: RequestLog;
  readonly #selfJoin: SelfJoinWarning;
  readonly #stats: AgentStatsReport;
  readonly #finish: () => void;
  #leaving: Promise<void> | undefined;
  #isShutDown = false;

  /**
   * Loads tags and keys, binds the sockets, and starts Serf. Closes all sockets on failure.
   * @param logger buffers its output until `logger.openGate()` is called.
   * @throws {ConfigError} `Failed to setup the Serf agent: ...`, `Failed to start the Serf agent: ...`.
   */
  static async create(
    config: AgentConfig,
    platform: Platform,
    logger: AgentLogger = new AgentLogger(platform.clock, config.logLevel, (text) => platform.ui.out(text)),
  ): Promise<Agent> {
    const metrics = new AgentMetrics(config, platform, logger);
    const outlet = new EventOutlet(platform.clock, logger);
    const disk = new DiskWatch(platform, logger);
    const history = await AgentHistory.open(config, platform.clock, disk, logger);
    if (history.isStored) await makePrivate([config.historyPath], platform.files, logger);
    const observed = new MemberHistory(platform.clock, (conflict) => history.onNameConflict(conflict));
    let agent: Agent;
    const answers: Answers = {
      history: (period) => history.answer(period),
      joins: (fingerprint) => answerListQuestion(config, fingerprint),
      check: (names) => agent.reporter.answer(names),
    };
    try {
      const started = await startSerf(config, platform, logger, metrics, disk, {
        observer: observed,
        onEvent: (event) => {
          countTraffic(observed, event);
          history.onEvent(event);
          outlet.onEvent(event);
        },
        onReportRequest: (question) => answerQuestion(answers, question),
        onSelfShutdown: () => agent.#onSelfShutdown(),
      });
      agent = new Agent(config, platform, logger, metrics, started, outlet, observed, history, disk);
      return agent;
    } catch (error) {
      history.close();
      await disk.finish();
      throw error;
    }
  }

  private constructor(
    config: AgentConfig,
    platform: Platform,
    logger: AgentLogger,
    metrics: AgentMetrics,
    started: StartedSerf,
    outlet: EventOutlet,
    observed: MemberHistory,
    history: AgentHistory,
    disk: DiskWatch,
  ) {
    const { serf, transport, tags } = started;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.config = config;
    this.serf = serf;
    this.tags = tags;
    this.hostServices = tags.services;
    this.logger = logger;
    this.logRing = logger.ring;
    this.#requests = new RequestLog(platform.clock, logger);
    this.#selfJoin = new SelfJoinWarning(this, platform);
    this.metrics = metrics;
    const survivors = new SurvivingScripts(platform, started.extras, logger);
    this.handlers = new EventHandlers(config.eventHandlers, serf, platform, logger, metrics, serf.events, {
      admit: (...request) => this.deployments.admit(...request),
      onReplaced: () => this.deployments.onReplaced(),
    }, survivors);
    this.losses = new Losses(platform.clock, serf.events, this.handlers.dropped, history);
    this.history = history;
    this.disk = disk;
    this.inquiries = new Inquiries(this, platform, observed);
    this.reporter = this.inquiries.reporter;
    history.onStart();
    serf.events.onSkipped = (cause) => history.onEventsSkipped(cause);
    this.handlers.onFailure = (command, failure) => history.onHandlerFailure(command, failure);
    this.calls = new PeerCalls(serf, platform.clock);
    this.deployments = this.#startDeployments(started, platform, survivors);
    connectOnceRuns(this.handlers.once, this.calls);
    this.finished = promise;
    this.#platform = platform;
    this.transport = transport;
    this.#outlet = outlet;
    this.keys = new AgentKeys(logger, serf.keys);
    if (started.rotatedKeys !== undefined) {
      this.keys.watchConfiguredKey(serf.memberlist.keyring!, started.rotatedKeys, this.inquiries.nextStart);
    }
    outlet.subscribe((event) => {
      this.reporter.onEvent(event);
      this.handlers.onEvent(event);
    });
    this.#stats = new AgentStatsReport(serf, this.handlers, platform.runtime, () => this.#activities());
    this.#finish = resolve;
    metrics.start(() => ({ activities: this.#activities(), queues: this.#queues() }));
    outlet.onBuffered = (event, isBuffered) => this.handlers.onBuffered(event, isBuffered);
    for (const event of this.handlers.restore()) outlet.onEvent(event);
    disk.deleted.start(() => serf.state === "alive", () => this.handlers.mayBePurging);
  }

  /**
   * Starts the health checks and the deployment manager. Both must start in the same event loop turn. Otherwise, an
   * early check result could add a service to DNS while a deployment still needs the service drained.
   */
  #startDeployments(
    { serf, tags, retainedStorage, recordStorage, extras, fileSupport }: StartedSerf,
    platform: Platform,
    survivors: SurvivingScripts,
  ): Deployments {
    const { calls, handlers, history, logger, hostServices: services } = this;
    const startFault = () => this.startFault();
    tags.start(serf, {
      record: (change, name, reason) => history.onCheck(change, name, reason),
      onChanged: () => this.deployments.onTags(),
      onUndrain: (targets) => this.deployments.onUndrain(targets),
    });
    const files = { retainedStorage, recordStorage, extras, fileSupport };
    return new Deployments({
      serf,
      calls,
      handlers,
      survivors,
      services,
      platform,
      logger,
      history,
      startFault,
      ...files,
    });
  }

  /** True if this agent has an encryption key for gossip. */
  get encrypted(): boolean {
    return this.serf.memberlist.keyring !== undefined;
  }

  invitation(): Invitation {
    return invitationOf(this.serf, this.config);
  }

  /** Returns all members in the order they were discovered, including those that failed or left. */
  members(): readonly ListedMember[] {
    return this.serf.members();
  }

  /**
   * Joins a cluster by resolving `texts` (hostnames or addresses) and contacting every resulting address.
   * @param replay whether to also deliver user events sent before the join.
   * @returns the number of addresses reached. Others may have failed.
   * @throws {JoinError} if no address was reached. The error lists a cause for each failed address or name.
   * @throws {StateError} after leave or shutdown.
   */
  async join(texts: readonly string[], replay: boolean): Promise<number> {
    try {
      return await this.tryJoin(texts, replay);
    } catch (error) {
      // Don't log after shutdown: "shutdown complete" must be the last line in the log.
      if (!this.#isShutDown) this.#log(LogLevel.warn, `error joining: ${joinFaultText(error)}`);
      throw error;
    }
  }

  /** Like {@linkcode join}, but does not log a failure. */
  tryJoin(given: readonly string[], replay: boolean): Promise<number> {
    const texts = given.map(withoutSecret);
    return this.followJoin(texts, replay, this.contact(texts, replay));
  }

  /**
   * Waits for a join that has already started. Logs the join and records it for the agent's report. The result and
   * errors are the same as for {@linkcode tryJoin}.
   */
  async followJoin(texts: readonly string[], replay: boolean, join: Promise<JoinResult>): Promise<number> {
    this.#log(LogLevel.info, `joining: [${texts.join(" ")}] replay: ${replay}`);
    this.reporter.onJoinBegun(texts);
    try {
      const { contacted, failures } = await join;
      if (contacted > 0) this.#log(LogLevel.info, `joined: ${contacted} nodes`);
      this.reporter.onJoin(texts, "");
      this.reporter.onAddressesFailed(failures);
      return contacted;
    } catch (error) {
      this.reporter.onJoin(texts, joinFaultText(error));
      throw error;
    }
  }

  /** Like {@linkcode join}, but also returns the failures. The attempt is not logged or shown in the agent's report. */
  async contact(contacts: readonly Contact[], replay: boolean, choice?: AddressChoice): Promise<JoinResult> {
    const reached: Reached[] = [];
    const onReached = (one: Reached) => void reached.push(one);
    const options = {
      defaultPort: this.transport.bound.port,
      family: this.config.preferFamily,
      choice,
      onReached,
    };
    try {
      const result = await contact(this.serf, contacts, !replay, options, this.#platform, this.logger);
      this.reporter.onAddressesFailed(result.failures);
      this.#selfJoin.onJoined(reached);
      return result;
    } catch (error) {
      if (error instanceof JoinError) this.reporter.onAddressesFailed(error.failures);
      throw error;
    }
  }

  /**
   * Leaves the cluster gracefully. The agent still answers RPC requests until {@linkcode shutdown}. Concurrent calls
   * share the same promise.
   */
  leave(): Promise<void> {
    this.#leaving ??= this.#leave().finally(() => {
      this.#leaving = undefined;
    });
    return this.#leaving;
  }

  async #leave(): Promise<void> {
    this.#log(LogLevel.info, "requesting graceful leave from Serf");
    await finished((done) => this.serf.leave(done));
    this.#outlet.flush();
  }

  /**
   * Changes a failed member's status to `left` on all agents. Works even if this agent does not know the member.
   * @param prune whether to also remove the member from the member list.
   * @throws {Error} `timed out broadcasting node removal`. This agent has marked the member as left, but some other
   *   agents may not have.
   * @throws {StateError} after shutdown, or if `prune` is set and the member is alive and answers a ping. Either way,
   *   the member's status is unchanged.
   */
  async forceLeave(node: string, prune: boolean): Promise<void> {
    const suffix = prune ? " (prune)" : "";
    this.#log(LogLevel.info, `Force leaving node${suffix}: ${node}`);
    try {
      await finished((done) => this.serf.forceLeave(node, prune, done));
    } catch (error) {
      this.#log(LogLevel.warn, `failed to remove node${suffix}: ${errorText(error)}`);
      throw error;
    }
  }

  /** See {@linkcode AgentTags.set}. */
  setTags(set: ReadonlyMap<string, string>, remove: readonly string[]): Promise<void> {
    return this.tags.set(set, remove);
  }

  /** The statistics that `serf info` prints. See interfaces.md 1.7. */
  stats(): AgentStats {
    const stats = this.#stats.now();
    const { checks } = this.hostServices;
    return checks === undefined ? stats : { ...stats, check_tags: checks.configuredTags };
  }

  report(member?: string): Promise<AgentReport> {
    return this.inquiries.report(member);
  }

  overview(): Promise<Overview> {
    return this.inquiries.overview();
  }

  services(name: string): Promise<Services> {
    return this.inquiries.services(name);
  }

  deployed(name: string, withHistory: boolean): Promise<Deployed> {
    return this.inquiries.deployed(name, withHistory);
  }

  diagnose(all: boolean, { forGuest = false }: { readonly forGuest?: boolean } = {}): Promise<Diagnosis> {
    return this.inquiries.diagnose(all, forGuest);
  }

  findHistory(period: HistoryPeriod): Promise<ClusterHistory> {
    return this.inquiries.findHistory(period);
  }

  /** See {@linkcode Inquiries.startFault}. */
  startFault(): Promise<string> {
    return this.inquiries.startFault();
  }

  /** A member's network coordinate; undefined if the node or its coordinate is unknown. */
  coordinateOf(node: string): Coordinate | undefined {
    return this.serf.coordinateOf(node);
  }

  /**
   * Calls `listener` for each event from now on. Member events and user events are coalesced first.
   * @returns a function that removes the listener.
   */
  onEvent(listener: EventListener): () => void {
    return this.#outlet.subscribe(listener);
  }

  /** Broadcasts a user event. See Serf.userEvent() for the parameters and errors. */
  userEvent(name: string, payload: Uint8Array | null, coalesce: boolean, done?: () => void): void {
    this.#requests.onEvent(name, payload, coalesce);
    this.#attempt("failed to send user event", () => this.serf.userEvent(name, payload, coalesce, done));
  }

  /**
   * Sends a query to the members that `params` selects. If this method throws, the query was not sent.
   * @throws {Error} `Queries cannot contain the '_serf_' prefix`. The only allowed name with this prefix is
   *   `_serf_ping`, without a payload.
   * @throws any error from Serf.query().
   */
  query(name: string, payload: Uint8Array | null, params: QueryParams, sink: QuerySink): RunningQuery {
    if (name.startsWith(INTERNAL_PREFIX) && (name !== PING_QUERY || payload !== null)) {
      throw new Error(`Queries cannot contain the '${INTERNAL_PREFIX}' prefix`);
    }
    this.#requests.onQuery(name, payload);
    return this.#attempt("failed to start user query", () => this.serf.query(name, payload, params, sink));
  }

  /** Stops the agent immediately. Does not call {@linkcode leave} first. Idempotent. */
  shutdown(): void {
    if (this.#isShutDown) return;
    this.#isShutDown = true;
    this.#log(LogLevel.info, "requesting serf shutdown");
    // Close the handlers first. They need to save events to a file, and shutting down Serf closes that file.
    this.handlers.close();
    this.tags.stop();
    this.deployments.stop();
    this.serf.shutdown();
    this.transport.close();
    this.#outlet.close((event) => this.handlers.onEvent(event));
    this.handlers.stop();
    this.metrics.stop();
    this.history.onStop();
    this.#log(LogLevel.info, "shutdown complete");
    this.#finish();
  }

  /**
   * Called when Serf shuts itself down because the cluster voted to keep another node with the same name. See
   * protocol.md D.10.
   */
  #onSelfShutdown(): void {
    this.#log(LogLevel.warn, "Serf shutdown detected, quitting");
    this.hasLostName = true;
    this.shutdown();
  }

  #attempt<T>(what: string, action: () => T): T {
    try {
      return action();
    } catch (error) {
      this.#log(LogLevel.warn, `${what}: ${errorText(error)}`);
      throw error;
    }
  }

  /**
   * Returns a stand-in for the `goroutines` statistic that HashiCorp's agent reports. It counts four permanent tasks
   * (the main program, packet receiver, stream receiver and RPC server), plus one per event or log subscriber.
   */
  #activities(): number {
    return 4 + this.#outlet.listenerCount + this.logRing.subscriberCount;
  }

  /** Returns the queue lengths, keyed by metric name. */
  #queues(): AgentReadings["queues"] {
    const { intentQueue, eventQueue, queryQueue } = this.serf.sizes;
    return {
      "serf.queue.Intent": intentQueue,
      "serf.queue.Event": eventQueue,
      "serf.queue.Query": queryQueue,
      "memberlist.queue.broadcasts": this.serf.memberlist.sizes.broadcasts,
    };
  }

  #log(level: LogLevel, text: string, lines?: string): void {
    this.logger.log(level, `agent: ${text}`, lines);
  }
}
