/** Stateful targets: a complete memberlist that receives packets and streams from hosts outside the cluster. */
import { Address } from "../../../lib/base/address.ts";
import { WireError } from "../../../lib/base/errors.ts";
import { SeededRandom } from "../../../lib/base/seeded_random.ts";
import { Keyring } from "../../../lib/memberlist/network/keyring.ts";
import {
  compressMessage,
  MessageType,
  STREAM_DECOMPRESSED_BYTES_MAX,
} from "../../../lib/memberlist/messages/messages.ts";
import { StreamFrameReader } from "../../../lib/memberlist/network/stream_frame_reader.ts";
import {
  type StreamDirection,
  StreamFrames,
  type StreamFramesConfig,
} from "../../../lib/memberlist/network/stream_frames.ts";
import { Label } from "../../../lib/wire/label.ts";
import { concat } from "../../golden/sample.ts";
import { compound, ping, World } from "../../support/fakes/memberlist.ts";
import { attempted } from "../support/attempted.ts";
import { Digest } from "../support/digest.ts";
import type { Subject, Target } from "../support/target.ts";
import { bytes, written } from "./family.ts";
import { CAPTURED, MEMBERLIST_CODECS } from "./memberlist_targets.ts";
import { MESSAGES_MAX, plainLabelEnd, userMessagesIn } from "./unwrapping.ts";

const QUIET = { probeIntervalMs: 1e9, pushPullIntervalMs: 0, gossipNodes: 0 };
const KEYRING = new Keyring([new Uint8Array(32).fill(3)]);
const SENDER = Address.fromHost("127.0.0.9", 7946);
/** Limit for the packets sent in response to one packet. */
const PACKETS_SENT_MAX = 8;
/** Limit for the log lines of a batch. All packets of a batch arrive at the same time. */
const LINES_MAX = 100;

/** The first byte of an input selects the kind of cluster that receives the packet. */
const ways = { plain: 0, sealed: 1, unsealed: 2, labelled: 3, both: 4, otherLabel: 5 } as const;
const LABEL = new Label("foo");

function seal(plain: Uint8Array, random: SeededRandom, aad: Uint8Array = new Uint8Array(0)): Uint8Array {
  const sealed = new Uint8Array(plain.length + 64);
  return sealed.slice(0, KEYRING.sealInto(sealed, 0, plain, aad, random));
}

/** Wraps `packet` for this kind of cluster. */
function wrap(way: number, packet: Uint8Array, random: SeededRandom): Uint8Array {
  if (way === ways.sealed) return seal(packet, random);
  if (way === ways.both) return concat(LABEL.header, seal(packet, random, LABEL.bytes));
  if (way === ways.otherLabel) return concat(LABEL.header, seal(packet, random));
  return packet;
}

/** The user messages that the cluster must deliver. */
function expectedMessages(way: number, packet: Uint8Array): Uint8Array[] {
  if (way === ways.unsealed || way === ways.otherLabel) return [];
  const start = way === ways.labelled ? plainLabelEnd(packet, LABEL) : 0;
  const isLabelled = way === ways.plain && packet[0] === MessageType.label;
  return start === undefined || isLabelled ? [] : userMessagesIn(packet.subarray(start));
}

function newWorlds(): readonly World[] {
  const plain = new World({ options: QUIET });
  const sealed = new World({ options: QUIET, keyring: KEYRING });
  const labelled = new World({ options: { ...QUIET, label: LABEL.text } });
  const both = new World({ options: { ...QUIET, label: LABEL.text }, keyring: KEYRING });
  return [plain, sealed, sealed, labelled, both, both];
}

/** More requests than the receiver answers for one packet. */
const PINGS = compound(...Array.from({ length: 40 }, (_, seqNo) => ping({ seqNo })));

const userMessage = Uint8Array.of(MessageType.user, 0x68);
const MANY = compound(...Array.from({ length: 250 }, () => userMessage));
/**
 * Packets with more messages or more nested wrappers than the receiver accepts, and packets with exactly the accepted
 * number.
 */
