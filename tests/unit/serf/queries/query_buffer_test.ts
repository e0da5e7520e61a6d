import { equal } from "../../../support/assert.ts";
import { LamportClock } from "../../../../lib/serf/lamport/lamport_clock.ts";
import { QueryBuffer } from "../../../../lib/serf/queries/query_buffer.ts";

Deno.test("D.5: two queries are the same if Lamport time and ID are equal; only the first one is new", () => {
  const queries = new QueryBuffer(new LamportClock(), 512);
  equal(queries.record(5n, 0xffffffff), "new");
  equal(queries.record(5n, 0xffffffff), "duplicate");
  equal(queries.record(5n, 1), "new");
  equal(queries.record(6n, 1), "new");
});

Deno.test("D.5: queries advance their own clock, and can be too old like events", () => {
  const clock = new LamportClock();
  const queries = new QueryBuffer(clock, 512);
  queries.record(2000n, 1);
  equal(clock.time, 2001n);
  equal(queries.record(1488n, 1), "old");
  equal(queries.record(1489n, 1), "new");
});

Deno.test("D.11: queries from before a restart are ignored", () => {
  const clock = new LamportClock();
  const queries = new QueryBuffer(clock, 512);
  clock.witness(6n);
  queries.ignoreUntil(6n);
  equal(queries.record(6n, 1), "ignored");
  equal(queries.record(7n, 1), "new");
});

Deno.test("QueryBuffer records at most 4096 queries per Lamport time", () => {
  const queries = new QueryBuffer(new LamportClock(), 512);
  for (let id = 0; id < 4096; id++) queries.record(1n, id);
  equal(queries.record(1n, 4096), "full");
  equal(queries.record(1n, 4095), "duplicate");
});
