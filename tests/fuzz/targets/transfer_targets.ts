/** The targets for the transfer of files: frames with their messages, and the list of a set. */
import { concatBytes } from "../../../lib/base/bytes.ts";
import { WireError } from "../../../lib/base/errors.ts";
import { decodeFileList, encodeFileList, type FileList } from "../../../lib/transfer/file_list.ts";
import { FileFrameReader, splitFrame } from "../../../lib/transfer/frames.ts";
import { decodeMessage, encodeMessage, PIECE_REPLY, PIECE_REQUEST } from "../../../lib/transfer/messages.ts";
import type { Codec } from "../../../lib/wire/record.ts";
import { encodeText } from "../../../lib/wire/text.ts";
import { ok } from "../../support/assert.ts";
import type { Target } from "../support/target.ts";

const HASH = "ab".repeat(32);
const REQUEST = {
  to: "web1",
  from: "web2",
  digest: HASH,
  wanted: Uint8Array.of(0xff, 1),
  isIsolated: true,
  windowBytes: 8192,
};
const REPLY = {
  index: 3,
  content: encodeText("content"),
  peers: ["web3", "web4"],
  isBusy: true,
  obeysWindow: true,
};

function messageTarget<T>(name: string, codec: Codec<T>, seeds: T[], words: string[]): Target {
  return {
    name,
    seeds: seeds.map((seed) => encodeMessage(codec, seed).slice()),
    words: words.map(encodeText),
    msgpackAt: 0,
    refusals: [WireError],
    begin: () => ({
      decode: (bytes, start, end) => decodeMessage(codec, bytes.subarray(start, end)),
      encode: (value) => encodeMessage(codec, value as T),
    }),
  };
}

function listOf(sizes: Record<string, number>): Uint8Array {
  const files = Object.entries(sizes).map(([name, bytes]) => ({
    name,
    bytes,
    pieces: Array.from({ length: Math.ceil(bytes / 100) }, () => ({ hash: HASH, bytes: 0 })),
  }));
  return encodeFileList({ pieceBytes: 100, files }).slice();
}

const LIST_TARGET: Target = {
  name: "list of files",
  seeds: [listOf({ "app.tar.gz": 250 }), listOf({ ".env": 0, a: 100, "b.sig": 1 })],
  words: ["/", "\\", "..", "\0", "-", "Name", "Size", "Files", "PieceSize", "Hashes"].map(encodeText),
  msgpackAt: 0,
  refusals: [WireError],
  begin: () => ({
    decode(bytes, start, end) {
      const list = decodeFileList(bytes.subarray(start, end));
      for (const { name, bytes, pieces } of list.files) {
        ok(!/[/\\:\0]|^\.*$/.test(name), `${name} is a path`);
        ok(pieces.reduce((sum, piece) => sum + piece.bytes, 0) === bytes, "the pieces are not the file");
      }
      return list;
    },
    encode: (list) => encodeFileList(list as FileList),
  }),
};

const FRAME_TARGET: Target = {
  name: "frame of a transfer",
  seeds: [0, 1].map((form) => concatBytes([Uint8Array.of(0xf5, 0, 0, 0, 41, form), new Uint8Array(40)])),
  words: [[0xf5], [0, 0, 0, 0], [0, 0, 0, 1], [0, 0, 0, 28], [0xff, 0xff, 0xff, 0xff]].map((word) =>
    Uint8Array.from(word)
  ),
  refusals: [WireError],
  begin: () => ({
    decode(bytes, start, end) {
      const input = bytes.subarray(start, end);
      const reader = new FileFrameReader(100);
      const length = reader.scan(input, input.length);
      ok(length <= input.length && reader.announcedBytes < 200, "the reader passes its limit");
      return splitFrame(input.subarray(0, length));
    },
  }),
};

export const TRANSFER_TARGETS: readonly Target[] = [
  FRAME_TARGET,
  messageTarget("request for a piece", PIECE_REQUEST, [REQUEST], [
    "To",
    "From",
    "Set",
    "Wanted",
    "Isolated",
    "Window",
  ]),
  messageTarget("reply with a piece", PIECE_REPLY, [REPLY], [
    "Index",
    "Content",
    "Peers",
    "Busy",
    "Windowed",
  ]),
  LIST_TARGET,
];
