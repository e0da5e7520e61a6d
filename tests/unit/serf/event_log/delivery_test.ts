import { deepEqual, equal, ok } from "../../../support/assert.ts";
import { Delivery } from "../../../../lib/serf/event_log/delivery.ts";
import { NewestEvents } from "../../../../lib/serf/event_log/newest_events.ts";
import { type LoggedEvent, SenderLog } from "../../../../lib/serf/event_log/sender_log.ts";
import { encodeUserEvent } from "../../../../lib/serf/events/event_messages.ts";
import { MsgpackWriter } from "../../../../lib/wire/msgpack_writer.ts";
import { makeEngine } from "../../../support/fakes/serf_parts.ts";

const EVENT = { type: "user", name: "e", payload: null, coalesce: false };

function logWithEvent(id: number, lTime: bigint, Log = SenderLog): SenderLog {
  const sent = { atMs: 0, lTime };
  const log = new Log(id, sent);
  const writer = new MsgpackWriter();
  encodeUserEvent(writer, { ...EVENT, lTime, id: { log: id, number: 1, stamp: 0 } });
  log.add({ ...sent, number: 1, message: writer.view(), isGossiped: false, isDone: false }, 0);
  return log;
}

/** Delivers one event of each of `count` logs, which become ready in the reverse order of their Lamport times. */
function deliverLogs(count: number): { logs: number[]; looks: number } {
  const delivery = new Delivery(makeEngine(), new NewestEvents());
  const logs: number[] = [];
  let looks = 0;
  class WatchedLog extends SenderLog {
    override get next(): LoggedEvent | undefined {
      looks++;
      return super.next;
    }
  }
  delivery.onTaken = ({ id }) => logs.push(id);
  for (let id = count; id > 0; id--) {
    delivery.addLog(logWithEvent(id, BigInt(id), WatchedLog));
  }
  delivery.flush();
  return { logs, looks };
}

Deno.test("Delivery: events from several logs are delivered in order of Lamport time", () => {
  deepEqual(deliverLogs(5).logs, [1, 2, 3, 4, 5]);
});

Deno.test("Delivery: the work per event stays bounded, even with thousands of logs", () => {
  const { logs, looks } = deliverLogs(4_000);
  equal(new Set(logs).size, 4_000);
  ok(looks < 4_000 * 300, `${looks}`);
});

Deno.test("Delivery: a copy from a push/pull suppresses one logged event, but not an identical one from another sender", () => {
  const delivered = [];
  const engine = makeEngine({ onEvent: ({ id }) => delivered.push(id?.log ?? "copy") });
  const delivery = new Delivery(engine, new NewestEvents());
  const saved = [];
  delivery.onCopy = (key) => saved.push(delivery.copies.has(key));
  delivery.runAfter(() => delivery.addPlain({ ...EVENT, lTime: 7n }, true));
  for (const id of [1, 2]) delivery.runAfter(() => delivery.addLog(logWithEvent(id, 7n)));
  deepEqual(delivered, ["copy", 2]);
  deepEqual(saved, [true, false]);
});
