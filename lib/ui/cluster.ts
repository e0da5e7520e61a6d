/**
 * Holds the dashboard's view of the cluster and updates it as events arrive. Events do not carry every detail, so the
 * dashboard also polls the agent for full reports.
 */
import type { Diagnosis, Finding } from "../doctor/finding.ts";
import type { AgentReport, MemberReport } from "../report/report.ts";
import type { MemberCoordinate, SourceEvent } from "../http/cluster_source.ts";
import type { Activity } from "./activity.ts";
import { doubtOf } from "./agent_start.ts";
import { untilSilent } from "./agent_watch.ts";
import { applyChange, keysOf, membersOf } from "./member_list.ts";
import { TimelineFeed } from "./timeline_feed.ts";
import { get, RequestError, setToken, storedToken } from "./api.ts";
import { sharedEvents, StreamHandedOver } from "./shared_events.ts";

/** The connection to the agent. `locked`: the agent requires a token. */
export type Link = "connecting" | "live" | "lost" | "locked";

/** Everything that the page shows. Each change creates a new object. */
export interface ClusterState {
  readonly link: Link;
  /** Why the connection was lost, or why the agent refused the token; else "". */
  readonly linkError: string;
  /** If the connection is lost, when the agent was last heard from. The page shows the state as of that time. */
  readonly lostAtMs: number;
  /** The report of the agent that serves the page; undefined before the first report. */
  readonly self: AgentReport | undefined;
  readonly members: ReadonlyMap<string, MemberReport>;
  readonly coordinates: readonly MemberCoordinate[];
  /** The newest activity comes first. */
  readonly activities: readonly Activity[];
  /** See {@linkcode TimelineFeed.isPartial}. */
  readonly isHistoryPartial: boolean;
  readonly diagnosis: Diagnosis | undefined;
  readonly isChecking: boolean;
  readonly checkError: string;
}

/** The state of the page until the agent sends its first report. */
export const INITIAL: ClusterState = {
  link: "connecting",
  linkError: "",
  lostAtMs: 0,
  self: undefined,
  members: new Map(),
  coordinates: [],
  activities: [],
  isHistoryPartial: false,
  diagnosis: undefined,
  isChecking: false,
  checkError: "",
};

/** Interval at which the page shows new events. */
const BATCH_MS = 200;
/** The polling interval for reports: a base value plus a per-member amount, because large reports cost more. */
const REFRESH_MS = 60_000;
const REFRESH_MS_PER_MEMBER = 50;
/**
 * The delay before fetching a report after a member joins, fails, leaves or is reaped: a base value plus a per-member
 * amount.
 */
const SETTLE_MS = 5000;
const SETTLE_MS_PER_MEMBER = 5;
/**
 * The delay before refetching findings that were written too early, meaning less than `SETTLE_MS` after a member
 * joined, failed, left or was reaped. The same delay applies after a member loses or gains a tag.
 */
const FINDINGS_MS = 10_000;
/**
 * How many updated members the page reloads at once, and the largest cluster in which it does so. Each reload makes the
 * agent build a report.
 */
const RELOADS_MAX = 4;
const RELOADS_CLUSTER_MAX = 100;
const RETRY_MS = 2000;
/** The server sends something every 15 s, so a silence this long means that the event stream is broken. */
const SILENCE_MS = 35_000;

/** Keeps the state of the page up to date. */
export class ClusterFeed {
  state: ClusterState = INITIAL;
  readonly #onChange: (state: ClusterState) => void;
  #events: SourceEvent[] = []; // At most the events of BATCH_MS.
  readonly #timeline = new TimelineFeed(() => this.#showTimeline());
  #batchTimer: ReturnType<typeof setTimeout> | undefined = undefined;
  #refreshTimer: ReturnType<typeof setTimeout> | undefined = undefined;
  #refreshAtMs = 0;
  /** The time of the last join, failure, leave or reap of a member, by the agent's clock. */
  #changedAtMs = 0;
  /** When something last arrived from the agent, by the clock of the browser. */
  #heardAtMs = 0;
  /** How far the agent's clock is ahead of the browser's, at least. */
  #agentAheadMs = 0;
  #isReloading = false;
  #troubles = "";
  #deployed: string | undefined = undefined;
  /** Ends the connection that {@linkcode #followOnce} uses. */
  #connection = new AbortController();

  constructor(onChange: (state: ClusterState) => void) {
    this.#onChange = onChange;
  }

