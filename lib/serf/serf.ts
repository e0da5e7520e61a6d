/** The `Serf` class, which represents the local cluster member and delegates to other classes. See protocol.md D. */
import type { Address } from "../base/address.ts";
import { SizeLimitError, StateError } from "../base/errors.ts";
import { LogLevel } from "../base/ports.ts";
import type { Coordinate } from "../coordinate/coordinate.ts";
import { META_BYTES_MAX } from "../memberlist/state/node_state.ts";
import type { JoinResult } from "../memberlist/push_pull/joiner.ts";
import { addressOf, type Partner } from "../memberlist/push_pull/partner.ts";
import type { LinkTestEnd } from "../memberlist/diagnosis/link_tests.ts";
import type { Keyring } from "../memberlist/network/keyring.ts";
import { type LocalEndpoint, Memberlist } from "../memberlist/memberlist.ts";
import type { OwnedEngine, SerfState } from "./engine.ts";
import type { EventReports } from "./event_log/event_log.ts";
import type { SerfEvent, UserEvent } from "./events.ts";
import type { Extension } from "./extension.ts";
import type { OwnJoin } from "./gossip/push_pull_state.ts";
import { forceLeave } from "./intents/force_leaver.ts";
import type { KeyManager } from "./keys/key_manager.ts";
import type { LamportTime } from "./lamport/lamport_clock.ts";
import type { Departures } from "./members/departures.ts";
import type { MemberRecord } from "./members/member_table.ts";
import { reconnectTimeoutMs } from "./members/reaper.ts";
import { LIVE_SERF_OPTIONS, type SerfOptions, TAGS_TOO_LONG_TEXT } from "./options.ts";
import { PendingCalls } from "./pending_calls.ts";
import type { QuerySink, RunningQuery } from "./queries/query_collector.ts";
import type { QueryParams } from "./queries/query_sender.ts";
import type { MissingMembers } from "./snapshot/missing_members.ts";
import { Recovery } from "./snapshot/recovery.ts";
import type { SnapshotFault } from "./snapshot/snapshot.ts";
import { createSerfParts, type SerfParts } from "./serf_parts.ts";
import type { SerfPorts } from "./serf_ports.ts";
import { figuresOf, type SerfSizes, SerfStats, sizesOf } from "./stats.ts";
import type { ServiceCopy } from "../base/service_copy.ts";
import { AFTER_LEAVE, AFTER_SHUTDOWN, SHUT_DOWN } from "../base/recognized_texts.ts";
import { MemberStatus } from "./members/member.ts";
import { encodeMeta } from "./members/tags.ts";

/**
 * The local member of a cluster. It moves through these states:
 * ```
 * alive --leave--> leaving --> left        any --shutdown--> shutdown
 * ```
 * An invalid method call throws and has no effect. A valid call reports its result by calling `done` once, possibly
 * synchronously. The exceptions are {@linkcode ask} and {@linkcode testLink}, which never call `done` after shutdown.
 *
 * The `onEvent` callback must not modify Serf's state synchronously.
 */
export class Serf {
  /** The memberlist layer that Serf runs on. The transport delivers incoming packets to this object. */
  readonly memberlist: Memberlist;
  /** Called for each member event, and when a node that is no longer listed is reported to have left. */
  onMemberStatus: (name: string, status: MemberStatus) => void = () => {};
  readonly #engine: OwnedEngine;
  readonly #parts: SerfParts;
  readonly #recovery: Recovery | undefined;
  readonly #pending = new PendingCalls();
  readonly #stats = new SerfStats();

