/**
 * Encodes and decodes RPC headers (interfaces.md 3.1). The codecs are handwritten for speed, because every message has
 * a header. The bodies are defined in messages.ts.
 *
 * ```
 * message         header                     followed by a body
 * request         {Command: str, Seq: u64}   for most commands
 * response        {Error: str, Seq: u64}     for some commands
 * stream record   {Error: "", Seq: u64}      always
 * ```
 * An empty `Error` means success. In a stream record, `Seq` identifies the request that started the stream.
 *
 * A header or body can be a map keyed by the Go field names, an array in the Go field order, or nil. Missing fields
 * default to 0, false or empty.
 */
import type { MsgpackReader } from "../wire/msgpack_reader.ts";
import { MsgpackWriter } from "../wire/msgpack_writer.ts";
import { StructFields } from "../wire/struct_fields.ts";

/**
 * A request's sequence number, from 0 to 2^64-1. The client chooses it and the reply echoes it. Values above 2^53-1 are
 * represented as bigints.
 */
export type Seq = number | bigint;

export interface RequestHeader {
  command: string;
  seq: Seq;
}

const REQUEST_HEADER = new StructFields("Command", "Seq");

export function encodeRequestHeader(writer: MsgpackWriter, command: string, seq: Seq): void {
  writer.mapHeader(2).string("Command").string(command).string("Seq").uint64(seq);
}

/**
 * Decodes the header of a request into an existing object.
 * @returns false if the value has neither a `Command` nor a `Seq`.
 * @throws {WireError} if the header is malformed. Do not use `into` after an error.
 */
export function decodeRequestHeader(reader: MsgpackReader, into: RequestHeader): boolean {
  into.command = "";
  into.seq = 0;
  let hasField = false;
  reader.beginStruct(REQUEST_HEADER);
  for (let field = reader.nextField(); field >= 0; field = reader.nextField()) {
    if (field === 0) into.command = reader.string();
    else into.seq = reader.uint64OrBig();
    hasField = true;
  }
  return hasField;
}

/** The header of a response or stream record. */
export interface ResponseHeader {
  seq: Seq;
  /** The error message, or "" on success. */
  error: string;
}

const RESPONSE_HEADER = new StructFields("Seq", "Error");
/** The pre-encoded start of every successful response and stream record (`82 a5 "Error" a0 a3 "Seq"`). */
const SUCCESS = new MsgpackWriter(16, "new").mapHeader(2).string("Error").string("").string("Seq").copy();

/** Appends a response header. @param error the error message, or "" on success. */
export function encodeResponseHeader(writer: MsgpackWriter, seq: Seq, error: string): void {
  if (error === "") writer.raw(SUCCESS);
  else writer.mapHeader(2).string("Error").string(error).string("Seq");
  writer.uint64(seq);
}

/**
 * Decodes the header of a response or record into an existing object.
 * @throws {WireError} if the header is malformed. Do not use `into` after an error.
 */
export function decodeResponseHeader(reader: MsgpackReader, into: ResponseHeader): void {
  into.seq = 0;
  into.error = "";
  reader.beginStruct(RESPONSE_HEADER);
  for (let field = reader.nextField(); field >= 0; field = reader.nextField()) {
    if (field === 0) into.seq = reader.uint64OrBig();
    else into.error = reader.string();
  }
}
