/** A rollback neither tries nor suggests a version that has failed on a host, or was meant for others. */
import { match, ok } from "../../support/assert.ts";
import { play, testEnds } from "./sequence_play.ts";

const FAILED = "v1; v2 @b; v3; break v2; rb v2";

testEnds(
  "after a failed named rollback",
  `
a plain one doesn't try its version on a working host instead | ${FAILED}; rb | v2 v3, exit 1
the suggested command restores a version that works | ${FAILED}; rb; paste | v1 v1, exit 0
a plain one still repairs the broken host alone | ${FAILED}; rb @a | v1 v3, exit 0
`,
);

Deno.test("after a failed named rollback: no refusal suggests its version for the repaired host", async () => {
  const repaired = "v1 app=1; v2 app=2 @b; v3 app=3 @a; break v2; rb v2; rb @a; v4 app=4 @a";
  const { act } = await play(`${repaired}; rb v3`);
  match(act.output.at(-1), /Earlier versions: v2 on b; v1 on a and b\. Serf cannot suggest one/);
});

Deno.test("no refusal suggests a version that was rolled back on a host that is down", async () => {
  const { act } = await play("v1; v2; rb; v2 @a; v3 @a; v4 A fail=b; down b; rb");
  match(act.output.at(-1), /run: serf rollback deploy v1$/);
});

Deno.test("no refusal suggests one host's build for all, after a rollout in which each kept its own", async () => {
  const builds = "v1 app=1; v2 app=2 fail=b; v2 app=4 @a; v2 K S A fail=b";
  const { act } = await play(`${builds}; v1 K; v3 K A fail=b; rb`);
  ok(!/serf rollback deploy '?v2/.test(act.output.at(-1)), act.output.at(-1));
});
