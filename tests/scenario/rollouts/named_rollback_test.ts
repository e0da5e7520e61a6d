/** What happens to the version of a named rollback after it has failed. */
import { match } from "../../support/assert.ts";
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
