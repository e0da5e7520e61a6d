/**
 * Declarative MessagePack codecs. A message's type, defaults, encoder and decoder are all derived from a single
 * definition:
 *
 * ```ts
 * const FORCE_LEAVE = record({ node: ["Node", text], prune: ["Prune", flag] });
 * type ForceLeave = Of<typeof FORCE_LEAVE>; // { node: string; prune: boolean }
 * ```
 * Messages that an agent handles thousands of times per second use specialized codecs instead, which are about twice as
 * fast.
 */
import { NO_BYTES } from "../base/bytes.ts";
import type { MsgpackReader } from "./msgpack_reader.ts";
import type { MsgpackWriter } from "./msgpack_writer.ts";
import { StructFields } from "./struct_fields.ts";

/** How a value is encoded and decoded. */
export interface Codec<T> {
  /** Returns the value of a field that a message does not contain. */
  none(): T;
  /** @throws {WireError} if the value is malformed. */
  read(reader: MsgpackReader): T;
  write(writer: MsgpackWriter, value: T): void;
  /** True if a record does not contain the field when its value is the one of {@linkcode none}. */
  readonly isOptional?: boolean;
}

/** The type of the values of a codec. */
export type Of<C> = C extends Codec<infer T> ? T : never;

function codec<T>(
  none: () => T,
  read: (reader: MsgpackReader) => T,
  write: (writer: MsgpackWriter, value: T) => void,
): Codec<T> {
  return { none, read, write };
}

export const text: Codec<string> = codec(() => "", (r) => r.string(), (w, value) => w.string(value));
export const flag: Codec<boolean> = codec(() => false, (r) => r.bool(), (w, value) => w.bool(value));
export const int: Codec<number> = codec(() => 0, (r) => r.int(), (w, value) => w.int(value));
/** An unsigned integer of 64 bits. */
export const uint64: Codec<bigint> = codec(() => 0n, (r) => r.uint64(), (w, value) => w.uint64(value));
/** An unsigned integer of 64 bits. Values above 2^53-1 are a bigint. */
export const uint64OrBig: Codec<number | bigint> = codec<number | bigint>(
  () => 0,
  (r) => r.uint64OrBig(),
  (w, value) => w.uint64(value),
);
/** Bytes; empty for nil. Decoded bytes are valid only until the received message is overwritten. */
export const bytes: Codec<Uint8Array> = codec(
  () => NO_BYTES,
  (r) => r.bytes() ?? NO_BYTES,
  (w, value) => w.bytes(value),
);
/** Bytes or nil, which empty bytes are decoded to. Decoded bytes are valid only until the received message is overwritten. */
export const payload: Codec<Uint8Array | null> = codec<Uint8Array | null>(
  () => null,
  (r) => r.bytesOrNil(),
  (w, value) => w.bytes(value),
);

/** An integer from 0 to `max`. */
export function uint(max: number): Codec<number> {
  return codec(() => 0, (r) => r.uint(max), (w, value) => w.uint(value));
}

export const uint8: Codec<number> = uint(0xff);
export const uint16: Codec<number> = uint(0xffff);
export const uint32: Codec<number> = uint(0xffffffff);

/** A value or nil. */
export function nullable<T>({ read, write }: Codec<T>): Codec<T | null> {
  return codec<T | null>(
    () => null,
    (reader) => reader.takeNil() ? null : read(reader),
    (writer, value) => value === null ? writer.nil() : write(writer, value),
  );
}

/** Leaves the field out if it is false, 0 or an empty text, like `omitempty` in Go. */
export function omitEmpty<T>(codec: Codec<T>): Codec<T> {
  return { ...codec, isOptional: true };
}

/** A value that a record can lack. The field is left out if the value is undefined. */
export function optional<T>({ read, write }: Codec<T>): Codec<T | undefined> {
  return {
    none: () => undefined,
    read,
    write: (writer, value) => write(writer, value!),
    isOptional: true,
  };
}

export function list<T>(item: Codec<T>): Codec<readonly T[]> {
  return codec<readonly T[]>(
    () => [],
    (reader) => {
      const items: T[] = [];
      for (let left = reader.arrayHeader(); left > 0; left--) items.push(item.read(reader));
      return items;
    },
    (writer, items) => {
      writer.arrayHeader(items.length);
      for (const each of items) item.write(writer, each);
    },
  );
}

/** A map in the order of its entries. */
export function map<T>(value: Codec<T>): Codec<ReadonlyMap<string, T>> {
  return codec<ReadonlyMap<string, T>>(
    () => new Map(),
    (reader) => {
      const entries = new Map<string, T>();
      for (let left = reader.mapHeader(); left > 0; left--) {
        const key = reader.string();
        entries.set(key, value.read(reader));
      }
      return entries;
    },
    (writer, entries) => {
      writer.mapHeader(entries.size);
      for (const [key, each] of entries) value.write(writer.string(key), each);
    },
  );
}

// deno-lint-ignore no-explicit-any
type Fields = Readonly<Record<string, readonly [name: string, codec: Codec<any>]>>;
type OptionalKey<F extends Fields> = {
  [Key in keyof F]: undefined extends Of<F[Key][1]> ? Key : never;
}[keyof F];
type RecordOf<F extends Fields> =
  & { -readonly [Key in Exclude<keyof F, OptionalKey<F>>]: Of<F[Key][1]> }
  & { -readonly [Key in OptionalKey<F>]?: Of<F[Key][1]> };

/**
 * A Go struct. It is encoded as a map, with the names in ascending order. It is decoded from a map, from an array, or
 * from nil; unknown fields are ignored.
 * @param fields the fields in the order of the Go struct, each with its name there.
 */
export function record<const F extends Fields>(fields: F): Codec<RecordOf<F>> {
  const parts = Object.entries(fields).map(([key, [name, codec]]) => ({ key, name, codec }));
  const sorted = parts.toSorted((a, b) => a.name < b.name ? -1 : 1);
  const hasOptional = parts.some(({ codec }) => codec.isOptional);
  const struct = new StructFields(...parts.map(({ name }) => name));
  // All records share these defaults. To copy an object is much faster than to create it from entries.
  const defaults = Object.fromEntries(
    parts.map(({ key, codec }) => [key, codec.none()]).filter(([, value]) => value !== undefined),
  ) as RecordOf<F>;
  const none = () => ({ ...defaults });
  return {
    none,
    read(reader) {
      const value: Record<string, unknown> = none();
      reader.beginStruct(struct);
      for (let field = reader.nextField(); field >= 0; field = reader.nextField()) {
        const { key, codec } = parts[field]!;
        value[key] = codec.read(reader);
      }
      return value as RecordOf<F>;
    },
    write(writer, value: Readonly<Record<string, unknown>>) {
      const present = hasOptional
        ? sorted.filter(({ key, codec }) => !codec.isOptional || !isNone(codec, value[key]))
        : sorted;
      writer.mapHeader(present.length);
      for (const { key, name, codec } of present) codec.write(writer.string(name), value[key]);
    },
  };
}

/** A Go struct with a single field. The value is that of the field. */
export function single<T>(name: string, field: Codec<T>): Codec<T> {
  const struct = record({ value: [name, field] }) as Codec<{ value: T }>;
  return codec(field.none, (r) => struct.read(r).value, (w, value) => struct.write(w, { value }));
}

function isNone(codec: Codec<unknown>, value: unknown): boolean {
  const none = codec.none();
  return value === none || value instanceof Uint8Array && none instanceof Uint8Array && value.length === 0;
}
