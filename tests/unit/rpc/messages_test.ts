import { deepEqual, equal, throws } from "../../support/assert.ts";
import { decode, decodeMulti } from "@msgpack/msgpack";
import { WireError } from "../../../lib/base/errors.ts";
import * as headers from "../../../lib/rpc/headers.ts";
import { RPC_COMMANDS } from "../../../lib/rpc/commands.ts";
import { LOG_RECORD } from "../../../lib/rpc/messages.ts";
import { StatsEncoder } from "../../../lib/rpc/stats_encoding.ts";
import { decodeValue } from "../../../lib/rpc/rpc_value.ts";
import { MsgpackReader } from "../../../lib/wire/msgpack_reader.ts";
import type { Codec } from "../../../lib/wire/record.ts";
import { encoded } from "../../support/rpc_conversation.ts";

const reader = (bytes: Uint8Array) => new MsgpackReader().reset(bytes);
const bytes = (...values: number[]) => Uint8Array.from(values);
const ascii = (text: string) => Array.from(text, (char) => char.charCodeAt(0));

Deno.test("encodeResponseHeader() writes the bytes of Serf 0.9.4", () => {
  deepEqual(
    encoded((writer) => headers.encodeResponseHeader(writer, 1, "")),
    bytes(0x82, 0xa5, ...ascii("Error"), 0xa0, 0xa3, ...ascii("Seq"), 1),
  );
  deepEqual(
    encoded((writer) => headers.encodeResponseHeader(writer, 0xffffffffffffffffn, "x")).slice(-9),
    bytes(0xcf, ...new Array(8).fill(0xff)),
  );
});

Deno.test("decodeRequestHeader() returns the encoded header, with any sequence number", () => {
  for (const seq of [0, 1, 127, 128, 2 ** 32, Number.MAX_SAFE_INTEGER, 2n ** 53n, 2n ** 64n - 1n]) {
    const header = { command: "stale", seq: 7 as headers.Seq };
    headers.decodeRequestHeader(
      reader(encoded((writer) => headers.encodeRequestHeader(writer, "members", seq))),
      header,
    );
    deepEqual(header, { command: "members", seq });
  }
});

Deno.test("decodeRequestHeader() gives missing fields their zero values, not the previous header's values", () => {
  const header = { command: "leave", seq: 9 as headers.Seq };
  headers.decodeRequestHeader(reader(bytes(0x80)), header);
  deepEqual(header, { command: "", seq: 0 });
});

Deno.test("RPC: request bodies are decoded correctly, also by a general MessagePack decoder", () => {
  const tags = new Map([["role", "w.*"], ["dc", ""]]);
  const check = <T>(message: Codec<T>, value: T, fields: unknown) => {
    const body = encoded((w) => message.write(w, value));
    deepEqual(decode(body), fields);
    deepEqual(message.read(reader(body)), value);
  };
  check(RPC_COMMANDS.handshake.request, 1, { Version: 1 });
  check(RPC_COMMANDS.auth.request, "k", { AuthKey: "k" });
  check(RPC_COMMANDS["force-leave"].request, { node: "n", prune: true }, { Node: "n", Prune: true });
  check(RPC_COMMANDS.join.request, { addresses: ["a", "b"], replay: true }, {
    Existing: ["a", "b"],
    Replay: true,
  });
  check(RPC_COMMANDS["members-filtered"].request, { tags, status: "s", name: "n" }, {
    Tags: { role: "w.*", dc: "" },
    Status: "s",
    Name: "n",
  });
  check(RPC_COMMANDS.monitor.request, "info", { LogLevel: "info" });
  check(RPC_COMMANDS.stream.request, { types: "*" }, { Type: "*" });
  check(RPC_COMMANDS.stream.request, { types: "*", wantsGaps: true }, { Gaps: true, Type: "*" });
  check(RPC_COMMANDS.stop.request, 5, { Stop: 5 });
  check(RPC_COMMANDS.tags.request, { set: tags, remove: ["x"] }, {
    Tags: { role: "w.*", dc: "" },
    DeleteTags: ["x"],
  });
  check(RPC_COMMANDS["get-coordinate"].request, "n", { Node: "n" });
});

