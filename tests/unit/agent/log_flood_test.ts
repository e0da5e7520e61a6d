/** A peer cannot fill the disk: a flood of gossip messages of any kind leaves a small log. */
import { ok } from "../../support/assert.ts";
import { Agent } from "../../../lib/agent/agent.ts";
import type { CommandLine } from "../../../lib/agent/config/agent_config.ts";
import { AgentLogger } from "../../../lib/agent/log/agent_logger.ts";
import { readSettings, resolveConfig } from "../../../lib/agent/config/config_validate.ts";
import { Address } from "../../../lib/base/address.ts";
import { encodeText } from "../../../lib/base/byte_text.ts";
import { LogLevel } from "../../../lib/base/ports.ts";
import { MessageType } from "../../../lib/memberlist/messages/message_type.ts";
import { createPing, encodePing } from "../../../lib/memberlist/messages/probe_messages.ts";
import { encodeAccusation, encodeAlive } from "../../../lib/memberlist/messages/state_messages.ts";
import { encodeUserEvent } from "../../../lib/serf/events/event_messages.ts";
import { encodeJoin, encodeLeave } from "../../../lib/serf/intents/intent_messages.ts";
import { encodeQuery, encodeQueryResponse } from "../../../lib/serf/queries/query_messages.ts";
import { encodeRelay } from "../../../lib/serf/queries/relay_message.ts";
import { MsgpackWriter } from "../../../lib/wire/msgpack_writer.ts";
import { FakePlatform, pass } from "../../support/fakes/platform.ts";
import { longTest } from "../../support/size.ts";

const MESSAGES = 20_000;
/** The maximum size of the log in bytes, at level TRACE. */
const BYTES_MAX = 400_000;
const SELF: CommandLine = { nodeName: "target", bind: "127.0.0.1" };
const PEER = Address.fromHost("127.18.0.1", 7946);

/** Appends a suspect or a dead message. */
function accuse(
  writer: MsgpackWriter,
  type: typeof MessageType.suspect | typeof MessageType.dead,
  incarnation: number,
  node: string,
  from: string,
  refused = false,
): void {
  encodeAccusation(writer, type, { incarnation, node, from, refused });
}

/** Appends message number `i`, with memberlist's type byte. */
type Forge = (writer: MsgpackWriter, i: number) => void;

const ipOf = (i: number) => Uint8Array.of(127, 18, i >> 8 & 255, i & 255);

function alive(writer: MsgpackWriter, node: string, incarnation: number, ip: Uint8Array, meta = ""): void {
  const vsn = Uint8Array.of(1, 5, 2, 2, 5, 5);
  encodeAlive(writer, { incarnation, node, addr: ip, port: 7946, meta: encodeText(meta), vsn });
}

function query(writer: MsgpackWriter, i: number, name: string): void {
  encodeQuery(writer.byte(MessageType.user), {
    lTime: BigInt(i + 1),
    id: i,
    addr: ipOf(i),
    port: 7946,
    sourceNode: `n${i}`,
    filters: [],
    flags: 0,
    relayFactor: 0,
    timeoutNs: 1e9,
    name,
    payload: encodeText(`node-${i}`),
  });
}

