/** The `toggle` rule lets a repeated rollback move a host in only one situation. Any other move still violates it. */
import { extendsAutomatic } from "../../lab/rollouts/judge/rollback_rules.ts";
import { equal } from "../../support/assert.ts";

const SKIPPED = { flag: "skip-current", isAutomatic: true, from: "v2", deployedMs: 5, to: "v1" };
const FAULTS = [{ flag: "retain" }, { isAutomatic: false }, { from: "v0" }, { deployedMs: 15 }, { to: "v0" }];

/** A rollout of v2 started at 10 ms, and the first rollback restored v1 on another host. */
function isAllowed({ flag, isAutomatic, from, deployedMs, to }) {
  const host = { runs: [{ name: "deploy", payload: from, startMs: deployedMs }] };
  const rollout = { payload: "v2", startMs: 10, sequel: { endMs: 20 }, has: (name) => name === flag };
  return extendsAutomatic({ host, payload: to }, isAutomatic ? rollout : undefined, [{ payload: "v1" }]);
}

Deno.test("A second rollback may move only a skipped host, and only to the restored version", () => {
  equal(isAllowed(SKIPPED), true);
  for (const change of FAULTS) {
    equal(isAllowed({ ...SKIPPED, ...change }), false, Object.keys(change)[0]);
  }
});