const WRAPPED = [
  PINGS,
  compound(MANY, MANY, MANY),
  compound(
    MANY,
    compound(MANY),
    userMessage,
    userMessage,
    userMessage,
    userMessage,
    userMessage,
    userMessage,
    userMessage,
    userMessage,
    userMessage,
    userMessage,
  ),
  ...[7, 8, 9, 10].map((depth) => {
    let packet: Uint8Array = compound(userMessage, userMessage);
    for (let i = 1; i < depth; i++) packet = compound(userMessage, packet, userMessage);
    return packet;
  }),
  compound(userMessage, compressed(userMessage), userMessage),
  compound(
    compressed(compound(...Array.from({ length: 20 }, () => compound(userMessage, new Uint8Array(4000))))),
    userMessage,
  ),
  compound(...Array.from({ length: 9 }, () => compressed(concat(userMessage, new Uint8Array(8000))))),
  compressed(compressed(compressed(userMessage))),
  // A wrong decoder would read the bytes after the last message as another message.
  concat(compound(Uint8Array.of(0, 2, 1)), userMessage),
].map((bytes) => ({ isStream: false, bytes }));

function compressed(message: Uint8Array): Uint8Array {
  return written((writer) => compressMessage(writer, message, false));
}

const packets: Target = {
  name: "UDP packet",
  seeds: [...CAPTURED, ...WRAPPED].filter((sample) => !sample.isStream).flatMap((
    sample,
  ) => [
    concat(Uint8Array.of(ways.plain), sample.bytes),
    concat(Uint8Array.of(ways.sealed), sample.bytes),
    concat(Uint8Array.of(ways.unsealed), sample.bytes),
    concat(Uint8Array.of(ways.labelled), LABEL.header, sample.bytes),
    concat(Uint8Array.of(ways.both), sample.bytes),
    concat(Uint8Array.of(ways.otherLabel), sample.bytes),
  ]),
  words: [...Object.values(MessageType).map((type) => Uint8Array.of(type)), Uint8Array.of(7, 2, 0, 1, 0, 1)],
  msgpackAt: 2,
  isStateful: true,
  refusals: [],
  begin: packetSubject,
};

function packetSubject(): Subject {
  const worlds = newWorlds();
  const random = new SeededRandom(1, "nonces");
  return {
    decode(input, start, end) {
      const way = (input[start] ?? 0) % worlds.length;
      const world = worlds[way]!;
      const packet = input.subarray(Math.min(end, start + 1), end);
      world.memberlist.onPacket(SENDER, wrap(way, packet, random));
      const sent = world.transport.take().length;
      const received = world.delegate.userMessages.splice(0);
      if (sent > PACKETS_SENT_MAX) throw new Error(`${sent} packets were sent in response to one`);
      const expected = expectedMessages(way, packet);
      if (new Digest(received).hash !== new Digest(expected).hash) {
        throw new Error(
          `${received.length} messages were delivered, which differ from the ${expected.length} expected ones`,
        );
      }
      if (received.length > MESSAGES_MAX) throw new Error(`${received.length} messages were in one packet`);
      const bytesReceived = received.reduce((sum, message) => sum + message.length, 0);
      // Nested wrappers can contain the same bytes at several depths, but only once at each depth.
      if (bytesReceived > packet.length + (1 << 16)) {
        throw new Error(`${bytesReceived} bytes came out of one packet`);
      }
      world.delegate.pings.length = 0;
      world.delegate.events.length = 0;
      return undefined;
    },
    finish() {
      for (const world of worlds) {
        if (world.logger.lines.length > LINES_MAX) {
          throw new Error(`${world.logger.lines.length} lines were logged`);
        }
        world.runFor(5_000);
      }
    },
  };
}

const frames = new StreamFrames({
  label: new Label(""),
  compression: true,
  keyring: undefined,
  random: new SeededRandom(1),
});

