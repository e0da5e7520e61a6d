import { deepEqual, equal } from "../../../support/assert.ts";
import { Address } from "../../../../lib/base/address.ts";
import { SimClock } from "../../../../lib/sim/sim_clock.ts";
import { Intents } from "../../../../lib/serf/intents/intents.ts";
import { Leaver } from "../../../../lib/serf/intents/leaver.ts";
import { NodeEvents } from "../../../../lib/serf/members/node_events.ts";
import { RecordingLogger } from "../../../support/fakes/serf.ts";
import { makeEngine } from "../../../support/fakes/serf_parts.ts";

/** @param rival the address of a running node with the same name. */
function fixture(rival?: Address) {
  const clock = new SimClock();
  const logger = new RecordingLogger();
  const trace: string[] = [];
  const pending: { intent?: (sent: boolean) => void; memberlist?: (error?: Error) => void } = {};
  const engine = makeEngine({
    ports: { clock, logger },
    options: { broadcastTimeoutMs: 5000, leavePropagateDelayMs: 1000 },
    memberlist: {
      leave: (timeoutMs, done) => {
        trace.push(`memberlist ${timeoutMs}`);
        pending.memberlist = done;
      },
    },
  });
  const intents = new Intents(engine, new NodeEvents(engine), { onLeaving: () => {} });
  intents.announceLeave = (name, prune, timeoutMs, done) => {
    deepEqual([name, prune], ["me", false]);
    trace.push(`announce ${timeoutMs}`);
    pending.intent = done;
  };
  const leaver = new Leaver(engine, intents, { handOver: (done) => done() }, {
    findRival: (done) => done(rival),
  });
  const start = () => leaver.start(() => trace.push("done"));
  return { clock, logger, trace, pending, leaver, start };
}

Deno.test("D.13: a leave sends the leave intent, then memberlist's message, and then waits for a second", () => {
  const f = fixture();
  f.start();
  deepEqual(f.trace, ["announce 5000"]);
  f.pending.intent!(true);
  deepEqual(f.trace, ["announce 5000", "memberlist 5000"]);
  f.pending.memberlist!();
  f.clock.run(999);
  equal(f.trace.length, 2);
  f.clock.run(1000);
  deepEqual(f.trace.slice(2), ["done"]);
  deepEqual(f.logger.lines, []);
});

Deno.test("D.13: a step that takes too long is logged as a warning, and the leave continues (as in 0.10.1)", () => {
  const f = fixture();
  f.start();
  f.pending.intent!(false);
  f.pending.memberlist!(new Error("timeout waiting for leave broadcast"));
  f.clock.run(1000);
  deepEqual(f.trace, ["announce 5000", "memberlist 5000", "done"]);
  deepEqual(f.logger.lines.map((line) => line.slice(0, 45)), [
    "WARN serf: timeout while waiting for graceful",
    "WARN serf: timeout waiting for leave broadcas",
  ]);
});

Deno.test("Leaver.stop() cancels the wait at the end of a leave", () => {
  const f = fixture();
  f.start();
  f.pending.intent!(true);
  f.pending.memberlist!();
  f.leaver.stop();
  equal(f.clock.armedCount, 0);
});

Deno.test("a leave ends without an announcement, and with a warning, if another node has the same name", () => {
  const f = fixture(Address.fromHost("127.0.0.9", 7001));
  f.start();
  deepEqual(f.trace, ["done"]);
  deepEqual(f.logger.lines, [
    "WARN serf: Not announcing the leave, because the node at 127.0.0.9:7001 has the same name",
  ]);
});
