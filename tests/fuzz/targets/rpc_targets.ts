/** Targets of the RPC protocol: frames, and the bodies of requests and responses. */
import * as fc from "fast-check";
import { WireError } from "../../../lib/base/errors.ts";
import { FrameDecoder } from "../../../lib/rpc/frame_decoder.ts";
import * as headers from "../../../lib/rpc/headers.ts";
import { RPC_COMMANDS } from "../../../lib/rpc/commands.ts";
import { LOG_RECORD, QUERY_RECORD } from "../../../lib/rpc/messages.ts";
import { decodeValueMap } from "../../../lib/rpc/rpc_value.ts";
import { depthOf, encodeValueMap, NESTED_VALUES, VALUE_DEPTH_MAX, valueMaps } from "./rpc_values.ts";
import { MsgpackReader } from "../../../lib/wire/msgpack_reader.ts";
import type { MsgpackWriter } from "../../../lib/wire/msgpack_writer.ts";
import type { Codec as Message } from "../../../lib/wire/record.ts";
import golden from "../../golden/rpc_conversations.json" with { type: "json" };
import { concat, fromHex, toHex } from "../../golden/sample.ts";
import { Digest } from "../support/digest.ts";
import type { Target } from "../support/target.ts";
import {
  bytes,
  type Codec,
  codec,
  family,
  flag,
  float,
  text,
  textMap,
  texts,
  u53,
  u8,
  written,
} from "./family.ts";

/** The requests of the golden conversations. */
export const SENT = golden.conversations.map(({ sent }) => fromHex(sent));
/** The responses of the golden conversations. */
export const RECEIVED = golden.conversations.map(({ received }) => fromHex(received)).filter((all) =>
  all.length > 0
);
const FRAME_BYTES_MAX = 1 << 16;
/** Names with a meaning in the protocol. */
export const RPC_WORDS = [
  "Command",
  "Seq",
  "Error",
  "Version",
  "AuthKey",
  "Members",
  "Tags",
  "Payload",
  "Timeout",
  "ID",
  "Name",
  "Event",
  "members",
  "stats",
  "stream",
  "monitor",
  "query",
  "members-filtered",
  "stop",
  "*",
  "leave",
  "install-key",
];

/** The consecutive values of a stream. @throws {WireError} for malformed input. */
function framesOf(stream: Uint8Array, chunkBytes: number): Uint8Array[] {
  const decoder = new FrameDecoder();
  const frames: Uint8Array[] = [];
  for (let at = 0; at < stream.length; at += chunkBytes) {
    const chunk = stream.slice(at, at + chunkBytes);
    decoder.push(chunk);
    while (decoder.next(FRAME_BYTES_MAX)) frames.push(decoder.bytes.slice(decoder.start, decoder.end));
    decoder.retain();
    // The caller can reuse the buffer after the call, so a frame must not be a view of this buffer.
    chunk.fill(0xc1);
    if (decoder.ownBytes > 2 * (stream.length + 4096)) throw new Error(`it holds ${decoder.ownBytes} bytes`);
  }
  return frames;
}

const frames: Target = {
  name: "RPC frame",
  seeds: [...SENT, ...RECEIVED],
  words: [],
  msgpackAt: 0,
  refusals: [WireError],
  begin: () => ({
    decode(input, start, end) {
      const stream = input.subarray(start, end);
      const whole = outcomeOf(() => framesOf(stream, Math.max(1, stream.length)));
      const cut = outcomeOf(() => framesOf(stream, 1 + stream.length % 17));
      if (whole.hash !== cut.hash) throw new Error("what comes in pieces is understood otherwise");
      if (whole.error !== undefined) throw whole.error;
      if (new Digest(valuesOf(stream)).hash !== whole.hash) throw new Error("these are not the values");
      return whole.frames;
    },
    // An incomplete value at the end is not part of the frames.
    encode: (value) => concat(...value as Uint8Array[]),
  }),
  generated: fc.array(valueMaps.map((map) => written((writer) => encodeValueMap(writer, map))), {
    maxLength: 6,
  }),
};

/** Like {@linkcode framesOf}, but with a reader that skips one value after the other. */
function valuesOf(stream: Uint8Array): Uint8Array[] {
  const values: Uint8Array[] = [];
  reader.reset(stream);
  for (let start = 0; start < stream.length; start = reader.position) {
    try {
      reader.skip();
    } catch (error) {
      if (error instanceof WireError) break;
      throw error;
    }
    values.push(stream.slice(start, reader.position));
  }
  return values;
}

/** The frames or the error. Equal frames have an equal hash. */
function outcomeOf(decode: () => Uint8Array[]): { hash: number; frames?: Uint8Array[]; error?: WireError } {
  try {
    const frames = decode();
    return { hash: new Digest(frames).hash, frames };
  } catch (error) {
    if (!(error instanceof WireError)) throw error;
    return { hash: new Digest(error.message).hash, error };
  }
}

const reader = new MsgpackReader();

/** Creates a codec for a body that is decoded by a reader. */
function bodied<T>(
  decode: (reader: MsgpackReader, bytes: Uint8Array) => T,
  encode?: (writer: MsgpackWriter, value: T) => void,
  generated?: fc.Arbitrary<T>,
): Codec {
  return codec<T>({
    decode: (input, start, end) => decode(reader.reset(input, start, end), input),
    ...(encode !== undefined && { encode }),
    ...(generated !== undefined && { generated }),
  });
}

/** Creates a codec for a message that is described once. */
function described<T>({ read, write }: Message<T>, generated?: fc.Arbitrary<T>): Codec {
  return bodied(read, write, generated);
}

