import { deepEqual, equal } from "../../../support/assert.ts";
import { NAMES_MAX, NewestEvents } from "../../../../lib/serf/event_log/newest_events.ts";
import { NUMBER_MAX } from "../../../../lib/serf/events/event_messages.ts";

Deno.test("the newest event is chosen by stamp, then by log ID, then by event number", () => {
  const newest = new NewestEvents();
  const events = [[5, 2, 2], [4, 9, 9], [5, 1, 9], [5, 2, 1], [5, 2, 3], [5, 3, 1], [6, 1, 1]] as const;
  deepEqual(
    events.map(([stamp, log, number]) => newest.onDelivered("deploy", { stamp, log, number })),
    [true, false, false, false, true, true, true],
  );
});

Deno.test("a new stamp is the wall-clock time, or one more than the event name's last stamp if that is higher", () => {
  const newest = new NewestEvents();
  newest.onHeard("deploy", 900);
  deepEqual([
    newest.nextStamp("deploy", 100),
    newest.nextStamp("deploy", 1_000),
    newest.nextStamp("purge", 100),
  ], [901, 1_000, 100]);
});

Deno.test("a new event counts as the newest, even after an event with a huge forged stamp", () => {
  for (const forged of [2 ** 46, 2 ** 47, NUMBER_MAX]) {
    const newest = new NewestEvents();
    newest.onHeard("deploy", forged);
    newest.onDelivered("deploy", { stamp: forged, log: 9, number: 1 });
    equal(
      newest.onDelivered("deploy", { stamp: newest.nextStamp("deploy", 2 ** 41), log: 1, number: 1 }),
      true,
    );
  }
});

Deno.test("the table of event names limits both the number of entries and the length of their keys", () => {
  const newest = new NewestEvents();
  for (let i = 0; i < NAMES_MAX + 9; i++) {
    newest.onDelivered(`${i}`.padEnd(200), { stamp: 1, log: 1, number: 1 });
  }
  equal(newest.delivered.size, NAMES_MAX);
  equal([...newest.delivered.keys()].every((key) => key.length <= 64), true);
});
