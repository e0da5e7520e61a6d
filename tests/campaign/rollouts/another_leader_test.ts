/** The `good` rule allows a second attempt in only one situation. Any other failed rollout still violates it. */
import { needsAnotherLeader } from "../../lab/rollouts/judge/another_leader.ts";
import { equal } from "../../support/assert.ts";

const BLOCKED = {
  exitCode: 1,
  output: "To repair h1 first, run the command on another host",
  restarts: "agent",
  isOn: false,
};

function commandOf({ exitCode, output, restarts, isOn }) {
  const spec = { handlers: [{ command: "deploy", events: ["user:deploy"], restarts }] };
  const application = { answering: new Map([["web", { isOn }]]) };
  return { name: "deploy", exitCode, output, host: { name: "h1", spec, application } };
}

Deno.test("A good version gets a second attempt only if the advice to change leaders is correct", () => {
  equal(needsAnotherLeader(commandOf(BLOCKED)), true);
  for (const change of [{ exitCode: 2 }, { output: "Gave up" }, { restarts: undefined }, { isOn: true }]) {
    equal(needsAnotherLeader(commandOf({ ...BLOCKED, ...change })), false, Object.keys(change)[0]);
  }
});
