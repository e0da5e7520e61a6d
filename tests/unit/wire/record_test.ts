/** Messages that are described once. */
import { deepEqual, equal, throws } from "../../support/assert.ts";
import { MsgpackReader } from "../../../lib/wire/msgpack_reader.ts";
import { MsgpackWriter } from "../../../lib/wire/msgpack_writer.ts";
import * as codec from "../../../lib/wire/record.ts";

const MEMBER = codec.record({ name: ["Name", codec.text], port: ["Port", codec.uint(0xffff)] });
const MESSAGE = codec.record({
  isLast: ["Last", codec.flag],
  id: ["ID", codec.uint64OrBig],
  lTime: ["LTime", codec.uint64],
  tags: ["Tags", codec.map(codec.text)],
  members: ["Members", codec.list(MEMBER)],
  payload: ["Payload", codec.payload],
  count: ["Count", codec.int],
  hint: ["Hint", codec.optional(codec.text)],
});
const FULL = {
  isLast: true,
  id: 2n ** 64n - 1n,
  lTime: 7n,
  tags: new Map([["role", "web"], ["dc", ""]]),
  members: [{ name: "a", port: 7946 }, { name: "b", port: 0 }],
  payload: Uint8Array.of(1, 2),
  count: -3,
  hint: "x",
};

function encode<T>(described: codec.Codec<T>, value: T): Uint8Array {
  const writer = new MsgpackWriter(64, "new");
  described.write(writer, value);
  return writer.copy();
}

function decode<T>(described: codec.Codec<T>, bytes: Uint8Array): T {
  return described.read(new MsgpackReader().reset(bytes));
}

Deno.test("record() decodes what it has encoded", () => {
  deepEqual(decode(MESSAGE, encode(MESSAGE, FULL)), FULL);
});

Deno.test("record() writes a map with Go's names in ascending order, without optional fields that are undefined", () => {
  const names = (value: typeof FULL | codec.Of<typeof MESSAGE>) => {
    const reader = new MsgpackReader().reset(encode(MESSAGE, value));
    return Array.from({ length: reader.mapHeader() }, () => {
      const name = reader.string();
      reader.skip();
      return name;
    });
  };
  deepEqual(names(FULL), ["Count", "Hint", "ID", "LTime", "Last", "Members", "Payload", "Tags"]);
  deepEqual(names(MESSAGE.none()), ["Count", "ID", "LTime", "Last", "Members", "Payload", "Tags"]);
});

Deno.test("record() decodes an array with the values in Go's order, and nil", () => {
  const writer = new MsgpackWriter();
  writer.arrayHeader(2).string("a").uint(7946);
  deepEqual(decode(MEMBER, writer.copy()), { name: "a", port: 7946 });
  deepEqual(decode(MEMBER, new MsgpackWriter().nil().copy()), { name: "", port: 0 });
});

Deno.test("record() ignores unknown fields, and gives missing fields their defaults", () => {
  const writer = new MsgpackWriter();
  writer.mapHeader(2).string("Unknown").arrayHeader(1).uint(1).string("Name").string("a");
  deepEqual(decode(MEMBER, writer.copy()), { name: "a", port: 0 });
  const none = MESSAGE.none();
  equal(none.tags.size + none.members.length, 0);
  equal(none.hint, undefined);
});

Deno.test("record() refuses values of another type and values outside of their range", () => {
  for (const port of [65_536, "7946"]) {
    const writer = new MsgpackWriter().mapHeader(1).string("Port");
    if (typeof port === "number") writer.uint(port);
    else writer.string(port);
    throws(() => decode(MEMBER, writer.copy()), /out of range|expected an integer/);
  }
});

Deno.test("single() encodes a bare value as a struct with one field, and decodes it again", () => {
  const name = codec.single("Name", codec.text);
  deepEqual(encode(name, "a"), encode(codec.record({ name: ["Name", codec.text] }), { name: "a" }));
  equal(decode(name, encode(name, "a")), "a");
  equal(decode(name, new MsgpackWriter().nil().copy()), "");
});

Deno.test("nullable() writes null as nil, and keeps empty bytes", () => {
  const value = codec.nullable(codec.bytes);
  deepEqual([...encode(value, null)], [0xc0]);
  equal(decode(value, Uint8Array.of(0xc0)), null);
  equal(decode(value, encode(value, new Uint8Array(0)))?.length, 0);
});

Deno.test("omitEmpty() leaves out false, 0 and empty values", () => {
  const described = codec.record({
    flag: ["Flag", codec.omitEmpty(codec.flag)],
    count: ["Count", codec.omitEmpty(codec.int)],
    text: ["Text", codec.omitEmpty(codec.text)],
    bytes: ["Bytes", codec.omitEmpty(codec.bytes)],
  });
  const empty = { flag: false, count: 0, text: "", bytes: new Uint8Array(0) };
  deepEqual([...encode(described, empty)], [0x80]);
  const full = { flag: true, count: 1, text: "a", bytes: Uint8Array.of(0) };
  deepEqual(decode(described, encode(described, full)), full);
});
