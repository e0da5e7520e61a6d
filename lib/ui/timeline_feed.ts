/** Builds the dashboard's timeline from the events that it receives and the history that the agents keep. */
import type { ClusterHistory } from "../history/schema.ts";
import type { SourceEvent } from "../http/cluster_source.ts";
import { knownMembers } from "../report/failed_elsewhere.ts";
import type { AgentReport, MemberReport } from "../report/report.ts";
import {
  type Activity,
  activityOf,
  isChange,
  rememberedActivities,
  updatesOf,
  withReceived,
} from "./activity.ts";
import { isCatchingUp, pauseBefore, wasFoundAlive, withTrueTimes } from "./agent_start.ts";
import { get } from "./api.ts";
import { type Announced, changeText } from "./member_change.ts";
import { withHistory } from "./told_history.ts";

/** The polling interval for the history. Each request makes the agent contact 15 other agents. */
const HISTORY_MS = 300_000;
/** How long the server reuses a history. */
const REUSED_MS = 10_000;

export class TimelineFeed {
  /** The newest first. */
  activities: readonly Activity[] = [];
  /** True if the history lacks what some members know about themselves, because the cluster is large. */
  isPartial = false;
  readonly #onLoaded: () => void;
  readonly #nextId = () => ++this.#lastId;
  #lastId = 0;
  #self!: AgentReport;
  #signal!: AbortSignal;
  #history: ClusterHistory | undefined = undefined;
  /** When the history was last requested, by the browser's clock. */
  #askedAtMs = 0;
  /** The history must be newer than this time on the agent's clock. */
  #wantedAtMs = 0;
  #timer: ReturnType<typeof setTimeout> | undefined = undefined;
  /** When the agent last found itself in a cluster after it had been alone, by its clock. */
  #metAtMs = -Infinity;
  /** Each member's tags and address according to the events. A report can be newer, because events are coalesced. */
  #announced = new Map<string, Announced>();

  constructor(onLoaded: () => void) {
    this.#onLoaded = onLoaded;
  }

  /** Call this before {@linkcode onConnected}, and for each later report. */
  onReport(self: AgentReport): void {
    const earlier = this.#self as AgentReport | undefined;
    this.#self = self;
    const pause = self.standstills.find((each) =>
      pauseBefore(self, each.atMs) && each.atMs > (earlier?.writtenAtMs ?? Infinity)
    );
    if (pause === undefined) return;
    // After a short pause, the page stays connected, and the missed events arrive before the report.
    const isLate = ({ atMs }: Activity) =>
      atMs > earlier!.writtenAtMs && pauseBefore(self, atMs) !== undefined;
    this.activities = this.activities.map((each) =>
      each.kind === "event" && isLate(each) ? { ...each, lateAtMs: each.atMs } : each
    ).filter((each) => !isChange(each) || !isLate(each));
    this.#merge();
    this.#askOthers(self.writtenAtMs);
  }

  /** Loads the history, which also covers the time when the page was disconnected. */
  onConnected(self: AgentReport, signal: AbortSignal): void {
    const members = knownMembers(self);
    if (this.#askedAtMs === 0) {
      const changed = members.filter((member) => !wasFoundAlive(self, member));
      this.activities = rememberedActivities(withTrueTimes(self, changed, []));
    }
    this.#signal = signal;
    this.#announced = new Map(members.map((member) => [member.name, member]));
    this.catchUp(self.startedAtMs);
  }

  /** Loads a history that was written after `atMs`. @param atMs by the agent's clock. */
  catchUp(atMs: number): void {
    this.#wantedAtMs = Math.max(this.#wantedAtMs, atMs);
    void this.#load();
  }

  refreshIfOld(): void {
    if (Date.now() - this.#askedAtMs > HISTORY_MS) void this.#load();
  }

  /** @param members the member list before the event. */
  onEvent(event: SourceEvent, members: ReadonlyMap<string, MemberReport>): void {
    const isAlone = () => members.values().filter(({ status }) => status === "alive").drop(1).next().done;
    const isJoin = event.event === "member-join";
    // A report that is newer than the event already lists the member.
    const isNew = (name: string) => !members.has(name) || wasFoundAlive(this.#self, members.get(name)!);
    const newcomers = isJoin ? event.members.filter(({ name }) => isNew(name)) : [];
    if (newcomers.length > 0 && isAlone()) this.#metAtMs = event.atMs;
    const mayBeOld = isCatchingUp(
      { ...this.#self, joined: { addresses: [], atMs: this.#metAtMs } },
      event.atMs,
    );
    const wasPaused = pauseBefore(this.#self, event.atMs) !== undefined;
    if (wasPaused || mayBeOld && (newcomers.length > 0 || event.event === "user")) {
      this.#askOthers(event.atMs);
    }
    if (event.event === "member-update") this.#addUpdates(event.members, event.atMs, members);
    else if (event.event === "user" && (mayBeOld || wasPaused)) {
      this.#add({ ...activityOf(event, this.#nextId()), lateAtMs: event.atMs });
      this.#merge();
    } else if (isJoin && mayBeOld) {
      const returned = event.members.filter(({ name }) => !isNew(name));
      if (returned.length > 0) this.#add(activityOf({ ...event, members: returned }, this.#nextId()));
    } else if (!wasPaused || event.event === "query") this.#add(activityOf(event, this.#nextId()));
    if (!("members" in event)) return;
    for (const member of event.members) {
      if (event.event === "member-reap") this.#announced.delete(member.name);
      else this.#announced.set(member.name, member);
    }
  }

  /** Only the other agents know whether something that the agent learned at this time is news. */
  #askOthers(atMs: number): void {
    this.#wantedAtMs = Math.max(this.#wantedAtMs, atMs);
    this.#loadLater();
  }

  #addUpdates(
    updated: readonly (Announced & { readonly name: string })[],
    atMs: number,
    members: ReadonlyMap<string, MemberReport>,
  ): void {
    const changes = updated.map((member) => {
      const services = members.get(member.name)?.copies?.map(({ service }) => service) ?? [];
      return { name: member.name, text: changeText(this.#announced.get(member.name), member, services) };
    });
    for (const activity of updatesOf(changes, atMs, this.#nextId)) this.#add(activity);
  }

  #add(activity: Activity): void {
    this.activities = withReceived(this.activities, activity);
  }

  #merge(): void {
    if (this.#history === undefined) return;
    this.activities = withHistory(this.activities, this.#history, this.#self.name, this.#nextId);
  }

  async #load(isRetry = false): Promise<void> {
    this.#askedAtMs = Date.now();
    // HashiCorp's agents keep no history, so the timeline falls back to each member's last status change.
    const history = await get<ClusterHistory>("history", this.#signal).catch(() => undefined);
    if (history === undefined) return;
    this.#history = history;
    this.isPartial = history.unasked !== undefined;
    this.#merge();
    this.#onLoaded();
    // Don't wait forever for a time that was taken before the agent's clock was set back.
    if (isRetry && this.#wantedAtMs > history.writtenAtMs + REUSED_MS) this.#wantedAtMs = 0;
    if (history.writtenAtMs < this.#wantedAtMs) this.#loadLater();
  }

  /** Waits until the server no longer reuses its last history. */
  #loadLater(): void {
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined;
      void this.#load(true);
    }, REUSED_MS);
  }
}
