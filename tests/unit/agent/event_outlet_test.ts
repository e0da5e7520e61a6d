import { EventOutlet } from "../../../lib/agent/event_outlet.ts";
import { encodeText } from "../../../lib/base/byte_text.ts";
import { SimClock } from "../../../lib/sim/sim_clock.ts";
import { deepEqual, equal } from "../../support/assert.ts";
import { RecordingLogger } from "../../support/recording_logger.ts";

/** @param log identifies the sender; undefined for HashiCorp's agent. */
function reply(log: number | undefined, lTime: number, text: string, more = {}) {
  const id = log && { log, number: lTime, stamp: lTime };
  return {
    type: "user",
    name: "reply",
    lTime: BigInt(lTime),
    payload: encodeText(text),
    coalesce: true,
    id,
    ...more,
  };
}

function dropLines(events): string[] {
  const logger = new RecordingLogger();
  const outlet = new EventOutlet(new SimClock(), logger);
  for (const event of events) outlet.onEvent(event);
  outlet.flush();
  return logger.lines.filter((line) => !line.includes("Received event"));
}

Deno.test("the agent logs that coalescing dropped another sender's payload, without quoting the payload", () => {
  const cases = [
    [reply(1, 1, "a"), reply(2, 1, "b")],
    [reply(1, 1, "a"), reply(2, 1, "b", { isOutdated: true })],
    [reply(1, 1, "a"), reply(2, 1, "b", { isOutdated: true, coalesce: false })],
    [reply(1, 1, "a"), reply(undefined, 2, "b")],
    [reply(undefined, 1, "a"), reply(undefined, 2, "b")],
    [reply(undefined, 2, "a"), reply(undefined, 1, "b")],
  ];
  for (const events of cases) {
    deepEqual(dropLines(events), [
      "INFO agent: Coalescing dropped an event named 'reply' in favor of one with a different payload. " +
      "If every payload matters, send these events with -coalesce=false",
    ]);
  }
});

Deno.test("the agent does not log ordinary coalescing", () => {
  const cases = {
    "one sender": [reply(1, 1, "a"), reply(1, 2, "b")],
    "one payload": [reply(1, 1, "a"), reply(2, 2, "a")],
    "no payload": [reply(1, 1, ""), reply(2, 2, "", { payload: null })],
    "two names": [reply(1, 1, "a"), reply(2, 2, "b", { name: "other" })],
    "no coalescing": [reply(1, 1, "a"), reply(2, 2, "b", { coalesce: false })],
    "a tie, which delivers both": [reply(undefined, 1, "a"), reply(undefined, 1, "b")],
    "nothing to compare with": [reply(1, 1, "a", { isOutdated: true })],
  };
  for (const [name, events] of Object.entries(cases)) deepEqual(dropLines(events), [], name);
});

Deno.test("a flood of dropped events causes only a few log lines", () => {
  equal(dropLines(Array.from({ length: 2_000 }, (_, i) => reply(i + 1, i, `${i}`))).length, 5);
});
