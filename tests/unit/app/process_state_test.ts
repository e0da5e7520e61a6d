import { processFacts } from "../../../lib/app/process_state.ts";
import {
  decodeProcessLine,
  encodeProcessLine,
  hasNeverExited,
} from "../../../lib/app_contract/process_line.ts";
import { excerptOf } from "../../../lib/deploy/model/log_lines.ts";
import { deepEqual, equal } from "../../support/assert.ts";

const STARTED = { MESSAGE_ID: "39f53479d3a045ac8e11786248231fbf" };
const STOPPING = { MESSAGE_ID: "de5b426a63be47a7b6ac3eaac82e2f6f" };
const STOPPED = { MESSAGE_ID: "9d1aaa27d60140bd96365438aad20286" };
const SUCCEEDED = { MESSAGE_ID: "7ad2d189f7e94e70a38c781354912448" };
const failed = (UNIT_RESULT) => ({ MESSAGE_ID: "d9b373ed55a64feb8242e02dbe79a49c", UNIT_RESULT });
const restarted = (N_RESTARTS) => ({ MESSAGE_ID: "5eb03494b6584870a536b337290809b3", N_RESTARTS });
const exited = (EXIT_STATUS, EXIT_CODE = "exited", COMMAND = "ExecStart") => {
  return { MESSAGE_ID: "98e322203f7a4ed290d09fe03c09fe15", EXIT_CODE, EXIT_STATUS, COMMAND };
};
const AT = "at 1970-01-01T00:01:40Z";

/** All messages are from the second 100. */
function told(entries, records = {}, nowS = 101): string {
  const messages = entries.map((entry) => ({ ...entry, __REALTIME_TIMESTAMP: "100000000" }));
  const { state, text } = processFacts({ messages, ...records }, nowS * 1_000);
  return `${state}: ${text}`;
}

Deno.test("the state of a process says how it exited, and how often it was restarted", () => {
  const first = `${AT}. It had not exited before`;
  equal(told([STARTED, exited("3"), failed("exit-code")]), `exited: exited with code 3 ${first}`);
  equal(told([STARTED, SUCCEEDED]), `exited: exited with code 0 ${first}`);
  equal(told([STARTED, exited("139"), failed("exit-code")]), `exited: was killed by signal 11 ${first}`);
  equal(told([exited("137"), exited("1", "exited", "ExecStop")]), `killed: was killed by SIGKILL ${first}`);
  equal(told([exited("9", "killed"), failed("signal")]), `killed: was killed by SIGKILL ${first}`);
  const kill = [exited("137"), failed("oom-kill")];
  const end = `was killed for lack of memory ${AT}. systemd has restarted it 7 times`;
  // systemd 252 logs a stop with each restart, and 257 does not.
  for (const stop of [[STOPPED], []]) {
    const loop = [...kill, restarted("6"), ...stop, STARTED, ...kill, restarted("7"), ...stop, STARTED];
    equal(told(loop, { startedAtMs: 100_000 }), `out-of-memory: ${end}`);
    equal(
      told(loop, { startedAtMs: 100_000 }, 200),
      `running: was started ${AT} and is running. The previous process ${end}`,
    );
  }
});

Deno.test("an out-of-memory kill in a unit is reported only if it made the process exit", () => {
  const killed = { MESSAGE_ID: "fe6faa94e7774663a0da52717891d8ef" };
  const stateAfter = (...entries) => told(entries).replace(/ at .*/, "");
  const memory = "out-of-memory: was killed for lack of memory";
  equal(stateAfter(killed, exited("137"), failed("exit-code")), memory);
  equal(stateAfter(exited("137"), killed, failed("exit-code"), restarted("1"), STARTED), memory);
  equal(
    stateAfter(killed, exited("1")),
    "out-of-memory: exited with code 1 after a child was killed for lack of memory",
  );
  equal(
    stateAfter(killed, exited("137"), restarted("1"), STARTED, exited("3")),
    "exited: exited with code 3",
  );
  equal(stateAfter(exited("3"), restarted("1"), STARTED, killed), "exited: exited with code 3");
  equal(told([STARTED, killed], { startedAtMs: 100_000 }), `running: was started ${AT} and is running`);
  const messages = [{ ...killed, __REALTIME_TIMESTAMP: "1000000" }, {
    ...exited("137"),
    __REALTIME_TIMESTAMP: "90000000",
  }];
  equal(processFacts({ messages }, 91_000).state, "killed");
});

