/** Targets with several messages of one protocol. The first byte selects the message. */
import { fc } from "../../support/property.ts";
import { WireError } from "../../../lib/base/errors.ts";
import { MsgpackWriter } from "../../../lib/wire/msgpack_writer.ts";
import { decodeText } from "../../../lib/wire/text.ts";
import { fromHex } from "../../golden/sample.ts";
import type { Subject, Target } from "../support/target.ts";

/** Decoder, encoder and generator of one message. */
export interface Codec<T = unknown> {
  /** @param start the start of the body, after the byte that selects the message. */
  decode(bytes: Uint8Array, start: number, end: number): T;
  /** Appends the body, without the byte that selects the message. */
  encode?(writer: MsgpackWriter, value: T): void;
  /** Whether a value can be encoded. @default {always} */
  isWritable?(value: T): boolean;
  readonly generated?: fc.Arbitrary<T>;
}

/** Removes the type parameter, so that codecs of different messages fit into one table. */
export function codec<T>(parts: Codec<T>): Codec {
  return parts as Codec;
}

/** A decoded message. */
interface Named {
  readonly type: number;
  readonly value: unknown;
}

export function written(write: (writer: MsgpackWriter) => void): Uint8Array {
  const writer = new MsgpackWriter(256);
  write(writer);
  return writer.copy();
}

/** The largest valid values of numeric fields, by the field's name in the decoded message. */
export type Limits = Readonly<Record<string, number>>;

/**
 * Creates the target of a family.
 *
 * @param seeds complete messages, first byte included.
 * @param limits the limits of numeric fields. The decoders must refuse larger numbers.
 */
export async function family(
  name: string,
  codecs: ReadonlyMap<number, Codec>,
  seeds: readonly Uint8Array[],
  words: readonly string[],
  limits: Limits = {},
): Promise<Target> {
  const generated = [...codecs].filter(([, each]) => each.generated !== undefined).map(([type, each]) =>
    each.generated!.map((value) => ({ type, value }))
  );
  return {
    name,
    seeds: [...await excessive(codecs, limits), ...seeds],
    words: [...words.map((word) => new TextEncoder().encode(word)), ...LOADED],
    msgpackAt: 1,
    isWidenable: true,
    refusals: [WireError],
    ...(generated.length > 0 && { generated: fc.oneof(...generated) }),
    begin: () => familySubject(codecs, limits),
  };
}

function familySubject(codecs: ReadonlyMap<number, Codec>, limits: Limits): Subject {
  return {
    decode(bytes, start, end) {
      const type = start < end ? bytes[start]! : -1;
      const codec = codecs.get(type);
      if (codec === undefined) throw new WireError("no such message", start);
      const value = codec.decode(bytes, start + 1, end);
      checkNumbers(value, limits);
      return { type, value };
    },
    encode(named) {
      const { type, value } = named as Named;
      const { encode, isWritable } = codecs.get(type)!;
      if (encode === undefined || isWritable?.(value) === false) return undefined;
      return written((writer) => encode(writer.byte(type), value));
    },
  };
}

/** Messages in which one number exceeds its limit. The decoders must refuse all these messages. */
async function excessive(codecs: ReadonlyMap<number, Codec>, limits: Limits): Promise<Uint8Array[]> {
  const messages: Uint8Array[] = [];
  for (const [type, { encode, generated }] of codecs) {
    if (encode === undefined || generated === undefined) continue;
    for (const value of await fc.sample(generated, { seed: 1, numRuns: 2 })) {
      for (const each of exceeding(value, limits)) {
        messages.push(written((writer) => encode(writer.byte(type), each)));
      }
    }
  }
  return messages;
}

/** Copies of a value, each with one number beyond its limit. */
function* exceeding(value: unknown, limits: Limits): Generator<unknown> {
  if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) return;
  for (const [name, field] of Object.entries(value)) {
    const most = limits[name];
    const copies = most === undefined ? exceeding(field, limits) : [most + 1];
    for (const copy of copies) {
      yield Array.isArray(value) ? value.with(Number(name), copy) : { ...value, [name]: copy };
    }
  }
}

function checkNumbers(value: unknown, limits: Limits): void {
  if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) return;
  for (const [name, field] of Object.entries(value)) {
    const most = limits[name];
    if (most !== undefined && typeof field === "number" && !(field >= 0 && field <= most)) {
      throw new Error(`${name} is ${field}`);
    }
    checkNumbers(field, limits);
  }
}

/** Bytes with a meaning in the formats: headers, lengths, type bytes. */
const LOADED = [
  ...fromHex("00017f80818f90919fa0a1bfc0c1c2c3c4c5c6c7c9cacbcccdcecfd0d3d4d8d9dadbdcdddedfe0fff40a0c0907"),
].map((byte) => Uint8Array.of(byte));

/** Generators for the types of the wire format, in the form that decoders return. */
export const bytes: fc.Arbitrary<Uint8Array> = fc.oneof(
  fc.uint8Array({ maxLength: 40, size: "max" }),
  fc.nat(5000).map((length) => new Uint8Array(length).fill(length)),
);
export const payload: fc.Arbitrary<Uint8Array | null> = fc.option(bytes);
export const u8 = upTo(0xff);
export const u16 = upTo(0xffff);
export const u32 = upTo(0xffffffff);
export const u53 = fc.oneof(u32, upTo(Number.MAX_SAFE_INTEGER));
export const u64 = fc.bigInt({ min: 0n, max: 2n ** 64n - 1n });
export const flag = fc.boolean();
/** Text of the wire format. All byte sequences are valid. */
export const text: fc.Arbitrary<string> = fc.oneof(
  fc.string({ maxLength: 20 }),
  fc.uint8Array({ maxLength: 40, size: "max" }).map((any) => decodeText(any, 0, any.length)),
);
export const texts = fc.array(text, { maxLength: 5 });
export const textMap = fc.array(fc.tuple(text, text), { maxLength: 5 }).map((pairs) => new Map(pairs));
export const float = fc.double();

/** Generates numbers from 0 to `max`. A third of them are `max` itself. */
function upTo(max: number): fc.Arbitrary<number> {
  return fc.oneof(fc.integer({ min: 0, max }), fc.integer({ min: 0, max }), fc.constant(max));
}
