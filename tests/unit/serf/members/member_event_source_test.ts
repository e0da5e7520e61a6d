import { deepEqual } from "../../../support/assert.ts";
import { Address } from "../../../../lib/base/address.ts";
import { MemberEventSource } from "../../../../lib/serf/members/member_event_source.ts";
import { MemberLog } from "../../../../lib/serf/members/member_log.ts";
import type { MemberRecord } from "../../../../lib/serf/members/member_table.ts";
import { SimClock } from "../../../../lib/sim/sim_clock.ts";
import { RecordingLogger } from "../../../support/fakes/serf.ts";

Deno.test("MemberEventSource emits and logs member events, with the same log lines as HashiCorp's agents", () => {
  const logger = new RecordingLogger();
  const types: string[] = [];
  const events = new MemberEventSource(
    new MemberLog(new SimClock(), logger),
    (event) => types.push(event.type),
  );
  const member = { name: "x", address: Address.fromHost("10.1.0.9", 7946) } as MemberRecord;
  events.joined(member, false);
  events.left(member, false);
  events.left(member, true);
  events.failed(member);
  events.updated(member);
  events.reaped(member, false);
  events.reaped(member, true);
  deepEqual(types, [
    "member-join",
    "member-leave",
    "member-leave",
    "member-failed",
    "member-update",
    "member-reap",
    "member-reap",
  ]);
  deepEqual(logger.lines, [
    "INFO serf: EventMemberJoin: x 10.1.0.9",
    "INFO serf: EventMemberLeave: x 10.1.0.9",
    "INFO serf: EventMemberLeave (forced): x 10.1.0.9",
    "INFO serf: EventMemberFailed: x 10.1.0.9",
    "INFO serf: EventMemberUpdate: x",
    "INFO serf: EventMemberReap: x",
    "INFO serf: EventMemberReap (forced): x 10.1.0.9",
  ]);
});
