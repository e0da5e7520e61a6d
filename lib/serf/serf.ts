/** The class `Serf`: the local member of a cluster. Its methods only call other classes. See protocol.md D. */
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
import { createEngine, type OwnedEngine, type SerfState } from "./engine.ts";
import type { EventReports } from "./event_log/event_log.ts";
import type { SerfEvent, UserEvent } from "./events.ts";
import type { Extension } from "./extension.ts";
import type { OwnJoin } from "./gossip/push_pull_state.ts";
import { forceLeave } from "./intents/force_leaver.ts";
import type { KeyManager } from "./keys/key_manager.ts";
import type { LamportTime } from "./lamport/lamport_clock.ts";
import type { MemberRecord } from "./members/member_table.ts";
import { LIVE_SERF_OPTIONS, type SerfOptions, TAGS_TOO_LONG_TEXT } from "./options.ts";
import { PendingCalls } from "./pending_calls.ts";
import type { QuerySink, RunningQuery } from "./queries/query_collector.ts";
import type { QueryParams } from "./queries/query_sender.ts";
import { Recovery } from "./snapshot/recovery.ts";
import type { SnapshotFault } from "./snapshot/snapshot.ts";
import { createSerfParts, type SerfParts } from "./serf_parts.ts";
import type { SerfPorts } from "./serf_ports.ts";
import { figuresOf, SerfStats } from "./stats.ts";
import type { ServiceCopy } from "../base/service_copy.ts";
import { encodeMeta } from "./members/tags.ts";

/** Number of entries in some of Serf's collections. */
export interface SerfSizes {
  readonly members: number;
  readonly recentIntents: number;
  readonly intentQueue: number;
  readonly eventQueue: number;
  readonly queryQueue: number;
  readonly runningQueries: number;
}

/**
 * The local member of a cluster. It has these states:
 * ```
 * alive --leave--> leaving --> left        any --shutdown--> shutdown
 * ```
 * An invalid call throws an error, and changes nothing. All other results go to the callback `done`, which is called
 * once. This can happen before the method returns. Exception: a shutdown can end {@linkcode ask} and
 * {@linkcode testLink} without a call of `done`.
 *
 * The callback `onEvent` must not change anything in Serf before it returns.
 */
export class Serf {
  /** The layer below Serf. The transport delivers the received packets to it. */
  readonly memberlist: Memberlist;
  readonly #engine: OwnedEngine;
  readonly #parts: SerfParts;
  readonly #recovery: Recovery | undefined;
  readonly #pending = new PendingCalls();
  readonly #stats = new SerfStats();

