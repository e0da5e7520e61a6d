/**
 * Manages the rollouts and rollbacks that this agent coordinates. The coordinating agent is called the _leader_.
 *
 * Few agents ever become a leader, so the rest of this folder is loaded on demand. The main modules are:
 * - planner.ts: finds the hosts to update.
 * - fleet.ts: collects the state of the hosts.
 * - next_step.ts: chooses each step.
 * - rollout_controller.ts: carries out each step.
 * - target_tracker.ts: tracks a single host.
 */
import { type Logger, LogLevel } from "../../base/ports.ts";
import { listNames } from "../../base/human_text.ts";
import type { CommandUpload } from "../file_sets/command_upload.ts";
import { decodeLeaseId } from "../leases/lease.ts";
import { deploymentText } from "../model/labels.ts";
import type { RolloutView } from "../model/progress.ts";
import type { RollbackRequest, RolloutRequest } from "../model/request.ts";
import type { Revision } from "../../retained/revision.ts";
import { requesterText } from "../model/run_text.ts";
import type { StopReply } from "../peers/calls.ts";
import { type LedRollout, ledRollouts, saveLedRollout } from "../records/led_rollouts.ts";
import type { LeaderContext } from "../fleet/leader_context.ts";
import type { StopOthers } from "../rollback_plan/rollback_settings.ts";
import type { Rollout, RolloutListener } from "./rollout.ts";
import {
  type Announcement,
  type StartingCommand,
  StartingCommands,
  type StopOrder,
} from "./starting_commands.ts";

const RUNNING_MAX = 64;
/** The number of finished rollouts that the agent remembers. */
const ENDED_ROLLOUTS_MAX = 16;

/** The part of the agent's history that is about rollouts. */
export interface RolloutHistory {
  onRollout(name: string, summary: string): void;
  /** Called when a rollout is about to restart this member. */
  onRestart(member: string, name: string): void;
}

export class Leader {
  /** Resolves once any rollout that was saved before the agent restarted is running again. */
  readonly resumed: Promise<void>;
  readonly starting: StartingCommands;
  readonly #context: LeaderContext;
  readonly #listener: RolloutListener;
  readonly #logger: Logger;
  readonly #history: RolloutHistory;
  /** Oldest first. */
  #rollouts: readonly Rollout[] = [];
  #isResuming: boolean;

