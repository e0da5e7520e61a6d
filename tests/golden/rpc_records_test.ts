/** Records about events and queries, as HashiCorp's Serf 0.9.4 sent them over TCP, and as this agent encodes them. */
import { deepEqual, equal } from "../support/assert.ts";
import { QUERY_EVENT_RECORD, QUERY_RECORD, USER_EVENT_RECORD } from "../../lib/rpc/messages.ts";
import { MsgpackReader } from "../../lib/wire/msgpack_reader.ts";
import type { MsgpackWriter } from "../../lib/wire/msgpack_writer.ts";
import { encoded } from "../support/rpc_conversation.ts";

const NONE = new Uint8Array(0);
const ABC = Uint8Array.of(0x61, 0x62, 0x63);

const RECORDS: Readonly<Record<string, { hex: string; encode: (writer: MsgpackWriter) => void }>> = {
  "a user event": {
    hex: "85a8436f616c65736365c2a54576656e74a475736572a54c54696d6507a44e616d65a66465706c6f79" +
      "a75061796c6f6164c403616263",
    encode: (writer) =>
      USER_EVENT_RECORD.write(writer, {
        type: "user",
        lTime: 7n,
        name: "deploy",
        payload: ABC,
        coalesce: false,
      }),
  },
  "a user event without name and payload": {
    hex: "85a8436f616c65736365c2a54576656e74a475736572a54c54696d6509a44e616d65a0a75061796c6f6164c0",
    encode: (writer) =>
      USER_EVENT_RECORD.write(writer, { type: "user", lTime: 9n, name: "", payload: null, coalesce: false }),
  },
  "a user event with an empty payload": {
    hex: "85a8436f616c65736365c2a54576656e74a475736572a54c54696d6509a44e616d65a0a75061796c6f6164c400",
    encode: (writer) =>
      USER_EVENT_RECORD.write(writer, { type: "user", lTime: 9n, name: "", payload: NONE, coalesce: false }),
  },
  "a query": {
    hex: "85a54576656e74a57175657279a2494402a54c54696d650da44e616d65a46c6f6164a75061796c6f6164c403616263",
    encode: (writer) =>
      QUERY_EVENT_RECORD.write(writer, { type: "query", id: 2, lTime: 13n, name: "load", payload: ABC }),
  },
  "a query without name and payload": {
    hex: "85a54576656e74a57175657279a2494403a54c54696d650ea44e616d65a0a75061796c6f6164c0",
    encode: (writer) =>
      QUERY_EVENT_RECORD.write(writer, { type: "query", id: 3, lTime: 14n, name: "", payload: null }),
  },
};

const RESULTS = [
  ["ack", "x", NONE, "83a446726f6da178a75061796c6f6164c0a454797065a361636b"],
  [
    "response",
    "x",
    new TextEncoder().encode("out"),
    "83a446726f6da178a75061796c6f6164c4036f7574a454797065a8726573706f6e7365",
  ],
  ["done", "", NONE, "83a446726f6da0a75061796c6f6164c0a454797065a4646f6e65"],
] as const;

for (const [name, { hex: expected, encode }] of Object.entries(RECORDS)) {
  Deno.test(`golden: rpc: the record of ${name} is the same as in Serf 0.9.4`, () =>
    equal(hex(encoded(encode)), expected));
}

Deno.test("golden: rpc: the records of a query's results are the same as in Serf 0.9.4, and can be decoded", () => {
  for (const [type, from, payload, expected] of RESULTS) {
    const bytes = encoded((writer) => QUERY_RECORD.write(writer, { type, from, payload }));
    equal(hex(bytes), expected);
    deepEqual(QUERY_RECORD.read(new MsgpackReader().reset(bytes)), { type, from, payload });
  }
});

function hex(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
}
