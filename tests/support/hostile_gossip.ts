/** Hostile input for the gossip port of an agent, or of a member of the library, at a loopback address. */
import { ok } from "./assert.ts";
import { eventually, sleep } from "../lab/agents.ts";
import { encodeCompressed } from "../../lib/memberlist/messages/messages.ts";
import { lzwBoundBytes, lzwCompressInto } from "../../lib/wire/lzw.ts";
import { MsgpackWriter } from "../../lib/wire/msgpack_writer.ts";
import { injectMembers } from "../../scripts/measure/bench/inject.ts";
import { run } from "../../scripts/build/executable/run.ts";
import { concat } from "./fakes/rpc_stream.ts";
import { close, sendTo } from "./hostile_client.ts";
import { RUNTIMES } from "./member_runtimes.ts";
import { RunningChild } from "./running_child.ts";

export const GOSSIP = 7946;
/** Time limit until the target has closed all streams. Its own timeout for a gossip stream is ten seconds. */
export const STREAM_LIMIT_MS = 40_000;

/** A compress message with `plain` as its content. */
function compressed(plain: Uint8Array): Uint8Array {
  const target = new Uint8Array(lzwBoundBytes(plain.length));
  const length = lzwCompressInto(plain, 0, plain.length, target, 0);
  const writer = new MsgpackWriter(length + 64);
  encodeCompressed(writer, target.subarray(0, length));
  return writer.copy();
}

/** Sends compressed streams and packets that expand to as much as 60 MiB. */
export async function sendExpanding(host: string): Promise<void> {
  const large = compressed(new Uint8Array(60 << 20)); // more than the 20 MiB that are allowed
  const allowed = compressed(new Uint8Array(19 << 20).fill(6));
  for (let i = 0; i < 4; i++) {
    await sendTo(host, GOSSIP, large);
    await sendTo(host, GOSSIP, compressed(large));
  }
  await Promise.all(Array.from({ length: 4 }, () => sendTo(host, GOSSIP, allowed)));
  const socket = Deno.listenDatagram({ transport: "udp", hostname: "127.0.0.1", port: 0 });
  const packets = [compressed(new Uint8Array(1 << 20)), compressed(compressed(new Uint8Array(1 << 24)))];
  for (let i = 0; i < 500; i++) {
    await socket.send(packets[i % 2]!, { transport: "udp", hostname: host, port: GOSSIP });
    if (i % 20 === 0) await sleep(5);
  }
  socket.close();
}

const u32 = (value: number) => [value >>> 24, value >>> 16 & 0xff, value >>> 8 & 0xff, value & 0xff];
const word = (text: string) => [0xa0 | text.length, ...new TextEncoder().encode(text)];

/** Headers that announce much data. Little data follows them. */
export const LIES: readonly (readonly number[])[] = [
  [6, 0x82, ...word("Nodes"), 0xce, ...u32(1 << 20), ...word("UserStateLen"), 0xce, ...u32(20 << 20)],
  [6, 0x81, ...word("UserStateLen"), 0xce, ...u32(0xffffffff)],
  [8, 0x81, ...word("UserMsgLen"), 0xce, ...u32(20 << 20)],
  [9, 0x81, ...word("Buf"), 0xdb, ...u32(0xffffffff)],
  [9, 0x81, ...word("Buf"), 0xdb, ...u32(39 << 20)],
  [6, 0xdf, ...u32(0xffffffff)],
  [6, 0xdd, ...u32(0x7fffffff), 0x01],
  [10, ...u32(20 << 20)],
  [0xf4, 0xff, 0x61],
];

export async function sendLies(host: string): Promise<void> {
  const messages = Array.from(
    { length: 20 },
    (_, i) => LIES.map((lie) => new Uint8Array([...lie, ...new Array<number>(2000).fill(i)])),
  );
  await Promise.all(messages.flat().map((message) => sendTo(host, GOSSIP, message)));
}

/** The first bytes of a list, a map and a long list in MessagePack. */
export const OPENERS = [0x91, 0x81, 0xdc];

/** Sends values that are nested millions of levels deep. */
export async function sendNested(host: string): Promise<void> {
  for (const opener of OPENERS) {
    const message = concat([Uint8Array.of(6), new Uint8Array(8 << 20).fill(opener)]);
    await sendTo(host, GOSSIP, message);
    await sendTo(host, GOSSIP, compressed(message));
  }
  const socket = Deno.listenDatagram({ transport: "udp", hostname: "127.0.0.1", port: 0 });
  for (let i = 0; i < 200; i++) {
    const packet = new Uint8Array(60_000).fill([7, 9, 0x91, 0x81][i % 4]!);
    packet[0] = [0, 1, 4, 7, 8, 9][i % 6]!;
    await socket.send(packet, { transport: "udp", hostname: host, port: GOSSIP });
    if (i % 10 === 0) await sleep(5);
  }
  socket.close();
}

