/** Leads one roll-out: waits for its lease, and then does what next_step.ts says. See deploy.md. */
import { attempt } from "../../base/attempt.ts";
import { errorText } from "../../base/error_text.ts";
import { formatGoDuration } from "../../base/go_duration.ts";
import type { Random } from "../../base/ports.ts";
import { faultOf } from "../../base/schema.ts";
import { shellCommand } from "../../base/shell_command.ts";
import { listNames } from "../../health/text.ts";
import { sleep, waitAtMost } from "../../support/timing.ts";
import { ADOPT } from "../calls.ts";
import { type EventOrder, hasLeft, isAlone, newId } from "../cluster.ts";
import { deploymentText, requesterText } from "../labels.ts";
import type { PlacedEvent } from "../retained/entry.ts";
import type { RetainedValues } from "../retained/retained_values.ts";
import { Board, SAVED_ROLLOUT, type SavedRollout } from "./board.ts";
import { Fleet } from "./fleet.ts";
import { HostTurn, type TurnParts } from "./host_turn.ts";
import { type KeeperParts, LeaseKeeper, type Obstacle } from "./lease_keeper.ts";
import { type FleetState, nextStep, reservesOf, type Shortage, type Step } from "./next_step.ts";
import { MINORITY_TEXT } from "./outcome.ts";
import { Planner } from "./planner.ts";
import type { RolloutPlan, RolloutProgress, RolloutView } from "./progress.ts";
import { amountOf, type RolloutRequest, settingsOf } from "./request.ts";

/** How often the leader looks at the fleet, if no host has news. */
const LOOK_MS = 250;
/** After its own restart, the leader waits this long for the cluster. */
const REJOIN_MS = 60_000;

export interface LeaderParts extends KeeperParts {
  readonly random: Random;
  readonly order: Pick<EventOrder, "take" | "time">;
  readonly retained: Pick<RetainedValues, "keep" | "table">;
  /** Keeps a text for the next start of the agent. @returns why it has not, or "". */
  save(text: string): Promise<string>;
  /** How long before the start of this agent its own run of this name has asked for the restart. */
  awayMs(name: string): number;
  onStarted(rollout: Rollout): void;
  /** Called before the run of a target that restarts. */
  onRestart(rollout: Rollout, member: string): void;
  onEnded(rollout: Rollout): void;
}

export class Rollout {
  readonly #parts: LeaderParts;
  readonly #board: Board;
  readonly #fleet: Fleet;
  readonly #lease: LeaseKeeper;
  /** Undefined after the start. */
  #planner: Planner | undefined = undefined;
  /** Defined from the moment at which the leader itself may restart. */
  #saved: SavedRollout | undefined = undefined;
  #news = Promise.withResolvers<void>();
  /** The start, and later the end. */
  #sinceMs: number;
  #isStopped = false;
  #isDismissed = false;
  #fault = "";

  /** Asks the members, and starts nothing. @throws {Error} for an invalid request. */
  static async plan(parts: LeaderParts, request: RolloutRequest): Promise<Rollout> {
    const settings = settingsOf(request);
    const fleet = new Fleet(parts, settings);
    const planner = new Planner(parts, fleet, settings, request);
    const rollout = new Rollout(parts, new Board(settings, await planner.plan(newId(parts.random))), fleet);
    rollout.#planner = planner;
    return rollout;
  }

  /** Continues the roll-out that has restarted this agent. @param text what {@linkcode LeaderParts.save} has got. */
  static resume(parts: LeaderParts, text: string): void {
    const saved: SavedRollout = attempt(() => JSON.parse(text));
    if (faultOf(SAVED_ROLLOUT, saved, "") !== undefined) return void parts.save("");
    const rollout = new Rollout(
      parts,
      new Board(saved.settings, saved.plan),
      new Fleet(parts, saved.settings),
    );
    void rollout.#conduct(() => rollout.#continue(saved));
  }

  private constructor(parts: LeaderParts, board: Board, fleet: Fleet) {
    this.#parts = parts;
    this.#board = board;
    this.#fleet = fleet;
    this.#lease = new LeaseKeeper(parts, fleet, { ...board.settings, id: board.plan.id, from: this.#self });
    this.#sinceMs = parts.clock.nowMs();
  }

  get name(): string {
    return this.#board.settings.name;
  }

