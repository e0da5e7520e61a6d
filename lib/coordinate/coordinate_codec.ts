/**
 * The wire format for network coordinates. When a node answers a direct UDP ping, it includes its coordinate in the
 * ack. See protocol.md D.12.
 *
 * ```
 * ack payload   01 (version) | coordinate
 * coordinate    84 (a map of 4) "Adjustment" f64, "Error" f64, "Height" f64, "Vec" [f64 ...]
 * ```
 * With 8 dimensions, the ack payload is 130 bytes.
 */
import { WireError } from "../base/errors.ts";
import type { MsgpackReader } from "../wire/msgpack_reader.ts";
import type { MsgpackWriter } from "../wire/msgpack_writer.ts";
import { StructFields } from "../wire/struct_fields.ts";
import { type Coordinate, emptyCoordinate, type MutableCoordinate } from "./coordinate.ts";

/** The version of this format: the first byte of the payload in an ack to a ping. */
export const COORDINATE_PAYLOAD_VERSION = 1;

// The field names in the order of HashiCorp's struct. A message can also contain only the values, in this order.
const FIELDS = new StructFields("Vec", "Error", "Adjustment", "Height");

export function encodeCoordinateInto(writer: MsgpackWriter, coordinate: Coordinate): void {
  writer.mapHeader(4);
  writer.string("Adjustment").float64(coordinate.adjustment);
  writer.string("Error").float64(coordinate.error);
  writer.string("Height").float64(coordinate.height);
  writer.string("Vec").arrayHeader(coordinate.vec.length);
  for (const component of coordinate.vec) writer.float64(component);
}

/**
 * Decodes a coordinate. The number of dimensions is not checked, and values can be infinite or NaN.
 * {@linkcode CoordinateClient} refuses such coordinates.
 * @param into receives the values, and is returned.
 * @throws {WireError} when the input is not a coordinate. Some values of `into` can already have changed.
 */
export function decodeCoordinate(reader: MsgpackReader, into = emptyCoordinate()): MutableCoordinate {
  let dimensions = 0;
  into.error = 0;
  into.adjustment = 0;
  into.height = 0;
  reader.beginStruct(FIELDS);
  for (let field = reader.nextField(); field >= 0; field = reader.nextField()) {
    if (field === 0) dimensions = readVectorInto(reader, into.vec);
    else if (field === 1) into.error = reader.float();
    else if (field === 2) into.adjustment = reader.float();
    else into.height = reader.float();
  }
  into.vec.length = dimensions;
  return into;
}

/** Appends the payload of an ack to a ping: the version byte and the coordinate. */
export function encodeCoordinatePayloadInto(writer: MsgpackWriter, coordinate: Coordinate): void {
  writer.byte(COORDINATE_PAYLOAD_VERSION);
  encodeCoordinateInto(writer, coordinate);
}

/**
 * Decodes the payload of an ack to a ping.
 * @param into receives the coordinate, and is returned.
 * @throws {WireError} when the payload is empty, has another version, or contains no valid coordinate.
 */
export function decodeCoordinatePayload(
  reader: MsgpackReader,
  payload: Uint8Array,
  into?: MutableCoordinate,
): MutableCoordinate {
  if (payload.length === 0) throw new WireError("the payload is empty", 0);
  const version = payload[0]!;
  if (version !== COORDINATE_PAYLOAD_VERSION) {
    throw new WireError(`unsupported ping version: ${version}`, 0);
  }
  return decodeCoordinate(reader.reset(payload, 1), into);
}

/** Reads a list of numbers into the start of `vec`. @returns the length of the list. */
function readVectorInto(reader: MsgpackReader, vec: number[]): number {
  // A hostile message cannot make this loop long. arrayHeader() checks the count against the number of remaining bytes.
  const count = reader.arrayHeader();
  for (let i = 0; i < count; i++) vec[i] = reader.float();
  return count;
}
