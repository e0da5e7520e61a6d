/** All parts of one Serf engine, with fake ports and a fake memberlist. */
import { SeededRandom } from "../../../lib/base/seeded_random.ts";
import type { Keyring } from "../../../lib/memberlist/network/keyring.ts";
import { createEngine, type MemberlistCalls, type OwnedEngine } from "../../../lib/serf/engine.ts";
import type { QueryEvent, SerfEvent, UserEvent } from "../../../lib/serf/events.ts";
import type { ListedMember, MemberEvent } from "../../../lib/serf/members/member.ts";
import { MEMBER_STATUS_NAMES } from "../../../lib/serf/members/member.ts";
import { encodeQuery, type QueryMessage } from "../../../lib/serf/queries/query_messages.ts";
import { resolveSerfOptions, type SerfOptionOverrides } from "../../../lib/serf/options.ts";
import type { MemberRecord } from "../../../lib/serf/members/member_table.ts";
import { createSerfParts, type SerfParts } from "../../../lib/serf/serf_parts.ts";
import type { SerfPorts } from "../../../lib/serf/serf_ports.ts";
import { SimClock } from "../../../lib/sim/sim_clock.ts";
import { SIM_REGEX } from "../../../lib/sim/sim_regex.ts";
import { MsgpackWriter } from "../../../lib/wire/msgpack_writer.ts";
import { FakeSink, makeNode, RecordingLogger } from "./serf.ts";
import { encodeMeta } from "../../../lib/serf/members/tags.ts";
import { NodeStatus } from "../../../lib/memberlist/state/node_state.ts";
import { RecordingMetrics } from "../recording_metrics.ts";
import {
  createLogMessage,
  decodeLogMessage,
  encodeLogMessage,
} from "../../../lib/serf/event_log/log_messages.ts";
import { encodeUserEvent } from "../../../lib/serf/events/event_messages.ts";
import { createLogId } from "../../../lib/serf/event_log/log_id.ts";

/** These values replace the defaults of {@linkcode makeEngine}. */
export interface EngineOverrides {
  readonly ports?: Partial<SerfPorts>;
  readonly options?: Partial<SerfOptionOverrides>;
  readonly keyring?: Keyring | undefined;
  readonly memberlist?: Partial<MemberlistCalls>;
  onEvent?(event: SerfEvent): void;
  onUnknownLeft?(name: string): void;
  /** Only for {@linkcode makeEngine}. */
  onGone?(member: MemberRecord): void;
  /** Only for {@linkcode makeParts}. */
  onVoteLost?(): void;
}

/** For the parts of an event log that runs without an `EventLog`. */
export const NO_LOG_LISTENER = { onGap() {}, onLate() {}, onFetchReply: () => false };

/** Creates the engine of the local node "me". The member table is empty. */
export function makeEngine(overrides: EngineOverrides = {}): OwnedEngine {
  const engine: OwnedEngine = createEngine(...argumentsOf(overrides, () => engine));
  return engine;
}

/** Like {@linkcode makeEngine}, with all parts. */
export function makeParts(overrides: EngineOverrides = {}): SerfParts {
  const parts: SerfParts = createSerfParts(...argumentsOf(overrides, () => parts.engine));
  return parts;
}

function argumentsOf(overrides: EngineOverrides, engineOf: () => OwnedEngine) {
  const { memberlist, ...options } = overrides.options ?? {};
  const ports: SerfPorts = {
    clock: new SimClock(),
    logger: new RecordingLogger(),
    random: new SeededRandom(1),
    transport: { sendPacket: () => true, openExchange: () => {} },
    regex: SIM_REGEX,
    ...overrides.ports,
  };
  return [
    resolveSerfOptions({ ...options, memberlist: { ...memberlist, name: "me" } }),
    ports,
    overrides.keyring,
    {
      local: makeNode("me"),
      get aliveCount() {
        const { table } = engineOf();
        return table.size - table.left.length - table.failed.length;
      },
      nodes: [],
      askUser: () => {},
      checkNamesake: (_, done) => done(true),
      liveNode: () => undefined,
      leave: () => {},
      onBroadcastQueued: () => {},
      pinger: { ping: () => {} },
      repair: () => {},
      suspect: () => {},
      pushPullWith: () => {},
      sendUser: () => {},
      sendLongUser: () => {},
      gossipLong: () => {},
      ...overrides.memberlist,
    },
    { onEvent() {}, onUnknownLeft() {}, onGone() {}, onVoteLost() {}, ...overrides },
  ] as const;
}

/** Creates all parts. The local node "me" and the nodes in `names` are alive members. */
export function partsFixture(
  names: string[] = [],
  options: Partial<SerfOptionOverrides> = {},
  { keyring, ...more }: { keyring?: Keyring } & Pick<Partial<SerfPorts>, "regex" | "saveKeys"> = {},
) {
  const clock = new SimClock();
  const logger = new RecordingLogger();
  const events: MemberEvent[] = [];
  const userEvents: UserEvent[] = [];
  const queries: QueryEvent[] = [];
  const sent: { to: string; message: Uint8Array }[] = [];
  const sentLong: Uint8Array[] = [];
  const world = { minorities: 0, onQuery: (_query: QueryEvent) => {} };
  const parts = makeParts({
    ports: { clock, logger, ...more },
    options,
    keyring,
    memberlist: {
      sendUser: (to, message) => void sent.push({ to: `${to}`, message: message.slice() }),
      sendLongUser: (_to, message) => void sentLong.push(message.slice()),
    },
    onEvent: (event) => {
      if (event.type === "user") userEvents.push(event);
      else if (event.type === "query") {
        queries.push(event);
        world.onQuery(event);
      } else events.push(event);
    },
    onVoteLost: () => world.minorities++,
  });
  const { engine } = parts;
  for (const name of ["me", ...names]) parts.nodeEvents.onJoin(makeNode(name));
  events.length = 0;
  logger.take();
  const view = () =>
    Object.fromEntries(engine.table.all.map((m: ListedMember) => [m.name, MEMBER_STATUS_NAMES[m.status]]));
  /** Each message in the queues once, without memberlist's type byte. */
  const queued = () => {
    const sink = new FakeSink(100_000);
    engine.broadcasts.fill(sink);
    return sink.messages.map((message) => message.subarray(1));
  };
  return {
    ...engine,
    ...parts,
    engine,
    clock,
    logger,
    events,
    heardEvents: userEvents,
    heardQueries: queries,
    sent,
    sentLong,
    world,
    view,
    queued,
  };
}