/** Maximum size of a decompressed stream of `length` bytes. A code of 12 bits stands for at most 3838 bytes. */
const inflatedMax = (length: number) => Math.min(STREAM_DECOMPRESSED_BYTES_MAX, 2600 * length) + 4096;

const STREAMS = CAPTURED.filter((sample) => sample.isStream).map((sample) => sample.bytes);

const streams: Target = {
  name: "TCP stream",
  seeds: STREAMS,
  words: [Uint8Array.of(9), Uint8Array.of(6), Uint8Array.of(10), Uint8Array.of(0xf4, 1, 0x61)],
  msgpackAt: 1,
  refusals: [WireError],
  weightMax: inflatedMax,
  begin: () => ({
    decode(input, start, end) {
      const stream = input.subarray(start, end);
      checkFrames(stream);
      return frames.decode(stream, "request");
    },
    encode: (message) => delimited(frames, message as Uint8Array, "request"),
  }),
  generated: bytes.filter((message) => message.length > 0),
};

/**
 * Checks that an encrypted message ends where its length says, and that a reader does not wait for more than
 * the limit.
 */
function checkSealedEnd(stream: Uint8Array, direction: StreamDirection): void {
  // An empty label is refused immediately.
  if (stream[0] === MessageType.label && stream[1] === 0) return;
  const labelBytes = direction === "request" && stream[0] === MessageType.label ? 2 + (stream[1] ?? 0) : 0;
  const sealed = stream.subarray(labelBytes);
  if (sealed[0] !== MessageType.encrypt || sealed.length < 5) return;
  const length = new DataView(sealed.buffer, sealed.byteOffset).getUint32(1);
  // A message beyond the limit counts as complete: it is refused immediately.
  const whole = length > SEALED_BYTES_MAX ? stream.length : labelBytes + 5 + length;
  const expected = whole > stream.length ? 0 : whole;
  const reader = sealedFrames.newFrameReader(direction);
  for (let length = 0; length < labelBytes + 5; length++) {
    if (reader.scan(stream, length) !== 0) throw new Error(`a message ends before byte ${length}`);
  }
  const end = reader.scan(stream, stream.length);
  if (end !== expected) throw new Error(`the message ends at ${end}, not at ${expected}`);
}

/** Encodes a message, and checks that its reader finds the end although another byte follows. */
function delimited(wrapper: StreamFrames, message: Uint8Array, direction: StreamDirection): Uint8Array {
  const stream = wrapper.encode(message, direction);
  const followed = concat(stream, Uint8Array.of(0xff));
  // This stream is valid. Other targets test invalid labels.
  if (wrapper.newFrameReader(direction).scan(followed, followed.length) !== stream.length) {
    throw new Error("the end of a valid message is not found");
  }
  return stream;
}

/**
 * Checks the end that the reader finds for a message:
 *
 * - The reader finds an end for each message that can be decoded.
 * - The end does not depend on the pieces in which the message arrives.
 * - The decoder needs no bytes after the end.
 */
function checkFrames(stream: Uint8Array): void {
  for (const isEncrypted of [false, true]) {
    const whole = new StreamFrameReader(true, isEncrypted).scan(stream, stream.length);
    const reader = new StreamFrameReader(true, isEncrypted);
    const step = 1 + stream.length % 13;
    for (let length = 0; length < stream.length + step; length += step) {
      const here = Math.min(length, stream.length);
      const end = reader.scan(stream, here);
      if (end === 0) continue;
      // A malformed message counts as complete with the bytes read so far.
      if (end !== whole && !(end === here && whole === stream.length)) {
        throw new Error(`a message ends at ${end} when read in pieces, and at ${whole} when read at once`);
      }
      break;
    }
    if (!isEncrypted && whole !== 1 && whole < stream.length) checkNothingMissed(stream, whole);
  }
}

