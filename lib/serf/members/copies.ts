/**
 * Encodes the copies of a member's services. They follow the mark in its metadata, as one flat array with three values for
 * each copy. See protocol.md D.9.
 *
 * ```
 * service   its name, or the index of its tag among the member's tags
 * value     a string, or nil for the value of that tag
 * number    state + 8 * weight; the default weight is 0
 * ```
 */
import { WireError } from "../../base/errors.ts";
import { COPY_STATES, DEFAULT_WEIGHT, type ServiceCopy, WEIGHT_MAX } from "../../base/service_copy.ts";
import { MsgpackReader } from "../../wire/msgpack_reader.ts";
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";

type TagList = readonly (readonly [key: string, value: string])[];

const STATES_MAX = 8;
/** MessagePack has the integers below this one in one byte. */
const INDEX_LIMIT = 0x80;

const reader = new MsgpackReader();

/** @param tags in the order in which they are encoded. */
export function encodeCopies(copies: readonly ServiceCopy[], tags: TagList): Uint8Array {
  const writer = new MsgpackWriter().arrayHeader(3 * copies.length);
  for (const { service, value, state, weight } of copies) {
    const index = tags.findIndex(([key]) => key === service);
    const hasIndex = index >= 0 && index < INDEX_LIMIT;
    if (hasIndex) writer.uint(index);
    else writer.string(service);
    if (hasIndex && tags[index]![1] === value) writer.nil();
    else writer.string(value);
    writer.uint(COPY_STATES.indexOf(state) + STATES_MAX * (weight === DEFAULT_WEIGHT ? 0 : weight));
  }
  return writer.copy();
}

/** @returns undefined if the bytes are missing or malformed. Never throws. */
export function decodeCopies(bytes: Uint8Array, tags: TagList): ServiceCopy[] | undefined {
  if (bytes.length === 0) return undefined;
  try {
    reader.reset(bytes, 0);
    const copies = Array.from({ length: Math.floor(reader.arrayHeader() / 3) }, () => {
      const tag = bytes[reader.position]! < INDEX_LIMIT ? tags[reader.uint(INDEX_LIMIT)] : undefined;
      const service = tag?.[0] ?? reader.string();
      const value = tag !== undefined && reader.takeNil() ? tag[1] : reader.string();
      const number = reader.uint(STATES_MAX * (WEIGHT_MAX + 1) - 1);
      const state = COPY_STATES[number % STATES_MAX] ?? "unknown";
      return { service, value, state, weight: Math.floor(number / STATES_MAX) || DEFAULT_WEIGHT };
    });
    // Three bytes can repeat a long value.
    return copies.filter((copy, i) =>
      copies.findIndex(({ service, value }) => service === copy.service && value === copy.value) === i
    );
  } catch (error) {
    if (!(error instanceof WireError)) throw error;
    return undefined;
  }
}