/** The bytes of all writes of `write`. */
export function encoded(write: (writer: MsgpackWriter) => void): Uint8Array {
  const writer = new MsgpackWriter();
  write(writer);
  return writer.copy();
}

/** An encoded query from 127.0.0.2:7000. `fields` replace the defaults. */
export function queryMessage(fields: Partial<QueryMessage>): Uint8Array {
  return encoded((writer) =>
    encodeQuery(writer, {
      lTime: 5n,
      id: 77,
      addr: Uint8Array.of(127, 0, 0, 2),
      port: 7000,
      sourceNode: "asker",
      filters: [],
      flags: 0,
      relayFactor: 0,
      timeoutNs: 3_200_000_000,
      name: "load",
      payload: null,
      ...fields,
    })
  );
}

/** Like {@linkcode partsFixture}, but all members support our extensions, and the test ends each TCP exchange. */
export function extendedFixture(names: string[], options: Partial<SerfOptionOverrides> = {}) {
  const nodes = [];
  const sent = [];
  const streams = [];
  const world = { onQuery: (_query: QueryEvent) => {} };
  const delivered: SerfEvent[] = [];
  const metrics = new RecordingMetrics();
  const recordIn = (list) => (address, message, done) => {
    const to = nodes.find((node) => node.address.equals(address))?.name;
    list.push({ to, message: message.slice(), done });
  };
  const parts = makeParts({
    ports: { metrics },
    options,
    memberlist: {
      nodes,
      unreached: { isEmpty: true, hasRecentLoss: false, has: () => false },
      liveNode: (name) => nodes.find((node) => node.name === name && node.status !== NodeStatus.dead),
      sendUser: recordIn(sent),
      sendLongUser: recordIn(streams),
      askUser: recordIn(streams),
    },
    onEvent: (event) => {
      if (event.type === "user" || event.type === "query") delivered.push(event);
      if (event.type === "query") world.onQuery(event);
    },
  });
  const { engine } = parts;
  /** The first peer has the address that {@linkcode queryMessage} uses. */
  const join = (name: string, meta = encodeMeta(new Map(), 5)) => {
    nodes.push(makeNode(name, `127.0.0.${nodes.length + 1}`, 7000, meta));
    parts.nodeEvents.onJoin(nodes.at(-1));
  };
  const fail = (name: string) => {
    const reason = { kind: "unanswered", by: "me" };
    parts.nodeEvents.onLeave(
      Object.assign(engine.memberlist.liveNode(name), { status: NodeStatus.dead, reason }),
    );
  };
  for (const name of ["me", ...names]) join(name);
  return { ...engine, ...parts, engine, metrics, sent, streams, delivered, world, join, fail };
}

/** An encoded event log message from "a" to "me". `fields` replace the defaults. */
export function logMessage(fields): Uint8Array {
  return encoded((writer) =>
    encodeLogMessage(writer, { ...createLogMessage(), from: "a", to: "me", ...fields })
  );
}

export const logIdOf = (sender: string) => createLogId(sender, new SeededRandom(1));

/** An entry for the `events` of a {@linkcode logMessage}. Event 3 from "a" has the name "a3". */
export function batchedEvent(sender: string, number: number, bytes = 0) {
  const id = { log: logIdOf(sender), number, stamp: 0 };
  const event = {
    id,
    lTime: BigInt(number),
    name: sender + number,
    payload: new Uint8Array(bytes),
    coalesce: false,
  };
  return { ageMs: 0, message: encoded((writer) => encodeUserEvent(writer, event)) };
}

/** A {@linkcode extendedFixture} that has joined its cluster, with helpers for event log messages. */
export function eventLogFixture(names: string[], options: Partial<SerfOptionOverrides> = {}) {
  const f = extendedFixture(names, options);
  f.eventLog.start(undefined);
  f.eventLog.assumeMembership();
  f.clock.runFor(10_000);
  const take = (list, start) =>
    list.splice(0).map(({ message, done }) => ({
      ...decodeLogMessage(message, start, message.length),
      done,
    }));
  const receive = (fields) => f.eventLog.onMessage(logMessage(fields), false);
  return {
    ...f,
    receive,
    receiveEvents: (from: string, ...numbers: number[]) =>
      receive({ from, events: numbers.map((number) => batchedEvent(from, number)) }),
    heard: () => f.delivered.map(({ name }) => name),
    /** Advances the clock, and returns the datagrams that were sent since the last call. */
    datagramsAfter: (ms: number) => (f.clock.runFor(ms), take(f.sent, 2)),
    /** Advances the clock, and returns the TCP requests that were sent since the last call. */
    requestsAfter: (ms: number) => (f.clock.runFor(ms), take(f.streams, 1)),
  };
}
