import { parseEventHandler } from "../../../lib/agent/config/handler_spec.ts";
import { runHandler, testCondition } from "../../../lib/handlers/handler_run.ts";
import { UNKNOWN_SIGNERS } from "../../../lib/handlers/handler_successor.ts";
import { SimClock } from "../../../lib/sim/sim_clock.ts";
import { deepEqual, equal } from "../../support/assert.ts";

/** A deployment that is ready for its handler. `started` collects the environment of each command that starts. */
function deployment({ signers, verifiedWith, tags }) {
  const started = [];
  const runScript = (_script, { env }) => (started.push(env), Promise.resolve({}));
  const context = {
    platform: { clock: new SimClock(), runScript },
    logger: { enabled: () => false, log() {} },
    self: () => ({ name: "me", tags: new Map([["web", "80"], ["zone", "a"]]) }),
    isStopped: () => false,
    signersOf: () => signers,
  };
  const run = {
    handler: { ...parseEventHandler("user:shop=deploy"), onlyIf: "needed" },
    event: { type: "user", lTime: 1n, name: "shop", payload: null, coalesce: false },
    watcher: { files: () => ({ path: "/files", verifiedWith }), onOutput() {} },
    isDeployment: true,
    tags,
  };
  return { context, run, started };
}

Deno.test("A handler's commands start only if its files were verified with the required signers file", async () => {
  const cases = [
    { signers: "/production", verifiedWith: "/production", starts: true },
    { signers: "/production", verifiedWith: "/staging", starts: false },
    { signers: "/production", verifiedWith: undefined, starts: false },
    { signers: UNKNOWN_SIGNERS, verifiedWith: "/production", starts: false },
  ];
  for (const each of cases) {
    for (const start of [runHandler, testCondition]) {
      const { context, run, started } = deployment(each);
      const { failure } = await start(context, run, run.watcher);
      deepEqual([started.length, failure === ""], [each.starts ? 1 : 0, each.starts], JSON.stringify(each));
    }
  }
});

Deno.test("A deployment's tags override the member's current tags, and leave the others alone", async () => {
  const { context, run, started } = deployment({ tags: new Map([["web", "8080"], ["api", "9000"]]) });
  await runHandler(context, run);
  equal(["WEB", "API", "ZONE"].map((tag) => started[0][`SERF_TAG_${tag}`]).join(), "8080,9000,a");
});