Deno.test("earlier exits of a process are no longer reported after a manual stop or start", () => {
  const crash = [exited("1"), failed("exit-code"), restarted("1"), STARTED];
  equal(told([...crash, STOPPING, exited("143"), SUCCEEDED, STOPPED]), `stopped: was stopped ${AT}`);
  equal(told([...crash, STOPPING], { startedAtMs: 50_000 }), `stopped: was stopped ${AT}`);
  equal(
    told([...crash, STOPPED, STARTED], { startedAtMs: 100_000 }),
    `running: was started ${AT} and is running`,
  );
});

Deno.test("each exit since the last deliberate start counts once, whatever systemd's own counter says", () => {
  const agesOf = (...entries) => {
    const messages = entries.flat().map((entry, i) => ({ ...entry, __REALTIME_TIMESTAMP: `${i}000` }));
    return processFacts({ messages }, 100).exitAgesMs;
  };
  const crash = [exited("1"), failed("exit-code")];
  const again = [restarted("21"), STOPPED, STARTED];
  deepEqual(agesOf(STARTED), []);
  deepEqual(agesOf(STARTED, crash, again, exited("137"), failed("oom-kill"), again, SUCCEEDED), [99, 94, 89]);
  deepEqual(agesOf(crash, again, crash, STOPPED, STARTED, crash), [91]);
  deepEqual(agesOf(crash, again, STOPPING, exited("143"), SUCCEEDED, STOPPED, STARTED), []);
});

Deno.test("only a process that is in its first run has never exited", () => {
  const isFirstRun = (...args) => hasNeverExited([told(...args).replace(/^\S+/, "serf: the process"), "log"]);
  const crash = [STARTED, exited("1"), restarted("1"), STARTED];
  equal(isFirstRun([STARTED], { startedAtMs: 100_000 }), true);
  equal(isFirstRun(crash, { startedAtMs: 100_000 }), false);
  equal(isFirstRun(crash, { startedAtMs: 100_000 }, 200), false);
  equal(isFirstRun([STOPPED]), false);
  equal(hasNeverExited([]), false);
});

Deno.test("a process with no journal entries is reported as running, starting or never started", () => {
  equal(told([], { startedAtMs: 100_000 }, 9_000), `running: was started ${AT} and is running`);
  equal(told([], { writtenAtMs: 100_000 }), `running: was set up ${AT} and is starting`);
  equal(told([], { writtenAtMs: 100_000 }, 120), "stopped: has not been started");
  for (
    const MESSAGE of [
      "a was skipped because of an unmet condition check",
      "Condition check resulted in a being skipped.",
    ]
  ) {
    equal(
      told([{ ...STARTED, MESSAGE }], { isHeld: true }),
      "stopped: is held until this host has caught up",
    );
  }
  equal(told([], { isDisabled: true }), "disabled: has not been started, and its unit is disabled");
  equal(told([STOPPED], { writtenAtMs: 99_000 }), `stopped: was stopped ${AT}`);
});

Deno.test("a process's status line decodes to the same facts, and is kept in an excerpt", () => {
  const facts = { state: "out-of-memory", ageMs: 1_500, text: "was killed" };
  deepEqual(decodeProcessLine(encodeProcessLine(facts)), facts);
  const line = encodeProcessLine({ ...facts, exitAgesMs: [7, 6, 5, 4, 3, 2.2, -1] });
  deepEqual(decodeProcessLine(line), { ...facts, exitAgesMs: [5, 4, 3, 2, 0] });
  equal(decodeProcessLine("serf: the process is fine [fine 1 ms]"), undefined);
  deepEqual(excerptOf(["serf: the process runs", "a", "b", "c"], 3), ["serf: the process runs", "b", "c"]);
});