const seq = fc.oneof(u53, fc.bigInt({ min: 1n << 53n, max: (1n << 64n) - 1n }));
const int32 = fc.integer({ min: -0x80000000, max: 0x7fffffff });
const addresses = fc.record({ addresses: texts, replay: flag });

/**
 * The encoders write an empty payload as a string, which is decoded as nil. Only an empty array is decoded as
 * empty bytes.
 */
const nilIfEmpty = (payload: Uint8Array | null) => payload?.length === 0 ? null : payload;
const bytesOrNil = bytes.map(nilIfEmpty);

/** Decodes an empty payload as nil, because the encoders cannot write empty bytes. */
function withNilPayload<T extends { readonly payload: Uint8Array | null }>(
  decode: (reader: MsgpackReader) => T,
): (reader: MsgpackReader) => T {
  return (reader) => {
    const request = decode(reader);
    return { ...request, payload: nilIfEmpty(request.payload) };
  };
}

const REQUESTS: readonly Codec[] = [
  bodied(
    (from) => {
      const header = { command: "", seq: 0 as headers.Seq };
      headers.decodeRequestHeader(from, header);
      return header;
    },
    (writer, header) => headers.encodeRequestHeader(writer, header.command, header.seq),
    fc.record({ command: text, seq }),
  ),
  described(RPC_COMMANDS.handshake.request, int32),
  described(RPC_COMMANDS.auth.request, text),
  described(RPC_COMMANDS["force-leave"].request, fc.record({ node: text, prune: flag })),
  described(RPC_COMMANDS.join.request, addresses),
  described(
    RPC_COMMANDS["members-filtered"].request,
    fc.record({ tags: textMap, status: text, name: text }),
  ),
  described(RPC_COMMANDS.monitor.request, text),
  described(RPC_COMMANDS.stream.request, fc.record({ types: text, wantsGaps: flag })),
  described(RPC_COMMANDS.stop.request, seq),
  described(RPC_COMMANDS.tags.request, fc.record({ set: textMap, remove: texts })),
  described(RPC_COMMANDS["get-coordinate"].request, text),
  bodied(
    withNilPayload(RPC_COMMANDS.event.request.read),
    RPC_COMMANDS.event.request.write,
    fc.record({ name: text, payload: bytesOrNil, coalesce: flag }),
  ),
  bodied(
    withNilPayload(RPC_COMMANDS.query.request.read),
    RPC_COMMANDS.query.request.write,
    fc.record({
      filterNodes: texts,
      filterTags: textMap,
      requestAck: flag,
      relayFactor: u8,
      timeoutNs: fc.integer({ min: -1e15, max: 1e15 }),
      name: text,
      payload: bytesOrNil,
      progress: flag,
    }),
  ),
  described(RPC_COMMANDS.respond.request, fc.record({ id: seq, payload: bytes })),
  described(RPC_COMMANDS["install-key"].request, text),
];

const REPLIES: readonly Codec[] = [
  bodied(
    (from) => {
      const header = { seq: 0 as headers.Seq, error: "" };
      headers.decodeResponseHeader(from, header);
      return header;
    },
    (writer, header) => headers.encodeResponseHeader(writer, header.seq, header.error),
    fc.record({ seq, error: text }),
  ),
  described(RPC_COMMANDS.join.reply, fc.maxSafeInteger()),
  described(RPC_COMMANDS.members.reply),
  described(RPC_COMMANDS.stats.reply),
  described(
    RPC_COMMANDS["get-coordinate"].reply,
    fc.record({
      coordinate: fc.record({
        vec: fc.array(float, { maxLength: 9 }),
        error: float,
        adjustment: float,
        height: float,
      }),
      isKnown: flag,
    }),
  ),
  described(LOG_RECORD, text),
  described(RPC_COMMANDS["list-keys"].reply),
  described(
    QUERY_RECORD,
    fc.record({ type: text, from: text, payload: bytes, names: texts }, {
      requiredKeys: ["type", "from", "payload"],
    }),
  ),
  bodied(
    (from, input) => {
      const map = decodeValueMap(from, input);
      if (depthOf(map) > VALUE_DEPTH_MAX) throw new Error(`${depthOf(map)} levels came out`);
      return map;
    },
    encodeValueMap,
    valueMaps,
  ),
];

/** The golden values that one of the codecs can decode. The number of the codec precedes each value. */
function seedsOf(codecs: readonly Codec[], streams: readonly Uint8Array[]): Uint8Array[] {
  const values = new Map(
    streams.flatMap((stream) => framesOf(stream, 4096)).map((value) => [toHex(value), value]),
  );
  return [...values.values()].flatMap((value) =>
    codecs.flatMap((each, type) => {
      try {
        each.decode(value, 0, value.length);
        return [concat(Uint8Array.of(type), value)];
      } catch {
        return [];
      }
    })
  );
}

const wellFramed = SENT.filter((stream) => outcomeOf(() => framesOf(stream, 4096)).error === undefined);
const requests = await family(
  "RPC request",
  new Map(REQUESTS.entries()),
  seedsOf(REQUESTS, wellFramed),
  RPC_WORDS,
  {
    relayFactor: 0xff,
  },
);
const deep = NESTED_VALUES.map((value) => concat(Uint8Array.of(REPLIES.length - 1), value));
const replySeeds = [...seedsOf(REPLIES, RECEIVED), ...deep];
const MEMBER_LIMITS = {
  port: 0xffff,
  protocolMin: 0xff,
  protocolMax: 0xff,
  protocolCur: 0xff,
  delegateMin: 0xff,
  delegateMax: 0xff,
  delegateCur: 0xff,
};
const answers = await family("RPC reply", new Map(REPLIES.entries()), replySeeds, RPC_WORDS, MEMBER_LIMITS);

export const RPC_TARGETS: readonly Target[] = [frames, requests, answers];
