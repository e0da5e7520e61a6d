/** Targets for memberlist's messages. */
import { nodesOf } from "../../support/push_pull_nodes.ts";
import * as fc from "fast-check";
import * as messages from "../../../lib/memberlist/messages/messages.ts";
import { MessageType } from "../../../lib/memberlist/messages/messages.ts";
import type { MsgpackWriter } from "../../../lib/wire/msgpack_writer.ts";
import { leafMessages } from "../../golden/leaves.ts";
import { fromHex, SAMPLES } from "../../golden/sample.ts";
import type { Target } from "../support/target.ts";
import { bytes, type Codec, codec, family, flag, payload, text, u16, u32, written } from "./family.ts";

/** The golden messages, without their wrappers. */
export const LEAVES: readonly Uint8Array[] = leafMessages().filter((leaf) => leaf.length < 2000);
/** The golden packets and streams, as captured. */
export const CAPTURED: readonly { readonly isStream: boolean; readonly bytes: Uint8Array }[] = SAMPLES.map(
  ({ transport, hex }) => ({ isStream: transport !== "udp", bytes: fromHex(hex) }),
).filter((sample) => sample.bytes.length < 4000);
const WORDS = ["Node", "SeqNo", "SourceAddr", "Addr", "Meta", "Vsn", "Incarnation", "From", "Algo", "Buf"];

const LIMITS = { seqNo: 0xffffffff, incarnation: 0xffffffff, port: 0xffff, sourcePort: 0xffff, algo: 0 };

/** Wraps a decoder that fills an object. */
function filling<T extends object>(
  create: () => T,
  decode: (bytes: Uint8Array, start: number, end: number, into: T) => void,
): (bytes: Uint8Array, start: number, end: number) => T {
  return (input, start, end) => {
    const into = create();
    decode(input, start, end, into);
    return into;
  };
}

/** Appends a message without its type byte, because the caller has already written that byte. */
function body(writer: MsgpackWriter, write: (writer: MsgpackWriter) => void): void {
  writer.raw(written(write).subarray(1));
}

const source = { sourceAddr: bytes, sourcePort: u16, sourceNode: text };
const accusation = fc.record({ incarnation: u32, node: text, from: text, refused: flag });
const vsn: fc.Arbitrary<Uint8Array> = fc.oneof(
  fc.constant(new Uint8Array(0)),
  fc.uint8Array({ minLength: 6, maxLength: 8 }),
);
const node = fc.record({
  name: text,
  addr: bytes,
  port: u16,
  meta: bytes,
  incarnation: u32,
  state: fc.nat(5),
  vsn,
});

const pushPull = codec<{ join: boolean; userState: Uint8Array; nodes: readonly messages.PushPullNode[] }>({
  decode(input, start, end) {
    const message = new messages.PushPullMessage(input.subarray(start - 1, end));
    return { join: message.join, userState: message.userState, nodes: nodesOf(message) };
  },
  encode: (writer, { join, userState, nodes }) => {
    body(writer, (inner) => {
      const header = { join, nodes: nodes.length, userStateLen: userState.length };
      messages.encodePushPullHeader(inner, header);
      for (const each of nodes) messages.encodePushPullNode(inner, each);
      inner.raw(userState);
    });
  },
  // The decoder accepts states that do not exist. The encoder never writes them.
  isWritable: ({ nodes }) => nodes.every((each) => each.state >= 0),
  generated: fc.record({ join: flag, userState: bytes, nodes: fc.array(node, { maxLength: 4 }) }),
});

/** memberlist's messages, except push/pull. */
export const MEMBERLIST_CODECS: ReadonlyMap<number, Codec> = new Map<number, Codec>([
  [
    MessageType.ping,
    codec({
      decode: filling(messages.createPing, messages.decodePing),
      encode: (writer, ping) => body(writer, (inner) => messages.encodePing(inner, ping)),
      generated: fc.record({ seqNo: u32, node: text, hold: flag, ask: bytes, at: text, ...source }),
    }),
  ],
  [
    MessageType.indirectPing,
    codec({
      decode: messages.decodeIndirectPing,
      encode: (writer, ping) => body(writer, (inner) => messages.encodeIndirectPing(inner, ping)),
      generated: fc.record({ seqNo: u32, target: bytes, port: u16, node: text, nack: flag, ...source }),
    }),
  ],
  [
    MessageType.ack,
    codec({
      decode: filling(messages.createAck, messages.decodeAck),
      encode: (writer, ack) =>
        body(writer, (inner) => messages.encodeAck(inner, ack.seqNo, ack.payload, ack.hold, ack.answer)),
      generated: fc.record({ seqNo: u32, payload, hold: flag, answer: payload }),
    }),
  ],
  [
    MessageType.nack,
    codec({
      decode: messages.decodeNack,
      encode: (writer, seqNo) => body(writer, (inner) => messages.encodeNack(inner, seqNo)),
      generated: u32,
    }),
  ],
  ...([MessageType.suspect, MessageType.dead] as const).map(
    (type): [number, Codec] => [
      type,
      codec({
        decode: messages.decodeAccusation,
        encode: (writer, message) => {
          body(writer, (inner) => messages.encodeAccusation(inner, type, message));
        },
        generated: accusation,
      }),
    ],
  ),
  [
    MessageType.alive,
    codec({
      decode: filling(messages.createAlive, messages.decodeAlive),
      encode: (writer, alive) => body(writer, (inner) => messages.encodeAlive(inner, alive)),
      generated: fc.record({ incarnation: u32, node: text, addr: bytes, port: u16, meta: bytes, vsn }),
    }),
  ],
  [
    MessageType.compress,
    codec({
      decode: messages.decodeCompressed,
      encode: (writer, buf) => body(writer, (inner) => messages.encodeCompressed(inner, buf)),
      generated: bytes,
    }),
  ],
  [
    MessageType.err,
    codec({
      decode: messages.decodeErr,
      encode: (writer, error) => body(writer, (inner) => messages.encodeErr(inner, error)),
      generated: text,
    }),
  ],
  [
    MessageType.user,
    codec({
      decode: (input, start, end) => messages.decodeUserStream(input.subarray(start - 1, end)),
      encode: (writer, message) => {
        body(writer, (inner) => {
          messages.encodeUserHeader(inner, message.length);
          inner.raw(message);
        });
      },
      generated: bytes,
    }),
  ],
]);

const memberlistMessages = await family("memberlist message", MEMBERLIST_CODECS, LEAVES, WORDS, LIMITS);
/** A target of its own, because it is the largest message that a host outside the cluster can send. */
const pushPulls = await family(
  "push/pull",
  new Map([[MessageType.pushPull, pushPull]]),
  [
    written((writer) => {
      messages.encodePushPullHeader(writer, { join: true, nodes: 1, userStateLen: 2 });
      const addr = Uint8Array.of(127, 0, 0, 1);
      const six = Uint8Array.of(1, 5, 2, 2, 5, 5);
      messages.encodePushPullNode(writer, {
        name: "n",
        addr,
        port: 7946,
        meta: addr,
        incarnation: 1,
        state: 0,
        vsn: six,
      });
      writer.raw(addr.subarray(0, 2));
    }),
    ...LEAVES.filter((leaf) => leaf[0] === MessageType.pushPull),
  ],
  ["Nodes", "UserStateLen", "Join", "State", ...WORDS],
  LIMITS,
);

export const MEMBERLIST_TARGETS: readonly Target[] = [memberlistMessages, pushPulls];
