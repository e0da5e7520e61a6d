import { processStatus } from "../../../lib/app/process_state.ts";
import { deepEqual } from "../../support/assert.ts";

const STARTED = { MESSAGE_ID: "39f53479d3a045ac8e11786248231fbf" };
const STOPPED = { MESSAGE_ID: "9d1aaa27d60140bd96365438aad20286" };
const RESTARTED = { MESSAGE_ID: "5eb03494b6584870a536b337290809b3", N_RESTARTS: "7" };
const SEGFAULT = {
  MESSAGE_ID: "98e322203f7a4ed290d09fe03c09fe15",
  EXIT_CODE: "exited",
  EXIT_STATUS: "139",
  COMMAND: "ExecStart",
};
const NOW_MS = 1_800_000_000_000;

/** The messages are a second apart. The host booted 10 s ago with its clock in 1970, which has since been corrected. */
function statusAfter(entries, startedAtMs?: number) {
  const messages = entries.map((entry, index) => {
    return { ...entry, __REALTIME_TIMESTAMP: `${index * 1e6}`, __MONOTONIC_TIMESTAMP: `${index * 1e6}` };
  });
  return processStatus({ messages, startedAtMs }, NOW_MS, 10e6);
}

Deno.test("a process has no uptime between a crash and its restart, and keeps the cause afterwards", () => {
  const lastExit = { ageMs: 9_000, cause: "was killed by signal 11" };
  deepEqual(statusAfter([STARTED, SEGFAULT], NOW_MS), { restarts: 0, lastExit });
  deepEqual(statusAfter([STARTED, SEGFAULT, RESTARTED, STARTED], NOW_MS), {
    uptimeMs: 7_000,
    restarts: 7,
    lastExit,
  });
});

Deno.test("a stop or a deployment resets the restart count and the last exit", () => {
  const stopped = [SEGFAULT, RESTARTED, STARTED, STOPPED];
  deepEqual(statusAfter(stopped, NOW_MS), { restarts: 0 });
  deepEqual(statusAfter([...stopped, STARTED]), { uptimeMs: 6_000, restarts: 0 });
});

Deno.test("the restart count is unknown if the journal has dropped the unit's messages", () => {
  deepEqual(statusAfter([{}], NOW_MS - 5_000), { uptimeMs: 5_000 });
  deepEqual(statusAfter([{}]), {});
});