  /**
   * @param options the result of `resolveSerfOptions`.
   * @param local the announced address, and the port on which the transport receives packets.
   * @param onEvent called for each event. Events are not coalesced. The first event is the join of the local node.
   * @param keyring the keys of an encrypted cluster; undefined for a cluster without encryption.
   */
  constructor(
    options: SerfOptions,
    local: LocalEndpoint,
    ports: SerfPorts,
    onEvent: (event: SerfEvent) => void,
    keyring?: Keyring,
  ) {
    this.memberlist = new Memberlist(options.memberlist, local, ports, keyring);
    this.#engine = createEngine(options, ports, keyring, this.memberlist, (event) => {
      if (this.state === "shutdown") return;
      this.#parts.eventLog.onEvent(event);
      this.#recovery?.onEvent(event);
      onEvent(event);
    });
    this.#parts = createSerfParts(this.#engine, () => {
      this.shutdown();
      ports.onSelfShutdown?.();
    });
    if (ports.storage === undefined) return;
    this.#recovery = new Recovery(this.#engine, ports.storage, (member, done) => {
      this.#join([member], "returns", ({ contacted }) => done(contacted > 0));
    });
  }

  /** The state of the local node. */
  get state(): SerfState {
    return this.#engine.state;
  }

  /**
   * Starts the node as a cluster with one member. From now on, the node answers other nodes. Call once.
   * @param onRejoined called when the node has joined a member in its snapshot, or has none left to try. Can be called
   *   several times, and is not called after a shutdown.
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

  /** The other members that the snapshot had at the start. */
  get remembered(): readonly Partner[] {
    return this.#recovery?.remembered ?? [];
  }

  /**
   * Stops the node, without a leave. Joins, leaves, force-leaves and changes of tags that are still running end with an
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
    // Stop the rejoin before memberlist, so that the log does not show a failed rejoin.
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
   * All members, the local node included, in the order in which they became known. After a change of the members, an
   * earlier result can be outdated.
   */
  members(): readonly MemberRecord[] {
    return this.#engine.table.all;
  }

  /** The member with this name. The object does not show later changes of the member. */
  member(name: string): MemberRecord | undefined {
    return this.#engine.table.get(name);
  }

  /** Returns the local node as a member. Call it after {@linkcode start}. */
  localMember(): MemberRecord {
    return this.#engine.table.get(this.#engine.localName)!;
  }

  /** All tags of the local node. With Serf protocol 2, {@linkcode localMember} has only the tag "role". */
  get tags(): ReadonlyMap<string, string> {
    return this.#engine.tags;
  }

  /** A number that increases when a member is added, changed or erased. */
  get membersRevision(): number {
    return this.#engine.table.revision;
  }

  /**
   * Joins the cluster of the nodes at `addresses`. At least one of them must answer.
   *
   * @param ignoreOld true to ignore the user events that were sent before the join.
   * @throws {StateError} after leave or shutdown.
   */
  join(addresses: readonly Partner[], ignoreOld: boolean, done: (result: JoinResult) => void): void {
    // After a restart with a snapshot, the events that this node has missed are not old.
    const isReturn = this.remembered.length > 0 && this.memberlist.isNew;
    this.#join(addresses, !ignoreOld ? "replays" : isReturn ? "returns" : "skips", done);
  }

  #join(addresses: readonly Partner[], kind: OwnJoin, done: (result: JoinResult) => void): void {
    if (this.state !== "alive") throw new StateError("Serf can't Join after Leave or Shutdown");
    const end = this.#pending.guard(done, () => interruptedJoin(addresses));
    const { states, intents } = this.#parts;
    const endJoin = states.beginJoin(kind);
    this.memberlist.join(addresses, (result) => {
      endJoin();
      if (result.contacted > 0 && this.state === "alive") intents.announceJoin();
      end(result);
    });
  }

  /** Joins a node that lists this one as a member. A periodic push/pull would come much later. */
  #joinCaller(address: Address, done: () => void): void {
    const { logger, state } = this.#engine;
    if (state !== "alive") return done();
    logger.log(LogLevel.info, `serf: Joining ${address}, which lists this node as a member`);
    this.#join([address], "returns", done);
  }

  /**
   * Leaves the cluster. This takes at most twice `broadcastTimeoutMs`, plus `leavePropagateDelayMs`. The local node
   * still answers peers until {@linkcode shutdown}.
   *
   * @param done receives an error only if Serf is shut down before the leave has ended.
   * @throws {StateError} when already leaving, or after shutdown. After a completed leave, only calls `done`.
   */
  leave(done: (error?: Error) => void): void {
    const engine = this.#engine;
    if (engine.state === "left") return done();
    if (engine.state === "leaving") throw new StateError("Leave already in progress");
    if (engine.state === "shutdown") throw new StateError("Leave called after Shutdown");
    engine.state = "leaving";
    // Stop the doubts, because a node that leaves must not contact failed members. Stop the reaper, because it
    // would later erase the local node.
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
   * Asks all members to change the status of a failed member to left. This node does not need to know the failed
   * member. If the member is in fact alive, it refutes the request and stays in the cluster.
   *
   * @param prune true to also erase the member. Then an alive member is pinged first. If it answers, nothing changes.
   * @param done receives an error if the member has answered this ping, if the message could not be sent in time, or if
   *   Serf was shut down. In the second case, the local node has changed the status.
   * @throws {StateError} after shutdown.
   */
  forceLeave(name: string, prune: boolean, done: (error?: Error) => void): void {
    if (this.state === "shutdown") throw new StateError("Force-leave called after Shutdown");
    forceLeave(this.#engine, this.#parts.intents, name, prune, this.#pending.guard(done, wasShutDown));
  }

  /**
   * Replaces the tags of the local node and the copies of its services, and sends them to the other members.
   *
   * @param done called when the tags were sent, or with an error if this took too long. The node keeps the new tags
   *   even after this error.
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
    if (state !== "alive") throw new StateError("Tags can't be set after Leave or Shutdown");
    const meta = encodeMeta(tags, options.memberlist.delegateProtocol, copies, failedRuns);
    if (meta.length > META_BYTES_MAX) throw new SizeLimitError(TAGS_TOO_LONG_TEXT);
    this.#engine.tags = new Map(tags);
    this.memberlist.updateMeta(meta, options.broadcastTimeoutMs, this.#pending.guard(done, wasShutDown));
  }

  /** Applies the new values of the options that can change while a node runs. Ignores all other options. */
  change(options: SerfOptions): void {
    for (const field of LIVE_SERF_OPTIONS) Object.assign(this.#engine.options, { [field]: options[field] });
    this.memberlist.change(options.memberlist);
    this.#parts.reaper.rearm();
    this.#parts.repairs.rearm();
  }

  /**
   * Sends a user event to all members. The local node delivers it before this method returns, except in a burst.
   *
   * @param payload is copied; null for no payload.
   * @param coalesce true if receivers may skip this event when a newer event has the same name.
   * @param done called once, after the first send to another member, or at shutdown.
   * @throws {SizeLimitError} `... exceeds configured limit of N bytes ...`.
   * @throws {StateError} after shutdown.
   */
  userEvent(
    name: string,
    payload: Uint8Array | null,
    coalesce: boolean,
    done?: () => void,
  ): Pick<UserEvent, "lTime" | "id"> {
    if (this.state === "shutdown") throw new StateError("User events can't be sent after Shutdown");
    return this.#parts.eventLog.sender.send(name, payload, coalesce, done);
  }

  /** @throws {SizeLimitError} if {@linkcode userEvent} would. */
  checkEventSize(name: string, payload: Uint8Array | null): void {
    this.#parts.eventLog.sender.create(name, payload, true);
  }

  get extension(): Extension {
    return this.#parts.extension;
  }

  /** Gives the user events that only this node may have to others. Takes at most 2 s. A leave includes this. */
  handOver(done: () => void): void {
    if (this.state === "shutdown") done();
    else this.#parts.eventLog.sender.handOver(done);
  }

  /** The user events that this node has missed, and the journal beside their positions. */
  get events(): EventReports {
    return this.#parts.eventLog;
  }

  /**
   * Sends a query to all nodes that match the filters of `params`, the local node included.
   *
   * @param payload is copied; null for no payload.
   * @param sink receives acks and responses. Only its `onAsked` can be called before this method returns.
   * @throws {SizeLimitError} `query exceeds limit of N bytes`.
   * @throws {StateError} after shutdown; with Serf protocol 3 and below; when too many queries are running. After an
   *   error, nothing was sent.
   */
  query(name: string, payload: Uint8Array | null, params: QueryParams, sink: QuerySink): RunningQuery {
    if (this.state === "shutdown") throw new StateError("Queries can't be sent after Shutdown");
    return this.#parts.querySender.send(name, payload, params, sink);
  }

  /**
   * Requests the status report of another agent over TCP. The member can have any status, even failed.
   * @param request the encoded request: 1 to 4096 bytes.
   * @param done called once, but not after the transport was closed. `answer` is the report, which is valid only during
   *   the call. If `error` and `answer` are both undefined, the agent is alive, but has sent no report.
   * @throws {SizeLimitError} when the request is empty or too long.
   * @throws {StateError} for an unknown member, and after shutdown.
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
   * Sends pings of several sizes to a member, to find out which packets arrive. Takes at most about 1.5 seconds
   * and `slackMs`.
   * @param done called once, but not after a shutdown. Receives undefined if 64 other members are already being
   *   tested.
   * @param slackMs additional time for each ping over TCP.
   * @throws {StateError} for an unknown member, and after shutdown.
   */
  testLink(name: string, done: LinkTestEnd, slackMs = 0): void {
    this.memberlist.linkTests.begin(this.#knownMember(name), done, slackMs);
  }

  /**
   * Returns the member `name`, so that this node can contact it. The member can have any status.
   * @throws {StateError} for an unknown member, and after shutdown.
   */
  #knownMember(name: string): MemberRecord {
    const member = this.#engine.table.get(name);
    if (this.state === "shutdown") throw new StateError("Members can't be contacted after Shutdown");
    if (member === undefined) throw new StateError(`There is no member ${name}`);
    return member;
  }

  /** Changes and lists the encryption keys of all members. */
  get keys(): KeyManager {
    return this.#parts.keys;
  }

  /**
   * The last known network coordinate of a member or of the local node. Undefined for a member that has not yet sent a
   * coordinate in an ack.
   */
  coordinateOf(name: string): Coordinate | undefined {
    return this.#engine.coordinates.coordinateOf(name);
  }

  /**
   * Returns Serf's statistics. The names are in ascending order, as HashiCorp's agents send them. The object is the same
   * as before if no value has changed.
   */
  stats(): Readonly<Record<string, string>> {
    return this.#stats.of(figuresOf(this.#engine, this.memberlist.healthScore));
  }

  /** The first unused Lamport times: for join and leave messages, for user events and for queries. */
  get lamportTimes(): {
    readonly member: LamportTime;
    readonly event: LamportTime;
    readonly query: LamportTime;
  } {
    const { memberClock, eventClock, queryClock } = this.#engine;
    return { member: memberClock.time, event: eventClock.time, query: queryClock.time };
  }

  /** The numbers of members, stored join and leave messages, queued messages, and running queries. */
  get sizes(): SerfSizes {
    const { table, intentBuffer, broadcasts, collector } = this.#engine;
    return {
      members: table.size,
      recentIntents: intentBuffer.size,
      intentQueue: broadcasts.depth("intent"),
      eventQueue: broadcasts.depth("event"),
      queryQueue: broadcasts.depth("query"),
      runningQueries: collector.size,
    };
  }

  /**
   * The error of the most recent write of the snapshot. Undefined if this write succeeded, or if there is no snapshot.
   */
  get snapshotFault(): SnapshotFault | undefined {
    return this.#recovery?.fault;
  }

  /** How many messages were malformed or had an unknown type, and how many Lamport times were invalid. */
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

const wasShutDown = () => new StateError("Serf was shut down");

function interruptedJoin(addresses: readonly Partner[]): JoinResult {
  const cause = wasShutDown();
  const failures = addresses.map((to, index) => ({
    text: `Failed to join ${addressOf(to)}: ${cause.message}`,
    cause,
    index,
  }));
  return { contacted: 0, failures };
}
