import { deepEqual, equal, throws } from "../../support/assert.ts";
import { WireError } from "../../../lib/base/errors.ts";
import { RPC_COMMANDS } from "../../../lib/rpc/commands.ts";
import { QUERY_RECORD } from "../../../lib/rpc/messages.ts";
import { MsgpackReader } from "../../../lib/wire/msgpack_reader.ts";
import { MsgpackWriter } from "../../../lib/wire/msgpack_writer.ts";

const encoded = (write: (writer: MsgpackWriter) => void): MsgpackReader => {
  const writer = new MsgpackWriter(64);
  write(writer);
  return new MsgpackReader().reset(writer.copy());
};
const NONE = new Uint8Array(0);
const { event: { request: EVENT }, query: { request: QUERY }, respond: { request: RESPOND } } = RPC_COMMANDS;

Deno.test("RPC: a query can have relay factors up to 255", () => {
  const factor = (value: number) =>
    encoded((writer) => writer.mapHeader(1).string("RelayFactor").uint(value));
  equal(QUERY.read(factor(255)).relayFactor, 255);
  throws(() => QUERY.read(factor(256)), WireError);
});

Deno.test("RPC: a query can have any timeout, which is limited to 2^53 nanoseconds", () => {
  const query = { filterNodes: [], filterTags: new Map(), requestAck: false, relayFactor: 0, name: "n" };
  const timeoutMs = (timeoutNs: bigint) => {
    const request = { ...query, payload: NONE, timeoutNs };
    return Number(QUERY.read(encoded((writer) => QUERY.write(writer, request))).timeoutNs) / 1e6;
  };
  deepEqual([0n, 1_500_000n, -1_500_000n].map(timeoutMs), [0, 1.5, -1.5]);
  equal(timeoutMs((1n << 63n) - 1n), Number.MAX_SAFE_INTEGER / 1e6);
  equal(timeoutMs(-(1n << 63n)), Number.MIN_SAFE_INTEGER / 1e6);
});

Deno.test("an empty payload is decoded as null, except an empty array (sent by Rust clients)", () => {
  const payload = (...bytes: number[]) =>
    encoded((writer) => writer.mapHeader(1).string("Payload").raw(Uint8Array.from(bytes)));
  for (const none of [[0xc0], [0xa0], [0xd9, 0], [0xda, 0, 0], [0xc4, 0]]) {
    equal(EVENT.read(payload(...none)).payload, null, `${none}`);
    equal(QUERY.read(payload(...none)).payload, null, `${none}`);
  }
  for (const empty of [[0x90], [0xdc, 0, 0], [0xdd, 0, 0, 0, 0]]) {
    deepEqual(EVENT.read(payload(...empty)).payload, NONE, `${empty}`);
    deepEqual(QUERY.read(payload(...empty)).payload, NONE, `${empty}`);
  }
  deepEqual(EVENT.read(payload(0x91, 5)).payload, Uint8Array.of(5));
});

Deno.test("a nil payload of a response is decoded as empty", () => {
  const nil = () => encoded((writer) => writer.mapHeader(1).string("Payload").nil());
  equal(RESPOND.read(nil()).payload.length, 0);
  equal(QUERY_RECORD.read(nil()).payload.length, 0);
});

Deno.test("RPC: a response can have any 64-bit identifier", () => {
  const id = (value: bigint) => encoded((writer) => RESPOND.write(writer, { id: value, payload: NONE }));
  equal(RESPOND.read(id((1n << 64n) - 1n)).id, (1n << 64n) - 1n);
  equal(RESPOND.read(id(7n)).id, 7);
});
