/** A plain rollback after a named one has failed. */
import { testEnds } from "./sequence_play.ts";

const FAILED = "v1; v2 @b; v3; break v2; rb v2";

testEnds(
  "after a failed named rollback",
  `
a plain one doesn't try its version on a working host instead | ${FAILED}; rb | v2 v3, exit 1
the suggested command restores a version that works | ${FAILED}; rb; paste | v1 v1, exit 0
a plain one still repairs the broken host alone | ${FAILED}; rb @a | v1 v3, exit 0
`,
);
