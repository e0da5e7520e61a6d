/**
 * A read-only view of this host's deployment state. It combines past and active deployments with the host's handlers,
 * services and retained values.
 */
import { shellWord } from "../../base/shell_command.ts";
import type { EventHandler } from "../../handlers/event_handler.ts";
import type { DeployedVersion, FailedRun, UndeployedService } from "../../report/deployments.ts";
import { isNewer } from "../../serf/event_log/newest_events.ts";
import type { Tags } from "../../checks/check_spec.ts";
import { usesOf } from "../file_sets/set_policy.ts";
import { rolloutCommand } from "../model/advised_command.ts";
import { type RetainedEntry, versionIn } from "../model/entry.ts";
import type { Version } from "../model/progress.ts";
import { catchUpWith, type RunRequest } from "../model/run_request.ts";
import type { HostRun, HostRuns } from "../peers/calls.ts";
import type { Cluster } from "../peers/cluster.ts";

import { newestOf, newestRevision, positionOf } from "../records/handler_cursors.ts";
import { type MarkedRun, markRuns } from "../records/marked_runs.ts";
import { begunRuns, isSameVersion, nextRun, type RecordedRun, summaryOf } from "../records/record.ts";
import { checkedBy, deploys, drainedBy, namesOf } from "./handler_scope.ts";
import type { Host } from "./host.ts";
import { OpenRuns } from "./open_runs.ts";
import { type DeploymentState, failedAttempt, holdOf, runVerdict } from "./verdict.ts";

/** A report has room for this many names. */
const REPORTED_MAX = 16;

export class HostState {
  readonly runs = new OpenRuns();
  readonly #cluster: Cluster;
  readonly #host: Host;

  constructor(cluster: Cluster, host: Host) {
    this.#cluster = cluster;
    this.#host = host;
  }

  /** The handlers of a roll-out. @param tags those of the checks that count. */
  handlersOf(name: string, tags: Tags = this.#host.services.deploymentTags): EventHandler[] {
    return this.#host.handlers.matching(name, tags);
  }

  /** The handlers of a catch-up. */
  retainedHandlersOf(name: string, tags?: Tags): EventHandler[] {
    return this.handlersOf(name, tags).filter(({ retained }) => retained);
  }

  /**
   * True if a run of this handler sets the version of the host. A handler with `retained` can skip an event that the
   * others run. So if the name has such a handler, the others do not count, unless they restart in a roll-out.
   */
  installs(handler: EventHandler, { name, trigger }: RunRequest): boolean {
    if (handler.retained || handler.restarts !== undefined && trigger !== "event") return true;
    return deploys(handler, name) && this.retainedHandlersOf(name).length === 0;
  }

  /** The input of the verdict for a name. */
  deploymentStateOf(name: string): DeploymentState {
    const { clock, records, retained, handlers, services } = this.#host;
    const { order } = this.#cluster;
    const configured = handlers.accepting(name);
    const catchingUp = configured.filter((handler) => handler.retained);
    const drained = services.namesOf(drainedBy(catchingUp));
    return {
      record: records.of(name),
      configured,
      value: retained.table.valueOf(name),
      knowsValues: retained.isKnown,
      openRevisions: this.runs.revisionsOf(name),
      hasEvents: catchingUp.length > 0 && this.runs.hasRetainedEvents(name),
      hasServed: drained.length === 0 || records.hasServed(drained),
      time: order.time,
      wallMs: clock.wallMs(),
    };
  }

  /**
   * The version of the last run, if that has succeeded with all handlers that the host has now.
   * @param files the id of a set. If this host takes files, the run must have had these.
   */
  currentVersion(name: string, files = ""): string | undefined {
    const { record, openRevisions, hasEvents } = this.deploymentStateOf(name);
    const last = begunRuns(record).at(-1);
    if (last?.state !== "ok" || last.payload === undefined || openRevisions.length > 0 || hasEvents) {
      return undefined;
    }
    if (files !== "" && last.files?.id !== files && this.handlersOf(name).some((handler) => handler.files)) {
      return undefined;
    }
    const isMixed = this.#isBehind(name, this.#installers(name)) || this.#runAhead(name) !== undefined;
    return isMixed ? undefined : versionIn({ payload: last.payload }).version;
  }

  /** True if a handler of a roll-out has had no part in the last run. A catch-up runs only those with `retained`. */
  hasHandlerBehind(name: string): boolean {
    return this.#isBehind(name, this.handlersOf(name).filter((handler) => deploys(handler, name)));
  }

  /** The whole payload of a recorded run with this version. */
  payloadOf(name: string, version: string): string | undefined {
    const payloads = this.#host.records.of(name).runs.flatMap(({ payload }) => payload ?? []);
    return payloads.findLast((payload) => versionIn({ payload }).version === version);
  }