  /** Receives events until `signal` is aborted. Connects again when the connection breaks. */
  async follow(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      try {
        await this.#followOnce(signal);
        this.#onLost("the agent closed the connection");
      } catch (error) {
        if (signal.aborted) return;
        if (error instanceof RequestError && error.status === 401) {
          return this.#set({ link: "locked", linkError: storedToken() ? "Invalid token." : "" });
        }
        const reason = error instanceof RequestError ? error.message : "the agent is not responding";
        this.#onLost(reason);
      }
      clearTimeout(this.#refreshTimer);
      this.#refreshAtMs = 0;
      await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
    }
  }

  /** Receives events until the connection breaks, or until the agent is silent for too long. */
  async #followOnce(signal: AbortSignal): Promise<void> {
    const connection = this.#connection = new AbortController();
    const giveUp = () => connection.abort();
    let timer = setTimeout(giveUp, SILENCE_MS);
    const onHeard = () => {
      clearTimeout(timer);
      timer = setTimeout(giveUp, SILENCE_MS);
    };
    const ended = AbortSignal.any([signal, connection.signal]);
    void untilSilent(ended, () => this.#heardAtMs = Date.now()).then(giveUp);
    try {
      for (;;) {
        try {
          return await this.#receive(ended, onHeard);
        } catch (error) {
          if (!(error instanceof StreamHandedOver)) throw error;
        }
      }
    } finally {
      clearTimeout(timer);
      // A browser allows only a few connections, so requests to a hung agent must not pile up.
      giveUp();
    }
  }

