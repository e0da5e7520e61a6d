import { deepEqual } from "../../../support/assert.ts";
import { LamportSorter } from "../../../../lib/serf/lamport/lamport_sorter.ts";
import { LamportClock } from "../../../../lib/serf/lamport/lamport_clock.ts";
import { SimClock } from "../../../../lib/sim/sim_clock.ts";

function fixture() {
  const clock = new SimClock();
  const lamportClock = new LamportClock();
  const delivered: string[] = [];
  const sorter = new LamportSorter<{ lTime: bigint; name: string }>(
    clock,
    lamportClock,
    ({ name }) => delivered.push(name),
  );
  const add = (lTime: bigint, name: string) => {
    lamportClock.witness(lTime);
    sorter.add({ lTime, name });
  };
  return { clock, lamportClock, delivered, sorter, add };
}

Deno.test("LamportSorter delivers the messages of one turn of the event loop in the order of their Lamport times", () => {
  const f = fixture();
  for (const [lTime, name] of [[7n, "c"], [6n, "b"], [7n, "d"], [5n, "a"]] as const) f.add(lTime, name);
  deepEqual(f.delivered, []);
  f.clock.runFor(0);
  deepEqual(f.delivered, ["a", "b", "c", "d"]);
});

Deno.test("LamportSorter does not wait for missing earlier messages", () => {
  const f = fixture();
  f.add(7n, "later");
  f.clock.runFor(0);
  f.add(6n, "earlier");
  f.clock.runFor(0);
  deepEqual(f.delivered, ["later", "earlier"]);
});

Deno.test("LamportSorter.flush() delivers each message at once, and only once", () => {
  const f = fixture();
  f.add(6n, "b");
  f.add(5n, "a");
  f.sorter.flush();
  deepEqual(f.delivered, ["a", "b"]);
  f.clock.runFor(10);
  deepEqual(f.delivered, ["a", "b"]);
});

Deno.test("LamportSorter.addAndFlush() delivers a message at once, after any earlier messages that are waiting", () => {
  const f = fixture();
  f.add(5n, "a");
  f.lamportClock.witness(6n);
  f.sorter.addAndFlush({ lTime: 6n, name: "own" });
  deepEqual(f.delivered, ["a", "own"]);
  f.clock.runFor(10);
  deepEqual(f.delivered, ["a", "own"]);
});

Deno.test("LamportSorter keeps the order when the Lamport clock wraps", () => {
  const f = fixture();
  const last = 2n ** 64n - 1n;
  f.add(2n ** 63n, "a");
  f.add(last - 1n, "b");
  f.add(last, "c");
  f.add(0n, "d");
  f.add(last, "also c");
  f.sorter.flush();
  deepEqual(f.delivered, ["a", "b", "c", "also c", "d"]);
});
