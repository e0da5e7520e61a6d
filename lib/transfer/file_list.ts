/**
 * Encodes and decodes the list of files in a transfer. Files are transferred in pieces. The list contains the name and
 * size of each file, and the SHA-256 hash of each piece. See protocol.md D.16.
 */
import { Buffer } from "node:buffer";
import { WireError } from "../base/errors.ts";
import { MsgpackReader } from "../wire/msgpack_reader.ts";
import { MsgpackWriter } from "../wire/msgpack_writer.ts";
import { bytes, int, list, record, text, uint } from "../wire/record.ts";
import { faultOfFiles, FILES_MAX, type NamedSize, PIECE_BYTES, SET_BYTES_MAX } from "./file_set.ts";

const HASH_BYTES = 32;
export const PIECES_MAX = SET_BYTES_MAX / PIECE_BYTES + FILES_MAX;
/** Enough for the piece hashes and the file names. */
export const LIST_BYTES_MAX = PIECES_MAX * HASH_BYTES + 4_096;

const LIST = record({
  pieceBytes: ["PieceSize", uint(PIECE_BYTES)],
  files: ["Files", list(record({ name: ["Name", text], bytes: ["Size", int] }))],
  hashes: ["Hashes", bytes],
});

export interface Piece {
  /** In hexadecimal. */
  readonly hash: string;
  readonly bytes: number;
}

export interface ListedFile extends NamedSize {
  readonly pieces: readonly Piece[];
}

export interface FileList {
  readonly pieceBytes: number;
  readonly files: readonly ListedFile[];
}

export function hexOf(hash: Uint8Array): string {
  return Buffer.from(hash).toString("hex");
}

/** A text that is equal for files with equal contents, or undefined if the list lacks the file. */
export function contentOf({ files }: FileList, name: string): string | undefined {
  return files.find((file) => file.name === name)?.pieces.map(({ hash }) => hash).join("");
}

/** The names of the files that were added, removed or modified between two lists. */
export function changedNames(a: FileList, b: FileList): string[] {
  const names = new Set([...a.files, ...b.files].map(({ name }) => name));
  return [...names].filter((name) => contentOf(a, name) !== contentOf(b, name));
}

export function encodeFileList({ pieceBytes, files }: FileList): Uint8Array {
  const hashes = Buffer.from(files.flatMap(({ pieces }) => pieces.map(({ hash }) => hash)).join(""), "hex");
  const writer = new MsgpackWriter(hashes.length + 4_096);
  LIST.write(writer, { pieceBytes, files, hashes });
  return writer.view();
}

/** @throws {WireError} */
export function decodeFileList(encoded: Uint8Array): FileList {
  const { pieceBytes, files, hashes } = LIST.read(new MsgpackReader().reset(encoded, 0, encoded.length));
  const fault = faultOfFiles(files, SET_BYTES_MAX);
  if (fault !== "") throw new WireError(fault);
  const countOf = ({ bytes }: NamedSize) => Math.ceil(bytes / pieceBytes);
  const count = files.reduce((sum, file) => sum + countOf(file), 0);
  if (count > PIECES_MAX || count * HASH_BYTES !== hashes.length) {
    throw new WireError("the number of hashes does not match the file sizes");
  }
  let at = 0;
  const nextHash = () => hexOf(hashes.subarray(at, at += HASH_BYTES));
  const piecesOf = (file: NamedSize) =>
    Array.from({ length: countOf(file) }, (_, index) => ({
      hash: nextHash(),
      bytes: Math.min(pieceBytes, file.bytes - index * pieceBytes),
    }));
  return { pieceBytes, files: files.map((file) => ({ ...file, pieces: piecesOf(file) })) };
}
