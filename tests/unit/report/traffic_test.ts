import { deepEqual, equal, match } from "../../support/assert.ts";
import { examine } from "../../../lib/doctor/diagnose.ts";
import { Traffic } from "../../../lib/report/traffic.ts";
import { factsOf } from "../doctor/fake_network.ts";

Deno.test("Traffic counts a storm across a minute boundary, and reports only the top three senders", () => {
  let nowMs = 59_000;
  const traffic = new Traffic({ nowMs: () => nowMs }, "queries");
  const storm = () => traffic.storm(String);
  for (let i = 0; i < 999; i++) traffic.add("b", "load");
  equal(storm(), undefined);
  nowMs = 61_000;
  traffic.add("b", "uptime");
  for (let i = 0; i < 5_000; i++) traffic.add(`web-${i}`, "x");
  const { count, senders } = storm()!;
  deepEqual([count, senders.length, senders[0]], [6_000, 3, { name: "b", count: 1_000, example: "load" }]);
  nowMs = 180_000;
  equal(storm(), undefined);
});

Deno.test("the finding about a long queue names the sender and the event, as far as they are known", () => {
  const examineWith = (name: string) => {
    const storms = [{
      kind: "events",
      count: 5_100,
      senders: [{ name, count: 5_000, example: "deploy" }],
    }] as const;
    return examine(factsOf("abc", "a", { reports: { a: { queues: { events: 2_000 } }, b: { storms } } }));
  };
  const { findings: [known], notes } = examineWith("c");
  const [unknown] = examineWith("").findings;
  match(known!.text, / c sent 5000 of them, such as "deploy"\.$/);
  match(known!.advice, / on c that sends these events/);
  deepEqual(notes, []);
  match(unknown!.text, / Unidentified members sent 5000 of them, such as "deploy"\.$/);
});
