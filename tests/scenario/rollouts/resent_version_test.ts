/** Sending an earlier version again doesn't change which files count as separate updates. See file-rules.md. */
import { equal } from "../../support/assert.ts";
import { play } from "./sequence_play.ts";

const FIRST = "v1 R app=1 env=e1";
const RESENT = `${FIRST}; v2 R app=2 env=e2; ${FIRST}`;
const ROTATED = `${RESENT}; v3 R K app=3; v3 R K env=e3`;

/** The situation, its sequence, and its end on the hosts `a` and `b`. */
// deno-fmt-ignore
const ENDS = [
  ["a rollback doesn't revive a secret", `${ROTATED}; rb v1`, "v3(3,e3) v3(3,e3), exit 1"],
  ["-keep-files keeps the new secret", `${ROTATED}; rb v1 K`, "v1(1,e3) v1(1,e3), exit 0"],
  ["a host that is down keeps its update", `${RESENT}; v3 R K app=3; v3 K env=own @b; down b; rb v1; up b`, "v1(1,e1) v3(3,own), exit 0"],
  ["another host's rebuilt archive is still code", `${FIRST}; v2 R K app=2; v2 K app=2b @b; v1 app=1 env=e1 @a; rb v1 K`, "v1(1,e1) v1(1,e1), exit 0"],
];

for (const [situation, sequence, expected] of ENDS) {
  Deno.test(`After a version was sent again, ${situation}`, async () => {
    const { act, end, story } = await play(sequence);
    equal(`${end.split(", ")[0]}, exit ${act.exitCode}`, expected, story);
  });
}