  get plan(): RolloutPlan {
    return this.#board.plan;
  }

  get isOver(): boolean {
    return this.#board.end !== undefined;
  }

  /** Idempotent. */
  start(): void {
    const planner = this.#planner;
    this.#planner = undefined;
    if (planner !== undefined) void this.#conduct(() => this.#begin(planner));
  }

  /** Starts no further host, and retains nothing. @param why for the client, if it has not asked for that itself. */
  stop(why = ""): void {
    if (this.#isStopped || this.isOver) return;
    this.#isStopped = true;
    this.#fault = why;
    this.#news.resolve();
    if (this.#saved !== undefined) void this.#save(this.#saved);
  }

  /** Like {@linkcode stop}, but no longer waits for hosts that restart, or keeps other roll-outs waiting for them. */
  dismiss(why: string): void {
    this.#isDismissed = true;
    this.stop(why);
  }

  onHostEnded(member: string): void {
    this.#board.turns.find((turn) => turn.member === member)?.onEnded();
  }

  /** The client is gone. That stops the roll-out, unless the restart of this agent may be the cause. */
  abandon(): void {
    if (this.#saved === undefined) this.stop("Its command has ended");
  }

  /** @param known the number of results that the caller has. */
  progress(known: number): RolloutProgress {
    return this.#board.progress(known);
  }

  /** See {@linkcode Board.view}. */
  view(known?: number): RolloutView {
    const ageMs = Math.round(this.#parts.clock.nowMs() - this.#sinceMs);
    return { ...this.#board.view(known), from: this.#self, ageMs, hasLease: this.#lease.isHeld };
  }

  get #self(): string {
    return this.#parts.roster.localMember().name;
  }

  /** A leader that reboots leaves the cluster first. */
  get #isEnding(): boolean {
    const { state } = this.#parts.roster;
    return this.#isStopped || state === "shutdown" || state !== "alive" && this.#saved === undefined;
  }

  /** @param prepare returns undefined if the roll-out was stopped before its turn. */
  async #conduct(prepare: () => Promise<PlacedEvent | undefined>): Promise<void> {
    const { roster, retained, clock, save, onStarted, onEnded } = this.#parts;
    let event: PlacedEvent | undefined;
    onStarted(this);
    try {
      event = await prepare();
      if (event !== undefined) await this.#lead(event);
    } catch (error) {
      this.#fault = errorText(error);
    }
    await this.#lease.release();
    if (this.#saved !== undefined && roster.state !== "shutdown") await save("");
    const isRetained = event !== undefined && retained.table.valueOf(event.name)?.place === event.place;
    this.#board.waiting = "";
    this.#board.end = { isRetained, retainFault: this.#fault, skipped: this.#board.skipped };
    this.#sinceMs = clock.nowMs();
    onEnded(this);
  }

  /** Only a roll-out with the lease takes its place, so that it comes after the one that it has waited for. */
  async #begin(planner: Planner): Promise<PlacedEvent | undefined> {
    const { clock, order, retained } = this.#parts;
    const { name, payload, waitMs, minHealthy } = this.#board.settings;
    const endMs = clock.nowMs() + waitMs;
    while (!this.#isEnding) {
      const { targets, batch } = this.plan;
      const reserves = parseInt(minHealthy) === 0
        ? undefined
        : reservesOf(this.#fleet.outlook(targets, batch));
      const obstacle = await this.#lease.acquire(targets, reserves);
      if (obstacle === undefined) {
        const stamps = Array.from(this.#fleet.facts.values(), ({ lastStamp }) => lastStamp);
        const place = order.take(name, [...stamps, retained.table.get(name)?.place.stamp]);
        const event = { name, payload, lTime: `${order.time}`, place };
        this.#createTurns(event);
        this.#lease.keep(place.stamp);
        return event;
      }
      await this.#waitFor(obstacle, endMs);
      if (!this.#isEnding) this.#board.plan = await planner.plan(this.plan.id);
      if (this.plan.targets.length === 0) {
        throw new Error("No target is left after the wait. Check the members");
      }
    }
    return undefined;
  }

  async #waitFor(first: Obstacle, endMs: number): Promise<void> {
    const { clock, random } = this.#parts;
    let obstacle: Obstacle | undefined = first;
    while (obstacle !== undefined && !this.#isEnding) {
      const { holder } = obstacle;
      const other = `the roll-out of ${deploymentText(holder.name, holder.version)} ${requesterText(holder)}`;
      const remedy = `\`${shellCommand("serf rollout -stop", holder)}\` stops it`;
      if (clock.nowMs() >= endMs) throw new Error(this.#gaveUpText(other, remedy));
      this.#board.waiting = this.#waitingText(other, remedy);
      // Two leaders that have refused each other must not try again in step.
      await sleep(clock, LOOK_MS + random.below(2 * LOOK_MS));
      obstacle = await this.#lease.retry(obstacle);
    }
    this.#board.waiting = "";
  }

  async #continue(saved: SavedRollout): Promise<PlacedEvent> {
    const { clock, roster } = this.#parts;
    const board = this.#board;
    const isLate = this.#parts.awayMs(this.name) > saved.settings.restartMs;
    this.#saved = saved;
    this.#lease.isHeld = true;
    this.#isStopped = saved.isStopped;
    this.#fault = saved.fault;
    board.results = [...saved.results];
    this.#createTurns(saved.event);
    this.#skip(saved.skipped);
    const turns = new Map(board.turns.map((turn) => [turn.member, turn]));
    for (const result of saved.results) turns.get(result.member)?.restore(result);
    const endMs = clock.nowMs() + (turns.size + this.plan.outside.length > 1 ? REJOIN_MS : 0);
    board.waiting = "Waiting for this agent to join its cluster again";
    while (isAlone(roster) && clock.nowMs() < endMs && !this.#isEnding) await sleep(clock, LOOK_MS);
    const obstacle = await this.#lease.reclaim(this.plan.targets);
    const { stamp } = saved.event.place;
    const isOvertaken = obstacle !== undefined ||
      this.#fleet.facts.values().some(({ lastStamp = 0 }) => lastStamp > stamp);
    if (isOvertaken) this.stop("Another deployment has begun while the leader was away");
    else if (isLate) {
      this.stop(`The leader has not returned within ${formatGoDuration(saved.settings.restartMs)}`);
    } else this.#lease.keep(stamp);
    void turns.get(this.#self)?.resume(Math.max(0, clock.wallMs() - saved.atMs));
    return saved.event;
  }

  #createTurns(event: PlacedEvent): void {
    const board = this.#board;
    const parts: TurnParts = {
      ...this.#parts,
      ...{ fleet: this.#fleet, lease: this.#lease, settings: board.settings, event },
      isStopped: () => this.#isEnding,
      isDismissed: () => this.#isDismissed,
      onUnobserved: () => {
        this.#fault ||= "It was stopped before the end of -observe";
      },
      prepareRestart: (member) => this.#prepareRestart(member, event),
      onChanged: (result) => {
        if (result !== undefined) board.results.push(result);
        this.#news.resolve();
      },
    };
    board.turns = this.plan.targets.map((member) => new HostTurn(parts, member));
  }

  async #lead(event: PlacedEvent): Promise<void> {
    const { clock } = this.#parts;
    let endMs = Infinity;
    for (;;) {
      this.#news = Promise.withResolvers();
      const step = nextStep(this.#look(clock.nowMs() >= endMs));
      const shortage = "shortage" in step ? step.shortage : undefined;
      endMs = shortage ? Math.min(endMs, clock.nowMs() + this.#board.settings.waitMs) : Infinity;
      this.#board.waiting = shortage ? this.#waitingText(...shortageTexts(shortage)) : "";
      if (step.action === "stop" && shortage) throw new Error(this.#gaveUpText(...shortageTexts(shortage)));
      if (shortage && this.#blocksRepair()) {
        throw new Error("It has given way to another roll-out, because no host was spare");
      }
      if (step.action === "stop") return;
      if (step.action === "retain") return await this.#retain(event);
      await this.#take(step);
    }
  }

  /** A roll-out that has broken a host must not wait for the repair while the repair waits for its lease. */
  #blocksRepair(): boolean {
    return this.#board.outcome.hasFailure && this.#fleet.facts.values().some(({ isWanted }) => isWanted);
  }

  #look(isOutOfTime: boolean): FleetState {
    const { turns, settings, plan: { batch } } = this.#board;
    const fleet = this.#fleet;
    const isBusy = new Set(turns.filter(({ isRunning }) => isRunning).map(({ member }) => member));
    fleet.refresh(
      [...new Set([...this.plan.targets, ...fleet.facts.keys()])].filter((member) => !isBusy.has(member)),
    );
    // Without the lease, another roll-out may be at work on the finished hosts.
    if (this.#lease.isHeld) { for (const turn of turns) turn.watch(); }
    const targets = turns.map(({ member, phase, isFirst }) => fleet.targetState(member, phase, isFirst));
    return {
      ...{ targets, batch, isOutOfTime },
      services: fleet.serviceStates(targets, batch),
      maxFailures: amountOf(settings.maxFailures, targets.length),
      retains: settings.retain,
      isStopped: this.#isEnding,
    };
  }

  async #take(step: Extract<Step, { action: "start" | "skip" | "wait" }>): Promise<void> {
    const { turns } = this.#board;
    if (step.action === "skip") return this.#skip(step.hosts);
    if (step.action === "start") {
      const hosts = new Set(step.hosts);
      const isFirst = !turns.some(({ phase }) => phase === "ok");
      for (const turn of turns) if (hosts.has(turn.member)) void turn.start(isFirst);
    } else if (
      step.isEnding && !turns.some(({ needsLease }) => needsLease)
    ) {
      // A repair must not wait for a handler that hangs.
      await this.#lease.release();
    }
    await waitAtMost(this.#parts.clock, this.#news.promise, LOOK_MS);
  }

  #skip(hosts: SavedRollout["skipped"]): void {
    const reasons = new Map(hosts.map(({ member, reason }) => [member, reason]));
    this.#board.skipped = [...this.#board.skipped, ...hosts];
    for (const turn of this.#board.turns) if (reasons.has(turn.member)) turn.skip(reasons.get(turn.member)!);
  }

  /** Hosts that have the payload from an earlier run would otherwise catch up with the new value. */
  async #retain(event: PlacedEvent): Promise<void> {
    const { calls, retained, roster } = this.#parts;
    if (this.plan.isMinority) throw new Error(`It is not retained, because ${MINORITY_TEXT}`);
    const current = this.#board.skipped.filter(({ reason }) => reason === "current").map(({ member }) =>
      member
    );
    const members = [...current, ...this.plan.outside].filter((member) => !hasLeft(roster.member(member)));
    const adopt = (member: string) => calls.ask(member, ADOPT, event);
    const answers = await calls.askEach(
      members,
      async (member) => await adopt(member) ?? await adopt(member),
    );
    const doubtful = members.filter((member) => !answers.get(member)?.isAdopted);
    if (doubtful.length > 0) {
      throw new Error(
        `It is not retained, because ${
          listNames(doubtful)
        } may lack the payload now. Repeat it with -skip-current`,
      );
    }
    if (!this.#isEnding) await retained.keep(event);
  }

  async #prepareRestart(member: string, event: PlacedEvent): Promise<string> {
    const { settings, plan, skipped } = this.#board;
    if (member === this.#self) {
      const results = this.#board.results.map((result) => ({ ...result, output: [] }));
      const atMs = this.#parts.clock.wallMs();
      const fault = await this.#save({
        settings,
        plan,
        event,
        results,
        skipped,
        atMs,
        isStopped: false,
        fault: "",
      });
      if (fault !== "") return `it leads the roll-out, which would not survive its restart: ${fault}`;
      await this.#lease.extend(settings.restartMs);
    }
    this.#parts.onRestart(this, member);
    return "";
  }

  #save(saved: SavedRollout): Promise<string> {
    this.#saved = { ...saved, isStopped: this.#isStopped, fault: this.#fault };
    return this.#parts.save(JSON.stringify(this.#saved));
  }

  #waitingText(what: string, remedy: string): string {
    return `Waiting for ${what}. ${remedy}, and -wait=${
      formatGoDuration(this.#board.settings.waitMs)
    } ends the wait`;
  }

  #gaveUpText(what: string, remedy: string): string {
    return `Gave up after -wait=${formatGoDuration(this.#board.settings.waitMs)} for ${what}. ${remedy}`;
  }
}

function shortageTexts({ host, service, needed }: Shortage): [what: string, remedy: string] {
  const others = needed === 1 ? "another host" : `${needed} other hosts`;
  return [`${others} to serve ${service} before ${host} goes`, "-min-healthy=0 lets it go anyway"];
}
