import { deepEqual, equal, ok } from "../../../support/assert.ts";
import { Delivery } from "../../../../lib/serf/event_log/delivery.ts";
import { NewestEvents } from "../../../../lib/serf/event_log/newest_events.ts";
import { type LoggedEvent, SenderLog } from "../../../../lib/serf/event_log/sender_log.ts";
import { encodeUserEvent } from "../../../../lib/serf/events/event_messages.ts";
import { MsgpackWriter } from "../../../../lib/wire/msgpack_writer.ts";
import { makeEngine } from "../../../support/fakes/serf_parts.ts";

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
    const sent = { atMs: 0, lTime: BigInt(id) };
    const log = new WatchedLog(id, sent);
    const writer = new MsgpackWriter();
    const number = { log: id, number: 1, stamp: 0 };
    encodeUserEvent(writer, { lTime: sent.lTime, name: "e", payload: null, coalesce: false, id: number });
    log.add({ ...sent, number: 1, message: writer.view(), isGossiped: false, isDone: false }, 0);
    delivery.addLog(log);
  }
  delivery.flush();
  return { logs, looks };
}

Deno.test("Delivery: the events of several logs are delivered by Lamport time", () => {
  deepEqual(deliverLogs(5).logs, [1, 2, 3, 4, 5]);
});

Deno.test("Delivery: the work for one event does not grow with a flood of logs", () => {
  const { logs, looks } = deliverLogs(4_000);
  equal(new Set(logs).size, 4_000);
  ok(looks < 4_000 * 300, `${looks}`);
});