  async #receive(signal: AbortSignal, onHeard: () => void): Promise<void> {
    const events = (await sharedEvents(signal, onHeard)).getReader();
    // Request the report after the event stream has begun, so that no change is missed.
    await this.#load();
    this.#timeline.onConnected(this.state.self!, signal);
    this.#showTimeline();
    void this.check();
    for (let next = await events.read(); !next.done; next = await events.read()) {
      this.#onEvent(JSON.parse(next.value));
    }
  }

  #onLost(linkError: string): void {
    // Keep the original time. A retry may reach the server but not the agent behind it, so the data is no fresher.
    const lostAtMs = this.state.link === "lost" ? this.state.lostAtMs : this.#heardAtMs;
    this.#set({ link: "lost", linkError, lostAtMs });
  }

  /** Stores the token and connects to the agent again. */
  unlock(token: string, signal: AbortSignal): Promise<void> {
    setToken(token);
    this.#set({ link: "connecting", linkError: "" });
    return this.follow(signal);
  }

  /** Requests a diagnosis of the cluster from the agent. */
  async check(): Promise<void> {
    if (this.state.isChecking || this.state.link !== "live") return;
    this.#set({ isChecking: true });
    const { signal } = this.#connection;
    try {
      const diagnosis = await get<Diagnosis>("findings", signal);
      // There is no event for a failed reload or a pause, so treat a new finding as a cue to reload the history.
      const known = this.state.diagnosis?.findings.map(subjectOf);
      if (known && diagnosis.findings.some((finding) => !known.includes(subjectOf(finding)))) {
        this.#timeline.catchUp(0);
      }
      this.#set({ diagnosis, checkError: "" });
      const isOutdated = diagnosis.writtenAtMs < this.#changedAtMs + SETTLE_MS;
      if (isOutdated) this.#refreshAfter(FINDINGS_MS);
    } catch (error) {
      // The header already reports a lost connection.
      if (signal.aborted) return;
      this.#set({
        checkError: error instanceof RequestError ? error.message : "the agent is not responding",
      });
    } finally {
      this.#set({ isChecking: false });
    }
  }

  /** Requests a member's history, which events do not contain. */
  async reload(name: string): Promise<void> {
    const member = await get<MemberReport>(`members/${encodeURIComponent(name)}`, this.#connection.signal)
      .catch(() => undefined);
    if (member !== undefined) this.#set({ members: new Map(this.state.members).set(name, member) });
  }

  /** Fetches only the report, which is cheap. */
  async reloadReport(): Promise<void> {
    if (this.#isReloading) return;
    this.#isReloading = true;
    const signal = AbortSignal.any([this.#connection.signal, AbortSignal.timeout(SILENCE_MS)]);
    const self = await get<AgentReport>("report", signal).catch(() => undefined);
    this.#isReloading = false;
    if (self !== undefined) this.#onReport(self);
  }

  /** Requests new findings if something has broken or recovered. @param troubles describes all that is broken. */
  onTroubles(troubles: string): void {
    if (troubles === this.#troubles) return;
    this.#troubles = troubles;
    // The first diagnosis is still pending.
    if (this.state.diagnosis !== undefined) this.#onUnannouncedChange();
  }

  /** No event says that a rollout has ended or lost its leader. @param deployed describes the outcome of all deployments. */
  onDeployed(deployed: string): void {
    const isChanged = this.#deployed !== undefined && deployed !== this.#deployed;
    this.#deployed = deployed;
    if (!isChanged) return;
    this.#onUnannouncedChange();
    this.#timeline.catchUp(this.#changedAtMs);
  }

  #onUnannouncedChange(): void {
    this.#changedAtMs = Math.max(this.#changedAtMs, Date.now() + this.#agentAheadMs);
    if (!document.hidden) void this.check();
  }

  async #load(): Promise<void> {
    const { signal } = this.#connection;
    const [self, { coordinates }] = await Promise.all([
      get<AgentReport>("report", signal),
      get<{ coordinates: MemberCoordinate[] }>("coordinates", signal),
    ]);
    this.#heardAtMs = Date.now();
    this.#agentAheadMs = self.writtenAtMs - Date.now();
    this.#onReport(self, { link: "live", linkError: "", coordinates });
    this.#refreshAfter(REFRESH_MS + REFRESH_MS_PER_MEMBER * self.members.length);
  }

  #onReport(self: AgentReport, change: Partial<ClusterState> = {}): void {
    this.#timeline.onReport(self);
    this.#set({ ...change, self, members: membersOf(self), activities: this.#timeline.activities });
    if (doubtOf(self) !== "") this.#refreshAfter(SETTLE_MS + SETTLE_MS_PER_MEMBER * self.members.length);
  }

  #showTimeline(): void {
    this.#set({ activities: this.#timeline.activities, isHistoryPartial: this.#timeline.isPartial });
  }

  /** Schedules a report request in `delayMs`. If one is already scheduled, the earlier of the two wins. */
  #refreshAfter(delayMs: number): void {
    const atMs = Date.now() + delayMs;
    if (this.#refreshAtMs > Date.now() && this.#refreshAtMs <= atMs) return;
    this.#refreshAtMs = atMs;
    clearTimeout(this.#refreshTimer);
    this.#refreshTimer = setTimeout(this.#refresh, delayMs);
  }

  readonly #refresh = (): void => {
    if (document.hidden) {
      // A hidden page requests the report when the user returns to the page.
      document.addEventListener("visibilitychange", this.#refresh, { once: true });
      return;
    }
    const connection = this.#connection;
    this.#load().catch(() => connection.abort());
    void this.check();
    this.#timeline.refreshIfOld();
  };

  #onEvent(event: SourceEvent): void {
    this.#heardAtMs = Date.now();
    this.#events.push(event);
    this.#batchTimer ??= setTimeout(() => this.#applyEvents(), BATCH_MS);
  }

  #applyEvents(): void {
    const members = new Map(this.state.members);
    for (const event of this.#events) {
      this.#timeline.onEvent(event, members);
      if (!("members" in event)) continue;
      // If a member's tags leave no room for its copies, an added or removed tag is the only sign of a drain or a
      // health check change.
      const hasOtherKeys = event.members.some(({ name, tags }) =>
        keysOf(members.get(name)?.tags) !== keysOf(tags)
      );
      const hasCopies = event.members.some(({ name }) => members.get(name)?.copies?.length);
      applyChange(members, event);
      if (event.event !== "member-update" || hasCopies) {
        this.#changedAtMs = event.atMs;
        this.#refreshAfter(SETTLE_MS + SETTLE_MS_PER_MEMBER * members.size);
      } else if (hasOtherKeys) this.#refreshAfter(FINDINGS_MS);
    }
    this.#reloadCopies();
    this.#events = [];
    this.#batchTimer = undefined;
    this.#set({ members, activities: this.#timeline.activities });
  }

  /**
   * Reloads updated members, because events carry tags but not copies. Otherwise, a member whose tag is back would
   * still be shown as drained until the next report.
   */
  #reloadCopies(): void {
    const { members } = this.state;
    if (document.hidden || members.size > RELOADS_CLUSTER_MAX) return;
    const updated = this.#events.flatMap((event) => event.event === "member-update" ? event.members : []);
    const names = updated.map(({ name }) => name).filter((name) => members.get(name)?.copies?.length);
    for (const name of [...new Set(names)].slice(0, RELOADS_MAX)) void this.reload(name);
  }

  #set(change: Partial<ClusterState>): void {
    this.state = { ...this.state, ...change };
    this.#onChange(this.state);
  }
}

function subjectOf({ code, members }: Finding): string {
  return JSON.stringify([code, members]);
}