  /**
   * @param options the result of `resolveSerfOptions`.
   * @param local this node's advertised IP address and listening port.
   * @param onEvent called for each event, without coalescing. The first event reports that the local node joined.
   * @param keyring the encryption keys, or undefined if encryption is off.
   */
  constructor(
    options: SerfOptions,
    local: LocalEndpoint,
    ports: SerfPorts,
    onEvent: (event: SerfEvent) => void,
    keyring?: Keyring,
  ) {
    this.memberlist = new Memberlist(options.memberlist, local, ports, keyring);
    this.#parts = createSerfParts(options, ports, keyring, this.memberlist, {
      onEvent: (event) => {
        if (this.state === "shutdown") return;
        this.#parts.eventLog.onEvent(event);
        this.#recovery?.onEvent(event);
        if ("members" in event) {
          for (const { name, status } of event.members) this.onMemberStatus(name, status);
        }
        onEvent(event);
      },
      onUnknownLeft: (name) => {
        this.#recovery?.forget(name);
        this.onMemberStatus(name, MemberStatus.left);
      },
      onVoteLost: () => {
        this.shutdown();
        ports.onSelfShutdown?.();
      },
    });
    this.#engine = this.#parts.engine;
    if (ports.storage === undefined) return;
    this.#recovery = new Recovery(this.#engine, ports.storage, (member, done) => {
      this.rejoin([member], ({ contacted }) => done(contacted > 0));
    });
  }

  /** The state of the local node. */
  get state(): SerfState {
    return this.#engine.state;
  }

  /**
   * Starts the node as a single-member cluster, then tries to rejoin any peers listed in the snapshot. Call once.
   * @param onRejoined called after each successful rejoin, and when no peers are left to try. Never called after
   *   shutdown.
   */
  start(onRejoined: () => void = () => {}): void {
    const { memberClock, eventClock, queryClock, broadcasts, coordinates, options, tags } = this.#engine;
    const { router, states, nodeEvents, conflicts, intents } = this.#parts;
    const callers = { join: (address: Address, done: () => void) => this.#joinCaller(address, done) };
    memberClock.increment();
    eventClock.increment();
    queryClock.increment();
    this.#recovery?.restore();
    this.#parts.eventLog.start(this.#recovery);
    this.memberlist.start(
      { router, broadcasts, states, coordinates, nodeEvents, conflicts, intents, callers },
      encodeMeta(tags, options.memberlist.delegateProtocol, options.copies),
    );
    this.#parts.reaper.start();
    if (this.#recovery === undefined) onRejoined();
    else this.#recovery.rejoin(onRejoined);
  }

  /** The peers that were listed in the snapshot at startup. */
  get remembered(): readonly Partner[] {
    return this.#recovery?.remembered ?? [];
  }

  /** How long this node would list a failed member with these tags. */
  reconnectTimeoutMs(tags: MemberRecord["tags"]): number {
    return reconnectTimeoutMs({ tags }, this.#engine.options);
  }

  /** The addresses of the members that left by themselves. */
  get departures(): Pick<Departures, "at" | "skipped"> {
    return this.#engine.departures;
  }

  /** The members in the snapshot that this node has not heard of since startup. Undefined if there is no snapshot. */
  get missing(): MissingMembers | undefined {
    return this.#recovery?.missing;
  }

  /**
   * Stops the node without leaving the cluster. Any pending joins, leaves, force-leaves and tag updates fail with an
   * error. Idempotent.
   */
  shutdown(): void {
    const engine = this.#engine;
    const { reaper, repairs, leaver, conflicts, responder } = this.#parts;
    if (engine.state === "shutdown") return;
    if (engine.state !== "left") engine.logger.log(LogLevel.warn, "serf: Shutdown without a Leave");
    this.#parts.eventLog.stop();
    engine.querySorter.flush();
    engine.state = "shutdown";
    reaper.stop();
    this.#parts.intents.stop();
    repairs.stop();
    // Cancel any rejoin attempt before stopping memberlist, to avoid logging a spurious join failure.
    this.#recovery?.stop();
    this.memberlist.stop();
    leaver.stop();
    engine.broadcasts.stop();
    conflicts.stop();
    responder.stop();
    engine.collector.stop();
    engine.memberLog.flush();
    this.#pending.stop();
  }

  /**
   * Returns all members, including the local node, in the order they were discovered. The result does not reflect later
   * changes.
   */
  members(): readonly MemberRecord[] {
    return this.#engine.table.all;
  }

  /** Looks up a member by name. The returned record does not reflect later changes. */
  member(name: string): MemberRecord | undefined {
    return this.#engine.table.get(name);
  }

  /** Returns the local node's member record. Only available after {@linkcode start}. */
  localMember(): MemberRecord {
    return this.#engine.table.get(this.#engine.localName)!;
  }

  /** All of the local node's tags. With Serf protocol 2, {@linkcode localMember} exposes only the "role" tag. */
  get tags(): ReadonlyMap<string, string> {
    return this.#engine.tags;
  }

  /** A counter that increases whenever a member is added, updated or removed. */
  get membersRevision(): number {
    return this.#engine.table.revision;
  }

  /**
   * Joins a cluster through the nodes at `addresses`. At least one of them must answer.
   * @param ignoreOld true to ignore the user events that were sent before the join.
   * @throws {StateError} after leave or shutdown.
   */
  join(addresses: readonly Partner[], ignoreOld: boolean, done: (result: JoinResult) => void): void {
    // A node that restarts from a snapshot still gets the events it missed while down, even if `ignoreOld` is set.
    const isReturn = this.remembered.length > 0 && this.memberlist.isNew;
    this.#join(addresses, !ignoreOld ? "replays" : isReturn ? "returns" : "skips", done);
  }

  /** Like {@linkcode join}, for members of this node's own cluster. The node gets the user events that it missed. */
  rejoin(members: readonly Partner[], done: (result: JoinResult) => void): void {
    this.#join(members, "returns", done);
  }

  #join(addresses: readonly Partner[], kind: OwnJoin, done: (result: JoinResult) => void): void {
    if (this.state !== "alive") throw new StateError(`Serf can't Join ${AFTER_LEAVE}`);
    const end = this.#pending.guard(done, () => interruptedJoin(addresses));
    const { states, intents } = this.#parts;
    const endJoin = states.beginJoin(kind);
    this.memberlist.join(addresses, (result) => {
      endJoin();
      if (result.contacted > 0 && this.state === "alive") intents.announceJoin();
      end(result);
    });
  }

  /** Joins a peer that already lists this node as a member. This avoids waiting for the next periodic push/pull. */
  #joinCaller(address: Address, done: () => void): void {
    const { logger, state } = this.#engine;
    if (state !== "alive") return done();
    logger.log(LogLevel.info, `serf: Joining ${address}, which lists this node as a member`);
    this.rejoin([address], done);
  }

  /**
   * Leaves the cluster. This takes at most twice `broadcastTimeoutMs`, plus `leavePropagateDelayMs`. The local node
   * still answers peers until {@linkcode shutdown}.
   * @param done receives an error only if Serf shuts down before the leave completes.
   * @throws {StateError} if already leaving, or after shutdown. If the node has already left, simply calls `done`.
   */
  leave(done: (error?: Error) => void): void {
    const engine = this.#engine;
    if (engine.state === "left") return done();
    if (engine.state === "leaving") throw new StateError("Leave already in progress");
    if (engine.state === "shutdown") throw new StateError(`Leave called ${AFTER_SHUTDOWN}`);
    engine.state = "leaving";
    // Stop reconnecting to failed members, because a leaving node must not contact them. Also stop the reaper, which
    // would eventually remove the local node from the member list.
    this.#parts.repairs.stop();
    this.#parts.reaper.stop();
    this.#recovery?.leave();
    const end = this.#pending.guard(done, () => new StateError("Leave interrupted by Shutdown"));
    this.#parts.leaver.start(() => {
      if (engine.state === "leaving") engine.state = "left";
      end(undefined);
    });
  }

  /**
   * Asks the cluster to mark a failed member as left. The name need not be in the local member list. A member that is
   * actually alive refutes the request and stays in the cluster.
   * @param prune true to also remove the member from the member list. If the member is listed as alive, it is pinged
   *   first, and a reply cancels the operation.
   * @param done receives an error if the member answered the ping, the broadcast timed out, or Serf shut down. After a
   *   timeout, the status change still applies locally.
   * @throws {StateError} after shutdown.
   */
  forceLeave(name: string, prune: boolean, done: (error?: Error) => void): void {
    if (this.state === "shutdown") throw new StateError(`Force-leave called ${AFTER_SHUTDOWN}`);
    forceLeave(this.#engine, this.#parts.intents, name, prune, this.#pending.guard(done, wasShutDown));
  }

  /**
   * Replaces the local node's tags and service instances, and broadcasts them.
   * @param done called once the tags have been sent, or with an error on timeout. The node keeps the new tags either
   *   way.
   * @throws {SizeLimitError} when the tags are too long.
   * @throws {StateError} after leave or shutdown.
   */
  setTags(
    tags: ReadonlyMap<string, string>,
    done: (error?: Error) => void,
    copies: readonly ServiceCopy[] = [],
    failedRuns: readonly string[] = [],
  ): void {
    const { state, options } = this.#engine;
    if (state !== "alive") throw new StateError(`Tags can't be set ${AFTER_LEAVE}`);
    const meta = encodeMeta(
      tags,
      options.memberlist.delegateProtocol,
      copies,
      failedRuns,
    );
    if (meta.length > META_BYTES_MAX) throw new SizeLimitError(TAGS_TOO_LONG_TEXT);
    this.#engine.tags = new Map(tags);
    this.memberlist.updateMeta(meta, options.broadcastTimeoutMs, this.#pending.guard(done, wasShutDown));
  }

  /** Applies the options that can be changed at runtime, and ignores the rest. */
  change(options: SerfOptions): void {
    for (const field of LIVE_SERF_OPTIONS) Object.assign(this.#engine.options, { [field]: options[field] });
    this.memberlist.change(options.memberlist);
    this.#parts.reaper.rearm();
    this.#parts.repairs.rearm();
  }

  /**
   * Sends a user event to all members. Local delivery is synchronous unless the rate limit delays it.
   * @param payload the bytes to send, or null for no payload. The bytes are copied.
   * @param coalesce true if receivers may skip this event when a newer event has the same name.
   * @param done called once the event has been sent to another member, or at shutdown if that comes first.
   * @throws {SizeLimitError} if the event exceeds the configured size limit.
   * @throws {StateError} after shutdown.
   */
  userEvent(
    name: string,
    payload: Uint8Array | null,
    coalesce: boolean,
    done?: () => void,
  ): Pick<UserEvent, "lTime" | "id"> {
    if (this.state === "shutdown") throw new StateError(`User events can't be sent ${AFTER_SHUTDOWN}`);
    return this.#parts.eventLog.sender.send(name, payload, coalesce, done);
  }

  /** @throws {SizeLimitError} if the event is too large for {@linkcode userEvent}. */
  checkEventSize(name: string, payload: Uint8Array | null): void {
    this.#parts.eventLog.sender.create(name, payload, true);
  }

  get extension(): Extension {
    return this.#parts.extension;
  }

  /**
   * Hands off user events that peers may still be missing, so that the events survive this node's shutdown. Takes at
   * most 2 s. {@linkcode leave} does this automatically.
   */
  handOver(done: () => void): void {
    if (this.state === "shutdown") done();
    else this.#parts.eventLog.sender.handOver(done);
  }

  /** Exposes the event log. For example, callers can use it to find out about missed user events. */
  get events(): EventReports {
    return this.#parts.eventLog;
  }

  /**
   * Sends a query to all nodes that match the filters, including the local node. Nothing is sent if this method throws.
   * @param payload the bytes to send, or null for no payload. The bytes are copied.
   * @param sink receives acks and responses asynchronously. Only `sink.onAsked` may be called synchronously.
   * @throws {SizeLimitError} if the query is too large.
   * @throws {StateError} after shutdown, with Serf protocol 3 or earlier, or if too many queries are running.
   */
  query(name: string, payload: Uint8Array | null, params: QueryParams, sink: QuerySink): RunningQuery {
    if (this.state === "shutdown") throw new StateError(`Queries can't be sent ${AFTER_SHUTDOWN}`);
    return this.#parts.querySender.send(name, payload, params, sink);
  }

  /**
   * Requests another agent's status report over TCP. The request is sent even if the agent is marked as failed.
   * @param request the encoded request: 1 to 4096 bytes.
   * @param done called once, but never after the transport closes. `answer` is the report, and is valid only during the
   *   call. If `error` and `answer` are both undefined, the agent is alive but did not send a report.
   * @throws {SizeLimitError} when the request is empty or too long.
   * @throws {StateError} if the member is unknown or Serf has shut down.
   */
  ask(
    name: string,
    request: Uint8Array,
    timeoutMs: number,
    done: (error?: Error, answer?: Uint8Array) => void,
  ): void {
    this.memberlist.ask(this.#knownMember(name), request, timeoutMs, done);
  }

  /**
   * Pings a member with packets of various sizes to see which get through. Takes up to about 1.5 s plus `slackMs`.
   * @param done called once, but not after a shutdown. Receives undefined if 64 other members are already being tested.
   * @param slackMs extra time allowed for each TCP ping.
   * @throws {StateError} if the member is unknown or Serf has shut down.
   */
  testLink(name: string, done: LinkTestEnd, slackMs = 0): void {
    this.memberlist.linkTests.begin(this.#knownMember(name), done, slackMs);
  }

  /**
   * Looks up a member to contact, regardless of its status.
   * @throws {StateError} if the member is unknown or Serf has shut down.
   */
  #knownMember(name: string): MemberRecord {
    const member = this.#engine.table.get(name);
    if (this.state === "shutdown") throw new StateError(`Members can't be contacted ${AFTER_SHUTDOWN}`);
    if (member === undefined) throw new StateError(`There is no member ${name}`);
    return member;
  }

  /** The key manager, which lists and changes encryption keys across the cluster. */
  get keys(): KeyManager {
    return this.#parts.keys;
  }

  /**
   * Returns a node's last known network coordinate. Peers send their coordinates in acks, so the result for a peer is
   * undefined until one arrives.
   */
  coordinateOf(name: string): Coordinate | undefined {
    return this.#engine.coordinates.coordinateOf(name);
  }

  /** Returns Serf's statistics, sorted by name as in HashiCorp Serf. The result is cached until a value changes. */
  stats(): Readonly<Record<string, string>> {
    return this.#stats.of(figuresOf(this.#engine, this.memberlist.healthScore));
  }

  /** The next unused Lamport times for join/leave messages, user events and queries. */
  get lamportTimes(): {
    readonly member: LamportTime;
    readonly event: LamportTime;
    readonly query: LamportTime;
  } {
    const { memberClock, eventClock, queryClock } = this.#engine;
    return { member: memberClock.time, event: eventClock.time, query: queryClock.time };
  }

  /** Counts of members, buffered join/leave messages, queued messages and running queries. */
  get sizes(): SerfSizes {
    return sizesOf(this.#engine);
  }

  /** The error from the last snapshot write. Undefined if the write succeeded or there is no snapshot. */
  get snapshotFault(): SnapshotFault | undefined {
    return this.#recovery?.fault;
  }

  /** Counts of malformed messages, messages of unknown type, and invalid Lamport times. */
  get counters(): { readonly malformed: number; readonly unknown: number; readonly refusedTimes: number } {
    const { memberClock, eventClock, queryClock } = this.#engine;
    const { malformed, unknown } = this.#parts.router;
    return {
      malformed,
      unknown,
      refusedTimes: memberClock.refusals + eventClock.refusals + queryClock.refusals,
    };
  }
}

const wasShutDown = () => new StateError(`Serf was ${SHUT_DOWN}`);

function interruptedJoin(addresses: readonly Partner[]): JoinResult {
  const cause = wasShutDown();
  const failures = addresses.map((to, index) => ({
    text: `Failed to join ${addressOf(to)}: ${cause.message}`,
    cause,
    index,
  }));
  return { contacted: 0, failures };
}
