/** Builds an agent's report, which describes what the agent knows about itself and the cluster. */
import { JoinError, type JoinFailure } from "../../base/errors.ts";
import { Histogram } from "../../base/histogram.ts";
import type { Clock } from "../../base/ports.ts";
import { wallMsAt } from "../../base/wall_time.ts";
import type { Writable } from "../../base/writable.ts";
import type { DeploymentReport } from "../../report/deployments.ts";
import type { LossReport } from "../../report/loss_report.ts";
import type { MemberHistory } from "../../report/member_history.ts";
import { reasonText } from "../../report/reason_text.ts";
import {
  type AgentReport,
  type Join,
  type JoinFault,
  type MemberReport,
  type Overview,
  type Refusal,
  type RejoinFault,
  type Standstill,
  STANDSTILL_MEMORY_MS,
  STANDSTILLS_MAX,
} from "../../report/report.ts";
import type { SETUP_FIELDS } from "../../report/setup_report.ts";
import type { SlowWrite } from "../../report/slow_write.ts";
import type { Timings } from "../../memberlist/options.ts";
import { MEMBER_STATUS_NAMES, MemberStatus } from "../../serf/members/member.ts";
import type { MemberRecord } from "../../serf/members/member_table.ts";
import type { SerfEvent } from "../../serf/events.ts";
import type { Serf } from "../../serf/serf.ts";
import { RELEASE } from "../../version.ts";
import type { EventHandlers } from "../../handlers/event_handlers.ts";
import { joinFaultText } from "../join_fault.ts";
import { keyFingerprint } from "./key_fingerprint.ts";
import { summariesOf } from "./member_summaries.ts";
import { FAILED_MAX } from "./peer_failures.ts";
import { Peers } from "./peers.ts";
import { copyCounter } from "./copy_counter.ts";
import { PendingWork } from "./pending_work.ts";
import { encodeReport } from "./report_exchange.ts";
import { RequestedTests } from "./requested_tests.ts";

/** Upper bounds of the buckets in the `pauseMs` histogram, in milliseconds. */
const PAUSE_LIMITS = [1_000, 5_000, 30_000];

export type HostReport = Pick<
  AgentReport,
  | "cluster"
  | "failedWrites"
  | "nextStart"
  | "closedCopies"
  | "isKeyReadable"
  | "bootedAtMs"
  | "lastReload"
  | keyof typeof SETUP_FIELDS
>;

export interface ReportSources {
  readonly clock: Clock;
  readonly serf: Serf;
  readonly history: MemberHistory;
  readonly handlers: Pick<EventHandlers, "reports">;
  /** The path of the snapshot file; "" if there is none. */
  readonly snapshotPath: string;
  readonly slowWrites?: () => SlowWrite[];
  readonly serviceChecks?: () =>
    | Pick<AgentReport, "serviceChecks" | "drainedAtMs" | "drains" | "isHeld">
    | undefined;
  readonly deployments?: () => DeploymentReport;
  readonly losses?: () => LossReport[];
  /** What the agent knows about its host. */
  readonly host?: () => HostReport;
  /** Runs this agent's self-tests for another agent's diagnosis. The promise settles when the tests finish. */
  readonly onDiagnosis?: () => Promise<unknown>;
  /** The times of the agent's recent restarts after unexpected exits. */
  readonly past?: { readonly restartedAtMs: number[] };
}

/**
 * Counts a user event or query for the agent's report. Call this before events are coalesced, or a flood of events
 * would go unnoticed.
 */
export function countTraffic(history: MemberHistory, event: SerfEvent): void {
  if (event.type === "user") history.events.add(event.id?.log ?? "", event.name);
  else if (event.type === "query") history.queries.add(event.sourceNode, event.name);
}

/** Creates reports about this agent and its cluster. */
export class Reporter {
  readonly peers: Peers;
  /** A histogram of how long the agent's process was stalled. */
  readonly pauseMs = new Histogram(PAUSE_LIMITS);
  readonly #sources: ReportSources;
  readonly #requestedTests: RequestedTests;
  readonly #pending: PendingWork;
  /** When the agent started, in milliseconds on the monotonic clock. The `atMs` values below use the same clock. */
  readonly #startedMs: number;
  // Periods when the agent's process was stalled, newest first. At most STANDSTILLS_MAX entries.
  readonly #standstills: Standstill[] = [];
  #joinFault: JoinFault | undefined = undefined;
  #joined: Join | undefined = undefined;
  /** When the last reload failed (monotonic time), or undefined if it did not fail. */
  #reloadFailedMs: number | undefined = undefined;
  /** True once this agent has had a live peer. */
  hasMet = false;
  /** True once a join has reached at least one member. */
  hasJoined = false;
  /** Returns the state of the search for the members in the snapshot. */
  rejoinFault: () => RejoinFault | undefined = () => undefined;

