import { deepEqual, equal, throws } from "../../support/assert.ts";
import { resolveSerfOptions } from "../../../lib/serf/options.ts";

const memberlist = { name: "a" };

Deno.test("resolveSerfOptions() returns Serf's defaults", () => {
  const { memberlist: below, tags, ...rest } = resolveSerfOptions({ memberlist });
  equal(below.name, "a");
  equal(below.delegateProtocol, 5);
  equal(tags.size, 0);
  deepEqual(rest, {
    broadcastTimeoutMs: 5000,
    directMembersMax: 32,
    leavePropagateDelayMs: 1000,
    reapIntervalMs: 15_000,
    reconnectIntervalMs: 30_000,
    reconnectTimeoutMs: 86_400_000,
    reconnectTimeoutByTag: [],
    tombstoneTimeoutMs: 86_400_000,
    recentIntentTimeoutMs: 300_000,
    maxQueueDepth: 4096,
    queueCheckIntervalMs: 30_000,
    eventBuffer: 512,
    queryBuffer: 512,
    queryBytesMax: 1024,
    resolveNameConflicts: true,
    rejoinAfterLeave: false,
    replayOnReturn: true,
    responseBytesMax: 1024,
    userEventBytesMax: 512,
  });
});

Deno.test("resolveSerfOptions() accepts options that are already resolved, and does not change them", () => {
  const resolved = resolveSerfOptions({ memberlist: { name: "a", profile: "wan" } });
  equal(resolved.memberlist.probeIntervalMs, 5000);
  deepEqual(resolveSerfOptions(resolved), resolved);
});

Deno.test("resolveSerfOptions() accepts 0 only for options that can be 0", () => {
  equal(resolveSerfOptions({ memberlist, leavePropagateDelayMs: 0 }).leavePropagateDelayMs, 0);
  for (const field of ["broadcastTimeoutMs", "reapIntervalMs", "eventBuffer", "maxQueueDepth"]) {
    throws(() => resolveSerfOptions({ memberlist, [field]: 0 }), { name: "OptionError", option: field });
  }
  for (const field of ["userEventBytesMax", "queryBytesMax", "responseBytesMax"] as const) {
    equal(resolveSerfOptions({ memberlist, [field]: -1 })[field], -1, "none is sent");
  }
  throws(() => resolveSerfOptions({ memberlist, tombstoneTimeoutMs: -1 }), { option: "tombstoneTimeoutMs" });
  throws(() => resolveSerfOptions({ memberlist, reconnectTimeoutMs: NaN }), { option: "reconnectTimeoutMs" });
});

Deno.test("resolveSerfOptions() rejects oversized tags and unsupported protocol versions with HashiCorp's error messages", () => {
  throws(() => resolveSerfOptions({ memberlist, tags: new Map([["k", "x".repeat(506)]]) }), {
    name: "OptionError",
    option: "tags",
    message: "Encoded length of tags exceeds limit of 512 bytes",
  });
  resolveSerfOptions({ memberlist, tags: new Map([["k", "x".repeat(505)]]) });
  throws(() => resolveSerfOptions({ memberlist: { name: "a", delegateProtocol: 1 } }), {
    message: "Protocol version '1' too low. Must be in range: [2, 5]",
  });
  throws(() => resolveSerfOptions({ memberlist: { name: "a", delegateProtocol: 6 } }), {
    message: "Protocol version '6' too high. Must be in range: [2, 5]",
  });
});

Deno.test("resolveSerfOptions() only checks the length of the role for Serf protocol 2, because no other tag is sent", () => {
  const tags = new Map([["k", "x".repeat(600)], ["role", "web"]]);
  equal(resolveSerfOptions({ memberlist: { name: "a", delegateProtocol: 2 }, tags }).tags.size, 2);
});
