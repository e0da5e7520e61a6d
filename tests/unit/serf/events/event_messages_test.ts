import { deepEqual, equal } from "../../../support/assert.ts";
import { decodeUserEvent, encodeUserEvent, NUMBER_MAX } from "../../../../lib/serf/events/event_messages.ts";
import { encoded } from "../../../support/fakes/serf_parts.ts";

const EVENT = { lTime: 7n, name: "deploy", payload: null, coalesce: true };
const decode = (bytes: Uint8Array) => decodeUserEvent(bytes, 1, bytes.length);

Deno.test("D.4: an event's ID adds 23 bytes with a stamp, and 17 without", () => {
  const plain = encoded((writer) => encodeUserEvent(writer, EVENT));
  for (const [coalesce, stamp, extra] of [[true, NUMBER_MAX, 23], [false, 0, 17]] as const) {
    const event = { ...EVENT, coalesce, id: { log: Number.MAX_SAFE_INTEGER, number: NUMBER_MAX, stamp } };
    const bytes = encoded((writer) => encodeUserEvent(writer, event));
    deepEqual([decode(bytes), bytes.length - plain.length], [event, extra]);
  }
});

Deno.test("D.4: an event with a malformed ID is treated as unnumbered", () => {
  for (
    const id of [
      new Uint8Array(5),
      new Uint8Array(13),
      new Uint8Array(13).fill(255),
      new Uint8Array(40).fill(1),
      null,
    ]
  ) {
    equal(decode(encoded((writer) => writer.byte(3).mapHeader(1).string("ID").bytes(id))).id, undefined);
  }
});
