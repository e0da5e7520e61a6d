import { deepEqual } from "../../../support/assert.ts";
import { AgentLogger } from "../../../../lib/agent/log/agent_logger.ts";
import { RequestLog } from "../../../../lib/agent/log/request_log.ts";
import { LogLevel } from "../../../../lib/base/ports.ts";
import { SimClock } from "../../../../lib/sim/sim_clock.ts";

Deno.test("RequestLog: a monitor that attaches later sees the original payload, even if its buffer was reused", () => {
  for (const level of [LogLevel.debug, LogLevel.info]) {
    const clock = new SimClock();
    const logger = new AgentLogger(clock, level, () => {});
    const lines: string[] = [];
    const log = new RequestLog(clock, logger);
    const payload = Uint8Array.of(0x76, 0xff, 0x0a);
    log.onEvent("a\x1b", payload, false);
    log.onQuery("long", new Uint8Array(2_000).fill(0x78));
    payload.fill(0);
    logger.ring.subscribe(LogLevel.debug, (line) => lines.push(line.split("Requesting ")[1]!));
    deepEqual(lines, [
      String.raw`user event send: a\x1b. Coalesced: false. Payload: "v\xff\n"`,
      `query send: long. Payload: "${"x".repeat(2_000)}"`,
    ]);
  }
});
