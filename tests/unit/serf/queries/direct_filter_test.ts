import { equal } from "../../../support/assert.ts";
import { Address } from "../../../../lib/base/address.ts";
import { DirectFilter } from "../../../../lib/serf/queries/direct_filter.ts";
import { SimClock } from "../../../../lib/sim/sim_clock.ts";

const A = Address.fromHost("127.0.0.1", 7946);
const B = Address.fromHost("127.0.0.1", 7947);

Deno.test("DirectFilter tells queries apart by sender and ID, and returns 'unsure' for a query sent before the filter started", () => {
  const clock = new SimClock();
  const filter = new DirectFilter(clock);
  clock.runFor(500);
  equal(filter.record(A, 1, 400), "new");
  equal(filter.record(A, 1, 0), "duplicate");
  equal(filter.record(B, 1, 0), "new");
  equal(filter.record(A, 2, 600), "unsure");
});

Deno.test("DirectFilter does not mistake a forgotten query for a new one", () => {
  const clock = new SimClock();
  const filter = new DirectFilter(clock);
  clock.runFor(10_000);
  for (let id = 0; id <= 16_384; id++) filter.record(A, id, 0);
  clock.runFor(3_000);
  equal(filter.record(A, 1, 3_000), "duplicate");
  // This copy has travelled for half a second.
  equal(filter.record(A, 0, 2_500), "unsure");
  equal(filter.record(B, 0, 200), "new");
});

Deno.test("DirectFilter refuses retries of forgotten queries each time it overflows, but accepts first attempts", () => {
  const clock = new SimClock();
  const filter = new DirectFilter(clock);
  for (const first of [0, 20_000]) {
    for (let id = first; id < first + 17_000; id++) equal(filter.record(A, id, 0), "new");
    clock.runFor(5_000);
    equal(filter.record(A, first, 5_000), "unsure");
  }
});
