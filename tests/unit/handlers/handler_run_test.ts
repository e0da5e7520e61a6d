import { parseEventHandler } from "../../../lib/agent/config/handler_spec.ts";
import { runHandler, testCondition } from "../../../lib/handlers/handler_run.ts";
import {
  currentSigners,
  restoredHandler,
  successorOf,
  UNKNOWN_SIGNERS,
} from "../../../lib/handlers/handler_successor.ts";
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

const handlerFor = (zone, fields = {}) => ({
  ...parseEventHandler("user:shop=deploy"),
  tags: new Map([["zone", zone]]),
  ...fields,
});

Deno.test("After a reload changes a handler's tags, a waiting run takes the new options unless signatures are involved", () => {
  const old = handlerFor("a");
  deepEqual(successorOf(old, [handlerFor("b", { timeoutMs: 5 })]), { ...old, timeoutMs: 5 });
  const other = handlerFor("a", { script: "deploy-docs", signers: "/docs" });
  const signed = [other, handlerFor("b", { signers: "/production" })];
  equal(successorOf(old, signed), old);
  equal(currentSigners(old, signed), UNKNOWN_SIGNERS);
  equal(currentSigners(old, [other]), undefined);
  equal(currentSigners({ ...old, files: true }, [other]), UNKNOWN_SIGNERS);
  equal(currentSigners(old, [...signed, { ...old, signers: "/staging" }]), "/staging");
});

Deno.test("A restored run whose tags no longer match is kept only if its signers file is unambiguous", () => {
  const first = handlerFor("a", { signers: "/staging" });
  for (const [signers, expected] of [[undefined, first], ["/staging", first], ["/production", undefined]]) {
    const handlers = [first, handlerFor("b", { signers })];
    equal(restoredHandler(handlers, handlers, { tags: new Map() }), expected);
    equal(restoredHandler(handlers, handlers, { tags: handlers[1].tags }), handlers[1]);
  }
});

Deno.test("A handler that sets 'restarts' asks for the restart only if it exits with code 0", async () => {
  for (const failure of [undefined, "exit status 1", "exit status 99"]) {
    const { context, run } = deployment({});
    run.handler.restarts = "host";
    context.platform.runScript = () => Promise.resolve({ failure });
    equal((await runHandler(context, run)).end.isRestarting, failure === undefined, failure);
  }
});

Deno.test("A run that is refused for unverified files counts as not begun, and not as a bad signature", async () => {
  for (const isPreparation of [false, true]) {
    const { context, run } = deployment({ signers: UNKNOWN_SIGNERS });
    const { end } = await runHandler(context, { ...run, isPreparation });
    deepEqual([end.failure !== "", end.hasNotBegun, end.isSignatureRejected ?? false], [true, true, false]);
  }
});
