/** State and services shared across the Serf layer. Each node has one {@linkcode SerfEngine}. */
import { type MetricsSink, NO_METRICS } from "../base/metrics.ts";
import type { Keyring } from "../memberlist/network/keyring.ts";
import type { Memberlist } from "../memberlist/memberlist.ts";
import type { MemberlistOptions } from "../memberlist/options.ts";
import { CRC_HEADER_BYTES } from "../wire/crc32.ts";
import { CIPHER_OVERHEAD_BYTES } from "../wire/packet_cipher.ts";
import { encodeText } from "../wire/text.ts";
import { LamportSorter } from "./lamport/lamport_sorter.ts";
import { Broadcasts } from "./gossip/broadcasts.ts";
import type { QueryEvent, SerfEvent, UserEvent } from "./events.ts";
import { IntentBuffer } from "./intents/intent_buffer.ts";
import { LamportClock } from "./lamport/lamport_clock.ts";
import { Departures } from "./members/departures.ts";
import { MemberEventSource } from "./members/member_event_source.ts";
import { MemberLog } from "./members/member_log.ts";
import { type MemberRecord, MemberTable } from "./members/member_table.ts";
import type { SerfOptions } from "./options.ts";
import { PingCoordinates } from "./members/ping_coordinates.ts";
import { QueryBuffer } from "./queries/query_buffer.ts";
import { QueryCollector } from "./queries/query_collector.ts";
import type { SerfPorts } from "./serf_ports.ts";
import { EventBuffer } from "./events/event_buffer.ts";

/** The state of the local node. */
export type SerfState = "alive" | "leaving" | "left" | "shutdown";

/** The subset of the memberlist API that the Serf layer uses. Only serf.ts needs the rest of the API. */
export type MemberlistCalls = Pick<
  Memberlist,
  | "aliveCount"
  | "checkNamesake"
  | "gossipLong"
  | "hasKeyOrLabel"
  | "leave"
  | "liveNode"
  | "local"
  | "onBroadcastQueued"
  | "unreached"
  | "pinger"
  | "repair"
  | "suspect"
  | "nodes"
  | "askUser"
  | "pushPullWith"
  | "sendLongUser"
  | "sendUser"
>;

/** The events that the shared state reports. serf_parts.ts connects them. */
export interface EngineListener {
  /** Called for each event. Events are not coalesced. */
  readonly onEvent: (event: SerfEvent) => void;
  /** Called after a member has failed or left, and before the event that reports it. */
  readonly onGone: (member: MemberRecord) => void;
  /** Called when a node that is not in the member table is reported to have left. The snapshot may still list it. */
  readonly onUnknownLeft: (name: string) => void;
}

/** The options, operating system interfaces and state shared by all classes in the Serf layer. */
export interface SerfEngine extends SerfPorts {
  readonly options: SerfOptions;
  readonly localName: string;
  /** The encryption keys, or undefined if encryption is off. */
  readonly keyring: Keyring | undefined;
  /** Supplies the warning to report after a change of keys. See {@linkcode KeyManager.warningOnChange}. */
  warningOnChange?: (key: Uint8Array, done: (warning: string) => void) => void;
  readonly onUnknownLeft: EngineListener["onUnknownLeft"];
  readonly memberlist: MemberlistCalls;
  readonly metrics: MetricsSink;
  readonly state: SerfState;
  /** The tags of the local node. */
  readonly tags: ReadonlyMap<string, string>;
  readonly memberClock: LamportClock;
  readonly eventClock: LamportClock;
  readonly queryClock: LamportClock;
  readonly table: MemberTable;
  readonly departures: Departures;
  readonly memberLog: MemberLog;
  readonly memberEvents: MemberEventSource;
  readonly intentBuffer: IntentBuffer;
  readonly coordinates: PingCoordinates;
  readonly eventBuffer: EventBuffer;
  /** Passes a user event to the snapshot and the agent. */
  readonly deliver: (event: UserEvent) => void;
  readonly queryBuffer: QueryBuffer;
  readonly querySorter: LamportSorter<QueryEvent>;
  readonly collector: QueryCollector;
  readonly broadcasts: Broadcasts;
}

/** The writable view of the engine. Only its owner, serf.ts, may change the state and the tags. */
export interface OwnedEngine extends SerfEngine {
  state: SerfState;
  tags: ReadonlyMap<string, string>;
}

/** The framing overhead of a single-message gossip packet: the packet type, message count and message length. */
const COMPOUND_OVERHEAD_BYTES = 4;

export function createEngine(
  options: SerfOptions,
  ports: SerfPorts,
  keyring: Keyring | undefined,
  memberlist: MemberlistCalls,
  { onEvent, onGone, onUnknownLeft }: EngineListener,
): OwnedEngine {
  const { clock, logger, random, observer, metrics = NO_METRICS } = ports;
  const localName = options.memberlist.name;
  const memberClock = new LamportClock();
  const eventClock = new LamportClock();
  const queryClock = new LamportClock();
  const table = new MemberTable(clock, onGone, observer, ports.createRecords);
  const memberLog = new MemberLog(clock, logger);
  const isMember = (name: string) => table.get(name) !== undefined;
  return {
    ...ports,
    options,
    localName,
    keyring,
    onUnknownLeft,
    memberlist,
    metrics,
    state: "alive",
    tags: new Map(options.tags),
    memberClock,
    eventClock,
    queryClock,
    table,
    departures: new Departures(table, localName),
    memberLog,
    memberEvents: new MemberEventSource(memberLog, onEvent, metrics),
    intentBuffer: new IntentBuffer(memberClock, () => table.size, options.recentIntentTimeoutMs),
    coordinates: new PingCoordinates(clock, random, logger, localName, isMember, metrics),
    eventBuffer: new EventBuffer(eventClock, options.eventBuffer, metrics),
    deliver: onEvent,
    queryBuffer: new QueryBuffer(queryClock, options.queryBuffer),
    querySorter: new LamportSorter<QueryEvent>(clock, queryClock, (query) => {
      onEvent(query);
      query.release();
    }),
    collector: new QueryCollector(clock, logger, metrics),
    broadcasts: new Broadcasts(clock, logger, {
      retransmitMult: options.memberlist.retransmitMult,
      memberCount: () => table.size,
      onBroadcastQueued: (urgency) => memberlist.onBroadcastQueued(urgency),
      maxQueueDepth: options.maxQueueDepth,
      queueCheckIntervalMs: options.queueCheckIntervalMs,
      messageBytesMax: messageBytesMax(options.memberlist, keyring !== undefined),
      sendLong: (message, startsHere) => memberlist.gossipLong(message, startsHere),
      metrics,
    }),
  };
}

/** Erases a member and its coordinate, and emits `member-reap`. @param forced true if an operator requested this. */
export function eraseMember(engine: SerfEngine, member: MemberRecord, forced: boolean): void {
  const erased = engine.table.erase(member);
  engine.coordinates.forget(member.name);
  engine.memberEvents.reaped(erased, forced);
}

function messageBytesMax(options: MemberlistOptions, isEncrypted: boolean): number {
  const labelBytes = options.label === "" ? 0 : encodeText(options.label).length + 2;
  const cipherBytes = isEncrypted ? CIPHER_OVERHEAD_BYTES : 0;
  return options.packetBytesMax - labelBytes - cipherBytes - CRC_HEADER_BYTES - COMPOUND_OVERHEAD_BYTES;
}