Deno.test("nil, an empty map and an empty array are bodies with zero values", () => {
  for (const body of [bytes(0xc0), bytes(0x80), bytes(0x90)]) {
    equal(RPC_COMMANDS.handshake.request.read(reader(body)), 0);
    equal(RPC_COMMANDS.auth.request.read(reader(body)), "");
    deepEqual(RPC_COMMANDS["force-leave"].request.read(reader(body)), { node: "", prune: false });
    deepEqual(RPC_COMMANDS.join.request.read(reader(body)), { addresses: [], replay: false });
    const filter = { tags: new Map(), status: "", name: "" };
    deepEqual(RPC_COMMANDS["members-filtered"].request.read(reader(body)), filter);
    equal(RPC_COMMANDS.stop.request.read(reader(body)), 0);
    deepEqual(RPC_COMMANDS.tags.request.read(reader(body)), { set: new Map(), remove: [] });
  }
});

Deno.test("RPC: the version in a handshake must be a 32-bit integer", () => {
  const version = (...body: number[]) => RPC_COMMANDS.handshake.request.read(reader(bytes(...body)));
  throws(() => version(0x91, 0xce, 0x80, 0, 0, 0), WireError);
  throws(() => version(0x91, 0xa1, 65), WireError);
  equal(version(0x91, 0xd2, 0x80, 0, 0, 0), -0x80000000);
});

Deno.test("RPC: replies are decoded correctly, also by a general MessagePack decoder", () => {
  const joined = encoded((w) => RPC_COMMANDS.join.reply.write(w, 3));
  deepEqual(decode(joined), { Num: 3 });
  equal(RPC_COMMANDS.join.reply.read(reader(joined)), 3);

  const stats = { agent: { name: "x" }, tags: {} };
  const statsBody = encoded((w) => new StatsEncoder().encode(w, stats));
  deepEqual(decode(statsBody), stats);
  deepEqual(
    RPC_COMMANDS.stats.reply.read(reader(statsBody)),
    new Map([["agent", new Map([["name", "x"]])], ["tags", new Map()]]),
  );

  const coordinate = { vec: [1, -2.5, 0], error: 1.5, adjustment: -0.25, height: 1e-5 };
  const { reply } = RPC_COMMANDS["get-coordinate"];
  const coordinateBody = encoded((w) => reply.write(w, { coordinate, isKnown: true }));
  deepEqual(decode(coordinateBody), {
    Coord: { Vec: [1, -2.5, 0], Error: 1.5, Adjustment: -0.25, Height: 1e-5 },
    Ok: true,
  });
  deepEqual(reply.read(reader(coordinateBody)), { coordinate, isKnown: true });
  equal(reply.read(reader(encoded((w) => reply.write(w, { isKnown: false })))).isKnown, false);

  const line = "x".repeat(40) + "\u00e9";
  const log = encoded((w) => LOG_RECORD.write(w, line));
  deepEqual(decode(log), { Log: line });
  equal(log[5], 0xd9); // str8, for a length of 32 to 255
  equal(LOG_RECORD.read(reader(log)), line);
});

Deno.test("decodeValue() decodes values of any type", () => {
  const body = encoded((w) => {
    w.mapHeader(7).string("nil").nil().string("yes").bool(true).string("int").int(-5);
    w.string("big").uint64(2n ** 64n - 1n).string("float").float64(1.5).string("bytes").bytes(bytes(1, 2));
    w.string("list").arrayHeader(2).string("a").mapHeader(1).string("k").uint(300);
  });
  deepEqual(
    decodeValue(reader(body), body),
    new Map<string, unknown>([
      ["nil", null],
      ["yes", true],
      ["int", -5],
      ["big", 2n ** 64n - 1n],
      ["float", 1.5],
      ["bytes", bytes(1, 2)],
      ["list", ["a", new Map([["k", 300]])]],
    ]),
  );
});

Deno.test("decodeValue() refuses deep nesting, extensions and empty input", () => {
  const nested = new Uint8Array(10_000).fill(0x91);
  for (const body of [nested, bytes(0xd4, 1, 1), bytes(), bytes(0x81, 0x01, 0x01)]) {
    throws(() => decodeValue(reader(body), body), WireError);
  }
});

Deno.test("a header and its body are two separate values", () => {
  const both = encoded((w) => {
    headers.encodeResponseHeader(w, 4, "bad");
    RPC_COMMANDS.join.reply.write(w, 0);
  });
  deepEqual([...decodeMulti(both)], [{ Seq: 4, Error: "bad" }, { Num: 0 }]);
});