  constructor(sources: ReportSources) {
    this.peers = new Peers(sources.serf, sources.history, sources.clock);
    this.#requestedTests = new RequestedTests(sources.serf, this.peers, sources.clock);
    this.#pending = new PendingWork(sources.clock);
    this.#sources = sources;
    this.#startedMs = sources.clock.nowMs();
    sources.history.setVersion(sources.serf.localMember().name, RELEASE);
    sources.history.countCopies = copyCounter(sources.serf, sources.clock);
  }

  /** When the agent was started, in milliseconds since the Unix epoch. */
  get startedAtMs(): number {
    return wallMsAt(this.#sources.clock, this.#startedMs);
  }

  get refusals(): Refusal[] {
    return this.#sources.history.refusals;
  }

  /** Records a process pause that just ended. */
  onStall(lengthMs: number): void {
    this.pauseMs.record(lengthMs);
    const pauses = this.#standstills;
    const nowMs = this.#sources.clock.nowMs();
    pauses.unshift({ atMs: nowMs, lengthMs: Math.round(lengthMs) });
    if (pauses.length <= STANDSTILLS_MAX) return;
    // Remove the oldest pause to make room. If that pause is the longest one and is still recent, remove the second
    // oldest instead. This stops a series of short pauses from hiding a long one.
    const oldest = pauses.at(-1)!;
    const isKept = nowMs - oldest.atMs <= STANDSTILL_MEMORY_MS &&
      pauses.every((pause) => pause === oldest || pause.lengthMs < oldest.lengthMs);
    pauses.splice(isKept ? -2 : -1, 1);
  }

  /**
   * Records the result of a reload.
   * @param isApplied false if the agent kept its old configuration.
   */
  onReload(isApplied: boolean): void {
    this.#reloadFailedMs = isApplied ? undefined : this.#sources.clock.nowMs();
  }

  /**
   * Records that a join has started. Joining can take many seconds, so the report shows "no answer yet" in the
   * meantime. During a retry, the report keeps showing the previous error, which is more useful.
   */
  onJoinBegun(addresses: readonly string[]): void {
    const isRepeated = this.#joinFault?.addresses.join() === addresses.slice(0, 8).join();
    if (!isRepeated) this.onJoin(addresses, "no answer yet");
  }

  /**
   * Records the result of a join.
   * @param error why no member could be reached, or "" on success.
   */
  onJoin(addresses: readonly string[], error: string): void {
    this.hasJoined ||= error === "";
    const join = { addresses: addresses.slice(0, 8), atMs: this.#sources.clock.nowMs() };
    this.#joinFault = error === "" ? undefined : { ...join, error };
    if (error === "") this.#joined = join;
  }

  /**
   * Records the error for each address that could not be joined. Does nothing once the agent has seen another member.
   *
   * Call this even if the join succeeded, because the agent may have reached only itself.
   */
  onAddressesFailed(failures: readonly JoinFailure[]): void {
    if (failures.length === 0 || this.hasMet || !this.#isAlone()) return;
    const error = joinFaultText(new JoinError(failures));
    const addresses = this.#joinFault?.addresses ?? [];
    this.#joinFault = { addresses, atMs: this.#sources.clock.nowMs(), error };
  }

  /**
   * Clears the join error when another member appears. Otherwise, if the agent became isolated later, the old error
   * could be mistaken for the cause.
   */
  onEvent({ type }: SerfEvent): void {
    if (type !== "member-join" || this.#isAlone()) return;
    this.hasMet = true;
    this.#joinFault = undefined;
  }

  #isAlone(): boolean {
    return this.#sources.serf.memberlist.aliveCount <= 1;
  }

  /**
   * Answers another agent's report request and starts the requested link tests.
   * @param asked the names of the members to test.
   */
  answer(asked: unknown): Uint8Array {
    const { serf } = this.#sources;
    const names = Array.isArray(asked) ? asked.filter((name) => typeof name === "string") : [];
    if (names.length > 0) this.#pending.add([this.#requestedTests.run(names), this.#sources.onDiagnosis?.()]);
    const pendingMs = this.#pending.oldestMs;
    // Include only members whose links were tested. In a large cluster, reporting on every member would take long
    // enough to delay the agent's replies to pings.
    const tested = this.peers.results().map(({ to }) => serf.member(to)).filter((one) => one !== undefined);
    return encodeReport({
      ...this.#reportAbout(tested.map((member) => this.#memberReport(member))),
      ...this.#failedMembers(),
      ...pendingMs !== undefined && { pendingMs },
    });
  }

  /** The earliest failures come first, because a peer is least likely to have seen them. */
  #failedMembers(): Pick<AgentReport, "failedMembers" | "failedOmitted"> {
    const { serf, clock } = this.#sources;
    const failed = serf.members().filter(({ status }) => status === MemberStatus.failed);
    const failedMembers = failed.sort((a, b) => a.goneMs - b.goneMs).slice(0, FAILED_MAX).map((member) => {
      const { name, address, tags, copies, protocol } = this.#memberReport(member);
      return {
        name,
        address,
        statusAtMs: wallMsAt(clock, member.goneMs),
        tags,
        ...copies && { copies },
        protocol,
      };
    });
    const failedOmitted = failed.length - failedMembers.length;
    return { ...failed.length > 0 && { failedMembers }, ...failedOmitted > 0 && { failedOmitted } };
  }

  /** @param member the only member to report on. The default is all members. */
  report(member?: string): AgentReport {
    const { serf } = this.#sources;
    const members = member === undefined ? serf.members() : [serf.member(member) ?? []].flat();
    return {
      ...this.#reportAbout(members.map((member) => this.#memberReport(member))),
      ...this.peers.failures.report(),
    };
  }

  /** @param service the service that the caller is going to list, or "" for all services. */
  overview(service: string): Overview {
    const { serf, history } = this.#sources;
    const ofPeers = this.peers.failures.report();
    return {
      ...this.#reportAbout([]),
      members: summariesOf(serf.members(), history, service, ofPeers.failedElsewhere ?? []),
      ...ofPeers,
    };
  }

  #reportAbout(members: MemberReport[]): AgentReport {
    const { clock, serf, history, handlers, snapshotPath, past } = this.#sources;
    const { memberlist, snapshotFault } = serf;
    const { keyring } = memberlist;
    const { refusals } = history;
    const slowWrites = this.#sources.slowWrites?.() ?? [];
    const losses = this.#sources.losses?.() ?? [];
    const rejoinFault = this.rejoinFault();
    const unlistedPartners = serf.missing?.partners().map(({ name }) => name) ?? [];
    const storms = [history.events, history.queries].flatMap((traffic) =>
      traffic.storm((log) => serf.events.senderOf(log)) ?? []
    );
    const dated = <T extends { readonly atMs: number }>(entry: T) => ({
      ...entry,
      atMs: wallMsAt(clock, entry.atMs),
    });
    return {
      name: serf.localMember().name,
      address: memberlist.local.address.toString(),
      version: RELEASE,
      startedAtMs: this.startedAtMs,
      writtenAtMs: clock.wallMs(),
      ...(past !== undefined && { restartedAtMs: past.restartedAtMs }),
      healthScore: memberlist.healthScore,
      ...timingsReport(memberlist.timings),
      aliveCount: memberlist.aliveCount,
      keys: keyring?.list().map(keyFingerprint) ?? [],
      ...(keyring !== undefined && {
        encryption: {
          acceptsUnencrypted: !keyring.verifyIncoming,
          sendsUnencrypted: !keyring.verifyOutgoing,
        },
      }),
      standstills: this.#standstills.map(dated),
      undecryptable: history.undecryptable,
      nameConflicts: history.nameConflicts,
      ...(refusals.length > 0 && { refusals }),
      queues: this.#queues(),
      ...(storms.length > 0 && { storms }),
      ...(losses.length > 0 && { losses }),
      handlers: handlers.reports(),
      ...this.#sources.deployments?.(),
      ...this.#sources.serviceChecks?.(),
      ...(snapshotPath !== "" && {
        snapshot: {
          path: snapshotPath,
          error: snapshotFault?.text ?? "",
          failedAtMs: snapshotFault?.atMs ?? 0,
        },
      }),
      ...(slowWrites.length > 0 && { slowWrites }),
      ...this.#sources.host?.(),
      ...(this.#reloadFailedMs !== undefined && { reloadFailedAtMs: wallMsAt(clock, this.#reloadFailedMs) }),
      ...(this.#joinFault !== undefined && { joinFault: dated(this.#joinFault) }),
      ...(unlistedPartners.length > 0 && { unlistedPartners }),
      ...(rejoinFault !== undefined && { rejoinFault }),
      ...(this.#joined !== undefined && { joined: dated(this.#joined) }),
      members,
      checks: this.peers.results(),
      pings: history.pings,
    };
  }

  #queues(): Record<string, number> {
    const { intentQueue, eventQueue, queryQueue } = this.#sources.serf.sizes;
    const { broadcasts } = this.#sources.serf.memberlist.sizes;
    return { members: broadcasts, intents: intentQueue, events: eventQueue, queries: queryQueue };
  }

  #memberReport(member: MemberRecord): MemberReport {
    const status = MEMBER_STATUS_NAMES[member.status];
    const reason = reasonText(status, member.reason);
    const { copies, failedRuns = [] } = member.news ?? {};
    const report: Writable<MemberReport> = Object.assign({
      name: member.name,
      address: member.address.toString(),
      status,
      tags: Object.fromEntries(member.tags),
      protocol: member.versions.dCur,
    }, this.#sources.history.of(member.name));
    if (reason !== "") report.reason = reason;
    if (copies !== undefined) report.copies = copies;
    if (failedRuns.length > 0) report.failedRuns = failedRuns;
    return report;
  }
}

function timingsReport(timings: Timings): Pick<AgentReport, "probeTimeoutMs" | "timings"> {
  const { probeTimeoutMs, probeIntervalMs, suspicionMult, gossipIntervalMs, gossipNodes } = timings;
  return { probeTimeoutMs, timings: { probeIntervalMs, suspicionMult, gossipIntervalMs, gossipNodes } };
}