  /**
   * The last successful run with another version.
   * @param files the id of a set. A run with the same payload and another set has another version too.
   */
  versionBefore(name: string, version: string, files = ""): Version | undefined {
    const hasOtherFiles = (run: RecordedRun) =>
      files !== "" && run.files !== undefined && run.files.id !== files;
    const payload = this.#host.records.of(name).runs.findLast((run) =>
      run.state === "ok" && run.payload !== undefined &&
      (versionIn({ payload: run.payload }).version !== version || hasOtherFiles(run))
    )?.payload;
    return payload === undefined ? undefined : versionIn({ payload });
  }

  /** The names with a handler that catches up or with a run, the most recent ones first. */
  get names(): string[] {
    const { records, handlers } = this.#host;
    const catchingUp = namesOf(handlers.configured.filter(({ retained }) => retained));
    const recorded = records.all.filter(({ runs }) => runs.length > 0).map(({ name }) => name);
    return [...new Set([...catchingUp, ...recorded.reverse()])];
  }

  /**
   * The runs of a name, the newest first.
   * @param which `present`: the runs whose versions the host has. `all`: also the earlier ones, and those that have
   *   begun without a record so far. `last`: the one of {@linkcode outputOf}.
   * @param withNotBegun true to include the runs that have failed before a handler started. `present` then has such a
   *   catch-up or event, because the host lags behind. It has no such roll-out, whose leader has reported it.
   */
  runsOf(name: string, which: "present" | "last" | "all", withNotBegun = false): HostRuns {
    const { clock, records } = this.#host;
    const begun = begunRuns(records.of(name));
    const recorded = withNotBegun ? records.of(name).runs : begun;
    const missed = recorded.slice(-1).filter(({ hasNotBegun, way }) => hasNotBegun && way !== "rollout");
    const ahead = this.#runAhead(name);
    const runs = which === "present"
      ? [...ahead ? [ahead] : [], ...begun.slice(-1), ...missed]
      : which === "last"
      ? recorded.slice(-1)
      : this.#inOrder(name, recorded);
    const marked = which === "all" ? markRuns(runs, records.releases.of(name).marks) : [];
    const summaries = runs.map((run) => ({
      ...summaryOf(run, clock.wallMs()),
      ...this.#reasonOf(name, run),
      ...which === "all" && { isTakenBack: marked.some((each) => each.recorded === run && each.isTakenBack) },
    }));
    return { name, hasRetained: this.retainedHandlersOf(name).length > 0, runs: summaries.reverse() };
  }

  /** The recorded runs, and those that have begun without a record so far. The newest version comes last. */
  allRuns(name: string): MarkedRun[] {
    const { records } = this.#host;
    return markRuns(this.#inOrder(name, records.of(name).runs), records.releases.of(name).marks);
  }

  /** True if a handler has `only_if`, and its cursor has passed the last revision of the host's version. */
  wasSkipped(name: string): boolean {
    const record = this.#host.records.of(name);
    const cursor = newestRevision(record);
    const run = begunRuns(record).at(-1);
    const last = run?.currentAt ?? run?.revision;
    return this.handlersOf(name).some(({ onlyIf }) => onlyIf !== undefined) && cursor !== undefined &&
      (last === undefined || isNewer(cursor, last));
  }

  /** What the last run has printed so far. */
  outputOf(name: string, withNotBegun: boolean): string {
    const record = this.#host.records.of(name);
    const last = (withNotBegun ? record.runs : begunRuns(record)).at(-1);
    const open = last &&
      this.runs.all.find(({ id, request }) => request.name === name && id === last.id);
    return open?.output.log ?? last?.output ?? "";
  }

  /** The present versions of each name, for the report of the agent. */
  get versions(): DeployedVersion[] {
    return this.names.slice(0, REPORTED_MAX).flatMap((name) =>
      this.runsOf(name, "present").runs.map(({ version, state }) => ({
        name,
        state,
        ...version !== undefined && { version },
      }))
    );
  }

  /** The retained names that this host has run, but whose roll-outs skip it now, because it has no handler for them. */
  get unhandled(): string[] {
    const { records, retained, services } = this.#host;
    // A drain and a check with `may_fail` take a tag away on purpose, so the tags of all checks count.
    const tags = new Map(Object.entries(services.checks?.configuredTags ?? {}));
    const isHandled = (name: string) => this.handlersOf(name, tags).some((handler) => deploys(handler, name));
    return retained.table.values.map(({ name }) => name)
      .filter((name) => records.of(name).runs.length > 0 && !isHandled(name)).slice(-REPORTED_MAX);
  }

  /** The names that this host's handlers would deploy, but that are not retained and have never run here. */
  get undeployed(): string[] {
    const { records, retained, handlers } = this.#host;
    const deploying = handlers.configured.filter(({ retained, drainMs, restarts }) =>
      retained || drainMs !== undefined || restarts !== undefined
    );
    return namesOf(deploying)
      .filter((name) => this.handlersOf(name).length > 0)
      .filter((name) =>
        retained.table.valueOf(name) === undefined && begunRuns(records.of(name)).length === 0
      )
      .slice(0, REPORTED_MAX);
  }

  /** The services that have never passed, and belong to a retained handler of a name in {@linkcode undeployed}. */
  get undeployedServices(): UndeployedService[] {
    const { records, services } = this.#host;
    return this.undeployed.flatMap((name) =>
      services.namesOf(checkedBy(this.retainedHandlersOf(name)))
        .filter((service) => !records.hasServed([service]))
        .map((service) => ({ service, name }))
    ).slice(0, REPORTED_MAX);
  }

  /** The retained names whose last run has failed. A further run changes that only when it ends. */
  get failures(): FailedRun[] {
    const { records, retained } = this.#host;
    const { roster } = this.#cluster;
    const node = shellWord(roster.localMember().name);
    return retained.table.values.flatMap((value) => {
      const { name } = value;
      const ahead = this.#runAhead(name);
      const last = ahead?.state === "failed" ? ahead : records.lastEnded(name);
      // No run could end the failure of a name that has lost its handler. The doctor has a note for such a name
      // instead.
      if (last?.state !== "failed" || this.unhandled.includes(name)) return [];
      const deployment = this.deploymentStateOf(name);
      const handlers = this.retainedHandlersOf(name);
      const isRepeated = deployment.openRevisions.length > 0 || failedAttempt(deployment) !== undefined &&
          handlers.some((handler) => runVerdict(catchUpWith(value), handler, deployment).action !== "skip");
      const isKeptOut = drainedBy(handlers).length > 0 && holdOf(handlers, deployment, false) === "failing";
      const repeat = node && !this.#hasNewerFiles(value) &&
        rolloutCommand([`-node=${node}`], name, versionIn(value));
      return {
        name,
        ...repeat && { repeat },
        atMs: last.atMs,
        failure: last.failure,
        ...isRepeated && { isRepeated },
        ...isKeptOut && { isKeptOut },
      };
    }).slice(-REPORTED_MAX);
  }

  /** True if this host has run the retained payload with other files since. A rollout without `-file` would take those. */
  #hasNewerFiles(value: RetainedEntry): boolean {
    const { records, files } = this.#host;
    const { version } = versionIn(value);
    const newest = usesOf(records.markedRuns(value.name)).findLast((use) =>
      use.version === version && !use.isTakenBack
    );
    return newest !== undefined && newest.set.id !== files.retainedOf(value.name)?.files;
  }

  /** What a survey needs to tell who has released the version of a run. */
  #reasonOf(name: string, run: RecordedRun): Pick<HostRun, "intent" | "restored"> {
    const release = run.state === "ok" ? this.#host.history.releaseRestoredBy(name, run) : undefined;
    return {
      ...run.intent && { intent: run.intent },
      ...release && { restored: { by: release.by, from: release.from, ageMs: release.ageMs } },
    };
  }

  /** Adds the runs that have no record yet, and puts the newest version last. */
  #inOrder(name: string, recorded: readonly RecordedRun[]): RecordedRun[] {
    const ahead = this.#runAhead(name);
    return [...recorded.filter((run) => run !== ahead), ...ahead ? [ahead] : [], ...this.#unrecorded(name)];
  }

  /** True if the cursor of one of these handlers is older than the last run. */
  #isBehind(name: string, some: readonly EventHandler[]): boolean {
    const { records, handlers } = this.#host;
    const record = records.of(name);
    const last = begunRuns(record).at(-1)?.revision;
    return last !== undefined && some.some((handler) => {
      const position = positionOf(record, handler, handlers.accepting(name));
      return position === undefined || isNewer(last, position.revision);
    });
  }

  /** The handlers whose runs tell the version of the host. */
  #installers(name: string): EventHandler[] {
    const retained = this.retainedHandlersOf(name);
    return retained.length > 0 ? retained : this.handlersOf(name).filter((handler) => deploys(handler, name));
  }

  /**
   * Handlers of one name can have different versions, if one of them has caught up with an older value after another
   * one has run something newer. This returns that newer run, if it has another version or has failed.
   */
  #runAhead(name: string): RecordedRun | undefined {
    const { records, handlers } = this.#host;
    const record = records.of(name);
    const runs = begunRuns(record);
    const last = runs.at(-1);
    const newest = newestOf(runs.flatMap((run) => run.revision ? [{ run, revision: run.revision }] : []));
    if (!newest || !last?.revision || !isNewer(newest.revision, last.revision)) return undefined;
    if (isSameVersion(newest.run, last) && newest.run.state !== "failed") return undefined;
    const positions = this.handlersOf(name).filter((handler) => deploys(handler, name)).flatMap((handler) =>
      positionOf(record, handler, handlers.accepting(name)) ?? []
    );
    return positions.some(({ revision }) => !isNewer(newest.revision, revision)) ? newest.run : undefined;
  }

  /** The roll-outs and catch-ups that have begun, but have no record yet, in the form of recorded runs. */
  #unrecorded(name: string): RecordedRun[] {
    const { clock, records } = this.#host;
    return this.runs.nonEventRuns.filter(({ id, request, interruption }) =>
      request.name === name && id === undefined && !interruption
    )
      .map(({ request: { trigger, payload, by, from, revision, intent }, files: { set } }) => ({
        ...nextRun(records.of(name), clock.wallMs()),
        ...set && { files: set },
        way: trigger,
        revision: revision!,
        ...(intent || trigger === "catch-up") && { intent: intent ?? "catch-up" },
        payload,
        by,
        from,
      }));
  }
}