  constructor(context: LeaderContext, logger: Logger, history: RolloutHistory) {
    const saved = context.records.leading;
    this.starting = new StartingCommands(context);
    this.#isResuming = saved !== "";
    this.#context = context;
    this.#logger = logger;
    this.#history = history;
    this.#listener = {
      onStarted: (rollout) => this.#onStarted(rollout),
      onRelease: (rollout) => this.#remember(rollout),
      onRestart: ({ name }, member) => history.onRestart(member, name),
      onEnded: (rollout) => this.#onEnded(rollout),
    };
    const earlier = ledRollouts(context.extras);
    const resumed = saved === ""
      ? Promise.resolve()
      : load().then(({ Rollout }) => Rollout.resume(this.#context, this.#listener, saved));
    this.resumed = resumed.then(() => {
      this.#isResuming = false;
      for (const led of earlier) if (this.find(led.id) === undefined) this.#onCut(led);
    });
  }

  /** True until {@linkcode resumed} resolves, if there is a rollout to resume. */
  get isResuming(): boolean {
    return this.#isResuming;
  }

  /** Makes a command known to `-stop` and to rollbacks. Asks no other member. */
  async announce(command: Announcement): Promise<StartingCommand> {
    const { cluster } = this.#context;
    const requestedMs = cluster.clock.nowMs();
    const hasFilter = command.filterNodes.length + command.filterTags.size > 0;
    const selected = hasFilter ? await (await load()).selectedNames(cluster, command) : undefined;
    return this.starting.add(command, requestedMs, selected);
  }

  /** See {@linkcode Rollout.plan}. */
  async plan(request: RolloutRequest, upload?: CommandUpload): Promise<Rollout> {
    this.#checkRoom();
    return await (await load()).Rollout.plan(this.#context, this.#listener, request, upload);
  }

  /** See {@linkcode Rollout.planRollback}. */
  async planRollback(
    request: RollbackRequest,
    stop: StopOthers,
  ): Promise<Rollout> {
    this.#checkRoom();
    return await (await load()).Rollout.planRollback(this.#context, this.#listener, request, stop);
  }

  find(id: number): Rollout | undefined {
    return this.#rollouts.find(({ plan }) => plan.id === id);
  }

  /**
   * Answers a member that is watching a rollout, or checking whether a lease is still needed.
   * @param id a rollout ID or an encoded lease ID.
   */
  watch(id: number, known: number): RolloutView | undefined {
    const lease = decodeLeaseId(id);
    const usesLease = ({ leaseOwnerId }: Rollout) => leaseOwnerId === lease.ownerId;
    const rollout = this.find(id) ?? this.#rollouts.find(usesLease);
    return rollout &&
      {
        ...rollout.view(known),
        ...usesLease(rollout) && { hasLease: this.#running.some((each) => each.holdsLease(lease)) },
      };
  }

  /**
   * Lists the running rollouts, followed by the last finished rollout for each event name. A finished automatic
   * rollback appears only within its rollout's view, because the two share one result.
   * @param name an event name, or "" for all names.
   */
  views(name: string): RolloutView[] {
    const automatic = new Set(this.#rollouts.map(({ rollbackId }) => rollbackId));
    const ended = new Map(
      this.#rollouts.filter(({ isOver, plan }) => isOver && !automatic.has(plan.id)).map((
        rollout,
      ) => [rollout.name, rollout]),
    );
    return [...this.#running, ...ended.values()].filter((rollout) => name === "" || rollout.name === name)
      .map((rollout) => rollout.view());
  }

  /** The releases of this event that this agent is leading and that have not been stopped. */
  runningReleases(name: string): Revision[] {
    return this.#running.flatMap((rollout) => rollout.name === name && rollout.runningRelease || []);
  }

  onHostEnded(name: string, member: string): void {
    for (const rollout of this.#running) if (rollout.name === name) rollout.onHostEnded(member);
  }

  /**
   * Stops the rollouts with this name, and cancels the commands that are starting.
   * @param sparesWaiting if true, a rollout continues if one of its hosts is waiting for an earlier run. Its stamp is
   *   returned in `spared`.
   */
  stop(order: StopOrder, sparesWaiting: boolean): Pick<StopReply, "hasStopped" | "spared" | "releases"> {
    const { name, targets, why, beforeMs } = order;
    const wanted = targets && new Set(targets);
    const rollouts = this.#running.filter((rollout) =>
      rollout.name === name && rollout.requestedMs <= beforeMs &&
      (wanted === undefined || rollout.plan.targets.some((member) => wanted.has(member)))
    );
    const spared = sparesWaiting ? rollouts.flatMap(({ waitingStamp }) => waitingStamp ?? []) : [];
    const stopped = rollouts.filter(({ waitingStamp }) => !spared.includes(waitingStamp!));
    const releases = stopped.flatMap(({ runningRelease }) => runningRelease ?? []);
    for (const rollout of stopped) rollout.dismiss(why);
    const hasCancelled = this.starting.cancel(order);
    return { hasStopped: hasCancelled || stopped.length > 0, spared, releases };
  }

  #checkRoom(): void {
    if (this.#running.length < RUNNING_MAX) return;
    throw new Error(
      `This agent is already leading ${RUNNING_MAX} rollouts, which is the limit. Wait for one to finish`,
    );
  }

  get #running(): Rollout[] {
    return this.#rollouts.filter(({ isOver }) => !isOver);
  }

  #onStarted(rollout: Rollout): void {
    const view = rollout.view();
    this.#rollouts = [...this.#rollouts, rollout];
    this.#remember(rollout);
    this.#log(
      `Leading the rollout of ${deploymentText(view.name, view.label ?? view.version)} ${
        requesterText(view)
      }`,
    );
  }

  #remember(rollout: Rollout): void {
    const { id, name, by, ...view } = rollout.view();
    const version = view.label ?? view.version;
    const { release, plan } = rollout;
    saveLedRollout(this.#context.extras, id, {
      id,
      name,
      version,
      by,
      isRollback: plan.wayBack !== undefined,
      ...release && { release },
    });
  }

  /** Reports a rollout that was interrupted by this agent's restart and will not be resumed. */
  #onCut({ id, name, version, by, isRollback, release }: LedRollout): void {
    const { cluster, records, extras } = this.#context;
    if (release !== undefined) records.releases.cut(name, release, cluster.self);
    saveLedRollout(extras, id, undefined);
    this.#log(`A restart of this agent interrupted the rollout of ${deploymentText(name, version)}`);
    const entry = [
      "Stopped by the restart of its leader",
      version && `Payload \`${version}\``,
      isRollback && "A rollback",
      by && `Requested by ${by}`,
    ];
    this.#history.onRollout(name, entry.filter(Boolean).join(". "));
  }

  #onEnded(rollout: Rollout): void {
    const { name, by, end, done, ...view } = rollout.view();
    const version = view.label ?? view.version;
    const { counts, remarks, results, exitCode } = rollout.outcome;
    const ended = this.#rollouts.filter((other) => other.isOver && other !== rollout);
    this.#rollouts = [...ended.slice(1 - ENDED_ROLLOUTS_MAX), rollout, ...this.#running];
    const { cluster: { roster }, records, extras } = this.#context;
    // If the rollout ends because the agent is exiting, keep its entry, so that it is reported after the restart.
    if (roster.state === "shutdown" || roster.state !== "alive" && exitCode === 1) return;
    if (rollout.release !== undefined) records.releases.end(name, rollout.release, "ended");
    saveLedRollout(extras, rollout.plan.id, undefined);
    this.#log(
      [`The rollout of ${deploymentText(name, version)} has ended`, end!.summary, end!.fault].filter(Boolean)
        .join(". "),
    );
    const failed = results.filter(({ status }) => status !== "ok").map(({ member }) => member);
    const takenBack =
      rollout.plan.wayBack?.from.map(({ version }) =>
        version === "" ? "the empty payload" : `\`${version}\``
      ) ?? [];
    // The counts come first, because the history truncates long entries.
    const entry = [
      counts,
      version && `Payload \`${version}\``,
      takenBack.length > 0 && `A rollback of ${listNames(takenBack)}`,
      by && `Requested by ${by}`,
      failed.length > 0 && `Not ok: ${listNames(failed)}`,
      ...remarks,
    ];
    if (done > 0) this.#history.onRollout(name, entry.filter(Boolean).join(". "));
  }

  #log(text: string): void {
    this.#logger.log(LogLevel.info, `agent: ${text}`);
  }
}

function load(): Promise<typeof import("./rollout.ts")> {
  return import("./rollout.ts");
}