function checkNothingMissed(stream: Uint8Array, end: number): void {
  const codec = MEMBERLIST_CODECS.get(stream[0]!);
  if (codec === undefined) return;
  const outcomes = [end, stream.length].map((length) => {
    if (length === 0) return -1;
    try {
      return new Digest(codec.decode(stream.subarray(0, length), 1, length)).hash;
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      return -1;
    }
  });
  if (outcomes[0] !== outcomes[1]) throw new Error(`the message does not end at ${end}`);
}

const SEALING: StreamFramesConfig = {
  label: LABEL,
  compression: false,
  keyring: KEYRING,
  random: { below: () => 0, uniform: () => 0, fill: (nonce) => nonce.fill(9) },
};
const sealedFrames = new StreamFrames(SEALING);
/** The frames of a cluster with the same keys and another label. */
const otherFrames = new StreamFrames({ ...SEALING, label: new Label("fop") });

function isSame(a: Uint8Array, b: Uint8Array): boolean {
  return new Digest(a).hash === new Digest(b).hash;
}

/** Limit for an encrypted payload: 20 MiB. */
const SEALED_BYTES_MAX = 20 * 1024 * 1024;
/** False lengths of encrypted frames. */
const FALSE_SEALED_LENGTHS = [0, 28, 29, 0x10000, SEALED_BYTES_MAX, SEALED_BYTES_MAX + 1, 0xffffffff].map((
  length,
) => Uint8Array.of(10, length >>> 24, length >>> 16, length >>> 8, length));

const sealedStreams: Target = {
  name: "sealed TCP stream",
  seeds: [
    ...STREAMS.map((stream) => sealedFrames.encode(stream, "reply")),
    ...FALSE_SEALED_LENGTHS.map((head) => concat(head, new Uint8Array(40))),
    Uint8Array.of(10, 0, 0, 0),
  ],
  words: [Uint8Array.of(10), ...FALSE_SEALED_LENGTHS],
  refusals: [WireError],
  weightMax: inflatedMax,
  begin: () => ({
    decode(input, start, end) {
      const stream = input.subarray(start, end);
      checkSealedEnd(stream, "reply");
      checkSealedEnd(stream, "request");
      return sealedFrames.decode(stream, "reply");
    },
    encode(message) {
      const request = delimited(sealedFrames, message as Uint8Array, "request");
      const reply = delimited(sealedFrames, message as Uint8Array, "reply");
      if (!isSame(sealedFrames.decode(request, "request"), message as Uint8Array)) {
        throw new Error("a request changes when it is encoded and decoded");
      }
      for (
        const refuse of [
          () => sealedFrames.decode(reply, "request"),
          () => sealedFrames.decode(request, "reply"),
          () => otherFrames.decode(request, "request"),
          () => otherFrames.decode(reply, "reply"),
        ]
      ) {
        if (attempted(refuse).refusal === undefined) {
          throw new Error("a stream without the right label is accepted");
        }
      }
      return reply;
    },
  }),
  // A message that begins like a compressed message would be decompressed.
  generated: bytes.filter((message) => message.length > 0 && message[0] !== MessageType.compress),
};

const exchanges: Target = {
  name: "TCP exchange",
  seeds: STREAMS,
  words: [Uint8Array.of(9), Uint8Array.of(6), Uint8Array.of(0)],
  msgpackAt: 1,
  isStateful: true,
  refusals: [],
  begin: () => {
    const world = new World({ options: QUIET });
    return {
      decode(input, start, end) {
        const reply = world.exchange(SENDER, input.subarray(start, end));
        world.transport.packets.length = world.delegate.userMessages.length = 0;
        world.delegate.remoteStates.length = world.delegate.events.length = 0;
        // Only the length is the result, because the reply can list some hundred nodes of earlier cases.
        return reply?.length;
      },
      finish() {
        if (world.logger.lines.length > LINES_MAX) {
          throw new Error(`${world.logger.lines.length} lines were logged`);
        }
        world.runFor(5_000);
      },
    };
  },
};

export const MEMBERLIST_PEER_TARGETS: readonly Target[] = [packets, streams, sealedStreams, exchanges];
