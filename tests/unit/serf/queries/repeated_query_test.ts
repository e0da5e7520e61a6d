import { deepEqual, equal } from "../../../support/assert.ts";
import { StateError } from "../../../../lib/base/errors.ts";
import type { QuerySink } from "../../../../lib/serf/queries/query_collector.ts";
import type { QuerySender } from "../../../../lib/serf/queries/query_sender.ts";
import { RepeatedQuery } from "../../../../lib/serf/queries/repeated_query.ts";
import { SimClock } from "../../../../lib/sim/sim_clock.ts";

/** A query to `members` with a timeout of 4 s. The test delivers the responses. */
function fixture(members: readonly string[], refuseAfter = Infinity) {
  const clock = new SimClock();
  const asked: { atMs: number; names: readonly string[]; timeoutMs: number; sink: QuerySink }[] = [];
  const heard: string[] = [];
  const ends: (readonly string[])[] = [];
  let cancelled = 0;
  const sender: Pick<QuerySender, "send"> = {
    send: (_name, _payload, { filterNodes, timeoutMs }, sink) => {
      if (asked.length >= refuseAfter) throw new StateError("too many queries are running");
      asked.push({ atMs: clock.nowMs(), names: filterNodes, timeoutMs, sink });
      return { cancel: () => void cancelled++ };
    },
  };
  const query = new RepeatedQuery(clock, sender, {
    name: "q",
    payload: new Uint8Array(0),
    members,
    timeoutMs: 4000,
    onResponse: (from) => heard.push(from),
    onDone: (missing) => ends.push(missing),
  });
  query.start();
  const answer = (round: number, from: string) => asked[round]!.sink.onResponse(from, new Uint8Array(0));
  const rounds = () => asked.map(({ atMs, names, timeoutMs }) => [atMs, names.join(), timeoutMs]);
  return { clock, answer, rounds, heard, ends, asked, cancelled: () => cancelled };
}

Deno.test("RepeatedQuery is sent again to members without a response; after the timeout it reports their names", () => {
  const f = fixture(["a", "b", "c"]);
  f.answer(0, "a");
  f.clock.runFor(2500);
  f.answer(1, "b");
  f.clock.runFor(1500);
  deepEqual(f.rounds(), [[0, "", 4000], [2000, "b,c", 2000], [3000, "c", 1000]]);
  f.asked[0]!.sink.onDone();
  deepEqual([f.heard, f.ends], [["a", "b"], [["c"]]]);
  equal(f.clock.armedCount, 0);
});

Deno.test("RepeatedQuery delivers only one response per member, even if the member answers several attempts", () => {
  const f = fixture(["a", "b"]);
  f.clock.runFor(2000);
  for (const round of [1, 0, 1]) f.answer(round, "a");
  deepEqual(f.heard, ["a"]);
});

Deno.test("RepeatedQuery ends as soon as all members have responded; other nodes do not count", () => {
  const f = fixture(["a", "b"]);
  for (const from of ["a", "newcomer", "a"]) f.answer(0, from);
  deepEqual([f.heard, f.ends], [["a"], []]);
  f.clock.runFor(2000);
  f.answer(1, "b");
  deepEqual([f.heard, f.ends, f.cancelled()], [["a", "b"], [[]], 2]);
  f.clock.runFor(4000);
  equal(f.asked.length, 2);
});

Deno.test("RepeatedQuery: if a repeat cannot be sent, the first query continues", () => {
  const f = fixture(["a"], 1);
  f.clock.runFor(4000);
  f.answer(0, "a");
  deepEqual([f.heard, f.ends], [["a"], [[]]]);
});

Deno.test("RepeatedQuery: a repeat asks as many members as fit into a query; the next repeat asks the others", () => {
  const names = Array.from({ length: 20 }, (_, i) => `${i}`.padStart(50, "n"));
  const f = fixture(names);
  f.clock.runFor(3000);
  deepEqual(f.asked.slice(1).map((asked) => asked.names), [names.slice(0, 10), names.slice(10)]);
});