/**
 * Opens 200 streams, and sends a byte of `message` on them every 100 ms. A quarter of them close their sending side instead.
 * @returns the streams, which are still open.
 */
export async function drip(host: string, port: number, message: Uint8Array): Promise<Deno.Conn[]> {
  const conns = await Promise.all(Array.from({ length: 200 }, () => Deno.connect({ hostname: host, port })));
  await Promise.all(conns.slice(150).map((conn) => conn.closeWrite()));
  for (const byte of message) {
    await Promise.all(conns.slice(0, 150).map((conn) => conn.write(Uint8Array.of(byte)).catch(() => 0)));
    await sleep(100);
  }
  return conns;
}

/** Sends slow and half-open streams, and waits until the target has ended them all. */
export async function sendSlowly(host: string): Promise<void> {
  const conns = await drip(host, GOSSIP, Uint8Array.from(LIES[0]!));
  let ended = 0;
  for (const conn of conns) void conn.read(new Uint8Array(64)).catch(() => null).then(() => ended++);
  await eventually("all dripping gossip streams are ended", STREAM_LIMIT_MS, () => ended === conns.length);
  conns.forEach(close);
}

/** Opens a stream, sends `beginning`, and keeps the stream open. Opens a new one whenever the agent closes it. */
async function occupy(host: string, beginning: Uint8Array, isOver: () => boolean): Promise<void> {
  while (!isOver()) {
    const conn = await Deno.connect({ hostname: host, port: GOSSIP });
    const ended = conn.read(new Uint8Array(64)).catch(() => null);
    try {
      for (let at = 0; at < beginning.length;) at += await conn.write(beginning.subarray(at));
    } catch {
      // The agent can close the stream at any time.
    }
    while (!isOver() && await Promise.race([ended, sleep(200).then(() => "open")]) === "open");
    close(conn);
  }
}

/**
 * Occupies the streams of the target, and sends push/pulls from the same address.
 * @param mustAnswer true if the target must answer each of them during the attack.
 */
export async function occupyStreams(host: string, mustAnswer = true): Promise<void> {
  const unfinished = new Uint8Array(17 << 20);
  unfinished.set(LIES[0]!);
  for (const [count, beginning] of [[3, unfinished], [1200, new Uint8Array(0)]] as const) {
    let isOver = false;
    const occupiers = Array.from({ length: count }, () => occupy(host, beginning, () => isOver));
    await sleep(2000);
    const answers: number[] = [];
    for (let i = 0; i < 10; i++) answers.push(await injectMembers(host, 0, 0).catch(() => 0));
    isOver = true;
    await Promise.all(occupiers);
    ok(
      !mustAnswer || answers.every((bytes) => bytes > 0),
      `${count} streams: the answers have ${answers} bytes`,
    );
  }
}

/** Connects 20 times for each message, sends it, and resets the connection. Deno cannot reset one, so this runs in Node.js. */
const RESETS = `const [host, ...messages] = process.argv.slice(1);
for (const hex of messages) for (let i = 0; i < 20; i++) {
  const socket = require("node:net").connect(${GOSSIP}, host, () => {
    if (hex === "") socket.resetAndDestroy();
    else socket.write(Buffer.from(hex, "hex"), () => socket.resetAndDestroy());
  });
}`;

/** Resets connections as a port scan does: at once, within a request, and before the reply to a whole one. */
export async function sendResets(host: string): Promise<void> {
  // The last message is a push/pull without members.
  const result = await run("/", "node", ["--eval", RESETS, host, "", "0682a54e", "0680"]);
  ok(result.ok, result.text);
}

/** Resets a connection, and ends. */
const RESETTING_SERVER = `require("node:net").createServer((socket) => {
  socket.resetAndDestroy();
  process.exit(0);
}).listen(${GOSSIP}, "127.9.0.0", () => console.log("listening"));`;

/** Tells the target of a member on this host that resets connections, and waits until the target has called it. */
export async function resetCalls(host: string): Promise<void> {
  const server = new RunningChild(RUNTIMES.node[0], ["--eval", RESETTING_SERVER], "/");
  try {
    ok(await server.until("listening", STREAM_LIMIT_MS), server.stderr);
    await injectMembers(host, 1, GOSSIP);
    await server.ended(STREAM_LIMIT_MS);
  } finally {
    await server.kill();
  }
}