const FLOODS: Readonly<Record<string, Forge>> = {
  "members that join and are declared dead": (writer, i) => {
    const node = `node-${i >> 1}`;
    if (i % 2 === 0) alive(writer, node, 1, ipOf(i >> 1));
    else accuse(writer, MessageType.dead, 1, node, "other");
  },
  "members that join and whose process exits": (writer, i) => {
    const node = `node-${i >> 1}`;
    if (i % 2 === 0) alive(writer, node, 1, ipOf(i >> 1));
    else accuse(writer, MessageType.dead, 1, node, "other", true);
  },
  "one member that joins and leaves again and again": (writer, i) => {
    if (i % 2 === 0) alive(writer, "flapping", i, ipOf(1));
    else accuse(writer, MessageType.dead, i, "flapping", "flapping");
  },
  "one member whose tags keep changing": (writer, i) => alive(writer, "updating", i + 1, ipOf(1), `\xff${i}`),
  "two members with one name": (writer, i) => alive(writer, "twins", i + 1, ipOf(i)),
  "another member with our name": (writer, i) => alive(writer, "target", i + 1, ipOf(i)),
  "claims that this agent is suspect": (writer, i) =>
    accuse(writer, MessageType.suspect, i + 1, "target", `node-${i}`),
  "claims that this agent is dead": (writer, i) =>
    accuse(writer, MessageType.dead, i + 1, "target", `node-${i}`),
  "user events": (writer, i) => {
    const event = { lTime: BigInt(i + 1), name: `event-${i}`, payload: null, coalesce: i % 2 === 0 };
    encodeUserEvent(writer.byte(MessageType.user), event);
  },
  "old user events": (writer, i) => {
    const event = { lTime: BigInt(2 * MESSAGES - i), name: `event-${i}`, payload: null, coalesce: false };
    encodeUserEvent(writer.byte(MessageType.user), event);
  },
  "queries": (writer, i) => query(writer, i, `query-${i}`),
  "queries about keys": (writer, i) =>
    query(writer, i, i % 2 === 0 ? "_serf_install-key" : "_serf_list-keys"),
  "queries about name conflicts": (writer, i) => query(writer, i, "_serf_conflict"),
  "queries with unknown internal names": (writer, i) => query(writer, i, `_serf_${i}`),
  "responses to unknown queries": (writer, i) => {
    const response = { lTime: BigInt(i), id: i, from: `node-${i}`, flags: 0, payload: null };
    encodeQueryResponse(writer.byte(MessageType.user), response);
  },
  "join intents": (writer, i) =>
    encodeJoin(writer.byte(MessageType.user), { lTime: BigInt(i + 1), node: `node-${i}` }),
  "leave intents": (writer, i) =>
    encodeLeave(writer.byte(MessageType.user), {
      lTime: BigInt(i + 1),
      node: `node-${i}`,
      prune: i % 2 === 0,
    }),
  "leave intents about us": (writer, i) =>
    encodeLeave(writer.byte(MessageType.user), { lTime: BigInt(i + 1), node: "target", prune: true }),
  "messages to relay": (writer, i) => {
    const relay = {
      ip: ipOf(i),
      port: 7946,
      destName: `node-${i}`,
      inner: Uint8Array.of(MessageType.user, 1),
    };
    encodeRelay(writer.byte(MessageType.user), relay);
  },
  "pings for another node": (writer, i) => {
    const source = { sourceAddr: ipOf(i), sourcePort: 7946, sourceNode: `node-${i}` };
    encodePing(writer, { ...createPing(), seqNo: i, node: `node-${i}`, ...source });
  },
  "messages of an unknown type": (writer, i) => writer.byte(20 + i % 200).byte(i & 255),
  "Serf messages of an unknown type": (writer, i) => writer.byte(MessageType.user).byte(20 + i % 200),
  "truncated messages": (writer, i) => writer.byte(i % 14).byte(0x86).byte(0xa4),
};

/** The floods that take seconds each. */
const SLOW_FLOODS = /^members that join|^queries ./;

for (const [what, forge] of Object.entries(FLOODS)) {
  const test = SLOW_FLOODS.test(what) ? longTest : Deno.test;
  test(`log: ${MESSAGES} messages cause little log output: ${what}`, async () => {
    const bytes = await loggedBytes(forge);
    ok(bytes < BYTES_MAX, `${bytes} bytes`);
  });
}

/** Sends the messages within 20 seconds, and waits for a minute. @returns the size of the log. */
async function loggedBytes(forge: Forge): Promise<number> {
  const platform = new FakePlatform();
  const config = await resolveConfig(readSettings(SELF, platform, () => {}), platform, () => {});
  let bytes = 0;
  const logger = new AgentLogger(platform.clock, LogLevel.trace, (text) => bytes += encodeText(text).length);
  logger.openGate();
  const agent = await Agent.create(config, platform, logger);
  const writer = new MsgpackWriter(2_048);
  for (let i = 0; i < MESSAGES; i++) {
    writer.reset();
    forge(writer, i);
    agent.serf.memberlist.onPacket(PEER, writer.copy());
    if (i % 100 === 99) await pass(platform, 100);
  }
  await pass(platform, 60_000);
  agent.shutdown();
  logger.close();
  return bytes;
}
